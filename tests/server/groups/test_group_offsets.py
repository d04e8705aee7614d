"""Committed offsets: validation, the metadata size limit, deletion and coordinator failover."""

from __future__ import annotations

import struct

import pytest
from driven_groups import GROUP, ORDERS, DrivenGroups

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.server.groups import CommitOffset, MemberIdentity

PAYMENTS = TopicPartition("payments", 2)


def subscription(*topics: str) -> bytes:
    """Encode a ConsumerProtocolSubscription of version 0."""
    names = b"".join(struct.pack(">h", len(topic)) + topic.encode() for topic in topics)
    return struct.pack(">hi", 0, len(topics)) + names + struct.pack(">i", -1)


def test_standalone_commit_creates_empty_group() -> None:
    groups = DrivenGroups()
    assert groups.commit(42) is ErrorCode.NONE
    assert groups.committed() == {ORDERS: 42}
    assert groups.state == "Empty"
    failover = groups.failover()
    assert failover.committed() == {ORDERS: 42} and failover.state == "Empty"


@pytest.mark.parametrize(
    ("member", "generation", "error"),
    [
        ("leader", 1, ErrorCode.NONE),
        ("leader", 0, ErrorCode.ILLEGAL_GENERATION),
        ("leader", -1, ErrorCode.ILLEGAL_GENERATION),
        ("stranger", 1, ErrorCode.UNKNOWN_MEMBER_ID),
        ("", -1, ErrorCode.UNKNOWN_MEMBER_ID),
    ],
)
def test_commit_to_non_empty_group_requires_current_member_and_generation(
    member: str, generation: int, error: ErrorCode
) -> None:
    groups = DrivenGroups()
    leader, _ = groups.form(2)
    assert groups.commit(7, leader if member == "leader" else member, generation) is error
    assert groups.committed() == ({ORDERS: 7} if error is ErrorCode.NONE else {})


def test_commit_with_generation_does_not_recreate_deleted_group() -> None:
    groups = DrivenGroups()
    assert groups.commit(7, "m1", 4) is ErrorCode.ILLEGAL_GENERATION
    assert groups.state == "Dead"


def test_commit_is_accepted_while_preparing_but_not_while_completing_rebalance() -> None:
    groups = DrivenGroups()
    leader, other = groups.form(2)
    groups.join(leader)
    assert groups.commit(7, other, 1) is ErrorCode.NONE
    groups.join(other)
    assert groups.state == "CompletingRebalance"
    assert groups.commit(8, other, 2) is ErrorCode.REBALANCE_IN_PROGRESS


def test_commit_renews_session() -> None:
    groups = DrivenGroups()
    (member,) = groups.form(1)
    for offset in range(5):
        groups.sleep(9_000)
        assert groups.commit(offset, member, 1) is ErrorCode.NONE
    assert groups.state == "Stable"


def test_oversized_metadata_gets_offset_metadata_too_large() -> None:
    groups = DrivenGroups(offset_metadata_bytes_max=3)
    assert groups.commit(1, metadata="äbc") is ErrorCode.NONE
    assert groups.commit(2, metadata="ab😀") is ErrorCode.OFFSET_METADATA_TOO_LARGE
    assert groups.committed() == {ORDERS: 1}


def test_failed_append_does_not_change_committed_offset() -> None:
    groups = DrivenGroups()
    groups.commit(1)
    groups.log_is_full = True
    assert groups.commit(2) is ErrorCode.COORDINATOR_NOT_AVAILABLE
    assert groups.committed() == {ORDERS: 1}


def test_commit_can_rewind_offset() -> None:
    groups = DrivenGroups()
    groups.commit(9)
    groups.commit(3)
    assert groups.failover().committed() == {ORDERS: 3}


def test_deleting_group_deletes_only_its_offsets() -> None:
    groups = DrivenGroups()
    groups.commit(1)
    groups.commit(2, partition=PAYMENTS)
    other = MemberIdentity("")
    groups.submit(lambda token: groups.shard.commit(token, "other", other, {ORDERS: CommitOffset(5)}, groups.now))
    token = groups.submit(lambda token: groups.shard.delete(token, GROUP))
    assert groups.response(token) is ErrorCode.NONE
    for each in (groups, groups.failover()):
        assert (each.committed(), each.committed("other"), each.state) == ({}, {ORDERS: 5}, "Dead")


def test_pending_member_id_does_not_block_group_deletion() -> None:
    groups = DrivenGroups()
    token = groups.join(requires_known_member_id=True)
    assert groups.responses[token].error is ErrorCode.MEMBER_ID_REQUIRED
    assert groups.deleted() is ErrorCode.NONE
    again = groups.responses[groups.join(groups.responses[token].member_id)]
    assert again.error is ErrorCode.UNKNOWN_MEMBER_ID


def test_deleting_non_empty_or_unknown_group_fails() -> None:
    groups = DrivenGroups()
    groups.form(1)
    assert groups.response(groups.submit(lambda token: groups.shard.delete(token, GROUP))) is ErrorCode.NON_EMPTY_GROUP
    absent = groups.submit(lambda token: groups.shard.delete(token, "absent"))
    assert groups.response(absent) is ErrorCode.GROUP_ID_NOT_FOUND


def test_offsets_of_subscribed_topics_cannot_be_deleted() -> None:
    groups = DrivenGroups()
    groups.commit(1)
    groups.commit(2, partition=PAYMENTS)
    groups.form(1, protocols=(("range", subscription("orders")),))
    token = groups.submit(lambda token: groups.shard.delete_offsets(token, GROUP, [ORDERS, PAYMENTS]))
    assert groups.response(token) == {ORDERS: ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC, PAYMENTS: ErrorCode.NONE}
    assert groups.committed() == groups.failover().committed() == {ORDERS: 1}


def test_offset_delete_fails_for_non_empty_group_of_other_protocol_type() -> None:
    groups = DrivenGroups()
    groups.form(1, protocol_type="connect")
    token = groups.submit(lambda token: groups.shard.delete_offsets(token, GROUP, [ORDERS]))
    assert groups.response(token) is ErrorCode.NON_EMPTY_GROUP


def test_topic_deletion_deletes_its_offsets() -> None:
    groups = DrivenGroups()
    groups.commit(1)
    groups.commit(2, partition=PAYMENTS)
    groups.apply(groups.shard.on_topics_deleted(("orders",)))
    assert groups.committed() == groups.failover().committed() == {PAYMENTS: 2}
