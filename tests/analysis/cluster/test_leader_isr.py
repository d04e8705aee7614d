"""The model's view of the ISR on a partition's leader."""

from fencepost.analysis.cluster.state import ClusterState
from fencepost.base.trace.events import IsrChangeAnswered, IsrChangeRequested, PartitionMetadataApplied, Traced


def metadata(epoch, replicas, isr):
    return PartitionMetadataApplied("t", 0, 1, 0, epoch, replicas, isr, (), epoch)


def test_leader_takes_the_isr_of_a_reassignment_that_its_proposal_completed():
    state = ClusterState({"b1": 1, "b2": 2, "b3": 3})
    for event in (
        metadata(1, (1, 3, 2), (1, 2)),
        IsrChangeRequested("t", 0, (1, 2, 3), 0, 1),
        IsrChangeAnswered("t", 0, "NONE", 2),
        metadata(2, (1, 3), (1, 3)),
    ):
        state.apply(Traced(0, "b1", event))
    assert state.replica_of("t", 0, "b1").isr == (1, 3)
