"""Classic rebalances of dynamic members in virtual time: phases, timeouts and responses."""

from __future__ import annotations

import pytest
from driven_groups import REBALANCE_MS, SESSION_MS, DrivenGroups

from fencepost.base.errors import ErrorCode
from fencepost.server.groups.classic.states import TRANSITIONS, GroupEvent, GroupState, next_state


@pytest.mark.parametrize("state", GroupState)
@pytest.mark.parametrize("event", GroupEvent)
def test_only_transitions_in_table_are_allowed(state: GroupState, event: GroupEvent) -> None:
    if event in TRANSITIONS[state]:
        assert next_state(state, event) is TRANSITIONS[state][event]
    else:
        with pytest.raises(AssertionError, match=event.value):
            next_state(state, event)


def test_new_member_extends_initial_rebalance_delay() -> None:
    groups = DrivenGroups()
    first = groups.join()
    groups.sleep(2_000)
    second = groups.join()
    groups.sleep(1_000)
    assert groups.response(first) is None, "the second member extended the delay"
    groups.sleep(3_000)
    one, two = groups.joined(first), groups.joined(second)
    assert (one.generation, one.leader, one.protocol) == (1, one.member_id, "range")
    assert [member.member_id for member in one.members] == [one.member_id, two.member_id]
    assert [member.metadata for member in one.members] == [b"range-subscription"] * 2
    assert two.members == () and two.leader == one.member_id
    assert groups.state == "CompletingRebalance"


def test_initial_rebalance_delay_is_capped_by_rebalance_timeout() -> None:
    groups = DrivenGroups()
    tokens = [groups.join(rebalance_timeout_ms=7_000)]
    for _ in range(6):
        groups.sleep(1_000)
        tokens.append(groups.join(rebalance_timeout_ms=7_000))
    groups.sleep(1_000)
    assert {groups.joined(token).generation for token in tokens} == {1}


def test_join_without_member_id_gets_member_id_required() -> None:
    groups = DrivenGroups()
    rejected = groups.response(groups.join(requires_known_member_id=True))
    assert (rejected.error, rejected.member_id) == (ErrorCode.MEMBER_ID_REQUIRED, "m1")
    token = groups.join("m1", requires_known_member_id=True)
    groups.sleep(3_001)
    assert groups.joined(token).member_id == "m1"


def test_new_group_survives_a_failover_before_its_first_rebalance() -> None:
    groups = DrivenGroups()
    groups.join(requires_known_member_id=True)
    groups.join("m1", requires_known_member_id=True)
    assert len(groups.log) == 1
    assert groups.failover().state == "Empty"


def test_pending_member_id_expires_after_session_timeout() -> None:
    groups = DrivenGroups()
    groups.join(requires_known_member_id=True)
    groups.sleep(SESSION_MS)
    assert groups.response(groups.join("m1")).error is ErrorCode.UNKNOWN_MEMBER_ID
    groups.sleep(groups.settings.offsets_retention_check_ms)
    assert groups.state == "Dead", "a group that never had members is deleted"


def test_rebalance_waits_for_pending_member() -> None:
    groups = DrivenGroups()
    (member,) = groups.form(1)
    groups.join(requires_known_member_id=True)
    token = groups.join(member, protocols=(("range", b"other"),))
    assert groups.response(token) is None
    other = groups.join("m2", requires_known_member_id=True)
    assert {groups.joined(token).generation, groups.joined(other).generation} == {2}


def test_new_member_triggers_rebalance() -> None:
    groups = DrivenGroups()
    (leader,) = groups.form(1)
    assert groups.heartbeat(leader, 1) is ErrorCode.NONE
    new_member = groups.join()
    assert groups.state == "PreparingRebalance"
    assert groups.heartbeat(leader, 1) is ErrorCode.REBALANCE_IN_PROGRESS
    again = groups.join(leader)
    responses = [groups.joined(again), groups.joined(new_member)]
    assert {response.generation for response in responses} == {2} and {response.leader for response in responses} == {
        leader
    }
    groups.assign(responses)
    assert groups.state == "Stable"


