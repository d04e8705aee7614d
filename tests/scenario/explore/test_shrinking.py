"""Shrinking keeps only what the failure needs, every reduction terminates, and the result can be replayed."""

from __future__ import annotations

import json
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path

import pytest

from fencepost.scenario import (
    Document,
    Failure,
    ScenarioError,
    check_schema,
    explored,
    fails_alike,
    found_text,
    make_plan,
    read_document,
    recorded_failure,
    try_document,
)
from fencepost.scenario.explore.budget import guarantees_of, keeps_guarantees
from fencepost.scenario.explore.reductions import REDUCTIONS, Reduction
from fencepost.scenario.explore.reproducer import failure_in_result
from fencepost.scenario.explore.shrink import shrink
from fencepost.scenario.explore.trial import crash_of, names_of

SCENARIO = Path(__file__).resolve().parents[3] / "scenarios" / "leader-crash-acks-all.yaml"


def first_by(is_alike: Callable[[Document], bool]) -> Callable[[Sequence[Document]], int | None]:
    return lambda documents: next((number for number, one in enumerate(documents) if is_alike(one)), None)


def has_isolate_and_kill(document: Document) -> bool:
    """Stand in for a bug that needs an isolation and a kill in a cluster of at least two brokers."""
    verbs = {verb for step in document.get("steps", ()) for verb in step}
    return {"isolate", "kill"} <= verbs and document.get("cluster", {}).get("brokers", 3) >= 2


def a_schedule_with_both() -> Document:
    document = read_document(SCENARIO.read_text())
    schedules = (explored(document, seed) for seed in range(1, 200))
    chained = (one for one in schedules if any("after" in step for step in one["steps"]))
    return next(one for one in chained if has_isolate_and_kill(one) and len(one["steps"]) >= 6)


def test_shrinking_keeps_only_what_the_failure_needs() -> None:
    small = shrink(a_schedule_with_both(), first_by(has_isolate_and_kill), tries_max=10_000)
    assert small.is_minimal
    assert len(small.document["steps"]) == 2
    assert small.document["cluster"]["brokers"] == 2
    assert small.document["cluster"]["controllers"] == 1
    assert small.document["cluster"]["topics"] == {}
    assert small.document["clients"] == {}
    assert small.document["expect"] == []
    assert check_schema(small.document)


def test_batch_size_does_not_change_shrunk_scenario() -> None:
    document = a_schedule_with_both()
    alone = shrink(document, first_by(has_isolate_and_kill), tries_max=10_000)
    together = shrink(document, first_by(has_isolate_and_kill), tries_max=10_000, batch=7)
    assert alone.document == together.document


def test_shrinking_stops_at_attempt_limit() -> None:
    small = shrink(a_schedule_with_both(), first_by(has_isolate_and_kill), tries_max=5)
    assert not small.is_minimal
    assert small.tried == 5
    assert has_isolate_and_kill(small.document)


@pytest.mark.thorough
@pytest.mark.parametrize("reduction", REDUCTIONS, ids=lambda reduction: reduction.__name__)
def test_every_reduction_applies_and_terminates(reduction: Reduction) -> None:
    schedule = a_schedule_with_both()
    late = [{**step, "at": "9500ms"} if "at" in step else step for step in schedule["steps"]]
    document: Document | None = {**schedule, "steps": late, "duration": "300s"}
    applied = -1
    while document is not None:
        applied += 1
        assert applied < 500
        before = document
        document = next(reduction(document), None)
        assert document != before
    assert applied > 0


def test_invalid_scenario_does_not_reproduce_failure() -> None:
    assert not fails_alike({"lab": "v1", "name": "x", "steps": [{"id": "a"}]}, 1, Failure(checks=("durable",)))


def test_failures_match_on_same_error_or_common_check() -> None:
    assert Failure(checks=("a", "b")).is_like(Failure(checks=("b",)))
    assert not Failure(checks=("a",)).is_like(Failure(checks=("b",)))
    assert Failure(error="SimDeadlock").is_like(Failure(error="SimDeadlock"))
    assert not Failure(error="SimDeadlock").is_like(Failure(checks=("a",)))


def test_shrunk_failure_must_show_every_original_check() -> None:
    original = Failure(checks=("no-lost-acks", "no-duplicates"))
    assert not Failure(checks=("no-duplicates",)).includes(original)
    assert Failure(checks=("no-duplicates", "order", "no-lost-acks")).includes(original)


