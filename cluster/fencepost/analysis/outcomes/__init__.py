"""What became of each record? Its outcome in the log, and for each group that consumes it."""
