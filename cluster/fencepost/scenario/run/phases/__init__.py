"""Drives a run: the set-up, the steps, overtime, the final healing and the read-back."""
