"""What state is the cluster in? Nodes, partitions, groups, steps and metrics, derived from a trace.

`state.ClusterState` applies every event, with the functions in `updates`. `cluster_view` has the queries, and `metrics`
reads Kafka's metrics from it. The rules:

- The view is global: a partition's leader and ISR are those of the newest committed metadata that any node has applied.
- Each node's own view is kept too, in its `beliefs`. It may be stale, and the node's metrics come from it.
- A replica's offsets are what its node last reported.

For example, b1 leads orders-0 and is isolated. The controller elects b2, and b3 applies that change first. From then on
`leader(orders-0)` is b2. `acting_leader` is None until b2 reports its new role, and `zombie_leader` is b1 until b1
learns of the election.
"""
