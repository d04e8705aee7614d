"""The invariants of one run, with the cluster state, timeline and ledger that they share."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace

from fencepost.analysis.causes.anomaly_causes import Causes
from fencepost.analysis.causes.contract import PermittedAnomaly
from fencepost.analysis.causes.history_causes import PolledCauses
from fencepost.analysis.causes.loss_causes import LossCauses
from fencepost.analysis.causes.skips import UnrequestedSkips, unrequested_skips
from fencepost.analysis.causes.summary import AnomalySummary, summarize
from fencepost.analysis.clients.trace_model import TraceModel
from fencepost.analysis.cluster.setting import Setting
from fencepost.analysis.cluster.state import ClusterState
from fencepost.analysis.invariants.invariant import Invariant
from fencepost.analysis.outcomes.accounting.duplicates import find_duplicates
from fencepost.analysis.outcomes.accounting.groups import account_for_groups, account_for_workloads, totals
from fencepost.analysis.outcomes.accounting.logs import Counts, LogAccounting, stored_records
from fencepost.analysis.outcomes.accounting.order import find_reordering
from fencepost.analysis.outcomes.accounting.share_groups import account_for_share_groups
from fencepost.analysis.outcomes.accounting.workloads import compare_reports, count_workloads, history_findings
from fencepost.analysis.outcomes.activity import with_client_activity
from fencepost.analysis.outcomes.checker import HistoryOperation
from fencepost.analysis.outcomes.checker.recreated_topics import split_by_incarnation
from fencepost.analysis.outcomes.checker.report import check_history
from fencepost.analysis.outcomes.checker.trace_history import WorkloadOperations, with_clock_faults
from fencepost.analysis.outcomes.checker.versions import KeyVersions, version_orders
from fencepost.analysis.outcomes.counts import TopicRecords
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.analysis.outcomes.findings import Finding, Findings
from fencepost.base.trace.events import Traced
from fencepost.base.trace.selection import Trace


def _account_for_topics(
    evidence: Evidence, versions: Mapping[str, KeyVersions], logs: LogAccounting
) -> list[TopicRecords]:
    """Return the number of records with each outcome in each topic, such as stored or lost.

    Built-in clients' records are counted from their own reports, and those of users' clients from the logs. As a side
    effect, the findings about lost, duplicated and reordered records are added to `evidence`.
    """
    counts: Counts = defaultdict(Counter)
    count_workloads(evidence, versions, counts)
    logs.count(counts)
    find_duplicates(evidence)
    find_reordering(evidence)
    for finding in evidence.findings.kept.get("duplicate", ()):
        counts[finding.partition.topic]["duplicates"] += finding.count
    return [
        TopicRecords(topic, **outcomes, compaction_config=_compaction_config(evidence, topic, outcomes["removed"]))
        for topic, outcomes in sorted(counts.items())
        if outcomes.total()
    ]


def _compaction_config(evidence: Evidence, topic: str, removed: int) -> str:
    """Return a topic's policy if compaction removed records. Deleted ones have findings, which name their cause."""
    findings = evidence.findings.kept.get("removed", ())
    deleted = sum(finding.count for finding in findings if finding.partition.topic == topic)
    setting = evidence.setting.topic(topic)
    return f"cleanup.policy={setting.cleanup_policy}" if setting.is_compacted and removed > deleted else ""


