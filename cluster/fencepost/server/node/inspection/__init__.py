"""Reports a node's current state to the command line, the lab and the trace."""
