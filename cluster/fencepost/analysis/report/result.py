"""The result of one run, as data and as one JSON object."""

from __future__ import annotations

from dataclasses import dataclass, field
from math import inf
from typing import Any, Literal

from fencepost.analysis.account.harm import Harm
from fencepost.analysis.account.link import UNEXPLAINED, Account, Config, Link, Move
from fencepost.analysis.account.record_event import RecordEvent
from fencepost.analysis.clients.dropped_copies import DroppedCopies
from fencepost.analysis.logs.single_copies import SingleCopy
from fencepost.analysis.moments.change import Moment
from fencepost.analysis.outages.amount import Amount
from fencepost.analysis.outages.delay import Delay, SendErrors
from fencepost.analysis.outages.outage import ClientService, Outage, OutageEvent, SubjectDowntime
from fencepost.analysis.outages.queries.elections import Elections
from fencepost.analysis.outcomes.counts import GroupRecords, ShareGroupRecords, TopicRecords
from fencepost.analysis.report.fault_duration import FaultDuration
from fencepost.analysis.report.figures.definitions import Figure
from fencepost.analysis.report.figures.steady_state import OfferedLoad, SteadyState
from fencepost.analysis.report.incident import IncidentStory
from fencepost.analysis.report.remarks import NOT_IN_TEXT, Remark, sentences
from fencepost.analysis.report.timeline import Timeline
from fencepost.analysis.report.unacknowledged import UnacknowledgedRecords
from fencepost.base.json_objects import JsonFields

CheckOutcome = Literal["holds", "violated", "unknown"]
Verdict = Literal["as-expected", "different", "inconclusive"]


@dataclass(frozen=True, slots=True)
class ViolationLocation:
    """The location of a violation: seconds since the faults began, and the record's position if there is one."""

    at_s: float
    partition: str = ""
    offset: int = -1
    value: str = ""


@dataclass(frozen=True, slots=True)
class CheckedWait:
    """The wait of one record. `kind` and `name` are those of a `Delay`."""

    kind: str
    name: str
    start_s: float
    end_s: float
    path: tuple[tuple[str, str], ...] = ()
    """For a wait through a chain: the topic and the name of the record, and of each copy on its way."""
    source: str = ""
    """The producer at the start of that chain."""


@dataclass(frozen=True, slots=True)
class Margin:
    """The figure that decides a check, and the limit on it. For an `eventually`, that is the time to its recovery."""

    figure: float
    limit: float
    unit: Literal["s", ""] = ""
    bound: Literal["upper", "lower", "exact"] = "upper"
    is_strict: bool = False
    """Whether a figure that equals the limit fails."""
    is_lower_bound: bool = False
    """Whether the run ended before the time that the figure measures did."""
    is_endless: bool = False
    """Whether a record is never going to be acknowledged or processed. The figure is then a lower bound."""

    @property
    def excess(self) -> float:
        """How far the figure is beyond the limit. It is negative if there is room."""
        difference = inf if self.is_endless else self.figure - self.limit
        return {"upper": difference, "lower": -difference, "exact": abs(difference)}[self.bound]


