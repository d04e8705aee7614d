"""How long partitions had no leader, computed from a small hand-written history."""

from fencepost.analysis.cluster.state import ClusterState
from fencepost.base.trace.events import NodeFaulted, NodeStarted, PartitionMetadataApplied, Traced

TOPICS = ("orders", "__more", "__consumer_offsets")
HISTORY = [
    Traced(0, "b1", NodeStarted(1, ("broker",))),
    Traced(0, "b2", NodeStarted(2, ("broker",))),
    *(Traced(500_000, "b1", PartitionMetadataApplied(topic, 0, 1, 0, 0, (1, 2), (1, 2), (), 0)) for topic in TOPICS),
    Traced(2_000_000, "lab", NodeFaulted("b1", "killed")),
    Traced(5_000_000, "b2", PartitionMetadataApplied("orders", 0, 2, 1, 1, (1, 2), (2,), (), 1)),
    Traced(6_000_000, "b2", PartitionMetadataApplied("__more", 0, 2, 1, 1, (1, 2), (2,), (), 2)),
]


def test_partitions_without_a_leader_at_the_same_time_count_once() -> None:
    state = ClusterState()
    for traced in HISTORY:
        state.apply(traced)
    total_us = state.leader_gaps.total_us(7_000_000)
    assert total_us == 4_000_000, "from the crash to the last election; the internal topic still has none"
