"""Evaluating checks on a trace: scopes, steps that never fired, verdicts, record histories and the text report."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import replace

import pytest

from fencepost.analysis.cluster.handlers import dispatch
from fencepost.analysis.cluster.setting import Setting
from fencepost.analysis.cluster.state import ClusterState
from fencepost.analysis.invariants.invariant import Invariant, Violation
from fencepost.analysis.invariants.invariant_set import InvariantSet
from fencepost.analysis.invariants.registry import INVARIANTS
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.analysis.report import (
    CheckOutcome,
    CheckResult,
    RunResult,
    ViolationLocation,
    build_story,
    terminal_text,
    verdict_of,
)
from fencepost.analysis.report.terminal import closing_line
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.events import (
    BatchAppended,
    HighWatermarkAdvanced,
    LogTruncated,
    NodeFaulted,
    PartitionMetadataApplied,
    PartitionRoleChanged,
    PhaseBegan,
    RecordAcknowledged,
    RecordConsumed,
    RecordSent,
    StepEnded,
    StepFired,
    Traced,
    TraceEvent,
)
from fencepost.base.trace.faults import HealingBegan
from fencepost.scenario import make_plan, read_document
from fencepost.scenario.language.conditions.expressions import Scope
from fencepost.scenario.language.planning.plan import PlannedCheck
from fencepost.scenario.run.checks.observer import Observer
from fencepost.scenario.run.checks.recovery_watch import watch_for
from fencepost.scenario.run.checks.verdicts import CheckEvaluator
from fencepost.scenario.run.checks.watches import SeenValues, Watch

HEAD = """
lab: v1
name: judged
cluster: {brokers: 3, controllers: 1, topics: {orders: {partitions: 1, replication-factor: 3}}}
clients: {p1: {produce: orders}}
steps:
  - {id: one, at: 1s, kill: b1, for: 3s, as: victim}
  - {id: two, at: 2s, kill: b2}