@dataclass(frozen=True, slots=True)
class CheckResult:
    """One check's actual and expected outcome. `expected` may be `any`."""

    id: str
    kind: str
    statement: str
    outcome: CheckOutcome
    expected: str
    detail: str = ""
    violations: tuple[str, ...] = ()
    violation_count: int = 0
    sightings: tuple[ViolationLocation, ...] = ()
    unseen: bool = False
    """The target cannot be observed for this check. The verdict uses the other checks, and reports this one."""

    evidence: str = ""
    """What an invariant was checked on, such as "3,000 acknowledged records checked"."""

    evidence_count: int | None = None
    pending: bool = False
    """An election, replication or processing is in progress, so a later evaluation may have another outcome."""

    lacks_evidence: bool = False
    """Whether the outcome is unknown because a client in scope, or every client, had no relevant activity."""

    scope: str = ""
    may_limit_outage: bool = False
    """It is a condition over time or on a duration, which an outage could violate."""
    figures: tuple[Figure, ...] = ()
    """The figures that measure what it is about."""
    window_s: tuple[float, float] | None = None
    """Its window in seconds since the faults began, if it has one."""
    partition: str = ""
    """The first partition whose replicas or outages its condition reads."""
    reads_isr: bool = False
    """Whether its condition depends on which replicas are in sync."""
    group: str = ""
    """The first group whose state or generation its condition reads."""
    observed: str = ""
    """The values that violated a condition over time, such as `lag(r1) was 71`."""
    observed_value: str = ""
    """If a violated condition has one term, what that was, such as `71`."""
    term_values: tuple[tuple[Figure, float], ...] = ()
    """The value of each term that no figure of the run measures, such as `highest lag(r1)`."""
    limited_waits: tuple[tuple[Figure, Figure], ...] = ()
    """Each `delay` among those terms, with each figure that may have the same client's longest wait."""
    margin: Margin | None = None
    """None unless it limits one number."""
    wait: CheckedWait | None = None
    """The wait that broke its limit on a delay, a latency or a lag. A chain's longest one is here in any case."""
    missed_steps: str = ""
    """For a check that a step missed, the detail without the advice to correct that step."""
    detects_incident: bool = False
    """It holds while an incident's metric shows the problem, so a fix is expected to violate it."""

    @property
    def is_failure(self) -> bool:
        """Whether it was violated, other than by curing an incident."""
        is_cure = self.detects_incident and self.is_as_expected
        return self.outcome == "violated" and not is_cure

    def is_about(self, figure: Figure) -> bool:
        """Whether the check limits a figure. A total includes every subject."""
        subjects = [own.subject for own in self.figures if own.kind == figure.kind]
        return any(not subject or figure.subject in ("", subject) for subject in subjects)

    @property
    def is_notable(self) -> bool:
        """Whether a short result lists it. The detail of an invariant that holds says what it was checked on."""
        has_extent = self.evidence_count is not None and bool(self.detail)
        return has_extent or not self.outcome == self.expected == "holds"

    @property
    def is_as_expected(self) -> bool:
        """Whether the outcome matches the scenario's expectation. `any` accepts every outcome."""
        return self.unseen or self.expected in ("any", self.outcome)


@dataclass(frozen=True, slots=True)
class ProvenFact:
    """One fact behind a cause, `at_s` seconds after the faults began. `events` are its rows of `events.jsonl`."""

    kind: str
    text: str
    at_s: float
    events: tuple[dict[str, Any], ...] = field(hash=False)
    sentence: str = ""
    """Its text in an account, which has the time beside it."""


@dataclass(frozen=True, slots=True)
class Anomaly:
    """A client-visible anomaly: its count, whether the configuration permits it, and why."""

    name: str
    count: int
    permitted: bool
    sentence: str
    reason: str
    source: str
    first: str
    event: str = ""
    """The event that explains the first occurrence, if it is permitted."""

    cause: str = "unknown"
    """The kind of that event, such as `offset-expired`."""

    proof: tuple[ProvenFact, ...] = ()
    """The facts that `event` states. If the cause is unknown, they are only what was observed."""

    partition: str = ""
    offset: int = -1
    value: str = ""
    group: str = ""
    """The record of the first occurrence, and its consumer group if it has one."""

    @property
    def label(self) -> str:
        """The heading of the facts."""
        return "Observed" if self.cause == "unknown" else "Cause"


@dataclass(frozen=True, slots=True)
class StoryEntry:
    """One event in the life of a record, `at_s` seconds after the faults began. `RecordEvent` lists the kinds."""

    at_s: float
    kind: str
    node: str
    text: str
    source: RecordEvent | None = field(default=None, compare=False)
    """What it states, unless the result was read from JSON."""


@dataclass(frozen=True, slots=True)
class RecordStory:
    """What happened to one record. It has several offsets if it was stored twice, and none if they are unknown."""

    partition: str
    offsets: tuple[int, ...]
    value: str
    entries: tuple[StoryEntry, ...]

    @property
    def subject(self) -> str:
        """The record's label, such as `orders-0@5 and @7 (p1-000005)`."""
        place = self.partition + " and ".join(f"@{offset}" for offset in self.offsets)
        return f"{place} ({self.value})" if self.value else place