class InvariantSet:
    """Holds the invariants by name. `model` passes them each event after it has applied that event to `state`."""

    def __init__(
        self,
        invariants: Iterable[Invariant],
        setting: Setting,
        state: ClusterState | None = None,
        *,
        keeps_details: bool = True,
    ) -> None:
        """Subscribe the invariants to one model of the cluster, which applies each event before they get it.

        `at_end` needs `keeps_details`, whose memory grows with each record.
        """
        self.setting = setting
        state = state or ClusterState(setting=setting)
        state.setting = setting
        state.tallies.outdate_all()
        self.model = TraceModel(state, keeps_details=keeps_details)
        self.by_name: dict[str, Invariant] = {invariant.name: invariant for invariant in invariants}
        self.trace = Trace()
        self.ledger = self.model.ledger
        """What clients wrote and read."""
        self.timeline = self.ledger.timeline
        """The history of each partition's log and leaders."""
        self._operations = WorkloadOperations(self.ledger.clients) if keeps_details else None
        """Collects the sends and polls of the built-in clients."""
        self.operations: list[HistoryOperation] = []
        self.evidence = Evidence(0)
        self.summaries: tuple[AnomalySummary, ...] = ()
        """The anomalies that clients saw, with their causes. `at_end` sets this, `operations` and `evidence`."""
        self.skips = UnrequestedSkips()
        """The records that readers skipped although the user did not ask for that. `at_end` sets this too."""
        for invariant in self.by_name.values():
            invariant.begin(setting, state)
            self.model.subscribe(invariant.handlers, follows_deleted_replicas=invariant.follows_deleted_replicas)

    def add(self, invariant: Invariant) -> None:
        """Add an invariant, and replay the past events to it.

        The replay uses a state of its own, so that the invariant sees the cluster as it was at each event.
        """
        past_state = ClusterState(setting=self.setting)
        invariant.begin(self.setting, past_state)
        handlers = invariant.handlers
        if handlers:
            replay = TraceModel(past_state, keeps_details=False, follows_reads=False)
            replay.subscribe(handlers, follows_deleted_replicas=invariant.follows_deleted_replicas)
            for traced in self.trace:
                replay.apply(traced)
        invariant.model = self.model.state
        self.by_name[invariant.name] = invariant
        self.model.subscribe(handlers, follows_deleted_replicas=invariant.follows_deleted_replicas)

    def on_event(self, traced: Traced) -> None:
        """Record an event, and apply it."""
        self.on_events((traced,))

    def on_events(self, events: Sequence[Traced]) -> None:
        """Record events, and apply them."""
        self.trace.extend(events)
        self.model.apply(*events)

    def at_end(self, evidence: Evidence, start_us: int = 0) -> None:
        """Give every record its outcome, explain the anomalies, and run each invariant's final checks.

        A workload is a built-in client, which reports each value that it sends or receives. `versions` has the order of
        those values in each partition. Times in explanations count from `start_us`.

        If the brokers are traced, the workloads' reports are compared with the logs, and `history` is None. On Apache
        Kafka, those reports are all the evidence, and `history` is the result of checking them against each other.
        """
        assert self._operations is not None
        evidence = self._with_trace(evidence)
        findings = evidence.findings

        # Check the workloads' values.
        read_us = evidence.time_us if evidence.read_back else None
        is_traced = self.timeline.configs.is_traced or bool(self.ledger.writes.batches)
        operations = self._operations.finish()
        history = None if is_traced else check_history(operations, with_clock_faults(self.setting, self.trace), read_us)
        self.operations = operations if history is None else history.history
        versions = self._versions(operations, read_us) if history is None else history.versions
        losses = LossCauses(self.timeline, self.setting, start_us)
        logs, traced_causes = LogAccounting(evidence, versions, losses), Causes(evidence, versions, losses)
        if history is None:
            explain = self._compare_reports(evidence, versions, logs, losses, traced_causes)
        else:
            explain = PolledCauses(evidence, history).explain
            for finding in history_findings(evidence, history, explain):
                findings.add_unless_probe(finding)

        # Give each record its outcome in its topic and for each group. This adds the other findings.
        topics = _account_for_topics(evidence, versions, logs)
        consumption = account_for_groups(evidence) if history is None else account_for_workloads(evidence, history)
        consumption += account_for_share_groups(evidence, traced_causes.explain)

        bugs_of_probes = (finding for finding in findings.of_probes if explain(finding) is None)
        explained = [(finding, explain(finding)) for finding in (*findings.all(), *bugs_of_probes)]
        self.summaries = summarize(explained)
        self.skips = unrequested_skips(explained)
        self.evidence = replace(evidence, topics=topics, groups=totals(consumption), consumption=consumption)
        for invariant in self.by_name.values():
            if invariant.can_finish(evidence):
                invariant.at_end(self.evidence)

    def _compare_reports(
        self,
        evidence: Evidence,
        versions: Mapping[str, KeyVersions],
        logs: LogAccounting,
        losses: LossCauses,
        causes: Causes,
    ) -> Callable[[Finding], PermittedAnomaly | None]:
        """Add the findings about the workloads' values, and return the function that explains any finding.

        If a topic was deleted, each incarnation is checked by itself, and explained by its own values.
        """
        has_deletions = bool(self.model.state.incarnations.deleted)
        histories = split_by_incarnation(self.operations, self.trace) if has_deletions else {0: self.operations}
        causes_by_incarnation: dict[int | None, Causes] = {}
        for incarnation, operations in histories.items():
            if has_deletions:
                versions = self._versions(operations, evidence.time_us if evidence.read_back else None, incarnation)
                causes_by_incarnation[incarnation] = Causes(evidence, versions, losses)
            for finding in compare_reports(evidence, operations, versions, logs, incarnation):
                evidence.findings.add_unless_probe(finding)
        return lambda finding: causes_by_incarnation.get(finding.incarnation, causes).explain(finding)

    def _with_trace(self, evidence: Evidence) -> Evidence:
        """Return the cluster's final state together with what the trace shows of the run.

        That is the ledger of all writes and reads, the batches of users' clients (`observed`) with their records on
        disk, and what those clients sent and consumed. The list of findings starts empty.
        """
        evidence = replace(
            evidence,
            trace=self.trace,
            setting=self.setting,
            findings=Findings(),
            ledger=self.ledger,
            observed=self.ledger.writes.observed(evidence.since_us),
        )
        return with_client_activity(replace(evidence, records=stored_records(evidence)))

    def _versions(
        self, operations: list[HistoryOperation], read_us: int | None, incarnation: int | None = None
    ) -> dict[str, KeyVersions]:
        """Return, by partition name, the order in the log of the values that built-in clients sent and received.

        `read_us` is when all topics were read at the end of the run, if they were.
        """
        compacted_below = {
            str(key): max((log.compacted_below for log in self.timeline.logs_in(key, incarnation)), default=0)
            for key in self.timeline.logs
        }
        return version_orders(operations, with_clock_faults(self.setting, self.trace), read_us, compacted_below)
