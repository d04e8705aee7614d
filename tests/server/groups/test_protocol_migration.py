"""Online migration between the classic and consumer protocols (KIP-848)."""

from __future__ import annotations

from typing import Any

import pytest
from driven_consumers import Consumer, DrivenConsumers, settle
from driven_groups import GROUP

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.protocol.wire import INT16, INT32, string
from fencepost.server.groups import JoinResponse, SyncResponse, assigned_partitions
from fencepost.server.groups.classic.group import ClassicGroup
from fencepost.server.groups.classic.states import GroupState
from fencepost.server.groups.consumer.group import ConsumerGroup
from fencepost.server.groups.consumer_protocol import write_assignment

UNKNOWN_MEMBER = ErrorCode.UNKNOWN_MEMBER_ID
ALL_PARTITIONS = [TopicPartition("orders", number) for number in range(4)]


def subscription(*owned: TopicPartition) -> bytes:
    """Encode a version 1 subscription to orders, with the owned partitions that cooperative consumers report."""
    head = INT16.pack(1) + INT32.pack(1) + string("orders", False) + INT32.pack(-1)
    parts = [string("orders", False) + INT32.pack(len(owned))] if owned else []
    numbers = b"".join(INT32.pack(part.partition) for part in owned)
    return head + INT32.pack(len(parts)) + b"".join(parts) + numbers


class ClassicConsumer:
    """A simulated cooperative consumer that uses the classic protocol."""

    def __init__(self, groups: DrivenConsumers, member_id: str = "", **settings: Any) -> None:
        self.groups = groups
        self.member_id = member_id
        self.settings = settings
        self.generation = -1
        self.owned: tuple[TopicPartition, ...] = ()

    @property
    def instance_id(self) -> str | None:
        value: str | None = self.settings.get("instance_id")
        return value

    def join(self) -> JoinResponse:
        protocols = (("cooperative-sticky", subscription(*self.owned)),)
        token = self.groups.join(self.member_id, protocols=protocols, **self.settings)
        response: JoinResponse = self.groups.responses[token]
        if response.error is ErrorCode.NONE:
            self.member_id, self.generation = response.member_id, response.generation
        return response

    def sync(self) -> SyncResponse:
        token = self.groups.sync(self.member_id, self.generation, instance_id=self.instance_id)
        response: SyncResponse = self.groups.responses[token]
        if response.error is ErrorCode.NONE:
            self.owned = assigned_partitions(response.assignment)
        return response

    def beat(self) -> ErrorCode:
        """Send a heartbeat, and rejoin and sync on REBALANCE_IN_PROGRESS."""
        error = self.groups.heartbeat(self.member_id, self.generation, self.instance_id)
        if error is ErrorCode.REBALANCE_IN_PROGRESS:
            assert self.join().error is ErrorCode.NONE
            assert self.sync().error in (ErrorCode.NONE, ErrorCode.REBALANCE_IN_PROGRESS)
        return error


def classic_group(groups: DrivenConsumers, count: int = 2, **settings: Any) -> list[ClassicConsumer]:
    """Form a stable classic group that is assigned the four partitions of orders."""
    tokens = [groups.join(protocols=(("cooperative-sticky", subscription()),), **settings) for _ in range(count)]
    groups.sleep(groups.settings.initial_rebalance_delay_ms * 2 + 1)
    responses = [groups.joined(token) for token in tokens]
    assignments = {response.member_id: ALL_PARTITIONS[index::count] for index, response in enumerate(responses)}
    written = {member_id: write_assignment(share, 1) for member_id, share in assignments.items()}
    members = []
    for response in reversed(responses):
        groups.sync(response.member_id, response.generation, written if response.member_id == response.leader else None)
        member = ClassicConsumer(groups, response.member_id)
        member.generation, member.owned = response.generation, tuple(assignments[response.member_id])
        members.append(member)
    assert groups.state == "Stable"
    return list(reversed(members))


def group_of(groups: DrivenConsumers) -> Any:
    return groups.shard._groups[GROUP]


def settle_both(classic: list[ClassicConsumer], new: list[Consumer]) -> None:
    for _ in range(12):
        for member in classic:
            member.beat()
        for consumer in new:
            consumer.beat()
            consumer.revoke()
        owned = [str(part) for member in classic for part in member.owned]
        owned += [name for consumer in new for name in consumer.names]
        assert len(owned) == len(set(owned)), "a partition has two owners"


