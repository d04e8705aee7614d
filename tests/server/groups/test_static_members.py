"""Static members (KIP-345) restart without a rebalance, and their old member IDs are fenced."""

from __future__ import annotations

import pytest
from driven_groups import SESSION_MS, DrivenGroups

from fencepost.base.errors import ErrorCode
from fencepost.server.groups import JoinResponse


def static_group(groups: DrivenGroups) -> tuple[JoinResponse, JoinResponse]:
    """Form a group with the static members i1 (the leader) and i2."""
    tokens = [groups.join(instance_id="i1"), groups.join(instance_id="i2")]
    groups.sleep(6_001)
    one, two = groups.joined(tokens[0]), groups.joined(tokens[1])
    groups.assign([one, two])
    return one, two


@pytest.mark.parametrize("skips", [False, True])
def test_restarted_member_keeps_assignment_without_rebalance(skips: bool) -> None:
    groups = DrivenGroups()
    one, two = static_group(groups)
    back = groups.joined(groups.join(instance_id="i2", supports_skip_assignment=skips))
    assert (back.generation, back.members, back.skip_assignment) == (1, (), False)
    assert back.member_id not in (one.member_id, two.member_id) and back.leader == one.member_id
    assert groups.state == "Stable" and groups.heartbeat(one.member_id, 1, "i1") is ErrorCode.NONE
    share = groups.synced(groups.sync(back.member_id, 1, instance_id="i2")).assignment
    assert share == f"assignment of {two.member_id}".encode()


def test_restarted_leader_skips_assignment() -> None:
    groups = DrivenGroups()
    one, two = static_group(groups)
    back = groups.joined(groups.join(instance_id="i1", supports_skip_assignment=True))
    assert back.skip_assignment and back.leader == back.member_id
    assert [member.member_id for member in back.members] == [back.member_id, two.member_id]
    old_client = groups.joined(groups.join(instance_id="i1"))
    assert old_client.leader == back.member_id, "an older client must not see itself as the leader"
    assert one.member_id != back.member_id != old_client.member_id


def test_old_member_id_is_fenced_in_every_request() -> None:
    groups = DrivenGroups()
    _, two = static_group(groups)
    groups.join(instance_id="i2")
    old_member_id, fenced = two.member_id, ErrorCode.FENCED_INSTANCE_ID
    assert groups.heartbeat(old_member_id, 1, "i2") is fenced
    assert groups.response(groups.sync(old_member_id, 1, instance_id="i2")).error is fenced
    assert groups.response(groups.join(old_member_id, instance_id="i2")).error is fenced
    assert groups.commit(1, old_member_id, 1, instance_id="i2") is fenced
    assert groups.leave((old_member_id, "i2")) == (fenced,)


def test_new_member_id_survives_coordinator_failover() -> None:
    groups = DrivenGroups()
    _, two = static_group(groups)
    back = groups.joined(groups.join(instance_id="i2"))
    successor = groups.failover()
    assert successor.heartbeat(two.member_id, 1, "i2") is ErrorCode.FENCED_INSTANCE_ID
    assert successor.heartbeat(back.member_id, 1, "i2") is ErrorCode.NONE


def test_failed_append_keeps_old_member_id() -> None:
    groups = DrivenGroups()
    _, two = static_group(groups)
    groups.log_is_full = True
    assert groups.response(groups.join(instance_id="i2")) is ErrorCode.COORDINATOR_NOT_AVAILABLE
    assert groups.heartbeat(two.member_id, 1, "i2") is ErrorCode.NONE


def test_restart_that_changes_selected_protocol_triggers_rebalance() -> None:
    groups = DrivenGroups()
    both = (("range", b"r"), ("sticky", b"s"))
    tokens = [groups.join(instance_id="i1", protocols=both), groups.join(instance_id="i2")]
    groups.sleep(6_001)
    groups.assign([groups.joined(token) for token in tokens])
    token = groups.join(instance_id="i2", protocols=both[::-1])
    assert groups.response(token) is not None, "one vote each: the first member's preference still decides"
    token = groups.join(instance_id="i1", protocols=both[::-1])
    assert groups.response(token) is None and groups.state == "PreparingRebalance"


def test_absent_static_member_triggers_rebalance_only_after_session_timeout() -> None:
    groups = DrivenGroups()
    one, _ = static_group(groups)
    for _ in range(3):
        groups.sleep(SESSION_MS // 3)
        assert groups.heartbeat(one.member_id, 1, "i1") is ErrorCode.NONE
    groups.sleep(1)
    assert groups.heartbeat(one.member_id, 1, "i1") is ErrorCode.REBALANCE_IN_PROGRESS


def test_rebalance_completes_without_absent_static_member_and_keeps_it() -> None:
    groups = DrivenGroups()
    tokens = [
        groups.join(instance_id="i1", session_timeout_ms=600_000),
        groups.join(instance_id="i2", session_timeout_ms=600_000),
    ]
    groups.sleep(6_001)
    one, two = groups.joined(tokens[0]), groups.joined(tokens[1])
    groups.assign([one, two])
    token = groups.join(two.member_id, instance_id="i2", protocols=(("range", b"changed"),))
    groups.sleep(60_001)
    again = groups.joined(token)
    assert again.leader == two.member_id, "a member that rejoined becomes the leader"
    assert [member.instance_id for member in again.members] == ["i1", "i2"]


def test_zero_rebalance_timeout_does_not_cause_busy_loop() -> None:
    groups = DrivenGroups()
    tokens = [groups.join(instance_id="i1", rebalance_timeout_ms=0), groups.join()]
    groups.sleep(6_001)
    groups.assign([groups.joined(token) for token in tokens])
    groups.leave(groups.joined(tokens[1]).member_id)
    iterations = 0
    while (decision := groups.shard.time_passed(groups.now)) is not None and iterations < 10:
        iterations += groups.apply(decision)
    assert decision is None, "the timeout must not fire again immediately"
    groups.sleep(SESSION_MS)
    assert groups.state == "Empty"


def test_admin_removes_static_member_by_instance_id() -> None:
    groups = DrivenGroups()
    one, _ = static_group(groups)
    assert groups.leave(("", "i2"), ("", "unknown")) == (ErrorCode.NONE, ErrorCode.UNKNOWN_MEMBER_ID)
    assert groups.heartbeat(one.member_id, 1, "i1") is ErrorCode.REBALANCE_IN_PROGRESS
