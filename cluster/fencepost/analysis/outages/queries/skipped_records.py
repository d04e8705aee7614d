"""Finds the records that a reader is never going to process, and when their waits ended."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from fencepost.analysis.outages.tracking.reader import Reader
from fencepost.analysis.outages.tracking.tracker import OutageTracker
from fencepost.analysis.outcomes.findings import Finding
from fencepost.analysis.wording import span
from fencepost.base.plain_text import shown


class Skip(NamedTuple):
    """Records that were in the log from `appended_us`, and that a reader left behind at `time_us`."""

    message: str
    appended_us: int
    time_us: int


def skips_among(findings: Iterable[Finding], reader: Reader) -> Iterator[Skip]:
    """Yield the findings that are about a reader.

    A commit can precede the work on its records, so they are skipped only when the reader continues beyond them.
    """
    for finding in findings:
        is_own = finding.consumer_group == reader.name if reader.kind == "group" else finding.process in reader.names
        if is_own:
            position = reader.positions.get(finding.partition) if finding.is_by_commit else None
            passed_us = None if position is None else position.delays.passed_us(finding.offset)
            yield Skip(finding.message, finding.appended_us, max(finding.time_us, passed_us or 0))


def skips_by_reset(tracker: OutageTracker, reader: Reader) -> Iterator[Skip]:
    """Yield what auto.offset.reset made a consumer without a group skip. The ledger follows only groups."""
    for key, position in reader.positions.items():
        for offsets, time_us in position.resets:
            first = max(offsets.start, tracker.compacted_below(key))
            records = reader.records(key).before(time_us)
            if records.waiting(first, time_us) > records.waiting(offsets.stop, time_us):
                message = f"{shown(reader.name)} skipped {key}@{span(first, offsets.stop)}"
                yield Skip(message, records.since_us(first) or 0, time_us)