def crash(action: Callable[[], object]) -> Failure:
    """Return the failure of a node whose task group raises what `action` raises."""
    with pytest.raises(Exception) as raised:
        action()
    error = RuntimeError("b1 ended")
    error.__cause__ = ExceptionGroup("tasks", [ExceptionGroup("tasks", [raised.value])])
    return crash_of(error)


def test_crashes_match_only_on_same_cause_and_location() -> None:
    def fail(kind: type[Exception], is_first: bool = True) -> None:
        if is_first:
            raise kind
        raise kind

    first = crash(lambda: fail(KeyError))
    assert first.cause == "KeyError in explore/test_shrinking.py:fail"
    assert first.is_like(crash(lambda: fail(KeyError)))
    assert not first.is_like(crash(lambda: fail(TypeError)))
    assert not first.is_like(crash(lambda: fail(KeyError, is_first=False)))
    assert first.is_like(Failure(error="RuntimeError"))  # as an earlier release saved it


def test_shrinking_keeps_idempotence_the_profile_and_tolerance_of_a_power_loss() -> None:
    document = read_document(LOSING)
    document["clients"] = {"p1": {"produce": "orders", "config": {"enable.idempotence": True, "linger.ms": 5}}}
    document["steps"] = [{"id": "dark", "at": "1s", "power-off": "b1"}]
    is_allowed = partial(keeps_guarantees, guarantees_of(make_plan(document)))
    fails = first_by(lambda one: bool(one["steps"] and one["clients"]))
    small = shrink(document, fails, tries_max=1000, is_allowed=is_allowed).document
    assert small["clients"]["p1"]["config"] == {"enable.idempotence": True}
    assert small["cluster"]["profile"] == "fast"
    assert small["cluster"]["topics"]["orders"]["replication-factor"] == small["cluster"]["brokers"] == 2


LOSING = """
lab: v1
name: losing
duration: 5s
cluster:
  controllers: 1
  profile: fast
  topics: {orders: {partitions: 1, replication-factor: 3, config: {min.insync.replicas: 2}}}
clients:
  p1: {produce: orders, rate: 20/s, acks: 1}
  p2: {produce: orders, rate: 2/s, acks: all}
  r1: {consume: orders}
steps:
  - {id: shake, at: 500ms, restart: one(controllers)}
  - {id: lag, at: 2s, slow: followers(orders-0) -> leader(orders-0), apis: [Fetch], latency: 700ms, for: 3s}
  - {id: crash, at: 3s, kill: leader(orders-0), for: 2s}
expect:
  - {id: durable, finally: no-lost-acks}
  - {id: one-leader, always: one-leader-per-epoch}
"""


@pytest.mark.thorough
def test_real_loss_shrinks_to_file_that_reproduces_it(tmp_path: Path) -> None:
    document = read_document(LOSING)
    trial = try_document(document, 1, "")
    assert trial.failure == Failure(checks=("durable",))
    failure = trial.failure
    small = shrink(document, first_by(lambda one: fails_alike(one, 1, failure)), tries_max=25)
    assert [step["id"] for step in small.document["steps"]] == ["lag", "crash"]
    text = found_text(small.document, try_document(small.document, 1, ""), "as a test")
    again = read_document(text)
    assert recorded_failure(check_schema(again)) == failure
    replayed = try_document(again, again["seed"], "")
    assert replayed.failure == failure
    assert replayed.trace_hash == again["found"]["trace-hash"]


def test_failure_name_identifies_the_violated_invariant() -> None:
    found = ["leader-completeness: b2 leads without 3", "leader-completeness: b3 leads without 9", "weak-isr: b1"]
    assert names_of("invariants", found) == ("invariants/leader-completeness", "invariants/weak-isr")
    assert names_of("contract", ["vanished: a was read at orders-0@1 and is gone"]) == ("contract/vanished",)
    assert names_of("durable", ["a was acknowledged"]) == ("durable",)


def test_failure_of_saved_run_is_read_from_its_result() -> None:
    checks = [
        {"id": "a", "outcome": "violated", "expected": "violated", "violations": []},
        {"id": "b", "outcome": "violated", "expected": "any", "violations": []},
        {"id": "c", "outcome": "unknown", "expected": "holds", "violations": []},
    ]
    assert failure_in_result({"checks": checks}) == Failure(checks=("c",))
    assert failure_in_result(json.loads(json.dumps({"checks": checks[:2]}))) is None


def test_a_duration_without_a_unit_is_a_scenario_error() -> None:
    with pytest.raises(ScenarioError, match="not a duration"):
        for reduction in REDUCTIONS:
            list(reduction({"lab": "v1", "name": "x", "duration": 10}))
