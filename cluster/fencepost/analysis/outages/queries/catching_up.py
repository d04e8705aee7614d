"""How readers finish at the end of a run: which have records to come, and which could not keep up with their load.

Any reader catches up once the load has stopped. One that was only blocked then works faster than its producers sent.
One that was too slow needs longer for its backlog than they did.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Literal, NamedTuple

from fencepost.analysis.outages.thresholds import OUTAGE_US
from fencepost.analysis.outages.tracking.reader import Reader
from fencepost.analysis.outages.tracking.tracker import OutageTracker
from fencepost.base.ids import TopicPartition

Limit = Literal["bandwidth", "recurring", ""]
"""What makes a reader get its records in bursts, so that its pauses are part of its pace."""


class _Finished(NamedTuple):
    """When a reader finished a record, when that became readable, and when it was sent."""

    finished_us: int
    ready_us: int
    sent_us: int


def is_too_slow(tracker: OutageTracker, reader: Reader, load_end_us: int, limit: Limit) -> bool:
    """Whether a consumer, or a member of a group, worked off its backlog more slowly than those records had come.

    For example, 40 records were sent in the last 8 s. A member that is blocked for 20 s, and then finishes them in 1 s,
    kept up. One that works on them for 24 s did not. The time until a record is readable is not the reader's.
    """
    by_member: defaultdict[str, list[TopicPartition]] = defaultdict(list)
    for key, position in reader.positions.items():
        by_member["" if reader.is_share_group else position.owner].append(key)
    for keys in by_member.values():
        backlog = sorted(record for key in keys for record in _finished_after(tracker, reader, key, load_end_us))
        if not backlog:
            continue
        oldest_us = min(record.sent_us for record in backlog)
        offered = sum(tracker.backlog.partitions[key].sent.count_sent(oldest_us, load_end_us) for key in keys)
        sending_us = len(backlog) * (load_end_us - oldest_us) / max(1, offered)
        # Under a limited bandwidth, the pause in which the load stopped is a transfer too.
        started_us = min(_moved_us(reader, key, load_end_us) for key in keys) if limit == "bandwidth" else load_end_us
        working_us = _working_us(backlog, started_us, OUTAGE_US + max(reader.read_delays_us), limit)
        if working_us > sending_us and working_us >= OUTAGE_US:
            return True
    return False


def _finished_after(tracker: OutageTracker, reader: Reader, key: TopicPartition, time_us: int) -> Iterator[_Finished]:
    """Yield the records of a partition that had been sent by a time, and that a reader finished later."""
    position = reader.positions[key]
    first = bisect_right(position.waits.served_us, time_us)
    next_offsets = [*position.offsets[first + 1 :], position.offset]
    for finished_us, next_offset in zip(position.waits.served_us[first:], next_offsets, strict=False):
        sent_us = tracker.backlog.partitions[key].sent.at(next_offset - 1)
        if sent_us <= time_us:
            yield _Finished(finished_us, reader.records(key).since_us(next_offset - 1) or finished_us, sent_us)


def _moved_us(reader: Reader, key: TopicPartition, time_us: int) -> int:
    """Return when a reader last moved in a partition before a time, or when it began."""
    moves_us = reader.positions[key].waits.served_us
    count = bisect_right(moves_us, time_us)
    return moves_us[count - 1] if count else reader.began_us


def _working_us(backlog: Sequence[_Finished], started_us: int, shortest_outage_us: int, limit: Limit) -> int:
    """Return how long a member took for its readable records, without the pauses in which it was blocked."""
    previous_us = [started_us, *(record.finished_us for record in backlog)]
    pauses_us = sorted(
        max(0, record.finished_us - max(earlier_us, record.ready_us))
        for earlier_us, record in zip(previous_us, backlog, strict=False)
    )
    if limit == "bandwidth":
        return sum(pauses_us)
    if limit == "recurring":  # a constant latency delays the last records once, however fast the reader is
        return sum(pauses_us[:-1])
    return sum(pause_us for pause_us in pauses_us[:-1] if pause_us < shortest_outage_us)


def records_left(tracker: OutageTracker, reader: Reader, time_us: int) -> int:
    """Return how many of a run's records a reader had not finished at a time, even if they were not stored yet."""
    sent = {key: tracker.backlog.partitions[key].sent for key in reader.positions}
    left = sum(times.count(reader.positions[key].offset_at(time_us), times.end) for key, times in sent.items())
    return max(0, left - tracker.probes_for(reader))


def behind_readers(tracker: OutageTracker, now_us: int) -> set[str]:
    """Return the names of the consumers for which a readable record is overdue."""
    late = (
        reader for reader in tracker.reads.readers() if tracker.waiting_for(reader, now_us, ready_only=True).is_overdue
    )
    return {name for reader in late for name in reader.names}


def awaits_records(tracker: OutageTracker, name: str, now_us: int) -> bool:
    """Whether a consumer or its group has yet to finish a record that is stored, or that is still being sent."""
    # A producer's commit is acknowledged before the markers make its records readable.
    is_committing = any(transaction.state == "PrepareCommit" for transaction in tracker.state.transactions.values())
    for reader in tracker.reads.named("client", name):
        producers = (producer for producer in tracker.sends.producers.values() if producer.topic in reader.topics)
        is_sending = any(not send.is_probe for producer in producers for send in producer.client.pending.values())
        if is_sending or tracker.has_unread(reader, now_us) or (is_committing and reader.awaits_marker()):
            return True
    return False
