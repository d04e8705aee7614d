"""Runs every combination of some values on the same seeds. `--seeds` is a sweep that varies nothing."""
