"""Share group membership and assignment (KIP-932). Record delivery is tested in `tests/server/share`."""

from __future__ import annotations

from collections import Counter
from typing import Any
from uuid import UUID

import pytest
from driven_consumers import Consumer, DrivenConsumers
from driven_groups import GROUP
from hypothesis import given, settings
from hypothesis import strategies as st
from msgspec.structs import replace

from fencepost.base.errors import ErrorCode
from fencepost.server.groups import HeartbeatResponse, SharedTopic, ShareHeartbeat, TopicIdPartition
from fencepost.server.groups.assignors import Subscriber, assign_shared
from fencepost.server.groups.share.group import ShareGroup
from fencepost.server.metadata.image import GROUP_RESOURCE


class DrivenShares(DrivenConsumers):
    """A shard with a share group."""

    def share(self, member_id: str, epoch: int, *topics: str, **changes: Any) -> HeartbeatResponse:
        request = ShareHeartbeat(member_id, epoch, topics=topics or None, **changes)
        token = self.submit(lambda token: self.shard.share_heartbeat(token, GROUP, request, self.now))
        response = self.responses[token]
        assert isinstance(response, HeartbeatResponse)
        return response

    def initialize(self, response: HeartbeatResponse, *, has_succeeded: bool = True) -> None:
        self.submit(
            lambda token: self.shard.share_initialization_ended(
                token, GROUP, response.uninitialized, self.now, has_succeeded=has_succeeded
            )
        )

    def assigned(self, member_id: str, epoch: int, *topics: str) -> HeartbeatResponse:
        """Send a heartbeat, initialize the new partitions, and send the next one."""
        first = self.share(member_id, epoch, *topics)
        self.initialize(first)
        return self.share(member_id, first.member_epoch)

    @property
    def shares(self) -> ShareGroup:
        group = self.shard._groups[GROUP]
        assert isinstance(group, ShareGroup)
        return group


def test_partitions_are_assigned_only_after_their_state_is_initialized() -> None:
    groups = DrivenShares({"orders": 2})
    first = groups.share("m1", 0, "orders")
    assert (first.assignment, groups.names(first.uninitialized)) == (frozenset(), ("orders-0", "orders-1"))
    waiting = groups.share("m1", first.member_epoch)
    assert (waiting.member_epoch, waiting.assignment, waiting.uninitialized) == (first.member_epoch, None, frozenset())
    groups.initialize(first)
    second = groups.share("m1", first.member_epoch)
    assert (second.member_epoch, second.assignment) == (first.member_epoch + 1, first.uninitialized)


def test_initialization_is_repeated_after_a_failure_or_the_retry_interval() -> None:
    groups = DrivenShares({"orders": 2})
    first = groups.share("m1", 0, "orders")
    groups.initialize(first, has_succeeded=False)
    assert groups.share("m1", first.member_epoch).uninitialized == first.uninitialized
    groups.sleep(29_999)
    assert not groups.share("m1", first.member_epoch).uninitialized
    groups.sleep(1)
    assert groups.share("m1", first.member_epoch).uninitialized == first.uninitialized


def test_partitions_are_assigned_to_several_members_immediately() -> None:
    groups = DrivenShares({"orders": 2})
    first = groups.assigned("m1", 0, "orders")
    assert first.assignment is not None and groups.names(first.assignment) == ("orders-0", "orders-1")
    responses = [groups.share(f"m{number}", 0, "orders") for number in (2, 3)]
    assert all(response.assignment for response in responses), (
        "three members, two partitions: each gets one immediately"
    )
    again = groups.share("m1", first.member_epoch)
    assert again.member_epoch > first.member_epoch
    assert sorted(map(len, groups.shares.targets.values())) == [1, 1, 2], "each partition has two members"
    assert groups.share("m1", again.member_epoch).assignment is None, "nothing has changed"


def test_wrong_epoch_is_fenced_except_retry_with_previous_epoch() -> None:
    groups = DrivenShares()
    epoch = groups.share("m1", 0, "orders").member_epoch
    groups.share("m2", 0, "orders")
    after = groups.share("m1", epoch).member_epoch
    assert groups.share("m1", epoch).member_epoch == after
    assert groups.share("m1", after + 1).error is ErrorCode.FENCED_MEMBER_EPOCH
    assert groups.share("m9", 3).error is ErrorCode.UNKNOWN_MEMBER_ID


@pytest.mark.parametrize(
    ("member", "epoch", "topics", "changes"),
    [("", 0, ("orders",), {}), ("m1", 0, (), {}), ("m1", -2, (), {}), ("m1", 0, ("orders",), {"rack_id": ""})],
)
def test_malformed_heartbeat_is_rejected(
    member: str, epoch: int, topics: tuple[str, ...], changes: dict[str, Any]
) -> None:
    assert DrivenShares().share(member, epoch, *topics, **changes).error in (
        ErrorCode.INVALID_REQUEST,
        ErrorCode.GROUP_ID_NOT_FOUND,
    )


def test_member_is_removed_on_leave_or_session_timeout() -> None:
    groups = DrivenShares()
    groups.share("m1", 0, "orders")
    groups.share("m2", 0, "orders")
    assert groups.share("m2", -1).member_epoch == -1
    assert list(groups.shares.members) == ["m1"]
    assert groups.leave("m1") == (ErrorCode.UNKNOWN_MEMBER_ID,), "LeaveGroup does not apply to share groups"
    groups.sleep(45_001)
    assert not groups.shares.members and groups.shares.state.value == "Empty"


