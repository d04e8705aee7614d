"""What did brokers store? The leaders of each partition, the batches they appended, and how transactions ended."""