expect:
"""


def planned(check: str) -> PlannedCheck:
    return make_plan(read_document(f"{HEAD}  - {{id: it, {check}}}\n")).checks[0]


def seconds(at: float, event: TraceEvent, node: str = "lab") -> Traced:
    return Traced(round(at * 1_000_000), node, event)


def leader(at: float, number: int, epoch: int) -> Traced:
    event = PartitionMetadataApplied("orders", 0, number, epoch, epoch, (1, 2, 3), (1, 2, 3), (), epoch)
    return seconds(at, event, "c1")


def evaluated(check: str, history: Sequence[Traced], *, end: float = 20, read_back: bool = True) -> CheckResult:
    """Evaluate a check on a history whose fault phase starts at 0 s and whose heal phase starts at `end`."""
    one = planned(check)
    view = ClusterState({"b1": 1, "b2": 2, "b3": 3, "c1": 101}, ["b1", "b2", "b3"], ["c1"], ["p1"])
    watches = [watch_for(one)] if one.expression is not None else []
    observer = Observer(InvariantSet([], Setting(), view), Scope(view, {"victim": ("b1",)}))
    for watch in watches:
        observer.watch(watch)
    events = [*history, seconds(0, PhaseBegan("faults")), seconds(end, PhaseBegan("heal"))]
    sampled_us = 0
    for traced in sorted(events, key=lambda traced: traced.time_us):
        while sampled_us + 100_000 <= traced.time_us:
            sampled_us += 100_000
            observer.sample(sampled_us)
        observer.on_event(traced)
    evaluator = CheckEvaluator(observer.moments, 0, round(end * 1e6), Evidence(0, read_back))
    return evaluator.of_watch(one, watches[0])


FIRED = seconds(1, StepFired("one", "kill", ("b1",)))
ENDED = seconds(4, StepEnded("one", "healed"))


@pytest.mark.parametrize(
    ("check", "history", "outcome"),
    [
        ("sometimes: leader(orders-0) == b2", [leader(1, 1, 0), leader(2, 2, 1), leader(3, 1, 2)], "holds"),
        ("sometimes: leader(orders-0) == b3", [leader(1, 1, 0), leader(2, 2, 1)], "violated"),
        ("always: leader(orders-0) == b1", [leader(-1, 1, 0)], "holds"),
        ("always: leader(orders-0) == b1", [leader(-1, 1, 0), leader(2, 2, 1)], "violated"),
        ("never: leader(orders-0) == b2", [leader(-1, 1, 0)], "holds"),
        ("never: leader(orders-0) == b2", [leader(-1, 1, 0), leader(2, 2, 1)], "violated"),
        ("eventually: leader(orders-0) == b2, within: 3s, of: one", [FIRED, leader(3.9, 2, 1)], "holds"),
        ("eventually: leader(orders-0) == b2, within: 3s, of: one", [FIRED, leader(4.1, 2, 1)], "violated"),
        ("eventually: leader(orders-0) == b2, within: 3s, of: one", [leader(2, 2, 1)], "unknown"),
        ("eventually: leader(orders-0) == b2, within: 30s, of: one", [FIRED], "unknown"),
        ("always: leader(orders-0) == b1, between: [one, one.end]", [leader(0, 1, 0), FIRED, ENDED], "holds"),
        (
            "always: leader(orders-0) == b1, between: [one, one.end]",
            [leader(0, 1, 0), FIRED, ENDED, leader(5, 2, 1)],
            "holds",
        ),
        (
            "always: leader(orders-0) == b1, between: [one, one.end]",
            [leader(0, 1, 0), FIRED, leader(3, 2, 1), ENDED],
            "violated",
        ),
        ("always: leader(orders-0) == b1, between: [one, one.end]", [leader(0, 1, 0), FIRED], "unknown"),
        ("eventually: leader(orders-0) == b1, within: 3s, of: one + 2s", [leader(0, 1, 0), FIRED], "holds"),
        ("eventually: leader(orders-0) == b2, within: 3s, of: one + 2s", [leader(0, 1, 0), FIRED], "violated"),
        ("always: leader(orders-0) == b1, between: [one + 1s, one.end]", [leader(0, 1, 0), FIRED, ENDED], "holds"),
    ],
)
def test_condition_is_evaluated_within_its_scope(check: str, history: Sequence[Traced], outcome: str) -> None:
    assert evaluated(check, history).outcome == outcome


@pytest.mark.parametrize(
    ("check", "outcome"),
    [
        ("always: leader(orders-0) == b1, between: [one, one.end]", "holds"),
        ("eventually: leader(orders-0) == b2, between: [one, one.end]", "violated"),
        ("sometimes: leader(orders-0) == b2, between: [one, one.end]", "violated"),
        ("sometimes: leader(orders-0) == b2, between: [one, one.end + 1s]", "holds"),
        ("always: leader(orders-0) == b2, between: [one.end, one.end + 1s]", "holds"),
    ],
)
def test_scope_that_ends_with_a_fault_excludes_its_healing(check: str, outcome: str) -> None:
    history = [leader(0, 1, 0), FIRED, seconds(3.8, HealingBegan("one")), leader(3.9, 2, 1), ENDED]
    assert evaluated(check, history).outcome == outcome


def test_healing_of_a_later_firing_does_not_extend_the_scope() -> None:
    again = [seconds(6, StepFired("one/2", "kill", ("b1",))), seconds(7, HealingBegan("one/2"))]
    history = [leader(0, 1, 0), FIRED, ENDED, *again, leader(7, 2, 1)]
    assert evaluated("sometimes: leader(orders-0) == b2, between: [one, one.end]", history).outcome == "violated"


@pytest.mark.parametrize(
    ("check", "detail"),
    [
        ("sometimes: leader(orders-0) == b3", "never seen: leader(orders-0) was b1, b2"),
        ("sometimes: leader-epoch(orders-0) > 4", "never seen: leader-epoch(orders-0) was 0 to 1"),
        ("sometimes: isr(orders-0).size == 2", "never seen: isr(orders-0).size was 3"),
        (
            "sometimes: leader(orders-0) == $victim, between: [one, one.end]",
            "never seen: leader(orders-0) was b2; $victim was b1",
        ),
        ("always: leader(orders-0) != b2", "first at 2.0s: leader(orders-0) was b2"),
        ("never: leader-epoch(orders-0) == 1", "first at 2.0s: leader-epoch(orders-0) was 1"),
    ],
)
def test_failed_condition_reports_observed_values(check: str, detail: str) -> None:
    history = [leader(-1, 1, 0), leader(2, 2, 1), seconds(2.5, FIRED.event), ENDED]
    assert evaluated(check, history).detail == detail


@pytest.mark.parametrize(
    ("limit", "wait_ms", "seen"),
    [("5s", 30_107, "30 s"), ("5s", 6_149, "6.1 s"), ("30s", 30_107, "30.107 s"), ("2s", 2_004, "2.004 s")],
)
def test_wait_is_rounded_as_in_the_rest_of_a_result_unless_it_would_read_as_its_limit(
    limit: str, wait_ms: int, seen: str
) -> None:
    condition = planned(f"finally: outage(orders-0) < {limit}").expression
    assert condition is not None
    values = SeenValues(replace(condition, terms=(replace(condition.terms[0], read=lambda _: wait_ms),)))
    values.note(Scope(ClusterState({}, [], []), {}))
    assert str(values) == f"outage(orders-0) was {seen}"


def test_always_starts_once_its_variables_are_bound() -> None:
    watch = Watch(planned("always: leader(orders-0) == $victim"))
    observer = Observer(
        InvariantSet([], Setting(), ClusterState({"b1": 1}, ["b1"], [])), Scope(ClusterState({}, [], []), {})
    )
    watch.evaluate(observer.scope, observer.moments)
    assert watch.evaluations == 0
    watch.evaluate(Scope(observer.view, {"victim": ("b1",)}), observer.moments)
    assert watch.first_false_us is not None


def test_always_starts_once_its_value_exists() -> None:
    read = [seconds(3, RecordConsumed("orders", 0, offset, f"v{offset}"), "p1") for offset in range(2)]
    appended = seconds(2, BatchAppended("orders", 0, "leader", 0, 9, 0), "b1")
    committed = seconds(2, HighWatermarkAdvanced("orders", 0, "leader", 10, 0), "b1")
    led = [leader(0, 1, 0), seconds(1, PartitionRoleChanged("orders", 0, "leader", 0, 0, 0), "b1"), appended, committed]
    assert evaluated("always: lag(p1) < 10", [*led, *read]).outcome == "holds"
    assert evaluated("always: lag(p1) < 9", [*led, *read]).outcome == "violated"
    unread = evaluated("always: lag(p1) < 10", led)
    assert (unread.outcome, unread.detail) == (
        "unknown",
        "no evidence: a value in the condition never existed. Check the names in it",
    )


def acks(begin: float, end: float) -> list[Traced]:
    times = [begin + number / 10 for number in range(round((end - begin) * 10))]
    return [seconds(at, RecordAcknowledged("orders", 0, f"p1-{at}", 0), "p1") for at in times]


@pytest.mark.parametrize(
    ("history", "outcome"),
    [
        ([FIRED, *acks(0, 0.9), seconds(9, StepEnded("one", "healed"))], "holds"),
        ([FIRED, *acks(5, 5.5), seconds(9, StepEnded("one", "healed"))], "violated"),
    ],
    ids=["what was before does not count", "what is inside does"],
)
def test_rate_is_evaluated_on_windows_inside_its_scope(history: Sequence[Traced], outcome: str) -> None:
    assert evaluated("always: rate(acked(p1)) == 0, between: [one, one.end]", history).outcome == outcome


def test_rate_is_unknown_if_scope_is_shorter_than_window() -> None:
    history = [FIRED, *acks(0, 5), seconds(2.5, StepEnded("one", "healed"))]
    for check in ("eventually: rate(acked(p1)) > 4", "always: rate(acked(p1)) > 4"):
        result = evaluated(f"{check}, between: [one, one.end]", history)
        assert (result.outcome, result.detail) == (
            "unknown",
            "its scope was shorter than the 2.0s that a rate spans. Lengthen it",
        )


def test_unscoped_rate_is_first_evaluated_after_one_full_window() -> None:
    assert evaluated("always: rate(acked(p1)) > 4", acks(0, 20)).outcome == "holds"
    assert evaluated("always: rate(acked(p1)) > 4", acks(0, 15)).outcome == "violated"


def test_rate_is_sampled_between_events() -> None:
    assert evaluated("sometimes: rate(acked(p1)) > 4", acks(3, 5)).outcome == "holds"
    assert evaluated("sometimes: rate(acked(p1)) > 14", acks(3, 5)).outcome == "violated"


def of_invariant(check: str, invariant: Invariant, *, read_back: bool) -> str:
    moments = Observer(InvariantSet([], Setting()), Scope(ClusterState({}, [], []), {})).moments
    for traced in (FIRED, ENDED):
        dispatch(moments.handlers, traced)
    trace = [seconds(0, PartitionRoleChanged("orders", 0, "leader", 0, 0, 0), "b1"), *acks(0, 1)]
    return (
        CheckEvaluator(moments, 0, 10_000_000, Evidence(0, read_back, trace=trace))
        .of_invariant(planned(check), invariant)
        .outcome
    )


def test_invariant_that_needs_read_back_is_unknown_without_it() -> None:
    invariant = INVARIANTS["no-lost-acks"]()
    assert of_invariant("finally: no-lost-acks", invariant, read_back=True) == "holds"
    assert of_invariant("finally: no-lost-acks", invariant, read_back=False) == "unknown"
    invariant.violated(Violation(1, "lost"))
    assert of_invariant("finally: no-lost-acks", invariant, read_back=True) == "violated"


def test_invariant_is_evaluated_within_its_scope() -> None:
    invariant = INVARIANTS["one-leader-per-epoch"]()
    invariant.violated(Violation(5_000_000, "two leaders"))
    assert of_invariant("always: one-leader-per-epoch", invariant, read_back=True) == "violated"
    assert of_invariant("always: one-leader-per-epoch, between: [one, one.end]", invariant, read_back=True) == "holds"


def test_violations_outside_scope_do_not_hide_those_inside() -> None:
    invariant = INVARIANTS["one-leader-per-epoch"]()
    for time_us in (*range(500), 2_000_000):
        invariant.violated(Violation(time_us, "two leaders"))
    assert (
        of_invariant("always: one-leader-per-epoch, between: [one, one.end]", invariant, read_back=True) == "violated"
    )


def test_violation_reports_its_time_and_location() -> None:
    invariant = INVARIANTS["no-lost-acks"]()
    invariant.violated(Violation(3_500_000, "lost", TopicPartition("orders", 0), 7, "p1-000007"))
    moments = Observer(InvariantSet([], Setting()), Scope(ClusterState({}, [], []), {})).moments
    result = CheckEvaluator(moments, 1_000_000, 10_000_000, Evidence(0, read_back=True)).of_invariant(
        planned("finally: no-lost-acks"), invariant
    )
    assert result.sightings == (ViolationLocation(2.5, "orders-0", 7, "p1-000007"),)
    led = evaluated("never: leader(orders-0) == b2", [leader(-1, 1, 0), leader(2, 2, 1)])
    assert [sighting.at_s for sighting in led.sightings] == [2.0]


def check_result(outcome: CheckOutcome, expected: str) -> CheckResult:
    return CheckResult("it", "always", "so", outcome, expected)


@pytest.mark.parametrize(
    ("outcomes", "verdict"),
    [
        ([("holds", "holds"), ("violated", "violated"), ("unknown", "any")], "as-expected"),
        ([("holds", "holds"), ("holds", "violated")], "different"),
        ([("unknown", "holds")], "inconclusive"),
        ([("unknown", "holds"), ("violated", "holds")], "different"),
    ],
)
def test_verdict_combines_check_outcomes_and_expectations(
    outcomes: list[tuple[CheckOutcome, str]], verdict: str
) -> None:
    assert verdict_of(tuple(check_result(*pair) for pair in outcomes)) == verdict


def test_story_of_lost_record_lists_every_event() -> None:
    trace = [
        seconds(9.7, RecordSent("orders", 0, "p1-000486"), "p1"),
        seconds(9.72, BatchAppended("orders", 0, "leader", 486, 486, 3), "b1"),
        seconds(9.721, RecordAcknowledged("orders", 0, "p1-000486", 486), "p1"),
        seconds(10, NodeFaulted("b1", "killed")),
        seconds(19.4, PartitionRoleChanged("orders", 0, "leader", 4, 486, 0), "b2"),
        seconds(20, BatchAppended("orders", 0, "leader", 486, 490, 4), "b2"),
        seconds(31.2, LogTruncated("orders", 0, 500, 486, 4), "b1"),
    ]
    story = build_story(trace, TopicPartition("orders", 0), [486], "p1-000486", 0)
    assert story.subject == "orders-0@486 (p1-000486)"
    assert " · ".join(f"{entry.text} {entry.at_s:.3f}" for entry in story.entries) == (
        "p1 sends it 9.700 · "
        "b1 appends it at offset 486 as leader (leader epoch 3) 9.720 · p1 receives the acknowledgement 9.721 · "
        "b1 is killed before any follower has fetched it 10.000 · "
        "b2 becomes leader without it (leader epoch 4) 19.400 · "
        "b2 reuses offset 486 for another record 20.000 · b1 truncates its log to offset 486, removing it 31.200"
    )


def events(story) -> str:
    return ", ".join(f"{entry.kind} {entry.node} {entry.at_s:g}" for entry in story.entries)


def stored(epoch: int, *nodes: str) -> list[Traced]:
    """Return the events of orders-0@5 in `epoch`: sent, appended by the first node, replicated, and acknowledged."""
    roles = ["leader", *(["follower"] * (len(nodes) - 1))]
    appends = [
        seconds(2, BatchAppended("orders", 0, role, 5, 5, epoch), node) for node, role in zip(nodes, roles, strict=True)
    ]
    sent = seconds(1, RecordSent("orders", 0, "v"), "p1")
    return [sent, *appends, seconds(3, RecordAcknowledged("orders", 0, "v", 5), "p1")]


@pytest.mark.parametrize(
    ("holders", "faults", "leader", "cause"),
    [
        (["b1"], [], "b2", "acknowledged p1 3, elected b2 5"),
        (["b1"], ["stopped"], "b2", "fault b1 4, elected b2 5"),
        (["b1", "b2"], ["powered-off"], "b1", "fault b1 4, truncated b1 5, elected b1 5"),
        (["b1", "b3"], ["killed"], "b2", "replicated b3 2, acknowledged p1 3, fault b1 4, elected b2 5"),
    ],
)
def test_history_ends_with_cause_of_loss(holders: list[str], faults: list[str], leader: str, cause: str) -> None:
    trace = [
        *stored(0, *holders),
        *(seconds(4, NodeFaulted("b1", fault)) for fault in faults),
        seconds(5, PartitionRoleChanged("orders", 0, "leader", 1, 5, 0), leader),
    ]
    assert events(build_story(trace, TopicPartition("orders", 0), [5], "v", 0)).endswith(cause)


def test_history_omits_earlier_append_of_retried_record_at_same_offset() -> None:
    first, *again = stored(1, "b2", "b3")
    trace = [
        first,
        seconds(1.1, BatchAppended("orders", 0, "leader", 5, 5, 0), "b1"),
        seconds(1.2, NodeFaulted("b1", "killed")),
        seconds(1.3, PartitionRoleChanged("orders", 0, "leader", 1, 5, 0), "b2"),
        *again,
        seconds(5, PartitionRoleChanged("orders", 0, "leader", 2, 5, 0), "b1"),
    ]
    story = build_story(trace, TopicPartition("orders", 0), [5], "v", 0)
    assert events(story) == "sent p1 1, appended b2 2, replicated b3 2, acknowledged p1 3, elected b1 5"


def test_story_of_surviving_record_has_no_cause_of_loss() -> None:
    trace = [*stored(0, "b1", "b2"), seconds(5, PartitionRoleChanged("orders", 0, "leader", 1, 6, 0), "b2")]
    assert events(build_story(trace, TopicPartition("orders", 0), [5], "v", 0)).endswith("acknowledged p1 3")


def test_story_of_duplicated_record_lists_both_offsets() -> None:
    again = seconds(6, BatchAppended("orders", 0, "leader", 7, 7, 1), "b2")
    read = seconds(7, RecordConsumed("orders", 0, 5, "v", final=True), "reader")
    story = build_story([*stored(0, "b1"), again, read, read], TopicPartition("orders", 0), [5, 7], "v", 0)
    assert story.subject == "orders-0@5 and @7 (v)"
    assert events(story) == "sent p1 1, appended b1 2, acknowledged p1 3, appended b2 6, consumed reader 7"


def test_history_includes_only_faults_active_before_last_append() -> None:
    over = [seconds(0.1, StepFired("cut", "isolate", ("b3",))), seconds(0.2, StepEnded("cut", "healed"))]
    around = [*over, seconds(0.5, StepFired("lag", "slow", ("b2", "b1"))), seconds(0.9, StepFired("back", "start", ()))]
    turn = [seconds(4, StepEnded("lag", "healed")), seconds(6, BatchAppended("orders", 0, "leader", 7, 7, 0), "b1")]
    later = [seconds(8, NodeFaulted("b1", "killed")), seconds(9, RecordConsumed("orders", 0, 5, "v"), "r1")]
    story = build_story([*around, *stored(0, "b1"), *turn, *later], TopicPartition("orders", 0), [5, 7], "v", 0)
    assert (
        events(story)
        == "fault lab 0.5, sent p1 1, appended b1 2, acknowledged p1 3, healed lab 4, appended b1 6, consumed r1 9"
    )


def test_report_ends_with_replay_command() -> None:
    checks = (check_result("violated", "violated"), check_result("holds", "violated"))
    lines = terminal_text(crash_result(checks)).splitlines()
    assert lines[0].startswith("crash [acks-1]  seed 42")
    assert lines[1] == "  2 of 9 acknowledged records were lost."
    assert closing_line([crash_result(checks)]) == "FAIL: check it held, but should have failed."
    assert "lost acked 2" in lines[2]
    assert lines[-5].endswith("→ violated, as expected")
    assert lines[-4].endswith("→ holds, expected violated")
    assert lines[-3] == "  trace:  fencepost trace crash.yaml --seed 42"
    assert lines[-2] == "  why:    fencepost run crash.yaml --seed 42 --why"
    assert lines[-1] == "  replay: fencepost run crash.yaml --seed 42"


def test_report_marks_check_that_accepts_any_verdict() -> None:
    lines = terminal_text(crash_result((check_result("violated", "any"), check_result("holds", "any")))).splitlines()
    assert lines[-5].startswith("  · ") and lines[-5].endswith("→ violated; any verdict is accepted")
    assert lines[-4].startswith("  · ") and lines[-4].endswith("→ holds; any verdict is accepted")


def test_expected_failure_has_one_verdict_in_its_last_line() -> None:
    result = crash_result((check_result("violated", "violated"),))
    assert not re.search("PASS|FAIL|EXPECTED", terminal_text(result))
    assert closing_line([result]).startswith("PASS: check it failed as expected")


def crash_result(checks: tuple[CheckResult, ...]) -> RunResult:
    return RunResult(
        scenario="crash",
        variant="acks-1",
        target="sim",
        seed=42,
        verdict=verdict_of(checks),
        checks=checks,
        sent=10,
        acked=9,
        failed=0,
        unknown=1,
        consumed=9,
        lost=2,
        duplicates=0,
        leaderless_s=9.4,
        replay="fencepost run crash.yaml --seed 42",
    )
