"""A broker's background work on its logs: flushing, compaction and log directories."""
