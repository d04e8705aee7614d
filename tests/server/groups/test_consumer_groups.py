"""The behavior of KIP-848 consumer groups."""

from __future__ import annotations

from typing import Any

import pytest
from driven_consumers import NOTHING, REBALANCE_MS, Consumer, DrivenConsumers, settle
from driven_groups import GROUP, ORDERS
from msgspec.structs import replace

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.server.groups import CommitOffset, MemberIdentity
from fencepost.server.groups.consumer.record_codec import read_current, write_current
from fencepost.server.groups.consumer.states import ConsumerGroupState, MemberState
from fencepost.server.metadata import MetadataImage
from fencepost.server.metadata.image import GROUP_RESOURCE

UNKNOWN_MEMBER = ErrorCode.UNKNOWN_MEMBER_ID
FENCED = ErrorCode.FENCED_MEMBER_EPOCH
ALL = ("orders-0", "orders-1", "orders-2", "orders-3")


def pair(groups: DrivenConsumers, **settings: Any) -> tuple[Consumer, Consumer]:
    """Return two reconciled members with two partitions each."""
    first, second = Consumer(groups, "m1", **settings), Consumer(groups, "m2", **settings)
    settle(first, second)
    assert len(first.owned) == len(second.owned) == 2
    return first, second


# --- joining and assignment -----------------------------------------------------------------------------


def test_first_member_gets_all_partitions_in_first_response() -> None:
    groups = DrivenConsumers()
    response = groups.join_new("m1")
    assert response.error is ErrorCode.NONE and response.member_epoch == 1 and response.heartbeat_interval_ms == 5_000
    assert response.assignment is not None and groups.names(response.assignment) == ALL
    assert groups.consumers.state is ConsumerGroupState.STABLE


def test_member_with_empty_subscription_does_not_bump_group_epoch() -> None:
    groups = DrivenConsumers()
    groups.join_new("m1")
    assert groups.beat("m2", 0, rebalance_timeout_ms=REBALANCE_MS, topics=(), owned=NOTHING).member_epoch == 1
    assert groups.consumers.epoch == 1 and groups.consumers.state is ConsumerGroupState.STABLE
    assert groups.join_new("m2").member_epoch == 2


def test_new_member_gets_partitions_only_after_they_are_revoked() -> None:
    groups = DrivenConsumers()
    first, second = Consumer(groups, "m1"), Consumer(groups, "m2")
    first.beat()
    second.beat()
    assert second.owned == NOTHING and second.epoch == 2, "the member waits in the new epoch"
    assert groups.consumers.members["m2"].state is MemberState.UNRELEASED_PARTITIONS
    first.beat()  # receives the smaller assignment, but has not revoked yet
    assert first.epoch == 1 and groups.consumers.members["m1"].state is MemberState.UNREVOKED_PARTITIONS
    second.beat()
    assert second.owned == NOTHING
    first.revoke()
    first.beat()
    second.beat()
    assert (first.epoch, second.epoch) == (2, 2) and len(first.owned) == len(second.owned) == 2
    assert groups.consumers.state is ConsumerGroupState.STABLE


def test_heartbeat_without_owned_partitions_does_not_complete_revocation() -> None:
    groups = DrivenConsumers()
    first, second = Consumer(groups, "m1"), Consumer(groups, "m2")
    first.beat()
    second.beat()
    first.beat()
    first.revoke()
    first.beat(reports=False)
    second.beat()
    assert second.owned == NOTHING


def test_unchanged_heartbeat_writes_no_records_and_omits_assignment() -> None:
    groups = DrivenConsumers()
    first, _ = pair(groups)
    written = len(groups.log)
    assert first.beat(reports=False).assignment is None
    assert len(groups.log) == written


def test_partitions_of_leaving_member_are_reassigned_on_next_heartbeat() -> None:
    groups = DrivenConsumers()
    first, second = pair(groups)
    assert second.leave().member_epoch == -1
    assert groups.consumers.state is ConsumerGroupState.ASSIGNING
    first.beat()
    assert first.names == ALL and groups.consumers.state is ConsumerGroupState.STABLE


