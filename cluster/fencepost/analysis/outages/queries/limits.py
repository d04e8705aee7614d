"""Answers `outage()`, `delay()` and `latency()` in conditions, and says why a wait may have been longer."""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from itertools import accumulate
from math import ceil, inf
from typing import NamedTuple

from fencepost.analysis.clients.model import ANY_PARTITION
from fencepost.analysis.outages.outage import duration_text
from fencepost.analysis.outages.periods import Period, union
from fencepost.analysis.outages.thresholds import OUTAGE_US
from fencepost.analysis.outages.tracking.producers import ProducerWaits, covers
from fencepost.analysis.outages.tracking.reader import Reader
from fencepost.analysis.outages.tracking.tracker import OutageTracker
from fencepost.analysis.outages.wait_times import WHOLE_RUN, Waiting, WaitTimes, Window
from fencepost.base.ids import TopicPartition, partition_key
from fencepost.base.plain_text import shown
from fencepost.base.units import US_PER_SECOND

_NO_RECORD = "{} finished no record in the check's scope"
_SHARED_ID = "{} shares a client ID with another reader. Give each its own client.id"


class Longest(NamedTuple):
    """A subject's longest outage or delay."""

    length_us: int
    uncertainty: str = ""
    """Why it may be longer."""
    is_open: bool = False
    """Whether more time could remove the uncertainty."""
    worst_us: int | None = None
    """How long it may be despite the uncertainty, if that is known."""
    is_missing: bool = False
    """Whether its window has no wait to measure."""
    least_us: int | None = None
    """How long it will have been if an election drops the uncommitted records that a reader is waiting for."""


def longest_outage(tracker: OutageTracker, kind: str, name: str, now_us: int, window: Window = WHOLE_RUN) -> Longest:
    """Return the longest outage of a client, group, topic, partition or broker, or of the controllers.

    An outage of the cluster that only began while the run was undoing its faults does not count, unless it never ended.
    The result is uncertain for a subject that was never seen.
    """
    if kind in ("client", "group"):
        return _outage_of_client(tracker, kind, name, now_us, window)
    cluster = tracker.cluster
    unwritable: dict[TopicPartition, list[Period]] = {}
    if kind == "controllers":
        is_known, periods = tracker.state.controller_epoch() is not None, cluster.controllers.periods(now_us)
    elif kind == "broker":
        is_known = name in cluster.brokers
        periods = cluster.brokers[name].periods(now_us) if is_known else []
    else:
        # `unreadable` has an entry for every known partition. One without a leader also counts as unwritable.
        keys = [key for key in cluster.unreadable if name == (key.topic if kind == "topic" else str(key))]
        is_known, unwritable = bool(keys), _unwritable(tracker, keys, now_us)
        periods = [period for key in keys for period in unwritable[key] + tracker.blocked(key, now_us)]
    uncertainty = "" if is_known else f"{shown(name)} was never seen"
    longest = _longest_of(list(filter(tracker.is_open_or_predates_healing, periods)), uncertainty, window)
    for key, certain in unwritable.items():
        worst_us = _longest_us(tracker, cluster.possibly_unwritable(key, now_us), window)
        reason = f"{key} accepted no write for {_text(worst_us)}, although some arrived"
        longest = _with_bound(longest, worst_us, f"{reason}. Limit the outage() of a producer instead")
        worst_us = _longest_us(tracker, union([*certain, *_untried(tracker, key, now_us)]), window)
        reason = f"a fault may have stopped the writes to {key} for {_text(worst_us)}, and no producer showed that"
        longest = _with_bound(longest, worst_us, f"{reason}. Add a producer, or record its history")
    return longest


def _unwritable(
    tracker: OutageTracker, keys: Iterable[TopicPartition], now_us: int
) -> dict[TopicPartition, list[Period]]:
    """Return when each partition could not commit a write, or served none of its waiting producers."""
    waits = [wait for _, wait in tracker.unserved_writes(now_us)]
    unwritable = {}
    for key in keys:
        own_waits = (wait for wait in waits if wait.partition is not None and covers(wait.partition, key))
        unwritable[key] = union([*tracker.cluster.unwritable(key, now_us), *own_waits])
    return unwritable


