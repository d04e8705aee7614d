"""How each kind of trace event changes the cluster's state."""
