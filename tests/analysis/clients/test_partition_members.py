"""A partition's open replicas by broker ID."""

from itertools import product

from fencepost.analysis.cluster.state import ClusterState
from fencepost.base.trace.events import NodeStarted, NodeStopped, PartitionRoleChanged, Traced


def test_members_are_right_whenever_the_name_of_a_broker_is_learned():
    opened, closed = (PartitionRoleChanged("t", 0, role, 0, 0, 0) for role in ("follower", "offline"))
    choices = [Traced(0, "b1", event) for event in (NodeStarted(1, ("broker",)), opened, closed, NodeStopped())]
    choices += [Traced(0, "b2", event) for event in (NodeStarted(2, ("broker",)), opened)]
    for trace in product(choices, repeat=4):
        state = ClusterState()
        for traced in trace:
            state.apply(traced)
            partition = state.partition("t", 0)
            replicas = {number: partition.replicas.get(name) for number, name in state.names.items()}
            assert partition.members == {number: one for number, one in replicas.items() if one and one.is_open}
