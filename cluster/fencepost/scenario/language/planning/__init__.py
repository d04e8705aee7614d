"""Turns a validated scenario into the plan that the runner executes."""
