"""The invariants, each in a module of the same name."""
