"""Moves a member one step toward its target assignment (Kafka: `CurrentAssignmentBuilder`).

A member gets no new partition before it has revoked its old ones, and never one that another member may still own.
"""

from __future__ import annotations

from msgspec.structs import replace

from fencepost.server.groups.consumer.member import ConsumerMember
from fencepost.server.groups.consumer.states import MemberEvent, is_due, next_member_state
from fencepost.server.groups.partitions import NO_PARTITIONS, Partitions


def reconcile(
    member: ConsumerMember,
    target_epoch: int,
    target: Partitions,
    owned_by_others: Partitions,
    reported: Partitions | None,
) -> ConsumerMember:
    """Return the member after one step, or as it is when none is due.

    `reported` is what the member says that it owns now; None when it does not say.
    """
    has_revoked = reported is not None and not reported & member.revoking
    if not is_due(member.state, is_behind=member.epoch != target_epoch, has_revoked=has_revoked):
        return member
    kept = member.assigned & target
    to_revoke = member.assigned - kept
    if to_revoke and (reported is None or reported & to_revoke):
        state = next_member_state(member.state, MemberEvent.MUST_REVOKE)
        return replace(member.in_epoch(member.epoch), state=state, assigned=kept, revoking=to_revoke)
    to_assign = target - kept
    released = to_assign - owned_by_others
    event = MemberEvent.RECONCILED if released == to_assign else MemberEvent.MUST_WAIT
    state = next_member_state(member.state, event)
    reconciled = replace(member, state=state, assigned=kept | released, revoking=NO_PARTITIONS)
    if reconciled == member and member.epoch == target_epoch:
        return member  # it still waits
    return reconciled.in_epoch(target_epoch)
