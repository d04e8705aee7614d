"""Explain anomalies without a trace of the brokers: in a history file, or on Apache Kafka.

The configuration decides, narrowed by what can be seen from outside. Retention removes only the oldest records of a
log, and an election can explain a loss only in a partition that had one.
"""

from __future__ import annotations

from dataclasses import replace

from fencepost.analysis.causes import contract
from fencepost.analysis.causes.contract import Circumstances, PermittedAnomaly, permission
from fencepost.analysis.causes.facts import LogDeleted, Reloaded, ResetByOperator
from fencepost.analysis.causes.loss_causes import LossCauses
from fencepost.analysis.cluster.setting import Setting, TopicSetting
from fencepost.analysis.logs.timeline import DiskFault
from fencepost.analysis.outcomes.checker import HistoryReport
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.analysis.outcomes.findings import Finding
from fencepost.base.trace.events import NodeFaulted, PhaseBegan
from fencepost.base.trace.faults import OffsetsReset, RecordsDeleted
from fencepost.base.trace.selection import select


def explain_in_history(
    finding: Finding, report: HistoryReport, setting: Setting, faults: DiskFault, *, had_election: bool = True
) -> PermittedAnomaly | None:
    """Return why the configuration permits a finding, or None.

    A setting that cannot have affected this record must not excuse it. So it is first replaced by its safe value: for
    example, acks=1 becomes acks=all if there was no election.
    """
    client, topic = setting.client(finding.process), setting.topic_of(finding.key)
    has_retention = topic.is_deleted  # this means that retention may delete its records
    may_have_expired = (
        finding.anomaly in contract.MISSING and has_retention and _may_have_expired(finding, report, topic)
    )
    if not may_have_expired:  # retention cannot have removed it
        topic = replace(topic, retention_ms=None, retention_bytes=None)
    if not had_election:  # acks=1 and unclean elections lose records only when the leader changes
        topic = replace(topic, unclean_leader_election=False, forced_election=False)
        client = replace(client, acks="all") if client.acks == "1" else client
    return permission(finding.anomaly, Circumstances(client, topic, setting, faults, finding.subscribed))


def _last_missing(finding: Finding, report: HistoryReport) -> int:
    """Return the highest offset that a finding says is missing.

    A poll that skipped has the offsets before and after its gap, so the missing records lie between them.
    """
    if finding.anomaly in ("poll-skip", "int-poll-skip"):
        return report.versions[finding.key].expected_between(finding.previous, finding.offset)[-1]
    return finding.offset


def _may_have_expired(finding: Finding, report: HistoryReport, topic: TopicSetting) -> bool:
    """Whether retention can have removed the missing records, by their age and by what the read-back found."""
    versions, offset = report.versions[finding.key], _last_missing(finding, report)
    # `final_read_at` has the offsets that a new consumer read at the end of the run, lowest first. Retention deletes
    # the oldest records first.
    if versions.final_read_at and next(iter(versions.final_read_at)) <= offset:
        return False  # this record or an older one was still there at the end
    sender = versions.senders.get(versions.value_at.get(offset, finding.value))
    if topic.retention_ms is None or topic.retention_bytes is not None or sender is None:
        return True  # retention by size does not depend on its age, and without a sender its age is not known
    # A skipped record was missing when it was skipped. Any other was found missing at the end.
    missed_us = finding.time_us if finding.anomaly.endswith("skip") else report.end_us
    return missed_us - sender.invoked_us >= topic.retention_ms * 1000


