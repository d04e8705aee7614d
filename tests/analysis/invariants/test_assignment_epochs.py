"""commits-fenced-by-member-epoch accepts an earlier epoch only as Kafka 4.3 does (KIP-1251)."""

import pytest

from fencepost.analysis.cluster.setting import Setting
from fencepost.analysis.invariants.catalogue.commits_fenced_by_member_epoch import CommitsFencedByMemberEpoch
from fencepost.analysis.invariants.invariant_set import InvariantSet
from fencepost.base.features import VERSION_CONFIG
from fencepost.base.trace.events import NodeConfigured, Traced
from fencepost.base.trace.groups import ConsumerAssigned, MemberEpochChanged, OffsetCommitAsked, OffsetCommitted

BOTH, FIRST = ("orders-0", "orders-1"), ("orders-0",)


@pytest.mark.parametrize(
    ("version", "epoch", "partition", "violations"),
    [("4.2", 1, 0, 1), ("4.3", 1, 0, 0), ("4.3", 1, 1, 1), ("4.3", 2, 1, 1), ("4.3", 3, 1, 0), ("4.3", 4, 0, 1)],
)
def test_commit_needs_a_partition_that_was_owned_ever_since(version, epoch, partition, violations):
    events = [
        NodeConfigured((f"{VERSION_CONFIG}={version}",)),
        MemberEpochChanged("g", "m", 1),
        ConsumerAssigned("g", "m", 1, BOTH),
        ConsumerAssigned("g", "m", 1, FIRST),
        MemberEpochChanged("g", "m", 2),
        MemberEpochChanged("g", "m", 3),
        ConsumerAssigned("g", "m", 3, BOTH),
        OffsetCommitAsked("g", "orders", partition, 7, "c", "m", epoch),
        OffsetCommitted("g", epoch, "orders", partition, 7, 0, "c"),
    ]
    invariant = CommitsFencedByMemberEpoch()
    InvariantSet([invariant], Setting()).on_events(
        [Traced(time_us, "b1", event) for time_us, event in enumerate(events)]
    )
    assert invariant.count == violations
