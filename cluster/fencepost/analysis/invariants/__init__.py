"""Does a guarantee hold? The invariants, and their evaluation on the evidence of a run."""
