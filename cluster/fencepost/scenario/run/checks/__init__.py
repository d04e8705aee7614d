"""Observes a run's trace, and computes each check's outcome and the verdict."""
