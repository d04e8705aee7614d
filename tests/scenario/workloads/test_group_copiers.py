"""Copiers in one group share their input, and the group's generation fences one that it has replaced."""

from __future__ import annotations

from functools import reduce
from pathlib import Path

import pytest
from tests.mutants import coordinator_mutants

from fencepost.base.trace.clients import RequestFailed
from fencepost.base.trace.events import RecordAcknowledged, RecordFailed, RecordUnknown
from fencepost.base.trace.selection import select
from fencepost.base.trace.transactions import TransactionStateChanged
from fencepost.scenario import ScenarioError, make_plan, read_document, run_in_simulation, with_override

FROZEN = Path(coordinator_mutants.__file__).parent / "schedules" / "frozen-copier.yaml"
CLASSIC = "session.timeout.ms: 1500, heartbeat.interval.ms: 400"
PROTOCOLS = {
    "eager": CLASSIC,
    "cooperative": f"{CLASSIC}, partition.assignment.strategy: cooperative-sticky",
    "static": f"{CLASSIC}, group.instance.id: NAME",
    "consumer": "group.protocol: consumer",
}


def plan_with(*overrides: str, config: str = CLASSIC):
    document = read_document(FROZEN.read_text())
    for name in ("t1", "t2"):
        own = read_document(f"config: {{{config.replace('NAME', name)}}}")
        document["clients"][name] = document["clients"][name] | own
    if "group.protocol" in config:
        document["expect"][1]["always"] = "commits-fenced-by-member-epoch"
    return make_plan(reduce(with_override, overrides, document))


def run_with(*overrides: str, config: str = CLASSIC):
    return run_in_simulation(plan_with(*overrides, config=config), 1, "")


def violated(run) -> set[str]:
    return {check.id for check in run.result.checks if check.outcome == "violated"}


@pytest.mark.thorough
@pytest.mark.extended_except(r"\[(?!cooperative|static)")
@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_replaced_copier_aborts_and_rejoins_with_the_same_producer(protocol: str) -> None:
    run = run_with(config=PROTOCOLS[protocol])
    assert run.result.verdict == "as-expected", run.result.checks
    own = [traced.event for traced in select(run.trace, RecordAcknowledged, RecordFailed) if traced.node == "t1"]
    assert {event.error for event in own if isinstance(event, RecordFailed)} == {"CommitFailedException"}
    assert isinstance(own[-1], RecordAcknowledged) and not any(select(run.trace, RecordUnknown))
    states = [traced.event for traced in select(run.trace, TransactionStateChanged)]
    assert sum((event.transactional_id, event.state) == ("t1", "Empty") for event in states) == 1


@pytest.mark.thorough
@pytest.mark.parametrize("protocol", ["eager", "consumer"])
def test_checks_fail_if_the_coordinator_accepts_a_replaced_copier(protocol: str, monkeypatch) -> None:
    coordinator_mutants.ignore_the_generation_in_a_transaction(monkeypatch)
    failed = violated(run_with(config=PROTOCOLS[protocol]))
    assert failed >= {"copied-exactly-once", "commits-fenced-by-generation", "worked-at-most-once"}
    assert "worked-at-least-once" not in failed


@pytest.mark.thorough
def test_checks_fail_if_the_group_skips_records() -> None:
    failed = violated(
        run_with(
            "steps=[{id: freeze, at: 3s, pause: t1, for: 3s},"
            " {id: trim, at: 4s, delete-records: {partition: orders-0}},"
            " {id: trim-too, at: 4s, delete-records: {partition: orders-1}}]"
        )
    )
    assert failed >= {"copied-exactly-once", "worked-at-least-once"} and "worked-at-most-once" not in failed


@pytest.mark.thorough
def test_fenced_member_commits_with_its_last_epoch_which_an_empty_group_rejects() -> None:
    run = run_with(
        "steps=[{id: wait, at: 2s, hold: brokers -> t1, apis: [Produce], for: 5s},"
        " {id: mute, at: 3s, hold: t1 -> brokers, apis: [ConsumerGroupHeartbeat], for: 3s},"
        " {id: leave, at: 6s, stop: t2}]",
        config=PROTOCOLS["consumer"],
    )
    assert run.result.verdict == "as-expected", run.result.checks
    failures = [traced.event for traced in select(run.trace, RequestFailed)]
    assert ("t1", "TxnOffsetCommit", "UNKNOWN_MEMBER_ID") in [(one.client, one.api, one.error) for one in failures]


@pytest.mark.thorough
def test_group_finishes_the_partitions_of_a_member_that_is_killed_at_the_end() -> None:
    run = run_with("steps=[{id: crash, at: 7s, kill: t1}]", config="session.timeout.ms: 12000")
    assert run.result.verdict == "as-expected", run.result.checks


@pytest.mark.thorough
def test_records_wait_for_the_group_only_until_the_takeover() -> None:
    limits = "expect=[{id: tight, always: delay(group:billing) < 1s}, {id: loose, always: delay(group:billing) < 4s}]"
    run = run_with(limits)
    assert {check.id: check.outcome for check in run.result.checks}.items() >= {
        ("tight", "violated"),
        ("loose", "holds"),
    }


@pytest.mark.parametrize(
    ("override", "error"),
    [
        ("clients/t1/library=aiokafka", "a copier in a group needs library: java"),
        ("clients/t1/config/auto.commit.interval.ms=5", "not a config of this client"),
        ("clients/t1/config/heartbeat.interval.ms=2000", "must be less than session.timeout.ms"),
        ("clients/t3={transact: orders, to: copies, config: {group.protocol: consumer}}", "add group: NAME"),
        ("clients/p1/group=billing", "group is for a consumer in a group, or a copier"),
        ("steps=[{id: slow, at: 1s, reconfigure: {client: t1, commit: auto}}]", "is for consumers in a group"),
    ],
)
def test_setting_that_a_copier_cannot_honor_is_rejected(override: str, error: str) -> None:
    with pytest.raises(ScenarioError, match=error):
        plan_with(override)