@dataclass(frozen=True, slots=True)
class TopicResult:
    """A topic's availability during the fault phase, and its lost records.

    A topic is unavailable while any of its partitions is. Writable means with acks=all. `writable` and `readable`
    overlook a planned leader change, and the times do not. `lost` is None if there is no evidence either way.
    """

    topic: str
    writable: bool
    readable: bool
    unwritable_s: float
    unreadable_s: float
    acked: int
    lost: int | None
    unwritable_until_healed: bool = False
    unreadable_until_healed: bool = False
    """Whether an outage lasted until a fault ended, as opposed to ending in a failover."""
    unwritable_after_healing_s: float = 0.0
    unreadable_after_healing_s: float = 0.0
    """How long outages continued after their faults had ended."""
    lost_partitions: tuple[int, ...] = ()
    unwritable_periods: int = 0
    unreadable_periods: int = 0
    unwritable_is_lower_bound: bool = False
    unreadable_is_lower_bound: bool = False
    """Whether an outage was going on when the final healing began."""

    @property
    def unwritable(self) -> Amount:
        """The total time without writes, in seconds."""
        return Amount(self.unwritable_s, self.unwritable_is_lower_bound)


@dataclass(frozen=True, slots=True)
class Backlog:
    """The records that a late group or consumer had not finished when the duration ended."""

    kind: str
    name: str
    records: int


@dataclass(frozen=True, slots=True)
class Overtime:
    """The part of a run from the end of its duration (`from_s`) until the final healing (`until_s`)."""

    until_s: float
    backlog_s: float
    """How long the clients that caught up needed for that after the load had stopped."""
    from_s: float = 0.0
    load_until_s: float = 0.0
    """It is later than `from_s` only if the load went on for the deadlines of `loaded_checks`."""
    loaded_checks: tuple[str, ...] = ()
    backlogs: tuple[Backlog, ...] = ()
    lost: int = 0
    """The acknowledged probes that were lost. The result's own counts have no probes."""


