"""Finds the record that suffered a wait or a failure. A result has its times in milliseconds."""

from __future__ import annotations

from collections import Counter
from typing import Any, NamedTuple

from fencepost.analysis.account.harm import Harm
from fencepost.analysis.account.reason import between
from fencepost.analysis.account.run import Run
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


def failed_record(run: Run, producer: str, errors: set[str]) -> Record | None:
    """Return a producer's first send with the most frequent of some errors. Certain failures come first."""
    failures = [one for one in run.of(RecordFailed, RecordUnknown, node=producer) if one.event.error in errors]
    frequency = Counter(failure.event.error for failure in failures)

    def rank(failure: Traced[Any]) -> tuple[bool, int]:
        return isinstance(failure.event, RecordUnknown), -frequency[failure.event.error]

    if (first := min(failures, key=rank, default=None)) is None:
        return None
    sends = (sent for sent in run.of(RecordSent, node=producer) if sent.event.value == first.event.value)
    sent_us = next(sends, first).time_us - getattr(first.event, "blocked_us", 0)
    return Record(_partition_of(first), producer, sent_us, -1, first.event.value, first)


def waiting_record(run: Run, harm: Harm) -> Record | None:
    """Return the record whose wait fits a harm's start and end best, unless the harm names one."""
    start_us, end_us = run.time_us(harm.start_s), run.time_us(harm.end_s)
    if harm.kind == "send-wait":
        sends, ends = run.of(RecordSent, node=harm.client), run.of(*_OUTCOMES, node=harm.client)
    else:
        sends = [sent for sent in between(run.all(RecordSent), 0, end_us) if sent.event.topic in harm.topics]
        readers = run.members(harm.group) if harm.group else [harm.client]
        reads = (read for name in readers for read in run.of(RecordConsumed, ShareRecordProcessed, node=name))
        ends = [read for read in reads if getattr(read.event, "acknowledgement", "") != "release"]
    if harm.value:
        sends = [sent for sent in sends if sent.event.value == harm.value]
    first_ends = {end.event.value: end for end in sorted(ends, key=lambda end: -end.time_us)}

    def misfit(sent: Traced[RecordSent]) -> tuple[bool, bool, int]:
        end = first_ends.get(sent.event.value)
        distance_us = abs(sent.time_us - start_us)
        return distance_us > _ROUNDING_US, end is None or end.time_us > end_us + _ROUNDING_US, distance_us

    def was_waiting(sent: Traced[RecordSent]) -> bool:
        end = first_ends.get(sent.event.value)
        return sent.time_us <= end_us + _ROUNDING_US and (end is None or end.time_us >= end_us - _ROUNDING_US)

    if (sent := min(filter(was_waiting, sends), key=misfit, default=None)) is None:
        return _observed_record(run, harm, start_us, end_us)
    value = sent.event.value
    outcome = next((one for one in run.of(*_OUTCOMES, node=sent.node) if one.event.value == value), None)
    offset = max((getattr(one.event, "offset", -1) for one in (outcome, first_ends.get(value)) if one), default=-1)
    return Record(_partition_of(sent), sent.node, sent.time_us, offset, value, outcome)


def _observed_record(run: Run, harm: Harm, start_us: int, end_us: int) -> Record | None:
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
            for batch in between(run.of(ProduceAppended, partition=_partition_of(fetch)), 0, end_us):
                is_first = 0 <= fetch.event.first_offset - batch.event.base_offset < batch.event.count
                if is_first and fetch.event.topic in harm.topics:
                    sent_us = min(start_us, batch.time_us)
                    return Record(
                        _partition_of(fetch), batch.event.client, sent_us, fetch.event.first_offset, "", batch
                    )
    partitions = [key for topic in harm.topics for key in run.partitions(topic)]
    is_certain = harm.kind == "send-wait" and len(partitions) == 1
    return Record(partitions[0], harm.client, start_us) if is_certain else None


def _partition_of(traced: Traced[Any]) -> TopicPartition:
    return TopicPartition(traced.event.topic, traced.event.partition)
