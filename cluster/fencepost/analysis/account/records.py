"""Finds the record that suffered a wait or a failure. A result has its times in milliseconds."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator
from sys import maxsize
from typing import Any, NamedTuple

from fencepost.analysis.account.harm import Harm
from fencepost.analysis.account.reason import between
from fencepost.analysis.account.run import IndexedRun
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.clients import ProduceAppended, ProduceCompleted, RecordsFetched
from fencepost.base.trace.events import (
    RecordAcknowledged,
    RecordConsumed,
    RecordFailed,
    RecordSent,
    RecordUnknown,
    Traced,
)
from fencepost.base.trace.shares import ShareRecordProcessed

_ROUNDING_US = 2000
_OUTCOMES = (RecordAcknowledged, RecordFailed, RecordUnknown)


class Record(NamedTuple):
    """Only a built-in producer's record has a `value`. Its `offset` is -1 if no client or broker reported one."""

    partition: TopicPartition
    producer: str
    sent_us: int
    offset: int = -1
    value: str = ""
    outcome: Traced[Any] | None = None

    @property
    def acknowledged_us(self) -> int | None:
        """When its producer learned that it was stored."""
        return self.outcome.time_us if self.outcome and self.offset >= 0 else None


def sent_record(run: IndexedRun, sent: Traced[RecordSent]) -> Record:
    """Return the record of a built-in producer's send. A reader may know an offset that the producer never learned."""
    value = sent.event.value
    outcome = next(iter(run.of(*_OUTCOMES, value=value)), None)
    places = (outcome, *run.of(RecordConsumed, value=value))
    offsets = (getattr(place.event, "offset", -1) for place in places if place is not None)
    offset = next((offset for offset in offsets if offset >= 0), -1)
    return Record(_partition_of(sent), sent.node, sent.time_us, offset, value, outcome)


def failed_record(run: IndexedRun, producer: str, errors: set[str]) -> Record | None:
    """Return a producer's first send with the most frequent of some errors. Certain failures come first."""
    failures = [one for one in run.of(RecordFailed, RecordUnknown, node=producer) if one.event.error in errors]
    frequency = Counter(failure.event.error for failure in failures)

    def rank(failure: Traced[Any]) -> tuple[bool, int]:
        return isinstance(failure.event, RecordUnknown), -frequency[failure.event.error]

    if (first := min(failures, key=rank, default=None)) is None:
        return None
    sent = _first_with_value(run.of(RecordSent, node=producer), first.event.value) or first
    sent_us = sent.time_us - getattr(first.event, "blocked_us", 0)
    return Record(_partition_of(first), producer, sent_us, -1, first.event.value, first)


def waiting_record(run: IndexedRun, harm: Harm) -> Record | None:
    """Return the record whose wait fits a harm's start and end best, unless the harm names one."""
    start_us, end_us = run.time_us(harm.start_s), run.time_us(harm.end_s)
    earliest_end_us, latest_end_us = end_us - _ROUNDING_US, end_us + _ROUNDING_US
    ended_before = {end.event.value for end in _ends(run, harm, 0, earliest_end_us - 1)}
    ended_in_time = {end.event.value for end in _ends(run, harm, earliest_end_us, latest_end_us)}

    def misfit(sent: Traced[RecordSent]) -> tuple[bool, bool, int]:
        distance_us = abs(sent.time_us - start_us)
        has_other_start, has_other_end = distance_us > _ROUNDING_US, sent.event.value not in ended_in_time
        return has_other_start, has_other_end, distance_us

    def best_sent(since_us: int, until_us: int) -> Traced[RecordSent] | None:
        waiting = (sent for sent in _sends(run, harm, since_us, until_us) if sent.event.value not in ended_before)
        return min(waiting, key=misfit, default=None)

    # A send at the start fits better than any other, so the many others are rarely read.
    last_send_us = latest_end_us if harm.kind == "send-wait" else end_us
    sent_at_start = best_sent(max(0, start_us - _ROUNDING_US), min(start_us + _ROUNDING_US, last_send_us))
    if (sent := sent_at_start or best_sent(0, last_send_us)) is None:
        return _observed_record(run, harm, start_us, end_us)
    value = sent.event.value
    outcome = _first_with_value(run.of(*_OUTCOMES, node=sent.node), value)
    end = _first_with_value(_ends(run, harm, earliest_end_us, maxsize), value)
    offset = max((getattr(one.event, "offset", -1) for one in (outcome, end) if one), default=-1)
    return Record(_partition_of(sent), sent.node, sent.time_us, offset, value, outcome)


def _sends(run: IndexedRun, harm: Harm, start_us: int, end_us: int) -> Iterator[Traced[RecordSent]]:
    """Return the sends in a period whose records may have suffered a wait."""
    if harm.kind == "send-wait":
        sends: Iterable[Traced[Any]] = between(run.of(RecordSent, node=harm.client), start_us, end_us)
    else:
        sends = (sent for sent in between(run.all(RecordSent), start_us, end_us) if sent.event.topic in harm.topics)
    return (sent for sent in sends if harm.value in ("", sent.event.value))


def _ends(run: IndexedRun, harm: Harm, start_us: int, end_us: int) -> Iterable[Traced[Any]]:
    """Return the events of a period that end such a wait: the outcomes of sends, or reads."""
    if harm.kind == "send-wait":
        return between(run.of(*_OUTCOMES, node=harm.client), start_us, end_us)
    readers = run.members(harm.group) if harm.group else [harm.client]
    reads = between(run.all(RecordConsumed, ShareRecordProcessed), start_us, end_us)
    return (read for read in reads if read.node in readers and getattr(read.event, "acknowledgement", "") != "release")


def _first_with_value(events: Iterable[Traced[Any]], value: str) -> Traced[Any] | None:
    return next((traced for traced in events if traced.event.value == value), None)


def _observed_record(run: IndexedRun, harm: Harm, start_us: int, end_us: int) -> Record | None:
    """Return a record of a user's client, by the response with which its wait ended."""
    if harm.partition:
        return Record(TopicPartition.parse(harm.partition), harm.client, start_us, harm.offset)
    near_end = end_us - 100 * _ROUNDING_US, end_us + _ROUNDING_US
    if harm.kind == "send-wait":
        responses = between(run.of(ProduceCompleted, client=harm.client), *near_end)
        if response := min(responses, key=lambda one: one.time_us - one.event.latency_us, default=None):
            return Record(_partition_of(response), harm.client, start_us, response.event.base_offset)
    else:
        for fetch in between(run.all(RecordsFetched), *near_end):
            key, offset = _partition_of(fetch), fetch.event.first_offset
            if key.topic in harm.topics and (appends := appends_of(run, key, offset, 0, end_us)):
                return Record(key, appends[0].event.client, min(start_us, appends[0].time_us), offset, "", appends[0])
    partitions = [key for topic in harm.topics for key in run.partitions(topic)]
    is_certain = harm.kind == "send-wait" and len(partitions) == 1
    return Record(partitions[0], harm.client, start_us) if is_certain else None


def appends_of(
    run: IndexedRun, key: TopicPartition, offset: int, start_us: int, end_us: int
) -> list[Traced[ProduceAppended]]:
    """Return the batches that leaders appended at an offset in a period. A truncation lets a later one reuse it."""
    batches = between(run.of(ProduceAppended, partition=key), start_us, end_us)
    return [batch for batch in batches if 0 <= offset - batch.event.base_offset < batch.event.count]


def _partition_of(traced: Traced[Any]) -> TopicPartition:
    return TopicPartition(traced.event.topic, traced.event.partition)
