"""The result of a group, transaction or share coordinator handler: records, state changes and responses.

Making a decision has no effect. Its records are appended first, and a failed append changes nothing. The shard then
applies it, and the responses are sent once the records are committed.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from msgspec import Struct
from msgspec.structs import replace

from fencepost.base.limits import RECORD_BATCH_OVERHEAD_BYTES, RECORD_OVERHEAD_BYTES_MAX
from fencepost.base.trace.events import TraceEvent

LogRecord = tuple[bytes, bytes | None]
"""A key and its value, or None for a tombstone."""


class Answer(Struct, frozen=True):
    """The answer to the request that came with `token`."""

    token: int
    reply: Any


class Decision(Struct, frozen=True):
    """Records to write, together or not at all if `is_atomic`, and what follows.

    `after` are the groups, transactions or states that change, by their ids, as they will be; None for one that is
    gone. With `waits_for_commit` the answers leave when everything this shard has written so far is committed: they
    tell nothing that could still be lost. What is true in any case, such as an answer to a heartbeat, does not wait.
    `traces` are told when the decision is taken in. `producer` is the id and epoch of the one in whose transaction the
    records are written.
    """

    records: Sequence[LogRecord] = ()
    answers: Sequence[Answer] = ()
    after: Sequence[tuple[Any, Any]] = ()
    waits_for_commit: bool = True
    traces: Sequence[TraceEvent] = ()
    producer: tuple[int, int] | None = None
    is_atomic: bool = True

    def pieces(self, batch_bytes_max: int) -> Sequence[Decision]:
        """Return the decisions to carry out one after the other until one fails; what follows comes with the last."""
        if self.is_atomic:
            return (self,)
        *before, last = list(_batches_of(self.records, batch_bytes_max)) or [()]
        return (*(Decision(records) for records in before), replace(self, records=last, is_atomic=True))


def reply_now(token: int, reply: Any) -> Decision:
    """Answer without writing or changing anything, and without waiting."""
    return Decision(answers=(Answer(token, reply),), waits_for_commit=False)


def reply_when_committed(token: int, reply: Any) -> Decision:
    """Answer with what has been decided so far, once that is committed."""
    return Decision(answers=(Answer(token, reply),))


def _batches_of(records: Sequence[LogRecord], batch_bytes_max: int) -> Iterator[Sequence[LogRecord]]:
    """Divide records into batches of no more than so many bytes; one that is too large for any has its own."""
    first, size_bytes = 0, RECORD_BATCH_OVERHEAD_BYTES
    for number, (key, value) in enumerate(records):
        record_bytes = RECORD_OVERHEAD_BYTES_MAX + len(key) + len(value or b"")
        if number > first and size_bytes + record_bytes > batch_bytes_max:
            yield records[first:number]
            first, size_bytes = number, RECORD_BATCH_OVERHEAD_BYTES
        size_bytes += record_bytes
    if first < len(records):
        yield records[first:]
