"""How readers finish at the end of a run: which have records to come, and which could not keep up with their load.

Any reader catches up once the load has stopped. One that was only blocked then works faster than its producers sent.
One that was too slow needs longer for its backlog than they did.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Sequence
from itertools import pairwise
from operator import itemgetter
from typing import Literal, NamedTuple

from fencepost.analysis.outages.reader import Reader
from fencepost.analysis.outages.thresholds import OUTAGE_US
from fencepost.analysis.outages.tracker import OutageTracker
from fencepost.analysis.outages.wait_times import WaitTimes

Limit = Literal["bandwidth", "latency", ""]
"""What makes a reader get its records in bursts, so that its pauses are part of its pace."""


def is_too_slow(reader: Reader, load_end_us: int, limit: Limit) -> bool:
    """Whether a consumer, or a member of a group, worked off its backlog more slowly than those records had come.

    For example, 40 records were sent in the last 8 s. A member that is blocked for 20 s, and then finishes them in 1 s,
    kept up. One that works on them for 24 s did not. Records that were not readable yet are no backlog of the reader.
    """
    by_member: defaultdict[str, list[_Drain]] = defaultdict(list)
    for key, position in reader.positions.items():
        if lag := reader.lag(key, load_end_us):
            waits = list(WaitTimes.merged((position.waits, position.delays.passed)).rows())
            first = bisect_right(waits, load_end_us, key=itemgetter(1))
            by_member["" if reader.is_share_group else position.owner].append(_Drain(waits, first, first + lag))
    return any(_is_slow(drains, load_end_us, reader.shortest_outage_us, limit) for drains in by_member.values())


class _Drain(NamedTuple):
    """The start and the end of each wait in one partition. Those from `first` to `end` are of its backlog."""

    waits: Sequence[tuple[int, int]]
    first: int
    end: int


def _is_slow(drains: Sequence[_Drain], load_end_us: int, shortest_outage_us: int, limit: Limit) -> bool:
    backlog = [wait for waits, first, end in drains for wait in waits[first:end]]
    if not backlog:
        return False
    oldest_us = min(began_us for began_us, _ in backlog)
    offered = sum(oldest_us <= began_us <= load_end_us for drain in drains for began_us, _ in drain.waits)
    sending_us = len(backlog) * (load_end_us - oldest_us) / max(1, offered)
    ends_us = sorted(ended_us for _, ended_us in backlog)
    *pauses_us, _longest_us = sorted(later - earlier for earlier, later in pairwise([load_end_us, *ends_us]))
    if limit == "bandwidth":  # every pause is a transfer, including the one in which the load stopped
        paused_us = min(waits[first - 1][1] if first else oldest_us for waits, first, _ in drains)
        working_us = ends_us[-1] - max(paused_us, oldest_us)
    elif limit == "latency":  # it delays the last records once, however fast the reader is
        working_us = sum(pauses_us)
    else:
        working_us = sum(pause_us for pause_us in pauses_us if pause_us < shortest_outage_us)
    return working_us > sending_us and working_us >= OUTAGE_US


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
