"""`one-owner-at-a-time` follows a static member that leaves, and ignores a deposed coordinator."""

import pytest

from fencepost.analysis.checks import INVARIANTS
from fencepost.base.trace.events import Traced
from fencepost.base.trace.groups import ConsumerAssigned, ConsumerGone, MemberEpochChanged


@pytest.mark.parametrize(("epoch", "violations"), [(-2, 0), (2, 1)])
def test_partition_is_free_once_its_static_owner_has_left(epoch, violations):
    invariant = INVARIANTS["one-owner-at-a-time"]()
    events = [
        ConsumerAssigned("g", "a", 1, ("t-0",)),
        MemberEpochChanged("g", "a", epoch),
        ConsumerAssigned("g", "b", 2, ("t-0",)),
    ]
    for time_us, event in enumerate(events):
        invariant.on_event(Traced(time_us, "b1", event))
    assert invariant.count == violations


OLD = ConsumerAssigned("g", "a", 1, ("t-0",), coordinator_epoch=0)
NEW = ("b2", ConsumerAssigned("g", "b", 2, ("t-0",), coordinator_epoch=1))
EXPIRED = ConsumerGone("g", "a")


@pytest.mark.parametrize(
    ("steps", "violations"),
    [
        ([("b2", EXPIRED), NEW, ("b1", OLD)], 0),
        ([("b2", EXPIRED), ("b1", OLD), NEW], 0),
        ([("b1", EXPIRED), ("b1", OLD), NEW], 1),
        ([NEW], 1),
    ],
    ids=["after the successor", "before the successor", "same coordinator", "owner forgotten"],
)
def test_assignment_repeated_by_a_deposed_coordinator_grants_nothing(steps, violations):
    invariant = INVARIANTS["one-owner-at-a-time"]()
    for time_us, (node, event) in enumerate([("b1", OLD), *steps]):
        invariant.on_event(Traced(time_us, node, event))
    assert invariant.count == violations
