"""What brokers can tell of the waits of a producer that does not report its sends.

They see a record wait from its first attempt to their response. Before that, it may have waited at its producer, as it
does for a whole failover. Only its timestamp shows that, and a timestamp can be an event time or come from a wrong
clock. So timestamps are taken for the times of the sends only if the brokers' own observations agree with them:

1. They keep pace with the brokers' clock. In some seconds, which are *on time*, all records have about the least age
   that any had. That age is the offset of the producer's clock, and is no wait.
2. Records are late only after a stall or a slow request, and none dates from before that trouble.
3. Late records count only once the producer is on time again.

For example, a producer's clock is an hour behind, and its leader is killed at 0 s:

    0 s to 10 s   nothing is acknowledged                a stall
    10 s          the records are up to 3,609.9 s old    late
    11 s, 12 s    they are all about 3,600 s old         on time, so a record waited for 9.9 s

The Java client can expire a batch during a request that then succeeds. So the time before that request is not added
to its duration. Each is a wait by itself, because that client's request timeout is at most its delivery timeout.

librdkafka has no such limit. It abandons a request after the delivery timeout and disconnects, and such a request is
left out (`AttemptWait.may_be_abandoned`). With socket.max.fails=0 it stays connected, and brokers cannot tell that it
has given up. The request's duration is then still the time that brokers took, and the output warns of this.

Every result is a lower bound: brokers see neither a record that expired at its producer, nor a response's arrival.
Times are seconds since 1970.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from fencepost.analysis.outages.thresholds import OUTAGE_US
from fencepost.base.units import US_PER_SECOND

if TYPE_CHECKING:  # the supervisor imports this module, and the model would slow down every start
    from fencepost.analysis.outages.write_waits import AttemptWait

_OUTAGE_S = OUTAGE_US / US_PER_SECOND

_ON_TIME_S = 0.5
"""How much ages vary on a healthy cluster, with batching, replication, and a trace that merges its events."""

_ON_TIME_SECONDS_MIN = 2


@dataclass(slots=True)
class SecondOfWaits:
    """The attempts that ended in one second."""

    ended_s: float
    trouble_s: float | None = None
    """When the earliest slow request among them, or the earliest stall that they ended, began."""
    longest_s: float = 0.0
    """The longest wait that brokers saw."""
    ages_s: tuple[float, float] | None = None
    """The least and the greatest time from a batch's timestamp to its acknowledgement."""
    request_s: float = 0.0
    """The duration of the slowest request that succeeded."""


@dataclass(frozen=True, slots=True)
class WaitEvidence:
    """A producer's waits in a period."""

    seen_s: float
    """The longest wait that brokers saw."""
    by_timestamps_s: float
    """The longest wait that its timestamps show, as far as they can be used."""
    stall_s: float
    """Its longest stall, in which it may have had nothing to send."""
    is_outage_excluded: bool
    on_time: frozenset[int]
    """The seconds in which it had no backlog. It is empty if its timestamps cannot be used."""


