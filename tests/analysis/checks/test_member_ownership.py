"""`one-owner-at-a-time` follows a static member that leaves."""

import pytest

from fencepost.analysis.checks import INVARIANTS
from fencepost.base.trace.events import Traced
from fencepost.base.trace.groups import ConsumerAssigned, MemberEpochChanged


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
