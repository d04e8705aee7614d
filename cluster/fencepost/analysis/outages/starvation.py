"""A reader is also out while the records for one of its partitions fail to reach the log.

Those records have no offset, so the reader's own measurement cannot see them. If the only replica is down for 20 s and
every send times out, a group receives nothing for 20 s although it has no backlog. Nor does it see a record that
reaches the log only after a later one has ended the stall.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise

from fencepost.analysis.clients.model import ANY_PARTITION, Send
from fencepost.analysis.outages.backlog import Backlog
from fencepost.analysis.outages.periods import Period
from fencepost.analysis.outages.producers import ProducerWaits
from fencepost.analysis.outages.reader import Reader
from fencepost.analysis.outages.thresholds import OUTAGE_US


def starved_periods(reader: Reader, producers: Iterable[ProducerWaits], end_us: int, now_us: int) -> Iterator[Period]:
    """Yield the periods until `end_us` in which a group or consumer got nothing because producers could not write.

    A period runs from an unacknowledged send to the reader's next progress in that partition. If a send still waits
    then, the next period begins at once. Without progress within a second of the producer's outage, it ends with that
    outage. A send whose partition is not known counts for every partition of its topic.

    Sends that a healthy cluster would reject too, for their content or by an ACL, are left out.
    """
    for producer in producers:
        for outage in producer.without_rejections(now_us):
            assert outage.partition is not None
            topic, number = outage.partition
            keys = [key for key in reader.positions if key.topic == topic and number in (ANY_PARTITION, key.partition)]
            calls_us = producer.unserved_calls_us(outage, committed_only=reader.reads_committed) if keys else []
            moves_us = [reader.positions[key].times_us for key in keys]
            until_us = outage.ended_us
            if outage.partition in keys:
                calls_us = sorted([*calls_us, *_reads_while_waiting(reader, producer, outage)])
                divided = reader.positions[outage.partition].divided_waits
                until_us = max([until_us, *(wait.ended_us for wait in divided if wait.began_us < until_us)])
            for began_us, ended_us in _gaps(calls_us, moves_us, reader.began_us, min(until_us, end_us)):
                if ended_us - began_us >= reader.shortest_outage_us:
                    is_open = ended_us == end_us and outage.is_open
                    # These sends gave the reader nothing to fetch in the period, so `ready_us` is its end.
                    yield from (
                        Period(began_us, ended_us, is_open=is_open, partition=key, ready_us=ended_us) for key in keys
                    )


def _reads_while_waiting(reader: Reader, producer: ProducerWaits, outage: Period) -> Iterator[int]:
    """Yield the times of progress around a producer's outage at which an earlier send had yet to reach the reader."""
    key = outage.partition
    assert key is not None
    failures = producer.partitions[key].failures_in(outage)
    missed = [failure for failure in failures if _was_awaited(failure.send, reader)]
    times_us = reader.positions[key].times_us
    # The outage may begin with an acknowledgement that arrives just after its record was read.
    first, end = bisect_right(times_us, outage.began_us - OUTAGE_US), bisect_right(times_us, outage.ended_us)
    for read_us, next_read_us in pairwise([*times_us[first:end], outage.ended_us + OUTAGE_US]):
        if next_read_us - read_us >= OUTAGE_US:
            is_failing = any(failure.called_us <= read_us < failure.ended_us for failure in missed)
            if is_failing or reader.awaited_unready_record(key, read_us):
                yield read_us


def _was_awaited(send: Send, reader: Reader) -> bool:
    """Whether a reader surely waited for a failed send. Between built-in clients, a delivery reveals the offset."""
    if send.producer.transactional_id and not reader.reads_committed:
        return False  # it fails only at its transaction's end, for which this reader does not wait
    return send.outcome == "failed" or (send.offset < 0 and reader.is_built_in and send.producer.source == "workload")


def periods_of_lost_writes(reader: Reader, backlog: Backlog, end_us: int) -> Iterator[Period]:
    """Yield the periods in which a reader got nothing, while a leader accepted records that it would never commit.

    A period runs from such a write to the reader's next progress. Without any, it ends with the last loss.
    """
    for key, position in reader.positions.items():
        partition = backlog.partitions[key]
        writes_us = [time_us for time_us in partition.lost_writes_us if time_us >= reader.began_us]
        last_move_us = position.times_us[-1] if position.times_us else 0
        until_us = min(max(last_move_us, partition.last_lost_us), end_us)
        for began_us, ended_us in _gaps(writes_us, [position.times_us], reader.began_us, until_us):
            if ended_us - began_us >= reader.shortest_outage_us:
                yield Period(began_us, ended_us, partition=key, clients=position.owners, ready_us=ended_us)


def _gaps(
    calls_us: Sequence[int], moves_us: Sequence[Sequence[int]], since_us: int, until_us: int
) -> Iterator[tuple[int, int]]:
    """Yield each period from the call of a send to the reader's next progress, or else to `until_us`.

    `moves_us` has, for each partition, the sorted times at which the reader advanced in it. A call during a period does
    not begin another. For example, calls at 1, 2 and 6 with moves at 5 and 9 give (1, 5) and (6, 9).
    """
    index = 0
    while index < len(calls_us):
        began_us = max(calls_us[index], since_us)
        next_moves_us = (times[bisect_right(times, began_us)] for times in moves_us if times and times[-1] > began_us)
        ended_us = min((time_us for time_us in next_moves_us if time_us < until_us + OUTAGE_US), default=until_us)
        yield began_us, ended_us
        first_call_after_period = bisect_right(calls_us, ended_us - 1)
        index = max(index + 1, first_call_after_period)
