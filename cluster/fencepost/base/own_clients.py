"""The names under which Fencepost itself appears in a trace. Scenarios and simulated tests cannot use them."""

from __future__ import annotations

LAB = "lab"
"""The machine that runs the steps and emits their trace events. It is not a client ID."""

OPERATOR = "fencepost-operator"
"""Sends the requests of operator steps. Link and request faults do not apply to it."""

SET_UP = "fencepost-set-up"
"""Commits the offsets that groups start with, before any client or step runs."""

PROBE = "fencepost-probe"
"""Writes one record to each partition, to test that the healed cluster accepts writes."""

READER = "fencepost-reader"
"""Reads every partition at the end of a run. Runs saved by earlier releases call it `reader`."""

INPUT_WRITER = "fencepost-input"
"""Feeds a program under test."""

FEED = "fencepost-feed"
"""Writes the records of `sim.feed`. Request faults do not apply to it, because they are meant for the application."""

OUTPUT_READER = "fencepost-output"
"""Reads the output of a program under test."""

POLLER = "fencepost-lab"
"""Polls the state of Apache Kafka, whose brokers write no trace."""

UI_CLIENT = "fencepost-ui"
"""Browses and sends records for the web UI."""

OWN_CLIENTS = frozenset({OPERATOR, SET_UP, PROBE, READER, INPUT_WRITER, FEED, OUTPUT_READER, POLLER, UI_CLIENT})
"""Client IDs whose activity is never evidence about a user's application."""

RESERVED_NAMES = OWN_CLIENTS | {LAB}

POISON = b"\xff\xfe malformed "
"""The start of a built-in producer's value that consumers cannot deserialize."""

_PROBE_PREFIX = f"{PROBE}-"


def probe_value(partition: str) -> str:
    """Return the value of the record that `PROBE` writes to a partition."""
    return probe_name(partition)


def probe_name(name: str) -> str:
    """Return the name of a record that a built-in producer sends after the duration, only to try the cluster."""
    return _PROBE_PREFIX + name


def is_probe(value: object) -> bool:
    """Whether a record is a probe, or a copy of one. Its wait is measured, but it is in no count."""
    return isinstance(value, str) and value.startswith(_PROBE_PREFIX)
