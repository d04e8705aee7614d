"""Finds out whether a built-in reader got a record twice, which raises `consumed` without any new record."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from fencepost.analysis.outages.reader import Reader
from fencepost.base.trace.events import RecordConsumed, Traced
from fencepost.base.trace.selection import select


def has_read_again(name: str, readers: Iterable[Reader], trace: Sequence[Traced], since_us: int) -> bool:
    """Whether a client or its group repeated a record after `since_us`. An empty name stands for every reader."""
    named = (reader for reader in readers if not name or name in reader.names)
    return any(_repeats_record(reader, trace, since_us) for reader in named)


def _repeats_record(reader: Reader, trace: Sequence[Traced], since_us: int) -> bool:
    seen: set[tuple[str, int, int]] = set()
    for traced in select(trace, RecordConsumed):
        if traced.node not in reader.names:
            continue
        record = traced.event.topic, traced.event.partition, traced.event.offset
        if record in seen and traced.time_us >= since_us:
            return True
        seen.add(record)
    return False
