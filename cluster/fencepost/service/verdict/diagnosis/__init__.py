"""Name the cause of a finding from its evidence, and give the remedy."""