def test_online_upgrade_never_gives_partition_two_owners() -> None:
    groups = DrivenConsumers()
    first, second = classic_group(groups)
    new = Consumer(groups, "new")
    assert new.beat().error is ErrorCode.NONE
    assert isinstance(group_of(groups), ConsumerGroup) and new.owned == frozenset()
    settle_both([first, second], [new])
    assert len(new.owned) >= 1 and len(first.owned) + len(second.owned) + len(new.owned) == 4
    assert groups.failover().shard.listed() == groups.shard.listed(), "replay gives the same group"
    described = {member.member_id: member.is_classic for member in groups.described_consumers().members}
    assert described == {first.member_id: True, second.member_id: True, "new": False}


def test_upgrade_completes_when_last_classic_member_leaves() -> None:
    groups = DrivenConsumers()
    classic = classic_group(groups)
    new = [Consumer(groups, "n1"), Consumer(groups, "n2")]
    new[0].beat()
    for member in classic:
        assert groups.leave(member.member_id) == (ErrorCode.NONE,)
    settle(*new)
    assert sorted(new[0].names + new[1].names) == ["orders-0", "orders-1", "orders-2", "orders-3"]
    assert not group_of(groups).has_only_classic_members


def test_group_is_downgraded_when_last_consumer_member_leaves() -> None:
    groups = DrivenConsumers()
    classic = classic_group(groups)
    new = Consumer(groups, "new")
    new.beat()
    settle_both(classic, [new])
    new.leave()
    group = group_of(groups)
    assert isinstance(group, ClassicGroup) and group.state is GroupState.PREPARING
    errors = [groups.heartbeat(member.member_id, member.generation) for member in classic]
    assert errors == [ErrorCode.REBALANCE_IN_PROGRESS] * len(classic), "they keep their partitions"
    tokens = [
        groups.join(member.member_id, protocols=(("cooperative-sticky", subscription(*member.owned)),))
        for member in classic
    ]
    responses = [groups.joined(token) for token in tokens]
    assert {response.generation for response in responses} == {group.generation + 1}
    assert isinstance(group_of(groups.failover()), ClassicGroup)


@pytest.mark.parametrize(("policy", "upgrades", "downgrades"), [("disabled", False, False), ("upgrade", True, False)])
def test_migration_policy_restricts_upgrade_and_downgrade(policy: str, upgrades: bool, downgrades: bool) -> None:
    groups = DrivenConsumers(migration_policy=policy)
    classic = classic_group(groups)
    new = Consumer(groups, "new")
    response = new.beat()
    assert (response.error is ErrorCode.NONE) == upgrades
    if not upgrades:
        assert response.error is ErrorCode.GROUP_ID_NOT_FOUND
        return
    settle_both(classic, [new])
    new.leave()
    assert isinstance(group_of(groups), ConsumerGroup) != downgrades


def test_pending_join_gets_rebalance_in_progress_on_upgrade() -> None:
    groups = DrivenConsumers()
    classic = classic_group(groups)
    waiting = groups.join(protocols=(("cooperative-sticky", subscription()),))
    assert groups.response(waiting) is None
    Consumer(groups, "new").beat()
    assert groups.responses[waiting].error is ErrorCode.REBALANCE_IN_PROGRESS
    settle_both(classic, [])


def test_group_with_custom_assignor_is_not_upgraded() -> None:
    groups = DrivenConsumers()
    token = groups.join(protocols=(("mine", subscription()),))
    groups.sleep(10_000)
    response = groups.joined(token)
    assignment = write_assignment(ALL_PARTITIONS, 1)[:-4] + INT32.pack(4) + b"mine"
    groups.sync(response.member_id, response.generation, {response.member_id: assignment})
    rejected = Consumer(groups, "new").beat()
    assert rejected.error is ErrorCode.GROUP_ID_NOT_FOUND and "assignor" in (rejected.error_message or "")


def test_group_of_other_protocol_type_is_not_upgraded() -> None:
    groups = DrivenConsumers()
    groups.form(1, protocol_type="connect")
    rejected = Consumer(groups, "new").beat()
    assert rejected.error is ErrorCode.GROUP_ID_NOT_FOUND
    assert rejected.error_message == (
        "Cannot upgrade classic group g to consumer group because the group does not use the"
        " consumer embedded protocol."
    )


def test_empty_group_changes_type_and_keeps_offsets() -> None:
    groups = DrivenConsumers()
    (member,) = classic_group(groups, 1)
    groups.commit(5, member.member_id, member.generation)
    groups.leave(member.member_id)
    new = Consumer(groups, "new")
    new.beat()
    assert isinstance(group_of(groups), ConsumerGroup) and groups.fetched() == 5
    new.leave()
    token = groups.join(protocols=(("range", subscription()),))
    groups.sleep(10_000)
    assert groups.joined(token).generation == 1
    assert isinstance(group_of(groups), ClassicGroup) and groups.fetched() == 5
    assert isinstance(group_of(groups.failover()), ClassicGroup)