def test_changes_to_subscribed_topics_bump_group_epoch() -> None:
    groups = DrivenConsumers({"orders": 2})
    member = Consumer(groups, "m1", "orders", "later")
    settle(member)
    epoch = member.epoch
    groups.set_topics({"orders": 3})
    settle(member)
    assert member.names == ("orders-0", "orders-1", "orders-2") and member.epoch == epoch + 1
    groups.set_topics({"orders": 3, "later": 1, "another": 1})
    settle(member)
    assert "later-0" in member.names and member.epoch == epoch + 2
    groups.set_topics({"orders": 3, "later": 1})
    settle(member)
    assert member.epoch == epoch + 2, "the deleted topic had no subscribers"
    groups.set_topics({"later": 1})
    settle(member)
    assert member.names == ("later-0",)


def test_recreated_topic_is_assigned_with_new_topic_id() -> None:
    groups = DrivenConsumers({"orders": 1})
    member = Consumer(groups, "m1")
    settle(member)
    before = member.owned
    groups.set_topics({"orders": 1}, generation=1)
    settle(member)
    assert member.names == ("orders-0",) and member.owned != before


def test_regex_subscription_tracks_created_and_deleted_topics() -> None:
    groups = DrivenConsumers({"orders": 1, "orders-eu": 1, "payments": 1})
    member = Consumer(groups, "m1", regex="orders.*", topics=None)
    member.settings["topics"] = None
    member.beat()
    assert member.names == (), "the first heartbeat only starts the resolution"
    settle(member)
    assert member.names == ("orders-0", "orders-eu-0")
    groups.set_topics({"orders": 1, "orders-us": 1, "my-orders": 1})
    groups.sleep(10_000)
    settle(member)
    assert member.names == ("orders-0",), "expressions are resolved at most once in ten seconds"
    groups.sleep(1)
    member.beat()
    settle(member)
    assert member.names == ("orders-0", "orders-us-0"), "the whole name must match"


@pytest.mark.parametrize("regex", ["(", "(?=ahead)", r"(a)\1", "*"])
def test_regex_that_is_invalid_in_re2_is_rejected(regex: str) -> None:
    response = DrivenConsumers().join_new("m1", regex=regex)
    assert response.error is ErrorCode.INVALID_REGULAR_EXPRESSION and regex in (response.error_message or "")


def test_requested_assignor_is_used_and_unknown_one_is_rejected() -> None:
    groups = DrivenConsumers({"orders": 4, "payments": 4})
    members = [Consumer(groups, f"m{n}", "orders", "payments", assignor="range") for n in (1, 2)]
    settle(*members)
    assert members[0].names == ("orders-0", "orders-1", "payments-0", "payments-1")
    assert groups.described_consumers().assignor == "range"
    assert groups.join_new("m3", assignor="sticky").error is ErrorCode.UNSUPPORTED_ASSIGNOR


def test_member_keeps_epoch_until_revocation_completes() -> None:
    groups = DrivenConsumers({"orders": 6})
    first = Consumer(groups, "m1")
    first.beat()
    for new_member, left in (("m2", 3), ("m3", 2)):
        groups.join_new(new_member)
        first.beat()
        assert len(first.assigned) == left and first.epoch == 1, "revocation is still pending (KAFKA-19974)"
        first.revoke()
    first.beat()
    assert first.epoch == groups.consumers.epoch == 3


# --- epochs and fencing -----------------------------------------------------------------------------------


def test_wrong_epoch_is_fenced_except_retry_with_previous_epoch() -> None:
    groups = DrivenConsumers()
    first, second = Consumer(groups, "m1"), Consumer(groups, "m2")
    first.beat()
    second.beat()
    settle(first, second)
    assert groups.beat("m1", first.epoch + 1).error is FENCED
    assert groups.beat("m1", first.epoch - 1).error is FENCED, "the request has no owned partitions"
    repeated = groups.beat("m1", first.epoch - 1, owned=first.owned)
    assert repeated.error is ErrorCode.NONE and repeated.member_epoch == first.epoch
    other = second.owned
    assert groups.beat("m1", first.epoch - 1, owned=other).error is FENCED, "it reports another member's partitions"
    assert groups.beat("unknown", 3).error is UNKNOWN_MEMBER


