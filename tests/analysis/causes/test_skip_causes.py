"""A skip or a duplicate is permitted only by an event that affected that offset."""

from __future__ import annotations

from dataclasses import replace

import pytest
from tests.analysis.outcomes.traced_partition import (
    BEGUN,
    RESIGNED,
    SETTING,
    Step,
    append,
    check_invariant,
    commit,
    down,
    metadata,
    role,
    up,
)

from fencepost.analysis.cluster.setting import ClientSetting, TopicSetting
from fencepost.analysis.invariants.invariant_set import InvariantSet
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.base.trace.clients import ProduceAppended, RecordsFetched
from fencepost.base.trace.events import (
    BatchAppended,
    ConsumerPlaced,
    HighWatermarkAdvanced,
    LogStartMoved,
    PartitionMetadataApplied,
    PartitionRoleChanged,
    RecordAcknowledged,
    RecordConsumed,
    RecordSent,
    TopicDeleted,
    Traced,
)
from fencepost.base.trace.groups import OffsetCommitted, OffsetFetched
from fencepost.base.trace.transactions import TransactionEnded


def record(offset: int, epoch: int = 0, transactional_id: str = "") -> list[Step]:
    batch = ProduceAppended("app", "orders", 0, offset, 1, epoch, -1, producer_id=7, transactional_id=transactional_id)
    return [append("b1", "leader", offset, offset, epoch), ("b1", batch), commit("b1", offset + 1, epoch)]


def marker(offset: int, epoch: int = 0, *, is_commit: bool = True) -> list[Step]:
    ended = TransactionEnded("orders", 0, offset, 7, 0, is_commit, offset + 1)
    return [append("b1", "leader", offset, offset, epoch), ("b1", ended), commit("b1", offset + 1, epoch)]


def reads(client: str, *offsets: int) -> list[Step]:
    return [(client, RecordConsumed("orders", 0, offset, f"v{offset}")) for offset in offsets]


def restart(how: str, end: int) -> list[Step]:
    return [down("b1", how), up("b1"), metadata("b1", 1, 1, (1,), at=3), role("b1", "leader", 1, end)]


def is_skip_permitted(steps: list[Step], group: str = "") -> bool:
    return is_permitted(steps, ("poll-skip", "int-poll-skip", "group-skip"), group)


def is_permitted(steps: list[Step], anomalies: tuple[str, ...], group: str = "") -> bool:
    clients = {"r1": ClientSetting(isolation="read_committed", group=group)}
    checker = InvariantSet([], replace(SETTING, topics={"orders": TopicSetting()}, clients=clients))
    for number, (node, event) in enumerate([*BEGUN, *steps]):
        checker.on_event(Traced(number, node, event))
    checker.at_end(Evidence(1000))
    (found,) = (one for one in checker.summaries if one.anomaly in anomalies)
    return found.permitted


@pytest.mark.parametrize("how", ["powered-off", "killed"])
def test_skip_after_lost_commit_marker_is_permitted_only_after_power_loss(how):
    before = [*record(0), *record(1, 0, "x"), *marker(2), *reads("other", 0, 1)]
    after = [*marker(2, 1, is_commit=False), *record(3, 1), *reads("r1", 0, 3)]
    assert is_skip_permitted([*before, *restart(how, 2), *after]) == (how == "powered-off")


@pytest.mark.parametrize("passed", [marker, record])
def test_skip_of_reused_offset_is_permitted_only_if_it_held_a_marker(passed):
    before = [*record(0), *passed(1), *record(2), *reads("r1", 0, 2)]
    steps = [*before, *restart("powered-off", 1), *record(1, 1), *reads("other", 1)]
    assert is_skip_permitted(steps) == (passed is marker)


@pytest.mark.parametrize("fetched", [0, 1, 2])
def test_offset_fetch_without_rebalance_does_not_excuse_skip_of_fetched_record(fetched):
    steps = [("r1", ConsumerPlaced(("orders-0",), True)), *record(0), *record(1), *record(2), *reads("other", 1)]
    steps += [("b1", RecordsFetched("r1", "orders", 0, 0, fetched, fetched + 1, 0, 3, 3)), *reads("r1", 0)]
    steps += [("b1", OffsetFetched("g", "orders", 0, 2, 0, "r1"))]
    steps += [("b1", RecordsFetched("r1", "orders", 0, 2, 2, 1, 0, 3, 3))] if fetched < 2 else []
    assert is_permitted([*steps, *reads("r1", 2)], ("poll-skip",), "g") == (fetched == 0)


