"""Summarize the records that were not acknowledged: the error that their client got, when, and after how long."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from statistics import median

from fencepost.base.trace.events import RecordFailed, RecordSent, RecordUnknown, Traced
from fencepost.base.trace.selection import select
from fencepost.base.units import US_PER_SECOND


@dataclass(frozen=True, slots=True)
class UnacknowledgedRecords:
    """The records of one client that ended with the same error. `outcome` is `failed` (not stored) or `unknown`.

    `first_s` and `last_s` are the times of the first and last error, in seconds since the faults began. `waited_s` is
    the median time from send to error.
    """

    client: str
    outcome: str
    error: str
    count: int
    first_s: float
    last_s: float
    waited_s: float

    @property
    def sentence(self) -> str:
        """`p1: 501 unknown, KafkaTimeoutError: gave up 10.0 s after they were sent, from 18.2s to 30.1s`."""
        when = f"at {self.first_s:.1f}s" if self.count == 1 else f"from {self.first_s:.1f}s to {self.last_s:.1f}s"
        sent = "it was" if self.count == 1 else "they were"
        return (
            f"{self.client}: {self.count} {self.outcome}, {self.error}: "
            f"gave up {self.waited_s:.1f} s after {sent} sent, {when}"
        )


def given_up(trace: Sequence[Traced], start_us: int) -> tuple[UnacknowledgedRecords, ...]:
    """Return the unacknowledged records, grouped by client, outcome and error, in order of first occurrence."""
    if not any(select(trace, RecordFailed, RecordUnknown)):
        return ()
    sent_us: dict[tuple[str, str], int] = {}
    ends: dict[tuple[str, str, str], list[tuple[int, int]]] = {}
    for traced in select(trace, RecordSent, RecordFailed, RecordUnknown):
        event = traced.event
        if isinstance(event, RecordSent):
            sent_us[traced.node, event.value] = traced.time_us
        elif isinstance(event, RecordFailed | RecordUnknown):
            outcome = "failed" if isinstance(event, RecordFailed) else "unknown"
            waited_us = traced.time_us - sent_us.get((traced.node, event.value), traced.time_us)
            ends.setdefault((traced.node, outcome, event.error), []).append((traced.time_us, waited_us))
    return tuple(
        UnacknowledgedRecords(
            *key,
            count=len(told),
            first_s=round((told[0][0] - start_us) / US_PER_SECOND, 3),
            last_s=round((told[-1][0] - start_us) / US_PER_SECOND, 3),
            waited_s=round(median(waited_us for _, waited_us in told) / US_PER_SECOND, 3),
        )
        for key, told in ends.items()
    )
