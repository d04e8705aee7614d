"""Index a service's writes by the inputs whose IDs they carry, whether the brokers kept them or not."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator
from functools import cached_property
from operator import itemgetter

from msgspec.structs import replace

from fencepost.base.ids import TopicPartition
from fencepost.base.trace.clients import ProduceAppended, ProduceCompleted
from fencepost.base.trace.events import PartitionRoleChanged
from fencepost.base.trace.programs import BatchReceived
from fencepost.client.errors import RETRIABLE
from fencepost.service.recording.activity import Activity, Write
from fencepost.service.recording.tracker import TrackedInput
from fencepost.service.verdict.evidence.facts import (
    WriteDropped,
    WriteFact,
    WriteRejected,
    WriteStored,
    WriteUnanswered,
)
from fencepost.service.verdict.evidence.run_facts import RunFacts

RETRIABLE_ERROR_NAMES = frozenset(code.name for code in RETRIABLE)
_DENIED = "TOPIC_AUTHORIZATION_FAILED"

_Rejection = tuple[int, ProduceCompleted]
"""When a rejected batch arrived at the broker, and the broker's response."""


def batch_key(event: BatchReceived | ProduceAppended | ProduceCompleted) -> tuple[str, int, int]:
    """Return what the events about one batch, and about its unchanged retries, have in common."""
    return event.topic, event.partition, event.checksum


