"""Find the input that a service skipped only because it had never run before.

By default, a new consumer group starts at the latest offset. The test writes input before that, so the service owes no
output for it. Any later skip is a loss: after a fetch, a commit, a restart or a fault, or in an added partition.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from fencepost.base.ids import TopicPartition
from fencepost.base.trace.clients import OffsetListed
from fencepost.base.trace.histories import LATEST
from fencepost.base.trace.programs import ProgramStarted
from fencepost.service.recording.activity import NEVER_US, Activity, Commit, Cursor
from fencepost.service.recording.tracker import InputTracker, TrackedInput
from fencepost.service.result import Cause, ServiceFinding, counted
from fencepost.service.verdict.diagnosis.advice import reset_remedy


def first_positions(activity: Activity, topics: Iterable[str]) -> dict[TopicPartition, int]:
    """Return the offset at which a service began in each partition, where that was the latest one."""
    return {partition: offset for topic in topics for partition, offset in _first_positions_in(activity, topic)}


def _first_positions_in(activity: Activity, topic: str) -> Iterator[tuple[TopicPartition, int]]:
    """Yield each partition of a topic in which a new group began at the latest offset, with that offset.

    The service must have looked that offset up before the next fault or process start after it first used the topic. A
    partition that was first assigned after the topic's first commit counts as added later, and is left out. A cursor is
    one group's progress in a partition.
    """
    partitions = [partition for partition in activity.partitions_read() if partition.topic == topic]
    cursors = [cursor for partition in partitions for cursor in activity.cursors(partition)]
    if not any(cursor.deliveries for cursor in cursors):
        return  # a service that skipped the whole topic has not shown that it reads it
    lookups = {partition: _latest_lookups(activity, partition) for partition in partitions}
    lookups_us = [lookup.time_us for partition in partitions for lookup in lookups[partition]]
    interrupted_us = _next_interruption_us(activity, min([*lookups_us, *map(_first_use_us, cursors)]))
    committed_us = min((commit.time_us for cursor in cursors for commit in cursor.commits[:1]), default=NEVER_US)
    for partition in partitions:
        readers = activity.cursors(partition)
        is_added_partition = all((reader.first_assigned_us or 0) > committed_us for reader in readers)
        # Without a fetch, further lookups may be those of a consumer that keeps skipping to the end.
        has_fetched = any(reader.deliveries for reader in readers)
        for lookup in lookups[partition] if has_fetched else lookups[partition][:1]:
            is_first_start = lookup.time_us < interrupted_us
            if is_first_start and not is_added_partition and _is_first_position(lookup, readers):
                yield partition, lookup.offset


def _latest_lookups(activity: Activity, partition: TopicPartition) -> list[Commit]:
    """Return the offsets that the service got as the latest, in order. Older recordings have only the resets."""
    resets = {reset for cursor in activity.cursors(partition) for reset in cursor.resets_to_latest}
    lookups = {
        Commit(traced.event.offset, traced.time_us)
        for traced in activity.select(OffsetListed)
        if traced.event.timestamp == LATEST and (traced.event.topic, traced.event.partition) == partition
    }
    return sorted(resets | lookups)


def _first_use_us(cursor: Cursor) -> int:
    fetches_us = [delivery.time_us for delivery in cursor.deliveries[:1]]
    return min([*fetches_us, *(commit.time_us for commit in cursor.commits[:1])], default=NEVER_US)


def _next_interruption_us(activity: Activity, since_us: int) -> int:
    starts_us = [start.time_us for start in activity.select(ProgramStarted)]
    faults_us = [fault.start_us for fault in activity.faults]
    return min((time_us for time_us in (*starts_us, *faults_us) if time_us > since_us), default=NEVER_US)


def _is_first_position(lookup: Commit, cursors: Sequence[Cursor]) -> bool:
    """Whether a new group began at the latest offset that a lookup returned. A lookup may also just measure the lag.

    Each cursor is one group's progress. If the lookup returned 5, a group that had not fetched or committed yet must
    never have been below 5. Every older group must have read through offset 5, or else the new one took over from it.
    """
    earlier = [cursor for cursor in cursors if _first_use_us(cursor) < lookup.time_us]
    new = [cursor for cursor in cursors if _first_use_us(cursor) >= lookup.time_us]
    has_begun_there = any(_lowest_offset(cursor) >= lookup.offset for cursor in new)
    return has_begun_there and all(_has_read_through(cursor, lookup.offset) for cursor in earlier)


def _has_read_through(cursor: Cursor, offset: int) -> bool:
    """Whether a cursor has fetched an offset, and all before it since its own start."""
    end = _lowest_offset(cursor)
    for delivery in sorted(cursor.deliveries):
        if delivery.first <= end:
            end = max(end, delivery.end)
    return end > offset


def _lowest_offset(cursor: Cursor) -> int:
    positions = [position.offset for position in (*cursor.resets_to_latest, *cursor.commits)]
    return min([*positions, *(delivery.first for delivery in cursor.deliveries)], default=0)


def skipped_at_first_start(tracker: InputTracker, activity: Activity) -> list[TrackedInput]:
    """Return the generated inputs that the service skipped because its first start was at the latest offset.

    If it began at offset 5, these are the inputs whose last copy is at 0 to 4. The same holds for their records in
    topics between the parts of the service (`relayed`).
    """
    generated = [entry for entry in tracker.inputs if not entry.label]  # only a user's own inputs have labels
    topics = {record.topic for entry in generated for record in (entry.record, *entry.relayed)}
    positions = first_positions(activity, topics)

    def is_skipped(entry: TrackedInput) -> bool:
        last_copies = {record.topic: (record.source, record.offset) for record in entry.relayed}
        if entry.offsets:
            last_copies[entry.record.topic] = entry.source, entry.offsets[-1]
        return any(offset < positions.get(partition, 0) for partition, offset in last_copies.values())

    return list(filter(is_skipped, generated)) if positions else []


def first_start_findings(tracker: InputTracker, activity: Activity) -> Iterator[ServiceFinding]:
    """Warn about the skipped inputs, unless another group of the service has produced all their output."""
    skipped = skipped_at_first_start(tracker, activity)
    ids = tuple(tracker.first_id + entry.number for entry in skipped if not entry.outputs or tracker.incomplete(entry))
    if ids:
        text = "without a committed offset, the service starts at the latest one. Only later input was checked."
        summary = f"{counted(len(ids), 'record')} from before its first start skipped"
        cause = Cause("offset-reset", text, reset_remedy(activity))
        yield ServiceFinding("skipped", "warn", len(ids), summary, cause, ids=ids)