def test_member_that_does_not_rejoin_is_removed_after_rebalance_timeout() -> None:
    groups = DrivenGroups()
    leader, other = groups.form(2)
    token = groups.join(leader, protocols=(("range", b"changed"),))
    for _ in range(7):
        groups.heartbeat(other, 1)
        groups.sleep(REBALANCE_MS // 7 + 1)
    assert [member.member_id for member in groups.joined(token).members] == [leader]
    assert groups.heartbeat(other, 1) is ErrorCode.UNKNOWN_MEMBER_ID


def test_unchanged_follower_rejoin_returns_current_generation() -> None:
    groups = DrivenGroups()
    _, other = groups.form(2)
    assert groups.joined(groups.join(other)).generation == 1
    assert groups.state == "Stable"


@pytest.mark.parametrize("completed", [False, True])
def test_leader_rejoin_triggers_rebalance_only_when_stable(completed: bool) -> None:
    groups = DrivenGroups()
    if completed:
        leader, _ = groups.form(2)
        assert groups.response(groups.join(leader)) is None
        assert groups.state == "PreparingRebalance"
    else:
        token = groups.join()
        groups.sleep(3_001)
        again = groups.joined(groups.join(groups.joined(token).member_id))
        assert again.generation == 1 and len(again.members) == 1, "the leader's retry must get the member list"


def test_follower_sync_waits_for_leader_assignment() -> None:
    groups = DrivenGroups()
    tokens = [groups.join(), groups.join()]
    groups.sleep(6_001)
    leader, other = (groups.joined(token).member_id for token in tokens)
    waiting = groups.sync(other, 1)
    assert groups.response(waiting) is None
    groups.sync(leader, 1, {leader: b"a", other: b"b"})
    assert groups.synced(waiting).assignment == b"b"
    assert groups.synced(groups.sync(other, 1)).assignment == b"b", "a retry gets the same assignment"


def test_member_omitted_by_leader_gets_empty_assignment() -> None:
    groups = DrivenGroups()
    tokens = [groups.join(), groups.join()]
    groups.sleep(6_001)
    leader, other = (groups.joined(token).member_id for token in tokens)
    groups.sync(leader, 1, {leader: b"a"})
    assert groups.synced(groups.sync(other, 1)).assignment == b""


def test_described_assignment_is_cleared_when_sync_phase_is_aborted() -> None:
    groups = DrivenGroups()
    (leader,) = groups.form(1)

    def shown() -> list[tuple[bytes, bytes]]:
        return [(member.metadata, member.assignment) for member in groups.described().members]

    assert shown() == [(b"range-subscription", b"assignment of m1")]
    groups.join(leader)
    assert (groups.state, shown()) == ("CompletingRebalance", [(b"", b"assignment of m1")])
    groups.join(leader, protocols=(("range", b"changed"),))
    assert (groups.state, shown()) == ("CompletingRebalance", [(b"", b"")])


def test_pending_sync_gets_rebalance_in_progress_when_member_joins() -> None:
    groups = DrivenGroups()
    tokens = [groups.join(), groups.join()]
    groups.sleep(6_001)
    _, other = (groups.joined(token).member_id for token in tokens)
    waiting = groups.sync(other, 1)
    groups.join()
    assert groups.response(waiting).error is ErrorCode.REBALANCE_IN_PROGRESS


def test_member_that_does_not_sync_is_removed_after_rebalance_timeout() -> None:
    groups = DrivenGroups()
    tokens = [groups.join(session_timeout_ms=300_000), groups.join(session_timeout_ms=300_000)]
    groups.sleep(6_001)
    leader, other = (groups.joined(token).member_id for token in tokens)
    groups.sync(leader, 1, {leader: b"a", other: b"b"})
    groups.sleep(REBALANCE_MS)
    assert groups.heartbeat(other, 1) is ErrorCode.UNKNOWN_MEMBER_ID
    assert groups.heartbeat(leader, 1) is ErrorCode.REBALANCE_IN_PROGRESS


def test_member_is_removed_exactly_at_session_timeout() -> None:
    groups = DrivenGroups()
    leader, other = groups.form(2)
    groups.sleep(SESSION_MS // 2)
    groups.heartbeat(other, 1)
    groups.sleep(SESSION_MS // 2 - 1)
    groups.heartbeat(leader, 1)
    groups.sleep(SESSION_MS // 2)
    assert groups.state == "Stable"
    groups.sleep(1)
    assert groups.state == "PreparingRebalance", "the other member's session has expired"
    assert groups.joined(groups.join(leader)).generation == 2


def test_session_does_not_expire_while_join_is_pending() -> None:
    groups = DrivenGroups()
    leader, other = groups.form(2)
    token = groups.join(leader)
    for _ in range(5):
        groups.sleep(SESSION_MS - 1)
        assert groups.heartbeat(other, 1) is ErrorCode.REBALANCE_IN_PROGRESS
    assert groups.response(token) is None and groups.state == "PreparingRebalance"
    groups.join(other)
    assert groups.joined(token).generation == 2


@pytest.mark.parametrize("instance_id", [None, "i1"], ids=["dynamic", "static"])
def test_retried_join_keeps_new_member_timeout(instance_id: str | None) -> None:
    groups = DrivenGroups()
    (member,) = groups.form(1)
    abandoned = groups.join(instance_id=instance_id)
    again = groups.join("" if instance_id else "m2", instance_id=instance_id)
    assert groups.response(abandoned) is not None
    for _ in range(5):  # the existing member takes longer than a session timeout to rejoin
        groups.sleep(SESSION_MS - 1)
        assert groups.heartbeat(member, 1) is ErrorCode.REBALANCE_IN_PROGRESS
    assert groups.response(again) is None
    groups.join(member)
    assert groups.joined(again).generation == 2
    groups.sleep(SESSION_MS + 1)
    assert groups.state == "Empty", "the normal session timeout applies after the first rebalance"


def test_rebalance_does_not_wait_for_members_that_left() -> None:
    groups = DrivenGroups()
    leader, other, third = groups.form(3)
    assert groups.leave(other) == (ErrorCode.NONE,)
    assert groups.state == "PreparingRebalance"
    token = groups.join(leader)
    assert groups.response(token) is None
    assert groups.leave(third, "unknown") == (ErrorCode.NONE, ErrorCode.UNKNOWN_MEMBER_ID)
    assert [member.member_id for member in groups.joined(token).members] == [leader]


def test_group_becomes_empty_after_last_leave_and_keeps_generation() -> None:
    groups = DrivenGroups()
    (member,) = groups.form(1)
    groups.leave(member)
    assert groups.state == "Empty"
    assert groups.failover().state == "Empty"
    token = groups.join()
    groups.sleep(3_001)
    assert groups.joined(token).generation == 3


@pytest.mark.parametrize(
    ("changes", "error"),
    [
        ({"session_timeout_ms": 5_999}, ErrorCode.INVALID_SESSION_TIMEOUT),
        ({"session_timeout_ms": 1_800_001}, ErrorCode.INVALID_SESSION_TIMEOUT),
        ({"protocol_type": "connect"}, ErrorCode.INCONSISTENT_GROUP_PROTOCOL),
        ({"protocols": (("sticky", b""),)}, ErrorCode.INCONSISTENT_GROUP_PROTOCOL),
        ({"protocols": ()}, ErrorCode.INCONSISTENT_GROUP_PROTOCOL),
        ({"member_id": "stranger"}, ErrorCode.UNKNOWN_MEMBER_ID),
        ({"member_id": "stranger", "instance_id": "i"}, ErrorCode.UNKNOWN_MEMBER_ID),
    ],
)
def test_invalid_join_is_rejected_without_rebalance(changes: dict[str, object], error: ErrorCode) -> None:
    groups = DrivenGroups()
    groups.form(2)
    assert groups.response(groups.join(**changes)).error is error  # type: ignore[arg-type]
    assert groups.state == "Stable"


def test_full_group_rejects_new_members_only() -> None:
    groups = DrivenGroups(members_max=2)
    leader, _ = groups.form(2)
    assert groups.response(groups.join()).error is ErrorCode.GROUP_MAX_SIZE_REACHED
    assert groups.response(groups.join(leader)) is None


def test_new_member_replaces_late_member_in_full_group() -> None:
    groups = DrivenGroups(members_max=2)
    leader, late = groups.form(2)
    groups.join(leader)
    assert groups.response(groups.join()) is None
    assert groups.response(groups.join(late)).error is ErrorCode.GROUP_MAX_SIZE_REACHED
    assert groups.heartbeat(late, 1) is ErrorCode.UNKNOWN_MEMBER_ID


@pytest.mark.parametrize(
    ("members", "chosen"),
    [
        ([("a", "b"), ("b", "a"), ("b", "a")], "b"),
        ([("a", "b"), ("b", "a")], "a"),
        ([("a", "b", "c"), ("c", "b"), ("b", "c")], "b"),
        ([("a", "b"), ("b",)], "b"),
    ],
)
def test_most_preferred_common_protocol_is_selected(members: list[tuple[str, ...]], chosen: str) -> None:
    groups = DrivenGroups()
    tokens = [groups.join(protocols=tuple((name, name.encode()) for name in names)) for names in members]
    groups.sleep(6_001)
    assert [groups.joined(token).protocol for token in tokens] == [chosen] * len(members)
    assert {member.metadata for member in groups.joined(tokens[0]).members} == {chosen.encode()}


def test_wrong_generation_or_protocol_is_rejected() -> None:
    groups = DrivenGroups()
    leader, other = groups.form(2)
    assert groups.heartbeat(other, 0) is ErrorCode.ILLEGAL_GENERATION
    assert groups.response(groups.sync(other, 7)).error is ErrorCode.ILLEGAL_GENERATION
    assert groups.commit(1, other, 0) is ErrorCode.ILLEGAL_GENERATION
    assert groups.response(groups.sync(leader, 1, protocol="sticky")).error is ErrorCode.INCONSISTENT_GROUP_PROTOCOL
    assert groups.response(groups.sync(leader, 1, protocol_type="x")).error is ErrorCode.INCONSISTENT_GROUP_PROTOCOL


def test_failed_append_of_assignment_keeps_sync_pending() -> None:
    groups = DrivenGroups()
    tokens = [groups.join(), groups.join()]
    groups.sleep(6_001)
    leader, other = (groups.joined(token).member_id for token in tokens)
    waiting = groups.sync(other, 1)
    groups.log_is_full = True
    assert groups.response(groups.sync(leader, 1, {leader: b"a", other: b"b"})) is ErrorCode.COORDINATOR_NOT_AVAILABLE
    assert groups.response(waiting) is None and groups.state == "CompletingRebalance"
    groups.log_is_full = False
    groups.sync(leader, 1, {leader: b"a", other: b"b"})
    assert groups.synced(waiting).assignment == b"b"


def test_session_expiry_is_retried_after_failed_append() -> None:
    groups = DrivenGroups()
    groups.form(1)
    groups.log_is_full = True
    groups.sleep(SESSION_MS + 3_000)
    assert groups.state == "Stable"
    groups.log_is_full = False
    groups.sleep(500)
    assert groups.state == "Empty"