def test_static_member_switches_protocol_and_back_without_rebalance() -> None:
    groups = DrivenConsumers()
    token = groups.join(instance_id="i1", protocols=(("range", subscription()),))
    groups.sleep(10_000)
    response = groups.joined(token)
    groups.sync(
        response.member_id,
        response.generation,
        {response.member_id: write_assignment(ALL_PARTITIONS, 1)},
        instance_id="i1",
    )
    new = Consumer(groups, "new", instance_id="i1")
    new.beat()
    assert len(new.owned) == 4 and list(group_of(groups).members) == ["new"]
    back = ClassicConsumer(groups, instance_id="i1")
    joined = back.join()
    assert joined.error is ErrorCode.NONE
    group = group_of(groups)
    assert isinstance(group, ClassicGroup) and group.state is GroupState.STABLE
    assert back.sync().error is ErrorCode.NONE and len(back.owned) == 4


def test_admin_removes_dynamic_and_static_consumer_members() -> None:
    groups = DrivenConsumers()
    classic_group(groups, 1)
    for member_id in ("new", "static"):
        groups.join_new(member_id, **({"instance_id": "i1"} if member_id == "static" else {}))
    assert groups.leave("new", ("", "i1"), ("new", "i2")) == (ErrorCode.NONE, ErrorCode.NONE, UNKNOWN_MEMBER)
    assert isinstance(group_of(groups), ClassicGroup), "only a classic member is left"


def test_classic_member_that_does_not_rejoin_in_time_is_removed() -> None:
    groups = DrivenConsumers()
    classic = classic_group(groups)
    new = Consumer(groups, "new")
    new.beat()
    assert groups.heartbeat(classic[0].member_id, classic[0].generation) is ErrorCode.REBALANCE_IN_PROGRESS
    for _ in range(13):
        groups.sleep(5_000)
        groups.heartbeat(classic[0].member_id, classic[0].generation)
        classic[1].beat()
        new.beat()
        new.revoke()
    assert classic[0].member_id not in group_of(groups).members
    assert groups.heartbeat(classic[0].member_id, classic[0].generation) is ErrorCode.UNKNOWN_MEMBER_ID


def test_classic_requests_are_validated_against_epoch_and_protocol() -> None:
    groups = DrivenConsumers()
    classic, *_ = classic_group(groups)
    Consumer(groups, "new").beat()
    assert groups.heartbeat(classic.member_id, 77) is ErrorCode.ILLEGAL_GENERATION
    assert groups.heartbeat("new", 2) is ErrorCode.UNKNOWN_MEMBER_ID, "it is not a classic member"
    assert groups.commit(1, classic.member_id, 77) is ErrorCode.ILLEGAL_GENERATION
    assert groups.commit(1, classic.member_id, classic.generation) is ErrorCode.NONE
    wrong = groups.sync(classic.member_id, classic.generation, protocol="range", protocol_type="consumer")
    assert groups.responses[wrong].error is ErrorCode.INCONSISTENT_GROUP_PROTOCOL
    incompatible = groups.join(protocols=(("range", subscription()),))
    assert groups.responses[incompatible].error is ErrorCode.INCONSISTENT_GROUP_PROTOCOL


def test_classic_heartbeat_does_not_notice_new_partitions():
    """Kafka: `GroupMetadataManager.classicGroupHeartbeatToConsumerGroup`."""
    groups = DrivenConsumers()
    (classic,) = classic_group(groups, 1)
    new = Consumer(groups, "new")
    settle_both([classic], [new])
    groups.set_topics({"orders": 6})
    assert classic.beat() is ErrorCode.NONE
    new.beat()
    assert classic.beat() is ErrorCode.REBALANCE_IN_PROGRESS


def test_classic_member_rejoins_only_once_its_partitions_are_released() -> None:
    groups = DrivenConsumers()
    owner, classic = Consumer(groups, "owner"), ClassicConsumer(groups)
    owner.beat()
    classic.join()
    classic.sync()
    assert (classic.beat(), classic.owned) == (ErrorCode.NONE, ())
    settle(owner)
    assert classic.beat() is ErrorCode.REBALANCE_IN_PROGRESS
    assert len(classic.owned) == len(owner.owned) == 2
