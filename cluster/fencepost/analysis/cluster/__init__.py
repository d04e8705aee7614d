"""What state is the cluster in? Nodes, partitions, groups, steps and metrics, derived from a trace."""