@dataclass(frozen=True, slots=True)
class RunResult:
    """The result of one run of one variant. Times are in seconds."""

    scenario: str
    variant: str | None
    target: str
    seed: int
    verdict: Verdict
    checks: tuple[CheckResult, ...]
    sent: int
    acked: int
    failed: int
    unknown: int
    consumed: int
    lost: int
    duplicates: int
    leaderless_s: float
    replay: str
    trace_hash: str | None = None
    virtual_s: float = 0.0
    wall_s: float = 0.0
    anomalies: tuple[Anomaly, ...] = ()
    changes: tuple[str, ...] = ()
    """The variant's changes, in the syntax of `--set`."""

    run_remarks: tuple[Remark, ...] = ()
    """What the run did not cover, or did otherwise than stated. Outputs read it as `remarks`."""

    given_up: tuple[UnacknowledgedRecords, ...] = ()
    slowest_start_s: float = 0.0
    """The longest time that a broker took from starting to serving during the fault phase."""

    history: RecordStory | None = None
    """The story of the first record that was lost, duplicated or reordered."""

    topics: tuple[TopicResult, ...] = ()
    records: tuple[TopicRecords, ...] = ()
    groups: tuple[GroupRecords, ...] = ()
    dropped_copies: tuple[DroppedCopies, ...] = ()
    obstacles: tuple[str, ...] = ()
    """Failures that blocked clients or brokers, such as a failed login or a full disk."""
    obstacle_subjects: tuple[tuple[str, str], ...] = ()
    """What failed, with its sentence in `obstacles`. A stored result lacks them."""
    outages: tuple[Outage, ...] = ()
    """Those of clients first, and the longest first."""
    clients: tuple[ClientService, ...] = ()
    delays: tuple[Delay, ...] = ()
    """The producers with failed sends first, and then the longest."""
    timeline: Timeline = field(default_factory=Timeline)
    varied: tuple[tuple[str, str], ...] = ()
    """The path and this run's value of each setting that is the only change of one of the scenario's variants."""
    step_times: tuple[tuple[str, float], ...] = ()
    """The time that the seed drew for each timed step, if the scenario has `step-jitter`."""
    downtimes: tuple[SubjectDowntime, ...] = ()
    elections: Elections | None = None
    """None if the backend does not show the controllers' votes."""
    load: OfferedLoad | None = None
    steady_state: SteadyState | None = None
    """Measured only if the scenario asks for it, because that takes another pass over the trace."""
    kafka_versions: tuple[str, ...] = ()
    """The Kafka releases of the nodes, in order of appearance. Empty if none was stated."""
    checked_topics: tuple[str, ...] = ()
    """The run's own topics, if it shared the cluster with others that it did not check."""
    healing_s: float | None = None
    """When the final healing began. A running cluster has none."""
    has_outlasted_timeouts: bool = False
    """Whether something still waited after the faults had stayed for the longest timeout."""
    overtime: Overtime | None = None
    incident: IncidentStory | None = None
    moments: tuple[Moment, ...] = ()
    near_miss: SingleCopy | None = None
    accounts: tuple[Account, ...] = ()
    """The headline's account, and then one for each other harm. Sweeps and searches measure none of these three."""

    @property
    def failed_checks(self) -> list[CheckResult]:
        """The violated checks that should have held, or else those that the scenario expects to be violated."""
        violated = [check for check in self.checks if check.is_failure and check.expected != "any"]
        unexpected = [check for check in violated if not check.is_as_expected]
        # Expecting `sometimes` to fail says that a symptom is absent, as in a variant with a fix.
        return unexpected or [check for check in violated if check.kind != "sometimes"]

    @property
    def remarks(self) -> tuple[Remark, ...]:
        """All that the run did not cover."""
        return self.run_remarks

    @property
    def unfired(self) -> tuple[str, ...]:
        """A description of each step that never fired, with the reason."""
        return tuple(remark.text for remark in self.remarks if remark.kind == "unfired")

    @property
    def warnings(self) -> tuple[str, ...]:
        """The JSON field for the remarks that are not about an unfired step."""
        return tuple(sentences(self.remarks, omit=NOT_IN_TEXT | {"unfired"}))

    @property
    def remarks_beside_checks(self) -> list[str]:
        """The sentences for an output that also lists the checks."""
        return sentences(self.remarks)

    @property
    def fault_durations(self) -> tuple[FaultDuration, ...]:
        """Those that were shorter or much longer than stated."""
        return tuple(remark.duration for remark in self.remarks if remark.duration)

    @property
    def step_times_text(self) -> str:
        """Those times for people, such as `lag at 1.204s · crash at 2.317s`."""
        return " · ".join(f"{step} at {time_s:.3f}s" for step, time_s in self.step_times)

    @property
    def leaderless_text(self) -> str:
        """`leaderless_s` without its unit. It is a lower bound if a partition was still offline at the end."""
        is_offline = self.leaderless_s > 0 and any(topic.unreadable_is_lower_bound for topic in self.topics)
        return Amount(self.leaderless_s, is_offline).phrase("{:.1f}".format)

    @property
    def is_read_back(self) -> bool:
        """Whether the logs were read back at the end of the run. If not, the number of lost records is unknown."""
        return not any(check.id == "contract" and check.outcome == "unknown" for check in self.checks)

    def events_of(self, outage: Outage) -> list[OutageEvent]:
        """Return an outage's facts and, if its client's wait has an account, the explained parts of that."""
        own = (account for account in self.accounts if account.harm and account.harm.is_during(outage))
        parts = next((account.parts for account in own), ())
        explained = (part for part in parts if part.kind != UNEXPLAINED)
        waits = (OutageEvent(part.at_s, "wait", part.text, lasted_s=part.wait_s or 0) for part in explained)
        return sorted((*outage.events, *waits), key=lambda event: event.at_s)

    def to_json(self) -> dict[str, Any]:
        """Return the object that `--json` prints. Without the records, a count of zero is not known, and is None."""
        unknown = () if self.is_read_back else ("lost", "duplicates")
        drawn = {"step_times": dict(self.step_times)} if self.step_times else {}
        document = RESULT_FIELDS.object_of(self) | {name: getattr(self, name) or None for name in unknown} | drawn
        for row, outage in zip(document["outages"], self.outages, strict=True):
            row["events"] = tuple(map(RESULT_FIELDS.object_of, self.events_of(outage)))
        changes = {own.group: own for own in self.timeline.groups}
        for group in document["groups"]:
            own = changes.get(group["group"])
            group |= {"rebalances": own and own.rebalances, "moved": own and own.moved}
        if self.kafka_versions:
            document["kafka_versions"] = list(self.kafka_versions)
        if self.checked_topics:
            document["checked_topics"] = list(self.checked_topics)
        if self.steady_state is not None:
            document["steady_state"] = {figure.name: value for figure, value in self.steady_state.values.items()}
        return document