def test_active_static_member_cannot_rejoin_until_session_expires() -> None:
    groups = DrivenConsumers()
    member = Consumer(groups, "m1", instance_id="i1")
    settle(member)
    epoch = member.epoch
    for member_id in ("m1", "m2"):
        response = groups.join_new(member_id, "orders", instance_id="i1")
        assert response.error is ErrorCode.UNRELEASED_INSTANCE_ID
    assert groups.beat("m1", epoch, instance_id="i1").error is ErrorCode.NONE
    groups.sleep(45_000)
    assert groups.join_new("m2", "orders", instance_id="i1").error is ErrorCode.NONE, "the session has expired"


def test_fenced_member_rejoins_without_moving_other_partitions() -> None:
    groups = DrivenConsumers()
    first, second = Consumer(groups, "m1"), Consumer(groups, "m2")
    settle(first, second)
    settle(first, second, Consumer(groups, "m3"))
    kept = second.owned
    first.epoch += 1
    assert first.beat().error is FENCED and not first.owned
    assert first.beat().error is ErrorCode.NONE, "epoch 0 is always accepted (KAFKA-19233)"
    settle(first, second)
    assert first.owned == groups.consumers.targets["m1"] and second.owned == kept


def test_heartbeat_or_leave_for_unknown_group_gets_group_id_not_found() -> None:
    groups = DrivenConsumers()
    assert groups.beat("m1", 1).error is ErrorCode.GROUP_ID_NOT_FOUND
    assert groups.beat("m1", -1).error is ErrorCode.GROUP_ID_NOT_FOUND


@pytest.mark.parametrize(
    ("epoch", "changes"),
    [
        (0, {"rebalance_timeout_ms": -1}),
        (0, {"owned": None}),
        (0, {"topics": None}),
        (0, {"instance_id": ""}),
        (0, {"rack_id": ""}),
        (-2, {}),
        (-3, {}),
    ],
)
def test_malformed_heartbeat_gets_invalid_request(epoch: int, changes: dict[str, Any]) -> None:
    values = {"rebalance_timeout_ms": 1000, "topics": ("orders",), "owned": NOTHING, **changes}
    assert DrivenConsumers().beat("m1", epoch, **values).error is ErrorCode.INVALID_REQUEST


def test_empty_member_id_is_accepted_only_in_version_0() -> None:
    groups = DrivenConsumers()
    assert groups.join_new("").error is ErrorCode.INVALID_REQUEST
    assert groups.join_new("", needs_member_id=False, new_member_id="given").member_id == "given"


def test_full_group_rejects_new_members_only() -> None:
    groups = DrivenConsumers(consumers_max=1)
    member = Consumer(groups, "m1")
    settle(member)
    assert groups.join_new("m2").error is ErrorCode.GROUP_MAX_SIZE_REACHED
    assert member.beat().error is ErrorCode.NONE


# --- timeouts -----------------------------------------------------------------------------------------------


def test_member_is_removed_after_session_timeout() -> None:
    groups = DrivenConsumers()
    first, second = pair(groups)
    groups.sleep(30_000)
    first.beat()
    groups.sleep(15_001)
    assert list(groups.consumers.members) == ["m1"]
    first.beat()
    assert first.names == ALL
    assert second.beat().error is UNKNOWN_MEMBER