def _untried(tracker: OutageTracker, key: TopicPartition, now_us: int) -> Iterator[Period]:
    """Yield the long periods in which a fault may have kept writes from a partition, and nothing could show that.

    A producer that reports its sends shows it. One that only brokers see may be waiting whenever nothing arrives.
    """
    producers = [producer for producer in tracker.sends.producers.values() if key.topic in producer.topics]
    reporting = [producer for producer in producers if producer.reports_its_sends and not producer.may_use_acks_0]
    faults = tracker.cluster.stopping_faults[key].periods(now_us)
    if len(reporting) < len(producers):
        faults += tracker.cluster.delaying_faults[key].periods(now_us)
    topic = partition_key(key.topic, ANY_PARTITION)
    for fault in union(faults):
        if not any(producer.was_sending_during(topic, fault) for producer in reporting):
            yield from fault.split_at(tracker.served_writes_us(topic, fault), OUTAGE_US)


def _longest_us(tracker: OutageTracker, periods: Iterable[Period], window: Window) -> int:
    return _longest_of(list(filter(tracker.is_open_or_predates_healing, periods)), "", window).length_us


def _with_bound(longest: Longest, worst_us: int, uncertainty: str) -> Longest:
    """Mark a result as uncertain up to `worst_us`, unless it is known or feared to be that long already."""
    is_unbounded = bool(longest.uncertainty) and longest.worst_us is None
    if is_unbounded or worst_us <= (longest.worst_us or longest.length_us):
        return longest
    return longest._replace(uncertainty=uncertainty, worst_us=worst_us)


def _text(length_us: int) -> str:
    return duration_text(length_us / US_PER_SECOND)


def _with_unseen_reads(longest: Longest, tracker: OutageTracker, readers: Sequence[Reader], now_us: int) -> Longest:
    """Bound the waits that another reader's fetches may hide."""
    for reader in readers:
        unseen_us = reader.unseen_wait_us(tracker.observed_until_us(reader, now_us))
        longest = _with_bound(longest, longest.length_us + unseen_us, _SHARED_ID.format(shown(reader.name)))
    return longest


def _with_unseen_sends(
    longest: Longest, tracker: OutageTracker, readers: Sequence[Reader], now_us: int, window: Window
) -> Longest:
    """Bound the time for which readers got no record because a producer could not write, and did not report that."""
    for reader in readers:
        for producer in (*tracker.unrecorded_producers(reader), *tracker.producers_without_offsets(reader)):
            keys = [key for key in reader.positions if key in producer.partitions]
            for key, certain in _unwritable(tracker, keys, now_us).items():
                progress_us = reader.positions[key].waits.progress_us()
                periods = union([*certain, *_untried(tracker, key, now_us)])
                silences = (part for period in periods for part in period.split_at(progress_us, OUTAGE_US))
                worst_us = _longest_us(tracker, silences, window)
                reason = f"{shown(producer.name)} may have waited {_text(worst_us)} to write {key}"
                longest = _with_bound(longest, worst_us, f"{reason}. Record its history, with acks=1 or all")
    return longest


def longest_delay(tracker: OutageTracker, kind: str, name: str, now_us: int, window: Window = WHOLE_RUN) -> Longest:
    """Return the longest delay of a record of a client or a group. One that still waits counts until now.

    The result also has the first reason why the true delay may be longer: missing evidence, failed sends, records that
    are overdue, or a producer that was not polled.
    """
    producers, readers = _subjects(tracker, kind, name)
    pending = [(producer.waiting(now_us), producer.expected_delay_us) for producer in producers]
    pending += [
        (tracker.waiting_for(reader, now_us), tracker.expected_delay_us(reader, of_fastest_member=True))
        for reader in readers
    ]
    waiting = [records for records, expected_us in pending if _is_in(window, records, expected_us)]
    finished_us = _longest_finished_us(tracker, producers, readers, window)
    length_us = max([0, finished_us, *(records.longest_us for records in waiting)])
    uncertainty = _lack_of_evidence(tracker, shown(name), producers, readers)
    uncertainty = uncertainty or _unrecorded_instance(tracker, kind, name)
    if not uncertainty and not all(producer.reports_its_sends for producer in producers):
        uncertainty = f"only the brokers' times are known for {shown(name)}. Record its history"
    uncertainty = (
        uncertainty or _unknown_send_times(tracker, readers) or _failed_sends(tracker, producers, readers, window)
    )
    longest = Longest(length_us, uncertainty)
    if length_us > finished_us and not producers:
        ready_us = (tracker.waiting_for(reader, now_us, ready_only=True).longest_us for reader in readers)
        longest = longest._replace(least_us=min(length_us, max([0, finished_us, *ready_us])))
    if uncertainty:
        return longest
    if any(records.is_overdue for records in waiting):
        return longest._replace(uncertainty=f"records of {shown(name)} were still waiting", is_open=True)
    producing = tracker.sends.producers.values()
    unwritten = (producer.waiting(now_us, reader.topics) for reader in readers for producer in producing)
    longest = longest._replace(is_missing=finished_us < 0 and window != WHOLE_RUN)
    if any(records.is_overdue and _is_in(window, records) for records in unwritten):
        return longest._replace(uncertainty=f"records for {shown(name)} were still waiting in a producer", is_open=True)
    if longest.is_missing:
        return longest._replace(uncertainty=_NO_RECORD.format(shown(name)))
    longest = _with_unseen_reads(_with_late_reports(longest, shown(name), producers, now_us), tracker, readers, now_us)
    return _with_unseen_sends(longest, tracker, readers, now_us, window)