def test_full_group_rejects_new_members() -> None:
    groups = DrivenShares(share_members_max=1)
    groups.share("m1", 0, "orders")
    assert groups.share("m2", 0, "orders").error is ErrorCode.GROUP_MAX_SIZE_REACHED


def test_group_timeout_overrides_are_clamped_to_broker_bounds() -> None:
    groups = DrivenShares(share_session_timeout_ms_min=1_000)
    overrides = {"share.session.timeout.ms": "2000", "share.heartbeat.interval.ms": "1"}
    groups.set_image(replace(groups.topics.image, configs={(GROUP_RESOURCE, GROUP): overrides}))
    assert groups.share("m1", 0, "orders").heartbeat_interval_ms == 5_000
    groups.sleep(2_001)
    assert not groups.shares.members


def test_requests_of_other_group_types_are_rejected() -> None:
    groups = DrivenShares()
    groups.share("m1", 0, "orders")
    assert Consumer(groups, "c1").beat().error is ErrorCode.GROUP_ID_NOT_FOUND
    joined = groups.responses[groups.join()]
    assert joined.error is ErrorCode.INCONSISTENT_GROUP_PROTOCOL
    assert groups.commit(5) is ErrorCode.GROUP_ID_NOT_FOUND
    listed = groups.shard.listed()
    assert [(each.group_type, each.state) for each in listed] == [("share", "Stable")]
    others = DrivenShares()
    Consumer(others, "c1").beat()
    assert others.share("m1", 0, "orders").error is ErrorCode.GROUP_ID_NOT_FOUND


def test_new_coordinator_loads_group_and_initialized_topics() -> None:
    groups = DrivenShares({"orders": 2, "payments": 1})
    groups.assigned("m1", 0, "orders", "payments")
    groups.share("m2", 0, "orders")
    failover = groups.failover()
    assert (failover.shares.epoch, failover.shares.targets) == (groups.shares.epoch, groups.shares.targets)
    assert sorted(failover.shares.shared.values(), key=str) == [
        SharedTopic("orders", (0, 1)),
        SharedTopic("payments", (0,)),
    ]
    assert failover.share("m1", groups.shares.members["m1"].epoch).error is ErrorCode.NONE
    assert failover.deleted() is ErrorCode.NON_EMPTY_GROUP
    failover.share("m1", -1)
    failover.share("m2", -1)
    failover.sleep(8 * 24 * 3_600_000)
    assert failover.shard.listed(), "it has no offsets that could expire"
    assert failover.deleted() is ErrorCode.NONE
    assert not failover.failover().shard.listed()


def test_deleted_topic_is_removed_from_assignment_and_initialized_topics() -> None:
    groups = DrivenShares({"orders": 1, "payments": 1})
    epoch = groups.assigned("m1", 0, "orders", "payments").member_epoch
    groups.set_topics({"payments": 2})
    response = groups.assigned("m1", epoch)
    assert response.assignment is not None and groups.names(response.assignment) == ("payments-0", "payments-1")
    assert list(groups.shares.shared.values()) == [SharedTopic("payments", (0, 1))]


def partitions_of(sizes):
    return frozenset(TopicIdPartition(topic, number) for topic, size in sizes.items() for number in range(size))


@pytest.mark.parametrize(
    ("members", "partitions", "sharing", "counts"),
    [(2, 5, 1, [3, 2]), (3, 3, 1, [1, 1, 1]), (4, 3, 2, [2, 1, 2, 1]), (7, 3, 3, [2, 1, 1, 2, 1, 1, 1])],
)
def test_simple_assignor_shares_partitions_evenly_and_is_sticky(members, partitions, sharing, counts):
    """Kafka: `SimpleHomogeneousAssignmentBuilder`."""
    topics, assignable = frozenset((UUID(int=1),)), partitions_of({UUID(int=1): partitions})
    subscribers = [Subscriber(f"m{number}", None, topics, frozenset()) for number in range(members)]
    assigned = assign_shared(subscribers, assignable)
    assert [len(each) for each in assigned.values()] == counts
    assert Counter(part for each in assigned.values() for part in each) == dict.fromkeys(assignable, sharing)
    mirrored = {
        member: frozenset(part._replace(partition=partitions - 1 - part.partition) for part in each)
        for member, each in assigned.items()
    }
    assert (
        assign_shared([replace(each, target=mirrored[each.member_id]) for each in subscribers], assignable) == mirrored
    )


@pytest.mark.thorough
@given(st.lists(st.frozensets(st.sampled_from([UUID(int=1), UUID(int=2)])), max_size=6), st.integers(0, 8))
@settings(max_examples=200, deadline=None)
def test_simple_assignor_covers_every_partition_and_member(subscriptions: list[Any], size: int) -> None:
    subscribers = [Subscriber(f"m{number}", None, topics, frozenset()) for number, topics in enumerate(subscriptions)]
    sizes = {UUID(int=1): size, UUID(int=2): 3}
    assigned = assign_shared(subscribers, partitions_of(sizes))
    for topic, count in sizes.items():
        readers = [each for each in subscribers if topic in each.topics]
        read = {part.partition for each in readers for part in assigned[each.member_id] if part.topic_id == topic}
        assert read == (set(range(count)) if readers else set())
        assert all(assigned[each.member_id] for each in readers if count)
    assert all(part.topic_id in each.topics for each in subscribers for part in assigned[each.member_id])
