"""Each transaction invariant accepts a valid history and rejects a minimal invalid one."""

from __future__ import annotations

from collections.abc import Sequence

import pytest

from fencepost.analysis.cluster.setting import ClientSetting, Setting
from fencepost.analysis.invariants.invariant import Invariant
from fencepost.analysis.invariants.invariant_set import InvariantSet
from fencepost.analysis.invariants.registry import INVARIANTS
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.events import (
    RecordAcknowledged,
    RecordConsumed,
    RecordFailed,
    RecordSent,
    RecordUnknown,
    Traced,
    TraceEvent,
)
from fencepost.base.trace.transactions import TransactionDecided, TransactionEnded, TransactionResolved

COPIES = TopicPartition("copies", 0)
SETTING = Setting(clients={"r1": ClientSetting(isolation="read_committed")})
FIRST, SECOND = "p1-1@t1.1", "p1-2@t1.1"


def check_invariant(
    name: str, history: Sequence[tuple[str, TraceEvent]], evidence: Evidence | None = None
) -> Invariant:
    panel = InvariantSet([INVARIANTS[name]()], SETTING)
    for number, (node, event) in enumerate(history):
        panel.on_event(Traced(number, node, event))
    panel.at_end(evidence or Evidence(len(history), read_back=True))
    return panel.by_name[name]


def resolved(outcome: str, *values: str) -> tuple[str, TraceEvent]:
    return "t1", TransactionResolved("t1", 1, outcome, values)


def read(value: str, offset: int = 0, topic: str = "copies") -> tuple[str, TraceEvent]:
    return "reader", RecordConsumed(topic, 0, offset, value, final=True)


def written(value: str) -> tuple[str, TraceEvent]:
    return "p1", RecordAcknowledged("orders", 0, value, 0)


@pytest.mark.parametrize(
    ("outcome", "found", "count"),
    [
        ("committed", [FIRST, SECOND], 0),
        ("committed", [FIRST], 1),
        ("committed", [], 1),
        ("aborted", [], 0),
        ("aborted", [SECOND], 1),
        ("unknown", [], 0),
        ("unknown", [FIRST, SECOND], 0),
        ("unknown", [FIRST], 1),
    ],
)
def test_transaction_is_visible_entirely_or_not_at_all(outcome: str, found: list[str], count: int) -> None:
    history = [resolved(outcome, FIRST, SECOND), *(read(value, offset) for offset, value in enumerate(found))]
    assert check_invariant("transactions-atomic", history).count == count


OUTCOME_EVENTS = {
    "aborted": RecordFailed("copies", 0, FIRST, "aborted"),
    "committed": RecordAcknowledged("copies", 0, FIRST, 3),
    "unknown": RecordUnknown("copies", 0, FIRST, "RequestTimedOutError"),
}


@pytest.mark.parametrize(("outcome", "count"), [("aborted", 1), ("committed", 0), ("unknown", 0)])
@pytest.mark.parametrize("final", [True, False])
def test_read_committed_consumer_must_not_receive_aborted_records(outcome: str, count: int, final: bool) -> None:
    given = RecordConsumed("copies", 0, 3, FIRST, final=final, committed_only=not final)
    history = [("t1", RecordSent("copies", 0, FIRST)), ("r1", given), ("t1", OUTCOME_EVENTS[outcome])]
    assert check_invariant("aborted-never-read", history).count == count


def test_read_uncommitted_consumer_may_receive_aborted_records() -> None:
    given = RecordConsumed("copies", 0, 3, FIRST)
    history = [("t1", RecordSent("copies", 0, FIRST)), ("r2", given), ("t1", OUTCOME_EVENTS["aborted"])]
    assert check_invariant("aborted-never-read", history).count == 0


def test_record_must_not_be_read_before_its_transaction_is_decided() -> None:
    given = ("r1", RecordConsumed("copies", 0, 3, FIRST, committed_only=True))
    decided = ("t1", TransactionDecided("t1", 1, True))
    other = ("t1", TransactionDecided("t1", 2, True))
    sent = ("t1", RecordSent("copies", 0, FIRST))
    assert check_invariant("read-committed-below-lso", [sent, decided, given]).count == 0
    assert check_invariant("read-committed-below-lso", [sent, given, decided]).count == 1
    assert check_invariant("read-committed-below-lso", [sent, other, given]).count == 1


@pytest.mark.parametrize(("stable", "count"), [(10, 0), (7, 1)])
def test_no_transaction_is_left_open(stable: int, count: int) -> None:
    evidence = Evidence(1, True, high_watermarks={COPIES: 10}, stable_offsets={COPIES: stable})
    assert check_invariant("no-stuck-lso", [], evidence).count == count


@pytest.mark.parametrize(
    ("found", "count"),
    [
        (["p1-1@t1.1", "p1-2@t1.2"], 0),
        (["p1-1@t1.1"], 1),
        (["p1-1@t1.1", "p1-2@t1.2", "p1-1@t1.3"], 1),
        ([], 0),
        (["p1-1", "p1-1", "p1-2", "p1-1@t1.1", "p1-1@7@t1.1", "p1-2@t1.2"], 0),  # a duplicated input has two copies
        (["p1-1", "p1-2", "p1-1@t1.1", "p1-1@7@t1.1", "p1-2@t1.2"], 1),
    ],
)
def test_every_record_is_copied_once(found: list[str], count: int) -> None:
    history = [written("p1-1"), written("p1-2"), *(read(value, offset) for offset, value in enumerate(found))]
    assert check_invariant("copied-exactly-once", history).count == count


def test_transactionally_written_record_must_also_be_copied() -> None:
    originals = [("p1", RecordAcknowledged("orders", 0, f"p1-{n}@job/p1.1", n)) for n in range(2)]
    copy = ("reader", RecordConsumed("copies", 0, 0, "p1-0@job/p1.1@t1.7", final=True))
    assert [one.value for one in check_invariant("copied-exactly-once", [*originals, copy]).violations] == [
        "p1-1@job/p1.1"
    ]


@pytest.mark.parametrize(("stable", "count"), [(9, 0), (8, 1)])
def test_marker_that_is_committed_during_the_read_back_is_no_open_transaction(stable: int, count: int) -> None:
    partition = TopicPartition("orders", 0)
    evidence = Evidence(1, read_back=True, high_watermarks={partition: 10}, stable_offsets={partition: stable})
    marker = "b1", TransactionEnded("orders", 0, 9, 7, 1, False, stable)
    assert check_invariant("no-stuck-lso", [marker], evidence).count == count
