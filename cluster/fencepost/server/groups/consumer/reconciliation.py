"""Moves a member one step toward its target assignment (KIP-848; Kafka: `CurrentAssignmentBuilder`).

A member gets no new partition before it has revoked its old ones, and never one that another member may still own. Each
heartbeat is one step, and there is no group-wide barrier. When B joins and the target for epoch 2 moves p1 from A to B:

    heartbeat of     response            state
    B                epoch 2, []         UNRELEASED_PARTITIONS: A still owns p1
    A                epoch 1, [p0]       UNREVOKED_PARTITIONS
    A, owning [p0]   epoch 2             STABLE
    B                epoch 2, [p1]       STABLE
"""

from __future__ import annotations

from msgspec.structs import replace

from fencepost.server.groups.consumer.member import ConsumerMember
from fencepost.server.groups.consumer.states import MemberState, is_due
from fencepost.server.groups.partitions import NO_PARTITIONS, Partitions, TopicIdPartition


def reconcile(
    member: ConsumerMember,
    target_epoch: int,
    target: Partitions,
    owned_by_others: Partitions,
    reported: Partitions | None,
) -> ConsumerMember:
    """Return the member after one step, or the same object if there is nothing to do.

    `reported` are the owned partitions in the request, or None if it has none.
    """
    has_revoked = reported is not None and not reported & member.revoking
    if not is_due(member.state, is_behind=member.epoch != target_epoch, has_revoked=has_revoked):
        return member
    kept = member.assigned & target
    to_revoke = member.assigned - kept
    if to_revoke and (reported is None or reported & to_revoke):
        state = MemberState.UNREVOKED_PARTITIONS
        return replace(member.in_epoch(member.epoch), state=state, assigned=kept, revoking=to_revoke)
    to_assign = target - kept
    released = to_assign - owned_by_others
    state = MemberState.STABLE if released == to_assign else MemberState.UNRELEASED_PARTITIONS
    reconciled = replace(member, state=state, assigned=kept | released, revoking=NO_PARTITIONS)
    if reconciled == member and member.epoch == target_epoch:
        return member  # still waiting for unreleased partitions
    return reconciled.in_epoch(target_epoch)


def assignment_epochs(before: ConsumerMember, after: ConsumerMember) -> dict[TopicIdPartition, int]:
    """Return the assignment epochs after a step. A partition that was revoked and assigned again gets a new one."""
    kept = before.assigned | after.revoking
    return {key: before.assignment_epoch(key) if key in kept else after.epoch for key in sorted(after.owned)}
