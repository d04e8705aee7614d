"""The configuration of a plan, the disk faults of a trace, and the built-in checks that depend on both."""

from __future__ import annotations

import pytest

from fencepost.analysis.cluster.setting import LEGACY, ClientSetting, Setting, TopicSetting
from fencepost.analysis.invariants.invariant import Violation
from fencepost.analysis.invariants.invariant_set import InvariantSet
from fencepost.analysis.invariants.registry import INVARIANTS, WHITE_BOX
from fencepost.analysis.logs.timeline import DiskFault
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.analysis.report import CheckResult
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.events import (
    NodeFaulted,
    NodeStarted,
    PartitionMetadataApplied,
    RecordAcknowledged,
    RecordConsumed,
    RecordSent,
    StepFired,
    Traced,
    TraceEvent,
)
from fencepost.scenario import make_plan, read_document
from fencepost.scenario.language.keys.legacy import SWITCHES
from fencepost.scenario.run.checks.built_in_checks import anomalies_of, check_contract, check_invariants, story_of
from fencepost.scenario.run.checks.guarantees import setting_of

WEEK_MS = 604_800_000
PLAN = """
lab: v1
name: contract
cluster:
  brokers: 3
  controllers: 1
  config: {min.insync.replicas: 2}
  features: {eligible.leader.replicas.version: 0}
  topics:
    orders: {replication-factor: 3, config: {flush.messages: 1}}
    payments: {replication-factor: 3, config: {min.insync.replicas: 1, unclean.leader.election.enable: true}}
clients:
  p1: {produce: orders, acks: 1}
  p2: {produce: orders, config: {enable.idempotence: true}}
  p3: {produce: orders, transactional-id: x, transaction: 1s}
  t1: {transact: orders, to: payments}
  r1: {consume: orders, config: {isolation.level: read_committed}}
steps:
  - {id: drop, at: 1s, produce: {topic: orders, acks: 0}}
  - {id: force, at: 2s, elect: {unclean: orders-0}}
  - {id: loosen, at: 3s, config: {topic: orders, set: {min.insync.replicas: 1}}}
"""


def test_setting_is_derived_from_plan_with_kafka_precedence() -> None:
    setting = setting_of(make_plan(read_document(PLAN)))
    assert setting.topic("payments") == TopicSetting(3, 1, True, None, retention_ms=WEEK_MS)
    assert (setting.client("p1").acks, setting.client("p1").idempotence) == ("1", False)
    assert (setting.client("p2").acks, setting.client("p2").idempotence) == ("all", True)
    assert setting.client("p3") == ClientSetting(acks="all", idempotence=True, transactional=True)
    assert setting.client("t1").transactional
    assert (setting.client("drop").acks, setting.client("drop").idempotence) == ("0", False)
    assert setting.topic("orders") == TopicSetting(3, 1, False, 1, retention_ms=WEEK_MS, forced_election=True)
    assert setting.client("r1").isolation == "read_committed"
    assert setting.topic("__consumer_offsets").min_insync_replicas == 2, (
        "the internal topic should use the brokers' defaults"
    )
    assert not setting.eligible_leader_replicas
    assert setting.names[1] == "b1"
    assert setting.voters == ("c1",)


def traced(*events: tuple[str, TraceEvent]) -> list[Traced]:
    return [Traced(number * 1_000_000, node, event) for number, (node, event) in enumerate(events)]


def knows(partition: TopicPartition, *replicas: int) -> tuple[str, TraceEvent]:
    return "c1", PartitionMetadataApplied(*partition, replicas[0], 0, 0, replicas, replicas, (), 0)


ORDERS = TopicPartition("orders", 0)
PAYMENTS = TopicPartition("payments", 0)
NODES = Setting(
    topics={"orders": TopicSetting(2, 1)},
    names={1: "b1", 2: "b2", 3: "b3", 4: "b4", 5: "c1"},
    voters=("c1",),
)
FAULTS = traced(
    knows(ORDERS, 1, 2),
    knows(PAYMENTS, 3),
    ("lab", NodeFaulted("b1", "powered-off")),
    ("lab", NodeFaulted("b1", "powered-off")),
    ("lab", NodeFaulted("b2", "killed")),
    ("lab", StepFired("rot", "bit-rot", ("b2", "b3"))),
    ("lab", StepFired("torn", "torn-write", ("b3", "b1"))),
    ("lab", StepFired("wiped", "wipe", ("c1",))),
)


def checked(trace: list[Traced], setting: Setting) -> InvariantSet:
    checker = InvariantSet([], setting)
    for one in trace:
        checker.on_event(one)
    checker.at_end(Evidence(trace[-1].time_us))
    return checker


def disk_faults(trace: list[Traced], partition: TopicPartition, until_us: int = 10**9) -> DiskFault:
    timeline = checked(trace, NODES).timeline
    return timeline.count(timeline.unrepaired(timeline.logs[partition][0], until_us), until_us)


def test_disk_faults_count_replicas_with_power_loss_or_damage() -> None:
    assert disk_faults(FAULTS, ORDERS) == DiskFault(power_losses=1, damaged_disks=1, damaged_voters=1)
    assert disk_faults(FAULTS, PAYMENTS) == DiskFault(damaged_disks=1, damaged_voters=1), (
        "a disk fault affects every partition on that disk"
    )