def test_member_is_removed_if_revocation_exceeds_rebalance_timeout() -> None:
    groups = DrivenConsumers()
    first, second = Consumer(groups, "m1"), Consumer(groups, "m2")
    first.beat()
    second.beat()
    first.beat()
    for _ in range(REBALANCE_MS // 20_000):
        assert "m1" in groups.consumers.members
        first.beat(reports=False)
        second.beat()
        groups.sleep(20_000)
    assert list(groups.consumers.members) == ["m2"]


def test_group_timeout_overrides_are_clamped_to_broker_bounds() -> None:
    groups = DrivenConsumers(consumer_session_timeout_ms_min=1_000)
    overrides = {"consumer.session.timeout.ms": "2000", "consumer.heartbeat.interval.ms": "1"}
    image: MetadataImage = replace(groups.topics.image, configs={(GROUP_RESOURCE, "g"): overrides})
    groups.set_image(image)
    assert groups.join_new("m1").heartbeat_interval_ms == 5_000, "not below group.consumer.min.heartbeat.interval.ms"
    groups.sleep(2_001)
    assert not groups.consumers.members


def test_new_coordinator_resumes_reconciliation() -> None:
    groups = DrivenConsumers()
    first, second = Consumer(groups, "m1"), Consumer(groups, "m2", regex=".*")
    settle(first, second)
    third = Consumer(groups, "m3")
    third.beat()
    first.beat()
    before = groups.consumers
    failover = groups.failover()
    after = failover.consumers
    for member_id, member in before.members.items():
        deadlines = {"expires_ms": 0, "revoke_deadline_ms": None}
        assert replace(after.members[member_id], **deadlines) == replace(member, **deadlines)
    assert (after.epoch, after.targets, after.regexes) == (before.epoch, before.targets, before.regexes)
    for member in (first, second, third):
        member.groups = failover
    settle(first, second, third)
    assert sorted(first.names + second.names + third.names) == sorted(ALL)


def test_new_coordinator_restarts_revocation_timeout() -> None:
    groups = DrivenConsumers()
    first = Consumer(groups, "m1")
    first.beat()
    groups.join_new("m2")
    first.beat()
    failover = groups.failover()
    assert failover.consumers.members["m1"].revoke_deadline_ms == failover.now_ms + REBALANCE_MS


# --- static members ------------------------------------------------------------------------------------------


def test_static_member_regains_assignment_under_new_member_id() -> None:
    groups = DrivenConsumers()
    first, second = Consumer(groups, "m1", instance_id="i1"), Consumer(groups, "m2")
    settle(first, second)
    owned = first.owned
    assert groups.beat("m1", -2, instance_id="i1").member_epoch == -2
    second.beat()
    assert len(second.owned) == 2, "the absent member's partitions are reserved"
    response = groups.join_new("m3", instance_id="i1")
    assert response.assignment == owned and response.member_epoch == second.epoch
    assert groups.beat("m1", first.epoch, instance_id="i1").error is ErrorCode.FENCED_INSTANCE_ID


def test_absent_static_member_loses_partitions_after_session_timeout() -> None:
    groups = DrivenConsumers()
    first, second = Consumer(groups, "m1", instance_id="i1"), Consumer(groups, "m2")
    settle(first, second)
    groups.beat("m1", -2, instance_id="i1")
    groups.sleep(30_000)
    second.beat()
    groups.sleep(15_001)
    second.beat()
    assert second.names == ALL


def test_instance_id_in_use_is_protected_from_other_members() -> None:
    groups = DrivenConsumers()
    settle(Consumer(groups, "m1", instance_id="i1"))
    assert groups.join_new("m2", instance_id="i1").error is ErrorCode.UNRELEASED_INSTANCE_ID
    assert groups.beat("m2", 1, instance_id="i9").error is UNKNOWN_MEMBER
    assert groups.beat("m2", -1, instance_id="i1").error is ErrorCode.FENCED_INSTANCE_ID
    assert groups.beat("m1", -1, instance_id="i1").error is ErrorCode.NONE


# --- offsets and admin APIs -------------------------------------------------------------------------------------


def test_offset_commit_and_fetch_require_current_member_epoch() -> None:
    groups = DrivenConsumers()
    member = Consumer(groups, "m1")
    settle(member)
    assert groups.commit(7, "m1", member.epoch, supports_member_epoch=True) is ErrorCode.NONE
    assert groups.commit(8, "m1", member.epoch - 1, supports_member_epoch=True) is ErrorCode.STALE_MEMBER_EPOCH
    assert groups.commit(8, "m2", member.epoch, supports_member_epoch=True) is UNKNOWN_MEMBER
    assert groups.commit(8) is UNKNOWN_MEMBER, "an admin cannot commit for a non-empty group"
    assert groups.commit(8, "m1", member.epoch) is ErrorCode.UNSUPPORTED_VERSION
    assert groups.fetched("m1", member.epoch) == 7
    assert groups.fetched("m1", member.epoch + 1) is ErrorCode.STALE_MEMBER_EPOCH
    assert groups.fetched("m2", 1) is UNKNOWN_MEMBER
    assert groups.fetched() == 7, "an admin can fetch without a member ID"
    member.leave()
    assert groups.commit(9) is ErrorCode.NONE


def test_earlier_epoch_is_accepted_since_the_partition_was_assigned() -> None:
    groups = DrivenConsumers({"orders": 2}, has_assignment_epochs=True)
    first, second = Consumer(groups, "m1"), Consumer(groups, "m2")
    settle(first)
    alone = first.epoch
    settle(first, second)
    (kept,), (moved,) = first.names, second.names

    def commit(member_id: str, epoch: int, *partitions: str) -> set[ErrorCode]:
        identity = MemberIdentity(member_id, None, epoch)
        commits = dict.fromkeys(map(TopicPartition.parse, partitions), CommitOffset(7))
        token = groups.submit(
            lambda token: groups.shard.commit(token, GROUP, identity, commits, groups.now, supports_member_epoch=True)
        )
        return set(groups.response(token).values())

    stale = {ErrorCode.STALE_MEMBER_EPOCH}
    assert commit("m1", alone, kept) == {ErrorCode.NONE}
    assert commit("m1", alone, kept, moved) == commit("m2", alone, moved) == stale
    assert commit("m1", alone - 1, kept) == commit("m1", first.epoch + 1, kept) == stale
    second.leave()
    settle(first)
    member = groups.consumers.members["m1"]
    assert read_current(write_current(member), replace(member, assignment_epochs={})) == member
    assert commit("m1", alone, kept) == {ErrorCode.NONE}
    assert commit("m1", alone, moved) == stale, "another member has owned it meanwhile"


def test_transactional_commit_without_member_id_is_accepted() -> None:
    groups = DrivenConsumers()
    Consumer(groups, "m1").beat()
    commits = {ORDERS: CommitOffset(7)}

    def committed_as(identity: MemberIdentity) -> ErrorCode:
        token = groups.submit(
            lambda token: groups.shard.commit(token, GROUP, identity, commits, groups.now, producer=(9, 0))
        )
        error: ErrorCode = groups.response(token)[ORDERS]
        return error

    assert committed_as(MemberIdentity("")) is ErrorCode.NONE, "the producer epoch fences it (KAFKA-18060)"
    assert committed_as(MemberIdentity("m2", None, 1)) is UNKNOWN_MEMBER
    assert committed_as(MemberIdentity("m1", None, 2)) is ErrorCode.ILLEGAL_GENERATION, "not STALE_MEMBER_EPOCH"


def test_commit_error_for_unknown_group_depends_on_version() -> None:
    groups = DrivenConsumers()
    assert groups.commit(1, "m1", 3, supports_member_epoch=True) is ErrorCode.GROUP_ID_NOT_FOUND
    assert groups.commit(1, "m1", 3) is ErrorCode.ILLEGAL_GENERATION


def test_group_is_described_listed_and_deleted_only_when_empty() -> None:
    groups = DrivenConsumers()
    first, second = pair(groups)
    described = groups.described_consumers()
    assert (described.state, described.epoch, described.assignor) == ("Stable", 2, "uniform")
    assert [each.member_id for each in described.members] == ["m1", "m2"]
    assert groups.described() is None, "it is not a classic group"
    listed = groups.shard.listed()
    assert [(each.group_id, each.state, each.group_type) for each in listed] == [("g", "Stable", "consumer")]
    assert groups.deleted() is ErrorCode.NON_EMPTY_GROUP
    first.leave()
    second.leave()
    groups.commit(3)
    assert groups.deleted() is ErrorCode.NONE
    assert not groups.failover().shard.listed() and not groups.failover().committed()


def test_offsets_of_subscribed_topics_cannot_be_deleted() -> None:
    groups = DrivenConsumers()
    member = Consumer(groups, "m1")
    settle(member)
    groups.commit(7, "m1", member.epoch, supports_member_epoch=True)
    assert groups.deleted_offsets("orders-0", "payments-0") == [ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC, ErrorCode.NONE]


def test_failed_append_leaves_group_unchanged() -> None:
    groups = DrivenConsumers()
    first, _ = pair(groups)
    before = groups.consumers
    groups.log_is_full = True
    assert groups.join_new("m3").error is ErrorCode.COORDINATOR_NOT_AVAILABLE
    assert groups.consumers == before
    assert first.beat(reports=False).error is ErrorCode.NONE, "a heartbeat without records still succeeds"