class PolledCauses:
    """Explains the findings of a run whose cluster was only polled, using its metadata changes and the run's steps."""

    def __init__(self, evidence: Evidence, report: HistoryReport) -> None:
        self._evidence = evidence
        self._report = report
        # Times in explanations are counted from the start of the faults phase.
        start_us = next(
            (traced.time_us for traced in select(evidence.trace, PhaseBegan) if traced.event == PhaseBegan("faults")), 0
        )
        self._losses = LossCauses(evidence.ledger.timeline, evidence.setting, start_us)
        self._operator_steps = list(select(evidence.trace, RecordsDeleted, OffsetsReset))

    def explain(self, finding: Finding) -> PermittedAnomaly | None:
        """Return why a finding is permitted, or None, for a cluster whose brokers are not traced.

        What happened inside the brokers is not known, so a finding is permitted if the configuration allows it. The
        cluster's metadata and the run's own steps rule out some causes. For example, acks=1 explains no loss in a
        partition that never had an election.
        """
        if finding.anomaly == "blocked" and self._evidence.blocked[finding.partition].is_transaction_ongoing:
            return contract.OPEN_TRANSACTION
        timeline, setting = self._evidence.ledger.timeline, self._evidence.setting
        logs = timeline.logs.get(finding.partition, [])

        # The deletion of its topic explains a missing record only if that had been sent before.
        sender = self._report.versions[finding.key].senders.get(finding.value)
        is_missing = finding.anomaly in ("lost-write", "unseen", "vanished", "removed")
        since_us = sender.invoked_us if sender and is_missing else 0
        was_deleted = any(log.removal is not None and log.removal.time_us >= since_us for log in logs)
        if was_deleted and (is_missing or finding.anomaly in contract.ANY_LOST):
            return contract.TOPIC_DELETED

        # The time of a loss is not known, so assume the moment with the most unrepaired disk faults.
        faults_by_moment = [timeline.unrepaired(log, fault.time_us) for log in logs for fault in timeline.disk_events]
        faults = timeline.count(max(faults_by_moment, key=len, default=[]), self._evidence.time_us)
        # An election from before the send counts too, because an isolated leader still accepts records after it was
        # replaced. If the partition's metadata is not known, assume that there was one.
        had_election = not logs or any(version.state.leader_epoch > 0 for log in logs for version in log.versions)
        return (
            self._by_operator(finding)
            or explain_in_history(finding, self._report, setting, faults, had_election=had_election)
            or self._by_restart(finding)
        )

    def _by_restart(self, finding: Finding) -> PermittedAnomaly | None:
        """Permit a duplicate if a broker that later led the partition started while the send awaited its response.

        A broker that reloads its log remembers only each producer's last batch, so a retry may be stored again. Nothing
        shows that this happened, so the cause is unproven.
        """
        sender = self._report.versions[finding.key].senders.get(finding.value)
        if finding.anomaly != "duplicate" or sender is None:
            return None
        logs, names = self._evidence.ledger.timeline.logs.get(finding.partition, []), self._evidence.setting.names
        for traced in select(self._evidence.trace, NodeFaulted):
            event = traced.event
            if event.state != "started" or not sender.invoked_us <= traced.time_us <= sender.ended_us:
                continue
            later = (version for log in logs for version in log.versions if version.time_us >= traced.time_us)
            if any(names.get(version.state.leader) == event.target for version in later):
                started = Reloaded(self._losses.at(traced.time_us, NodeFaulted, target=event.target), event.target)
                return contract.PRODUCER_STATE_RELOADED.unproven().because(started)
        return None

    def _by_operator(self, finding: Finding) -> PermittedAnomaly | None:
        """Explain missing records by a step that deleted them, or that reset the group's offset past them."""
        if finding.anomaly not in contract.MISSING:
            return None
        for traced in self._operator_steps:
            event = traced.event
            assert isinstance(event, RecordsDeleted | OffsetsReset)
            when = self._losses.at(traced.time_us, type(event), topic=event.topic, partition=event.partition)
            if (event.topic, event.partition) != finding.partition:
                continue
            if isinstance(event, RecordsDeleted) and _last_missing(finding, self._report) < event.before:
                return contract.DELETE_RECORDS.because(LogDeleted(when, "a step", finding.partition, event.before))
            resumed_at = finding.again_at  # the next record that the group received
            if (
                isinstance(event, OffsetsReset)
                and event.group == finding.consumer_group
                and finding.offset < event.offset <= resumed_at
            ):
                return contract.OPERATOR_RESET.because(ResetByOperator(when, finding.partition, event.offset))
        return None