def test_disk_faults_after_given_time_are_not_counted() -> None:
    assert disk_faults(FAULTS, ORDERS, 1_999_999) == DiskFault()
    assert disk_faults(FAULTS, ORDERS, 4_000_000) == DiskFault(power_losses=1)


def isr(offset: int, *members: int) -> tuple[str, TraceEvent]:
    return "c1", PartitionMetadataApplied("orders", 0, members[0], 0, offset, (1, 2), members, (), offset)


@pytest.mark.parametrize(
    ("between", "count"),
    [
        ([isr(1, 2), ("b1", NodeStarted(1, ("broker",))), isr(2, 2, 1)], 1),
        ([isr(1, 2), ("b1", NodeStarted(1, ("broker",)))], 2),
        ([("b1", NodeStarted(1, ("broker",))), isr(1, 1, 2), isr(2, 2)], 2),
        ([isr(1, 2), isr(2, 2, 1)], 2),
    ],
    ids=["in sync again", "not yet", "not found out yet", "reported late"],
)
def test_disk_fault_is_not_counted_after_replica_catches_up(between: list[tuple[str, TraceEvent]], count: int) -> None:
    dark = [("lab", NodeFaulted(name, "powered-off")) for name in ("b1", "b2")]
    trace = traced(knows(ORDERS, 1, 2), dark[0], *between, dark[1])
    assert disk_faults(trace, ORDERS).power_losses == count


LOST = traced(
    ("p1", RecordSent("orders", 0, "a")),
    ("p1", RecordAcknowledged("orders", 0, "a", 0)),
    ("p2", RecordSent("orders", 0, "b")),
    ("p2", RecordAcknowledged("orders", 0, "b", 0)),
    ("reader", RecordConsumed("orders", 0, 0, "z", final=True)),
)


def test_unpermitted_loss_violates_contract_alongside_permitted_loss() -> None:
    without_steps = PLAN.partition("steps:")[0]
    checker = checked(LOST, setting_of(make_plan(read_document(without_steps))))
    summaries = checker.summaries
    check = check_contract(summaries, is_read=True)
    assert check.outcome == "violated"
    assert "NOT PERMITTED" in check.detail
    lost = [anomaly for anomaly in anomalies_of(summaries, ()) if anomaly.name == "unseen"]
    assert [(anomaly.permitted, anomaly.count) for anomaly in lost] == [(False, 1), (True, 1)]
    assert story_of(checker, 0).subject == "orders-0@0 (b)", "the bug is reported first"


def test_contract_is_unknown_without_read_back() -> None:
    assert check_contract((), is_read=False).outcome == "unknown"
    assert check_contract((), is_read=True).outcome == "holds"


@pytest.mark.parametrize(
    ("name", "dark", "since_us", "outcome"),
    [
        ("leader-completeness", "nobody", 0, "violated"),
        ("leader-completeness", "b2", 2_000_000, "holds"),
        ("leader-completeness", "b2", 3_000_000, "violated"),  # too late to be the cause
        ("leader-completeness", "b3", 2_000_000, "violated"),  # b3 is not a replica
        ("one-leader-per-epoch", "b2", 2_000_000, "violated"),
        ("raft-one-vote-per-term", "b2", 2_000_000, "violated"),
    ],
)
def test_an_invariant_is_excused_only_by_a_loss_that_is_permitted(
    name: str, dark: str, since_us: int, outcome: str
) -> None:
    trace = [*traced(knows(ORDERS, 1, 2)), Traced(since_us, "lab", NodeFaulted(dark, "powered-off"))]
    check = evaluated(name, NODES, trace)
    assert (check.outcome, check.violation_count) == (outcome, int(outcome == "violated"))
    assert ("b2 lacks it [1.500s]" in check.detail) == (outcome == "violated")


def evaluated(name: str, setting: Setting, trace: list[Traced]) -> CheckResult:
    """Return the check result for one violation on orders-0 at 2.5 s."""
    panel = InvariantSet([INVARIANTS[one]() for one in WHITE_BOX], setting)
    for one in trace or traced(knows(ORDERS, 1, 2)):
        panel.on_event(one)
    panel.by_name[name].violated(Violation(2_500_000, "b2 lacks it", ORDERS, 3))
    return check_invariants(panel, 1_000_000)


def test_legacy_switch_excuses_only_its_own_violations() -> None:
    for mistake in LEGACY:
        assert evaluated("one-leader-per-epoch", Setting(legacy=(mistake,)), []).outcome == "violated"
    assert evaluated("leader-completeness", Setting(legacy=("truncation",)), []).outcome == "holds"
    assert evaluated("leader-completeness", Setting(legacy=("consumer-fencing",)), []).outcome == "violated"
    assert evaluated("replication-quorum-superset", Setting(legacy=("high-watermark",)), []).outcome == "holds"
    assert evaluated("replication-quorum-superset", Setting(legacy=("truncation",)), []).outcome == "violated"


def test_contract_covers_every_legacy_switch() -> None:
    assert set(LEGACY) == set(SWITCHES)


def test_violation_count_includes_violations_without_details() -> None:
    panel = InvariantSet([INVARIANTS[one]() for one in WHITE_BOX], Setting())
    for number in range(250):
        panel.by_name["leader-in-isr"].violated(Violation(number, "so"))
    assert check_invariants(panel, 0).violation_count == 250
