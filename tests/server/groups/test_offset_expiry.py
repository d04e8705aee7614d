"""Unused offsets expire after `offsets.retention.minutes`, and an empty group is deleted with its last offset."""

from __future__ import annotations

from driven_consumers import Consumer, DrivenConsumers, settle
from driven_groups import GROUP, ORDERS, DrivenGroups
from test_group_offsets import subscription

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.base.ports import SilentTracer
from fencepost.server.groups import CommitOffset, GroupShard, MemberIdentity

HOUR_MS = 3_600_000
DAY_MS = 24 * HOUR_MS
CHECK_MS = 600_000
RETENTION_MS = 7 * DAY_MS
OTHER = TopicPartition("payments", 0)
ORDERS_READER = (("range", subscription("orders")),)


def test_retention_of_empty_group_counts_from_last_leave() -> None:
    groups = DrivenGroups()
    (member,) = groups.form(1, protocols=ORDERS_READER, session_timeout_ms=1_800_000)
    groups.commit(5, member, 1)
    for _ in range(8 * 24 * 2):
        groups.sleep(HOUR_MS // 2 - 1)
        assert groups.heartbeat(member, 1) is ErrorCode.NONE
    assert groups.committed() == {ORDERS: 5}, "offsets of subscribed topics do not expire"
    groups.leave(member)
    groups.sleep(RETENTION_MS - CHECK_MS)
    assert groups.committed() == {ORDERS: 5}
    groups.sleep(2 * CHECK_MS)
    assert groups.committed() == {} and groups.state == "Dead"
    assert groups.failover().committed() == {} and groups.failover().state == "Dead"


def test_stable_group_expires_offsets_of_unsubscribed_topics() -> None:
    groups = DrivenGroups()
    (member,) = groups.form(1, protocols=ORDERS_READER, session_timeout_ms=1_800_000)
    groups.commit(5, member, 1)
    groups.commit(6, member, 1, partition=OTHER)
    for _ in range(8 * 24 * 2):
        groups.sleep(HOUR_MS // 2 - 1)
        groups.heartbeat(member, 1)
    assert groups.committed() == {ORDERS: 5} and groups.state == "Stable"


def test_standalone_offsets_expire_from_their_commit_time() -> None:
    groups = DrivenGroups()
    groups.commit(5)
    groups.sleep(3 * DAY_MS)
    groups.commit(6, partition=OTHER)
    groups.sleep(4 * DAY_MS + CHECK_MS)
    assert groups.committed() == {OTHER: 6}
    groups.sleep(3 * DAY_MS + CHECK_MS)
    assert groups.state == "Dead"


def test_client_retention_time_takes_precedence() -> None:
    groups = DrivenGroups()
    groups.commit(5, expires_ms=groups.now.wall_ms + HOUR_MS)
    groups.sleep(HOUR_MS + CHECK_MS)
    assert groups.committed() == {}


def test_consumer_group_keeps_subscribed_offsets_until_empty() -> None:
    groups = DrivenConsumers({"orders": 1, "payments": 1}, consumer_session_timeout_ms=1_800_000)
    member = Consumer(groups, "m1")
    settle(member)
    for partition in (ORDERS, OTHER):
        groups.commit(5, "m1", member.epoch, partition=partition, supports_member_epoch=True)
    for _ in range(8 * 24 * 2):
        groups.sleep(HOUR_MS // 2 - 1)
        member.beat()
    assert groups.committed() == {ORDERS: 5}
    member.leave()
    groups.sleep(CHECK_MS)
    assert groups.committed() == {} and not groups.shard.listed(), "retention counts from the commit"
    assert not groups.failover().shard.listed()


def test_expiry_is_retried_after_failed_append() -> None:
    groups = DrivenGroups()
    groups.commit(5)
    groups.log_is_full = True
    groups.sleep(RETENTION_MS + CHECK_MS)
    assert groups.committed() == {ORDERS: 5}
    groups.log_is_full = False
    groups.sleep(CHECK_MS)
    assert groups.committed() == {}


def commit_in_transaction(groups: DrivenGroups, partition: TopicPartition) -> None:
    commits = {partition: CommitOffset(7, commit_timestamp_ms=groups.now.wall_ms)}
    anonymous = MemberIdentity("", None, -1)
    groups.submit(lambda token: groups.shard.commit(token, GROUP, anonymous, commits, groups.now, producer=(9, 0)))


def test_group_with_pending_transactional_offsets_does_not_expire() -> None:
    groups = DrivenGroups()
    (member,) = groups.form(1, protocols=ORDERS_READER, session_timeout_ms=1_800_000)
    commit_in_transaction(groups, ORDERS)
    groups.leave(member)
    groups.sleep(RETENTION_MS + 2 * CHECK_MS)
    assert groups.state == "Empty"
    groups.shard.replay_marker(9, is_commit=False)
    groups.sleep(CHECK_MS)
    assert groups.state == "Dead"


def test_deleted_consumer_group_with_transactional_commits_stays_deleted_after_a_load() -> None:
    groups = DrivenConsumers()
    member = Consumer(groups, "m1")
    settle(member)
    member.leave()
    commit_in_transaction(groups, ORDERS)
    in_transaction = len(groups.log) - 1
    groups.shard.replay_marker(9, is_commit=True)
    assert groups.deleted() is ErrorCode.NONE
    successor = GroupShard(groups.settings, SilentTracer(), lambda: groups.topics)
    for offset, (key, value) in enumerate(groups.log):
        if offset == in_transaction:
            successor.replay_pending(9, key, value)
            successor.replay_marker(9, is_commit=True)
        else:
            successor.replay(key, value)
    successor.loaded(groups.now_ms)
    assert not successor.listed()


def test_committed_offset_is_traced_while_a_transactional_one_is_pending() -> None:
    groups = DrivenGroups()
    groups.commit(3)
    commit_in_transaction(groups, ORDERS)
    assert [event.offset for event in groups.shard.traced() if event.kind == "OffsetCommitted"] == [3]


def test_topic_deletion_discards_pending_transactional_offsets() -> None:
    groups = DrivenGroups()
    commit_in_transaction(groups, ORDERS)
    commit_in_transaction(groups, OTHER)
    groups.apply(groups.shard.on_topics_deleted(["orders"]))
    groups.shard.replay_marker(9, is_commit=True)
    assert groups.committed() == {OTHER: 7}


def test_pending_member_id_survives_overdue_expiry_check() -> None:
    groups = DrivenGroups().failover()
    groups.sleep(CHECK_MS)
    rejected = groups.response(groups.join(requires_known_member_id=True))
    assert rejected.error is ErrorCode.MEMBER_ID_REQUIRED
    groups.sleep(1)
    joining = groups.join(rejected.member_id)
    groups.sleep(groups.settings.initial_rebalance_delay_ms)
    groups.joined(joining)
