"""The state of a cluster, folded from its trace: feed it every event, in order.

The model is omniscient, as an experimenter is: a partition's leader is the one of the newest committed metadata that
any node has applied. What one node believes is in its `beliefs`. A restarted node's log is what it says when it takes
its role. A topic that was deleted is forgotten at once, and what slower nodes still say about it is ignored until they
have learned of the deletion.
"""

from __future__ import annotations

from fencepost.analysis.model.cluster_view import ClusterView
from fencepost.analysis.model.updates import clients, groups, metadata, nodes, replicas, steps
from fencepost.base.trace.event import Traced

_UPDATES = clients.UPDATES | groups.UPDATES | metadata.UPDATES | nodes.UPDATES | replicas.UPDATES | steps.UPDATES


class ClusterState(ClusterView):
    """A view of a cluster that events update."""

    def restore(self, other: ClusterState) -> None:
        """Take over the state of another, which must not be used afterwards. The setting stays."""
        vars(self).update(vars(other), setting=self.setting)

    def apply(self, traced: Traced) -> None:
        """Apply one event."""
        self.now_us = traced.time_us
        event = traced.event
        update = _UPDATES.get(event.kind)
        if update is not None:
            update(self, traced, event)
