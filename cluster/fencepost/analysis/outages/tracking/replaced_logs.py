"""Tells the records of a partition's current log from those of a replaced one, which had the same offsets.

A consumer may still hold records that an election has dropped, or fetch them from a leader that does not know yet that
it was replaced. A fetch shows which leader appended its records. Later stages name only offsets, so at a reused offset
they are for the current record only once the consumer has fetched that.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Collection, Sequence

from fencepost.analysis.clients.model import Delivery
from fencepost.analysis.logs.timeline import Leadership, LogTimeline, PartitionLog
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.clients import RecordsFetched


class ReplacedLogs:
    """Needs the brokers' own trace. Polling does not show exactly where a leader's log began."""

    def __init__(self, timeline: LogTimeline) -> None:
        self._timeline = timeline
        self.keys: set[TopicPartition] = set()
        """The partitions that have had several leaders. No other can have a replaced log."""
        self._fetched_ends: defaultdict[TopicPartition, dict[str, int]] = defaultdict(dict)
        """By client ID: the offset after the last record of the current log that it has fetched."""

    def elect(self, key: TopicPartition, log_end: int) -> int:
        """Continue with a new leader's log, and return the offset at which it diverges from the previous one.

        That is its end, unless it has records that the previous leader lacked.
        """
        log, shared_end = self._timeline.current(key), log_end
        if log is not None and len(log.leaders) > 1:
            self.keys.add(key)
            previous = log.leaders[-2]
            last_epoch = _epoch_at(previous, previous.end - 1) if previous.end else -1
            shared_end = min(log_end, _surviving_end(log, last_epoch, range(previous.end)))
        self._fetched_ends[key] = {client: min(end, shared_end) for client, end in self._fetched_ends[key].items()}
        return shared_end

    def on_fetched(self, fetch: Delivery) -> int:
        """Note a fetch, and return how many of its offsets, from the first on, hold records of the current log."""
        log, offsets = self._timeline.current(fetch.partition), fetch.offsets
        if log is None:
            return len(offsets)
        end = offsets[-1] + 1
        kept = _surviving_end(log, self._last_epoch(fetch), range(offsets[0], end)) - offsets[0]
        if kept:
            ends, client = self._fetched_ends[fetch.partition], fetch.consumer.client_id
            ends[client] = max(offsets[kept - 1] + 1, ends.get(client, 0))
        return kept

    def count_current(self, key: TopicPartition, offsets: Sequence[int], names: Collection[str]) -> int:
        """Return how many of the offsets that a consumer has finished, from the first on, are of the current log.

        `names` has the consumer's client IDs. If brokers know none of them, any client's fetch may have been its own.
        """
        log, ends = self._timeline.current(key), self._fetched_ends[key]
        clients = [name for name in names if name in self._timeline.model.observed] or ends
        fetched_end = max((ends.get(client, 0) for client in clients), default=0)
        if log is None or offsets[-1] < fetched_end:
            return len(offsets)
        unfetched = range(bisect_left(offsets, fetched_end), len(offsets))
        return next((index for index in unfetched if log.was_truncated(offsets[index])), len(offsets))

    def restored_end(self, key: TopicPartition, appender: Leadership, end: int) -> int:
        """Return up to which offset the current log has a former leader's records again, of those below `end`."""
        log = self._timeline.current(key)
        if log is None or appender not in log.leaders:  # the topic was deleted
            return 0
        restored = log.surviving(appender).within(appender.inherited.end, end)
        return restored.end if restored else 0

    def former_appender(self, key: TopicPartition, offset: int) -> Leadership | None:
        """Return the latest leader whose record at an offset was dropped."""
        log = self._timeline.current(key)
        if log is None:
            return None
        return next((leader for leader in reversed(log.appenders(offset)) if not log.survives(leader, offset)), None)

    def _last_epoch(self, fetch: Delivery) -> int:
        """Return the leader epoch of a fetch's last record. A share fetch names none, but only leaders serve those."""
        assert fetch.traced is not None
        if isinstance(fetch.traced.event, RecordsFetched):
            return fetch.traced.event.leader_epoch
        leading = self._timeline.leading(fetch.traced.node, *fetch.partition)
        return -1 if leading is None else _epoch_at(leading[1], fetch.offsets[-1])


def _epoch_at(leader: Leadership, offset: int) -> int:
    """Return the leader epoch of the record at an offset of a leader's log."""
    return leader.epoch if offset >= leader.inherited.end else leader.inherited.epoch_at(offset)


def _surviving_end(log: PartitionLog, last_epoch: int, offsets: range) -> int:
    """Return up to where the current log has some consecutive records, of which the last has a known epoch."""
    if last_epoch >= 0:  # or else the trace began after its append
        for appender, part in log.by_appender(last_epoch, offsets.start, offsets.stop):
            if not log.survives(appender, part[-1]):
                return part.start + len(log.surviving(appender).within(part.start, part.stop))
    return offsets.stop