def test_skip_is_permitted_when_leader_changes_are_traced_out_of_order():
    steps = [*record(0), *record(1), *reads("other", 0, 1), *reads("r1", 0), down("b1", "powered-off"), up("b1")]
    steps += [down("b2", "powered-off"), metadata("b1", 1, 2, (1,), at=3), role("b1", "leader", 2, 1)]
    steps += [*marker(1, 2), *record(2, 2), *reads("r1", 2), role("b2", "leader", 1, 0)]
    assert is_skip_permitted(steps)


@pytest.mark.parametrize("last_fetched", [0, 1])
def test_group_skip_of_reused_offset_is_permitted_only_if_lost_record_was_fetched(last_fetched):
    steps = [*record(0), *record(1), ("b1", RecordsFetched("r1", "orders", 0, 0, last_fetched, 1, 0, 2, 2))]
    steps += [*reads("r1", 0), *restart("powered-off", 1), *record(1, 1), *record(2, 1)]
    steps += [("b1", RecordsFetched("r1", "orders", 0, 1, 1, 1, 1, 3, 3))]
    steps += [("b1", OffsetCommitted("g", 1, "orders", 0, 2, 0, "r1")), ("r1", ConsumerPlaced(("orders-0",), True))]
    steps += [("b1", OffsetFetched("g", "orders", 0, 2, 0, "r1"))]
    assert is_skip_permitted(steps, "g") == (last_fetched == 1)


@pytest.mark.parametrize(("start", "violations"), [(11, 1), (12, 0)])
def test_replicas_may_differ_only_in_records_that_the_leader_has_deleted(start, violations):
    steps = [*RESIGNED, role("b3", "leader", 1, 10), append("b3", "leader", 10, 11, 1), commit("b3", 12, 1)]
    steps += [("b3", LogStartMoved("orders", 0, "leader", start, "delete-records"))]
    steps += [role("b2", "follower", 1, 12), commit("b2", 12, 1, "follower")]
    assert check_invariant("log-matching", steps).count == violations


@pytest.mark.parametrize("acks", [0, 1])
def test_resent_duplicate_is_not_permitted_with_acks_0(acks):
    steps: list[Step] = [("p1", RecordSent("orders", 0, "tea")), ("p1", RecordAcknowledged("orders", 0, "tea", -1))]
    for offset in (0, 1):
        batch = ProduceAppended("p1", "orders", 0, offset, 1, 0, acks, checksum=offset, connection=offset)
        steps += [append("b1", "leader", offset, offset), ("b1", batch), commit("b1", offset + 1)]
        steps += [("r1", RecordConsumed("orders", 0, offset, "tea"))]
    assert is_permitted(steps, ("duplicate",)) == (acks == 1)


@pytest.mark.parametrize("is_read_after_deletion", [True, False])
def test_skip_is_permitted_if_a_stale_broker_served_the_offset_of_the_deleted_topic(is_read_after_deletion):
    def topic(topic_id: str, broker: int) -> list[Step]:
        node, replicas = f"b{broker}", (broker,)
        created = PartitionMetadataApplied(
            "jobs", 0, broker, 0, 0, replicas, replicas, (), 10 * broker, topic_id=topic_id
        )
        events = [
            created,
            PartitionRoleChanged("jobs", 0, "leader", 0, 0, 0),
            BatchAppended("jobs", 0, "leader", 0, 2, 0),
            ProduceAppended("app", "jobs", 0, 0, 3, 0, -1),
            HighWatermarkAdvanced("jobs", 0, "leader", 3, 0),
        ]
        return [(node, event) for event in events]

    def read(client: str, topic_id: str, offset: int) -> list[Step]:
        fetched = RecordsFetched(client, "jobs", 0, offset, offset, 1, 0, 3, 3, topic_id=topic_id)
        consumed = RecordConsumed("jobs", 0, offset, f"{topic_id}{offset}")
        return [("b1" if topic_id == "old" else "b2", fetched), (client, consumed)]

    recreated = [("b2", TopicDeleted("jobs", 15, "old")), *topic("new", 2), *read("r1", "new", 0)]
    middle = [*recreated, *read("r1", "old", 1)] if is_read_after_deletion else recreated
    steps = [*topic("old", 1), *middle, *read("other", "new", 1), *read("r1", "new", 2)]
    assert is_skip_permitted(steps) == is_read_after_deletion