def delay_quantile(
    tracker: OutageTracker, kind: str, name: str, now_us: int, window: Window, *, fraction: float
) -> Longest:
    """Return a quantile of the delays of a client's or a group's records. It is as uncertain as the longest delay.

    Probes do not count. Overdue records that still wait give a lower bound: only the oldest one's age is known.
    """
    producers, readers = _subjects(tracker, kind, name)
    probes_us = tracker.clients.workloads.first_probe_us or inf
    records: Counter[int] = Counter()  # by the length of their wait

    def add(finished: Iterable[tuple[int, int, int]], waiting: Waiting, expected_us: int) -> None:
        for began_us, ended_us, count in finished:
            if began_us < probes_us and window.includes(began_us, ended_us, expected_us):
                records[ended_us - began_us] += count
        if waiting.is_overdue and _is_in(window, waiting, expected_us):
            records.update({waiting.longest_us: 1})
            records.update({0: waiting.count - 1})

    for producer in producers:
        add(((*row, 1) for row in producer.delays.rows()), producer.waiting(now_us), producer.expected_delay_us)
    for reader in readers:
        finished = (row for position in reader.positions.values() for row in position.delays.finished_waits())
        add(finished, tracker.waiting_for(reader, now_us), tracker.expected_delay_us(reader, of_fastest_member=True))
    longest = longest_delay(tracker, kind, name, now_us, window)
    if not records.total():
        return longest
    lengths_us = sorted(records)
    ranks = list(accumulate(records[length_us] for length_us in lengths_us))
    length_us = lengths_us[bisect_left(ranks, _rank(records.total(), fraction))]
    return longest._replace(length_us=length_us, least_us=None)


class ClientWait(NamedTuple):
    """The wait of one record. `kind` and `name` are those of a `Delay`."""

    kind: str
    name: str
    began_us: int
    ended_us: int


def longest_wait(tracker: OutageTracker, kind: str, name: str, now_us: int, window: Window) -> ClientWait | None:
    """Return the wait that `longest_delay` measures, if there is one."""
    producers, readers = _subjects(tracker, kind, name)
    waits: list[ClientWait] = []

    def add(kind: str, name: str, tables: Iterable[WaitTimes], waiting: Waiting, expected_us: int) -> None:
        rows = [row for table in tables for row in table.rows(window.since_us)]
        rows += [(waiting.until_us - waiting.longest_us, waiting.until_us)] if waiting.count else []
        if included := [row for row in rows if window.includes(*row, expected_us)]:
            waits.append(ClientWait(kind, name, *max(included, key=lambda row: row[1] - row[0])))

    for producer in producers:
        add("producer", producer.name, [producer.delays], producer.waiting(now_us), producer.expected_delay_us)
    for reader in readers:
        expected_us = tracker.expected_delay_us(reader, of_fastest_member=True)
        add(reader.kind, reader.name, reader.tables, tracker.waiting_for(reader, now_us), expected_us)
    return max(waits, key=lambda wait: wait.ended_us - wait.began_us, default=None)


def _is_in(window: Window, records: Waiting, overdue_after_us: int = OUTAGE_US) -> bool:
    return window.includes(records.until_us - records.longest_us, records.until_us, overdue_after_us)


def _longest_finished_us(
    tracker: OutageTracker, producers: Sequence[ProducerWaits], readers: Sequence[Reader], window: Window
) -> int:
    """Return the longest delay in a window that has ended, or -1 without any."""
    lengths_us = [producer.delays.longest_in(window, producer.expected_delay_us) for producer in producers]
    for reader in readers:
        expected_us = tracker.expected_delay_us(reader, of_fastest_member=True)
        lengths_us += [table.longest_in(window, expected_us) for table in reader.tables]
    return max(lengths_us, default=-1)