@dataclass(slots=True)
class ObservedWaits:
    """One producer's waits. Its size depends on the time that it covers, and not on the number of records."""

    seconds: dict[int, SecondOfWaits] = field(default_factory=dict)
    stalls: dict[float, float] = field(default_factory=dict)
    """From when until when a partition that was in trouble acknowledged none of its writes."""
    hidden_s: float = 0.0
    """When it last had a wait whose end brokers could not see."""

    def add(self, wait: AttemptWait, origin_s: float) -> None:
        """Add a produce attempt to the summary of the second in which it ended. `origin_s` is time zero of the trace.

        A slow attempt, or one that ends a stall, marks trouble that can explain late records. If its producer may have
        given up earlier, a long wait is not measured, and `hidden_s` notes that the evidence is incomplete.
        """
        attempt = wait.attempt
        ended_s = origin_s + attempt.send.ended_us / US_PER_SECOND
        length_s = wait.length_us / US_PER_SECOND
        second = self.seconds.setdefault(int(ended_s), SecondOfWaits(ended_s))
        second.ended_s = ended_s
        if length_s > _ON_TIME_S:
            second.trouble_s = _earlier(second.trouble_s, ended_s - length_s)
        if wait.stalled_us is not None:
            stalled_s = origin_s + wait.stalled_us / US_PER_SECOND
            self.stalls[stalled_s] = ended_s
            second.trouble_s = _earlier(second.trouble_s, stalled_s)
        age_s = ended_s - attempt.timestamp_ms / 1000 if attempt.is_served and attempt.timestamp_ms >= 0 else None
        may_be_overstated = wait.may_be_abandoned and max(length_s, abs(age_s or 0)) > _ON_TIME_S
        if wait.may_continue or may_be_overstated:
            self.hidden_s = ended_s
        if may_be_overstated:
            return
        request_s = (attempt.send.ended_us - attempt.send.called_us) / US_PER_SECOND if attempt.is_served else 0.0
        second.request_s = max(second.request_s, request_s)
        second.longest_s = max(second.longest_s, request_s, length_s - request_s)
        if age_s is not None:
            least_s, greatest_s = second.ages_s or (age_s, age_s)
            second.ages_s = min(least_s, age_s), max(greatest_s, age_s)

    def release(self, is_kept: Callable[[float, float], bool]) -> None:
        """Release what lies in periods that are not to be kept."""
        self.seconds = {at_s: second for at_s, second in self.seconds.items() if is_kept(at_s, at_s)}
        self.stalls = {began_s: ended_s for began_s, ended_s in self.stalls.items() if is_kept(began_s, ended_s)}

    def measure(self, first_s: float, last_s: float, *, has_send_times: bool = False) -> WaitEvidence | None:
        """Return the evidence of a period, if it has any. `has_send_times`: the timestamps are known to be right."""
        seconds = {at_s: second for at_s, second in sorted(self.seconds.items()) if first_s - 1 < at_s <= last_s}
        stalls_s = [min(ended_s, last_s) - max(began_s, first_s) for began_s, ended_s in self.stalls.items()]
        stall_s = max([0.0, *stalls_s])
        if not seconds and not stall_s:
            return None
        ages_s = [age_s for second in seconds.values() for age_s in second.ages_s or ()]
        by_timestamps_s, on_time = _read_timestamps(seconds, offset_s=min(ages_s, default=0.0))
        if has_send_times:
            by_timestamps_s = max(ages_s, default=0.0)
        seen_s = max((second.longest_s for second in seconds.values()), default=0.0)
        # A constant age can be a wrong clock as well as a constant delay, so only young records exclude an outage.
        are_records_young = bool(ages_s) and all(-_ON_TIME_S < age_s < _OUTAGE_S for age_s in ages_s)
        has_seen_trouble = max(seen_s, stall_s) >= _OUTAGE_S
        has_hidden_waits = self.hidden_s >= first_s
        is_outage_excluded = are_records_young and not has_seen_trouble and not has_hidden_waits
        return WaitEvidence(seen_s, by_timestamps_s, stall_s, is_outage_excluded, on_time)


def _read_timestamps(seconds: Mapping[int, SecondOfWaits], offset_s: float) -> tuple[float, frozenset[int]]:
    """Return the longest wait that records' timestamps prove, and the seconds in which records were on time.

    A record is late by its age minus `offset_s`, the offset of its producer's clock. That counts once the producer is
    on time again. The timestamps are unusable if a record dates from a second or more before any trouble that brokers
    saw, or if too few seconds are on time.
    """
    unusable = 0.0, frozenset[int]()
    on_time: set[int] = set()
    confirmed_s = longest_s = 0.0
    trouble_s: float | None = None  # since when the producer has been behind
    for at_s, second in seconds.items():
        if second.trouble_s is not None:
            trouble_s = _earlier(trouble_s, second.trouble_s)
        if second.ages_s is None:
            continue
        late_s = second.ages_s[1] - offset_s
        explained_s = 0.0 if trouble_s is None else second.ended_s - trouble_s
        if late_s >= explained_s + _OUTAGE_S:
            return unusable
        longest_s = max(longest_s, min(late_s, explained_s) - second.request_s)
        if late_s <= _ON_TIME_S:
            on_time.add(at_s)
            confirmed_s, trouble_s = longest_s, None
    return (confirmed_s, frozenset(on_time)) if len(on_time) >= _ON_TIME_SECONDS_MIN else unusable


def _earlier(known_s: float | None, time_s: float) -> float:
    return time_s if known_s is None else min(known_s, time_s)