class WriteFacts:
    """Reads an activity, which must not change meanwhile."""

    def __init__(self, activity: Activity, run: RunFacts) -> None:
        """Index the service's stored, rejected and unanswered batches by the inputs whose IDs they carry."""
        self._activity = activity
        self._run = run
        self._lost = {(lost.write.event, lost.write.appended_us): lost for lost in activity.lost_batches()}
        self._rejections = activity.rejections()
        # For each record of each batch, the numbers of the inputs whose IDs it has.
        self._input_numbers_by_batch = {batch_key(batch.event): batch.numbers for batch in activity.sightings.batches}
        self._stored_by_input: defaultdict[int, list[tuple[Write, int]]] = defaultdict(list)
        self._rejected_by_input: defaultdict[int, list[_Rejection]] = defaultdict(list)
        self._unanswered_by_input: defaultdict[int, list[WriteUnanswered]] = defaultdict(list)
        for write in activity.batches:
            for offset, numbers in zip(
                write.offsets, self._input_numbers_by_batch.get(batch_key(write.event), ()), strict=False
            ):
                for number in numbers:
                    self._stored_by_input[number].append((write, offset))
        for rejection in self._rejections:
            for number in self._inputs_in(rejection[1]):
                self._rejected_by_input[number].append(rejection)
        # A batch that reached a broker is unanswered if it was seen neither appended nor completed.
        answered = {batch_key(write.event) for write in activity.batches}
        answered |= set(map(batch_key, activity.events(ProduceCompleted)))
        for time_us, node, event, _ in activity.sightings.batches:
            if batch_key(event) not in answered:
                when = run.at(time_us, BatchReceived, node=node)
                partition = TopicPartition(event.topic, event.partition)
                for number in self._inputs_in(event):
                    self._unanswered_by_input[number].append(WriteUnanswered(when, partition, has_id=True, event=event))

    def of(self, entry: TrackedInput) -> list[WriteFact]:
        """Return what happened to the writes with an input's ID."""
        # The IDs in a batch may have been unreadable when it arrived. So also find the batches by the offsets of the
        # input's records that the test read back, from output topics and from topics between the service's parts.
        read_back = [*entry.outputs, *entry.relayed]
        stored_at = [
            (write, record.offset)
            for record in read_back
            if (write := self._activity.batch_at(record.source, record.offset))
        ]
        places = dict.fromkeys([*self._stored_by_input[entry.number], *stored_at])
        return [
            *(fact for write, offset in places for fact in self._outcome(write, offset, has_id=True)),
            *self._merged(self._rejected_by_input[entry.number], has_id=True),
            *self._unanswered_by_input[entry.number],
        ]

    @cached_property
    def failed_without_ids(self) -> list[WriteDropped | WriteRejected]:
        """The failed writes in which no ID is known. Any of them may belong to an input, but none is proven to."""
        writes = (write for write in self._activity.batches if not self._inputs_in(write.event))
        outcomes = (fact for write in writes for fact in self._outcome(write, write.offsets.start, has_id=False))
        rejections = (rejection for rejection in self._rejections if not self._inputs_in(rejection[1]))
        return [
            *(outcome for outcome in outcomes if isinstance(outcome, WriteDropped)),
            *self._merged(rejections, has_id=False),
        ]

    @cached_property
    def skipped_topics(self) -> set[str]:
        """The topics in which the service skipped one of its own writes by resetting to the latest offset.

        Only writes in which no input's ID is known count. Such a write may have been for any input.
        """
        return {
            write.event.topic
            for write in self._activity.batches
            if not self._inputs_in(write.event)
            for cursor in self._activity.cursors(write.key)
            if any(reset.offset > write.offsets.start for reset in cursor.resets_to_latest)
        }

    def rejected_and_never_stored(self, entries: Iterable[TrackedInput]) -> list[WriteRejected]:
        """Return the rejected writes of `entries`, to topics in which those inputs were never stored.

        The caller is explaining a neighboring input, whose ID these writes are not known to have. So `has_id` is false.
        """
        rejections = {
            (arrived_us, rejected): None
            for entry in entries
            for arrived_us, rejected in self._rejected_by_input[entry.number]
            if all(write.event.topic != rejected.topic for write, _ in self._stored_by_input[entry.number])
        }
        return self._merged(sorted(rejections, key=itemgetter(0)), has_id=False)

    def last_if_denied(self, topic: str, start_us: int, end_us: int) -> list[WriteRejected]:
        """Return the last write to a topic in a period if the service was not authorized to make it, or nothing."""
        denials = [
            (arrived_us, event)
            for arrived_us, event in self._rejections
            if event.topic == topic and event.error == _DENIED and start_us <= arrived_us <= end_us
        ]
        if not denials:
            return []
        last = max(denials, key=itemgetter(0))
        appended_us = (write.appended_us for write in self._activity.batches if write.event.topic == topic)
        has_resumed = any(last[0] < time_us <= end_us for time_us in appended_us)
        return [] if has_resumed else self._merged([last], has_id=False)

    def _inputs_in(self, event: BatchReceived | ProduceAppended | ProduceCompleted) -> list[int]:
        """Return the numbers of the inputs whose IDs are in a batch, each once. An unreadable batch has none."""
        numbers_by_record = self._input_numbers_by_batch.get(batch_key(event), ())
        return list(dict.fromkeys(number for numbers in numbers_by_record for number in numbers))

    def _outcome(self, write: Write, offset: int, *, has_id: bool) -> Iterator[WriteFact]:
        """Yield the fact that a batch was stored, with its outcome, and another if an election then dropped it."""
        outcome = self._activity.outcome(write)
        when = self._run.at(write.appended_us, ProduceAppended, node=write.leader)
        stored = WriteStored(when, write.key, has_id, write, offset, outcome="kept")
        if outcome.may_be_visible:  # it was neither truncated nor aborted
            yield stored
        else:
            yield replace(stored, outcome="aborted" if outcome.survives else "truncated")
        if lost := self._lost.get((write.event, write.appended_us)):
            when = self._run.at(lost.dropped_us or write.appended_us, PartitionRoleChanged, node=lost.new_leader)
            yield WriteDropped(when, write.key, has_id, lost)

    def _merged(self, rejections: Iterable[_Rejection], *, has_id: bool) -> list[WriteRejected]:
        """Return one fact for all the rejections that share a partition, an error, and a process of the service.

        `has_id` says whether the batches are known to carry the ID of the input that is being explained.
        """
        groups: defaultdict[tuple[TopicPartition, str, int], list[_Rejection]] = defaultdict(list)
        for time_us, event in rejections:
            partition = TopicPartition(event.topic, event.partition)
            # The number of starts so far identifies the process.
            groups[partition, event.error, self._run.starts_by(time_us)].append((time_us, event))
        merged = []
        for (partition, _, _), similar in groups.items():
            (first_us, first), (last_us, last) = similar[0], similar[-1]
            when = self._run.at(first_us + first.latency_us, ProduceCompleted)
            merged.append(WriteRejected(when, partition, has_id, event=last, attempts=len(similar), last_us=last_us))
        return merged