def _subjects(tracker: OutageTracker, kind: str, name: str) -> tuple[list[ProducerWaits], list[Reader]]:
    """Return the producers and the readers that a client's or a group's name means."""
    return tracker.sends.named(name) if kind == "client" else [], tracker.reads.named(kind, name)


def _outage_of_client(tracker: OutageTracker, kind: str, name: str, now_us: int, window: Window) -> Longest:
    """Return the longest outage of a client or a group, with the first reason why it may have been longer.

    `is_open` marks an uncertainty that more time could remove.
    """
    producers, readers = _subjects(tracker, kind, name)
    periods = [period for producer in producers for period in producer.periods(now_us)]
    periods += [period for reader in readers for period in tracker.stalls(reader, now_us)]
    uncertainty = _lack_of_evidence(tracker, shown(name), producers, readers)
    uncertainty = uncertainty or _unrecorded_instance(tracker, kind, name)
    if not uncertainty and not all(producer.shows_all_outages for producer in producers):
        uncertainty = f"{shown(name)} does not report all of its waits. Record its history, or limit outage(TOPIC)"
    longest = _longest_of(periods, uncertainty, window)
    if longest.uncertainty:
        return longest
    is_calm_window = window != WHOLE_RUN and not longest.length_us
    if is_calm_window and _longest_finished_us(tracker, producers, readers, window) < 0:
        return longest._replace(uncertainty=_NO_RECORD.format(shown(name)), is_missing=True)
    has_failed_last = (producer for producer in producers if producer.has_failed_last)
    if any(window == WHOLE_RUN or producer.failed_topics(window) for producer in has_failed_last):
        return longest._replace(uncertainty=f"{shown(name)} wrote nothing after a send had failed", is_open=True)
    longest = _with_unseen_reads(_with_late_reports(longest, shown(name), producers, now_us), tracker, readers, now_us)
    return _with_unseen_sends(longest, tracker, readers, now_us, window)


def _longest_of(periods: Sequence[Period], uncertainty: str, window: Window) -> Longest:
    """Return the longest outage among some periods. One that has not ended may still become the longest."""
    periods = [period for period in periods if window.includes(period.began_us, period.ended_us, OUTAGE_US)]
    length_us = max((period.length_us for period in periods if period.length_us >= OUTAGE_US), default=0)
    if not uncertainty and any(period.is_open for period in periods):
        return Longest(length_us, "an outage had not ended", is_open=True)
    return Longest(length_us, uncertainty)


def _lack_of_evidence(
    tracker: OutageTracker, name: str, producers: Sequence[ProducerWaits], readers: Sequence[Reader]
) -> str:
    """Return why neither an outage nor a delay of a client can be ruled out, or an empty string."""
    has_written = any(writes.served_us for producer in producers for writes in producer.partitions.values())
    has_received = any(reader.progress for reader in readers)
    if not has_written and not has_received:
        return f"{name} wrote and received no record"
    if any(producer.may_use_acks_0 for producer in producers):
        return f"{name} reports no offsets, as with acks=0, so it cannot tell whether its records arrive"
    if any(map(tracker.reads.may_have_never_fetched, readers)):
        return _SHARED_ID.format(name)
    if any(reader.has_unattributed_reports for reader in readers):
        return f"a report of processing may be for {name} or for another reader. Pass group= to processed()"
    if unread := [key for reader in readers for key in reader.unread()]:
        return f"{name} received no record of {unread[0]}, which is assigned to it"
    return ""


def _unrecorded_instance(tracker: OutageTracker, kind: str, name: str) -> str:
    """Return an uncertainty if some instance of a client ID has no history, so that its waits are not known."""
    if kind == "client" and tracker.has_unrecorded_instance(name):
        return f"brokers acknowledged records of {shown(name)} that are in no history. Watch each of its instances"
    return ""


def _unknown_send_times(tracker: OutageTracker, readers: Sequence[Reader]) -> str:
    """Return why the records for some readers may have waited in a recorded producer, or an empty string."""
    if unlocated := [producer for reader in readers for producer in tracker.producers_without_offsets(reader)]:
        return f"{shown(unlocated[0].name)} reports no offsets, as with acks=0, so its records count from their arrival"
    return ""