_GROUP_FIELDS = "group processed repeated delivered pending skipped before_subscription unknown is_reported aborted"

RESULT_FIELDS = JsonFields(
    {
        RunResult: """
            scenario variant target seed verdict checks sent acked failed unknown consumed lost duplicates leaderless_s
            replay trace_hash virtual_s wall_s anomalies changes given_up slowest_start_s history topics
            warnings records groups obstacles outages clients delays healing_s
            has_outlasted_timeouts overtime remarks accounts""",
        Account: "title harm wait_s unexplained_s steps configs links",
        Harm: "kind summary client group partition offset value start_s end_s",
        Link: "kind at_s wait_s meanwhile_s text subject parties partitions moves steps configs events",
        Config: "name value owner risks_records",
        Move: "partition lost_by taken_by",
        Overtime: "from_s load_until_s until_s loaded_checks backlog_s backlogs lost",
        Backlog: "kind name records",
        Remark: "kind text subject limits_the_pass",
        CheckResult: """
            id kind statement outcome expected detail violations violation_count sightings unseen evidence
            evidence_count pending lacks_evidence scope may_limit_outage margin""",
        Margin: "figure limit unit bound is_strict is_lower_bound",
        ViolationLocation: "at_s partition offset value",
        Anomaly: "name count permitted sentence reason source first event cause proof",
        ProvenFact: "kind text at_s events",
        UnacknowledgedRecords: """
            client outcome error count first_s last_s waited_s is_at_end shortest_s longest_s stage""",
        RecordStory: "partition offsets value entries",
        StoryEntry: "at_s kind node text",
        TopicResult: """
            topic writable readable unwritable_s unreadable_s acked lost unwritable_until_healed unreadable_until_healed
            unwritable_after_healing_s unreadable_after_healing_s lost_partitions unwritable_periods
            unreadable_periods unwritable_is_lower_bound unreadable_is_lower_bound""",
        TopicRecords: "topic stored blocked aborted removed lost rejected dropped unknown duplicates",
        GroupRecords: _GROUP_FIELDS,
        ShareGroupRecords: f"{_GROUP_FIELDS} accepted rejected released archived redelivered",
        Outage: """
            kind name problem start_s end_s duration_s harm ended until records failed partitions waited_for events
            is_lower_bound""",
        OutageEvent: "at_s kind text count lasted_s",
        ClientService: "kind name measure unit before peak is_degraded is_affected events",
        Delay: "name kind longest_s failed pending records topics errors source arrived unknown unsent is_lower_bound",
        SendErrors: "error count first_s last_s",
    }
)
"""Once a release has had a field, it must stay."""


def verdict_of(checks: tuple[CheckResult, ...]) -> Verdict:
    """Combine the checks into a verdict. Any mismatch is `different`; otherwise any unknown is `inconclusive`."""
    if any(not check.is_as_expected and check.outcome != "unknown" for check in checks):
        return "different"
    if any(not check.is_as_expected for check in checks):
        return "inconclusive"
    return "as-expected"
