"""The inputs of a service whose outputs are written by hand."""

from fencepost.service.recording.records import choose_first_id

FIRST_ID, FIRST_TIME_MS, COUNT = choose_first_id(0), 1_800_000_000_000, 36