def _failed_sends(
    tracker: OutageTracker, producers: Sequence[ProducerWaits], readers: Sequence[Reader], window: Window
) -> str:
    """Return why failed sends make a measured delay uncertain, or an empty string if none has failed.

    After a send has failed or was cancelled, the library may still deliver the record, or the application may send it
    again. The measured delay then begins only at its arrival or at the second call, and so is too short.

    For a producer's delay, its own failures count. For a consumer's (`readers`), the failures in its topics count, if
    they are of a user's producer whose calls are recorded. A built-in producer never sends a record again.
    """
    topics = {topic for reader in readers for topic in reader.topics}
    recorded = (producer for producer in tracker.sends.producers.values() if producer.client.source == "history")
    failing = [producer for producer in producers if producer.failed_topics(window)]
    failing += [producer for producer in recorded if producer.failed_topics(window) & topics]
    if not failing:
        return ""
    name = shown(failing[0].name)
    return f"some sends of {name} failed, so it is not known how long their records waited. Limit outage() instead"


def _with_late_reports(longest: Longest, name: str, producers: Sequence[ProducerWaits], now_us: int) -> Longest:
    """Mark a result as uncertain if a producer reports its outcomes only in poll(), and was not polled for a while.

    While the application does not call poll(), nothing shows whether its sends are still waiting. So `worst_us`, the
    upper bound of the true wait, is the longest measured wait plus the longest such time.
    """
    unreported_us = max((producer.unreported_us(now_us) for producer in producers), default=0)
    if not unreported_us:
        return longest
    uncertainty = f"{name} learns the outcome of a send only when it is polled"
    uncertainty += ". Call poll() regularly, and flush() before the check"
    measured_us = max(longest.length_us, *(producer.delays.longest_us for producer in producers))
    return longest._replace(uncertainty=uncertainty, worst_us=measured_us + unreported_us)


def latency_ms(producers: Sequence[ProducerWaits], fraction: float, now_us: int, window: Window) -> float | None:
    """Return a quantile of the waits in a window, or None until one has ended or is overdue.

    The waits of pending and of unsent records are lower bounds, so they count only if they raise the quantile.
    """
    ended_us: list[int] = []
    pending_us: list[int] = []
    unsent_us: list[int] = []
    for producer in producers:
        expected_us, until_us = producer.expected_delay_us, producer.client.known_until_us(now_us)
        ended_us += producer.delays.lengths_in(window, expected_us)
        ended_us += producer.delays_without_acks.lengths_in(window, expected_us)
        unsent_us += producer.unsent.waits.lengths_in(window, expected_us)
        calls_us = [send.called_us for send in producer.client.pending.values()]
        for ages_us, starts_us in (pending_us, calls_us), (unsent_us, producer.unsent.waiting_since_us(now_us)):
            ages_us.extend(
                until_us - start_us for start_us in starts_us if window.includes(start_us, until_us, expected_us)
            )
    if not ended_us and max(pending_us + unsent_us, default=0) < OUTAGE_US:
        return None
    ended_us.sort()
    samples = filter(None, (ended_us, sorted(ended_us + pending_us), sorted(ended_us + pending_us + unsent_us)))
    return max(nearest_rank(sample, fraction) for sample in samples) / 1000


def nearest_rank(ascending: Sequence[int], fraction: float) -> int:
    """Return a quantile of some values."""
    return ascending[_rank(len(ascending), fraction) - 1]


def _rank(count: int, fraction: float) -> int:
    """Rounding keeps a floating-point error from raising the rank."""
    return max(1, ceil(round(fraction * count, 6)))


def unseen_latency_us(tracker: OutageTracker, name: str, now_us: int, window: Window) -> int:
    """Return for how long a fault may have kept the sends of a producer without a history from reaching a broker.

    That is the longest time in which a fault was active and no send was acknowledged, until the next one was.
    """
    outages = (period for track in tracker.cluster.brokers.values() for period in track.periods(now_us))
    faults = union([*tracker.faults.periods(now_us), *outages])
    silences: list[Period] = []
    for producer in tracker.sends.named(name):
        if not producer.reports_its_sends:
            served_us = sorted(time_us for writes in producer.partitions.values() for time_us in writes.served_us)
            for fault in faults:
                resumed_us = next((time_us for time_us in served_us if time_us >= fault.ended_us), fault.ended_us)
                silences += Period(fault.began_us, resumed_us).split_at(served_us, OUTAGE_US)
    return _longest_of(silences, "", window).length_us
