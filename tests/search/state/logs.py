"""Compares a replica's log in memory with the same log after a restart, and with a model of its batches."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from copy import deepcopy

from tests.doubles.memory_disk import MemoryDisk
from tests.search.state.field_differences import Difference, differences
from tests.search.state.log_model import Batch, LogModel, hidden_offsets, producers_of

from fencepost.server.replication import Partition
from fencepost.server.storage import Log
from fencepost.server.storage.disk_views import RevocableDisk
from fencepost.server.storage.recovery import recover_log


def compare_log(partition: Partition, files: MemoryDisk, batches: Sequence[Batch], now_ms: int) -> Iterator[Difference]:
    log, name = partition.log, str(partition.topic_partition)
    yield from _compare_durability(name, log, files, batches)
    disk = RevocableDisk(files)
    reopened = Log(disk, log.directory, log.settings, recover_log(disk, log.directory, log.settings, now_ms), now_ms)
    yield from differences("log", name, _layout(log), _layout(reopened))
    readable = [batch for batch in batches if batch.header.next_offset > log.log_start_offset]
    model = LogModel(readable)
    for label, each in ((name, log), (f"{name} after a restart", reopened)):
        yield from _compare_epochs(label, each, readable)
        yield from _compare_transactions(label, each, model, readable, log.log_start_offset)
        yield from _compare_producers(label, each, model, readable, now_ms)
    yield from _compare_stable_offset(partition, model)


def _layout(log: Log) -> dict[str, object]:
    segments = [each for each in log.segments if each.next_offset > log._saved_start.offset]
    return {
        "topic ID": log.topic_id,
        "saved start": log._saved_start.offset,
        "end": log.log_end_offset,
        "cleaned offset": log.cleaning.cleaned_offset,
        "data loss": log.data_loss,
        "segments": {each.base_offset: (each.next_offset, each.size_bytes, each.max_timestamp) for each in segments},
    }


def _compare_durability(name: str, log: Log, files: MemoryDisk, batches: Sequence[Batch]) -> Iterator[Difference]:
    """Every batch below the recovery point must survive a power loss."""
    promised_bytes = sum(len(batch.content) for batch in batches if batch.header.next_offset <= log.recovery_point)
    for segment in log.segments:
        if files.synced[segment.path] < min(promised_bytes, segment.size_bytes):
            yield Difference("recovery-point", f"{segment.path} is not synced up to offset {log.recovery_point}")
        promised_bytes -= segment.size_bytes
    if log.recovery_point > log.log_end_offset:
        yield Difference("recovery-point", f"{name} ends before its recovery point, {log.recovery_point}")


def _compare_epochs(name: str, log: Log, batches: Sequence[Batch]) -> Iterator[Difference]:
    stamped = {batch.header.last_offset: batch.header.leader_epoch for batch in batches}
    stamped |= {batch.header.base_offset: batch.header.leader_epoch for batch in batches[1:]}
    cached = {offset: log.epoch_for_offset(offset) for offset in stamped}
    yield from differences("leader-epochs", f"{name}: the epoch at ", cached, stamped)
    if log.epochs and log.epochs[-1].start_offset > log.log_end_offset:
        yield Difference("leader-epochs", f"{name} ends at {log.log_end_offset}, before {log.epochs[-1]}")


def _compare_transactions(
    name: str, log: Log, model: LogModel, batches: Sequence[Batch], start_offset: int
) -> Iterator[Difference]:
    held, expected = dict(log.producers.open_transactions()), dict(model.open)
    with_markers = {batch.marker.producer_id for batch in batches if batch.marker is not None}
    # The model has not seen a transaction begin below the log start.
    expected |= {each: offset for each, offset in held.items() if offset < start_offset and each not in with_markers}
    yield from differences("open-transactions", f"{name}: the transaction of ", held, expected)
    with_records = [batch for batch in batches if batch.header.record_count]
    aborted = model.aborted_offsets & {batch.header.base_offset for batch in with_records}
    yield from differences("aborted-transactions", f"{name}: aborted", hidden_offsets(log, with_records), aborted)


def _compare_producers(
    name: str, log: Log, model: LogModel, batches: Sequence[Batch], now_ms: int
) -> Iterator[Difference]:
    """The log may remember more than the model does, but only of batches that were deleted or compacted."""
    held = producers_of(log)
    is_complete = sum(batch.header.record_count for batch in batches) == log.log_end_offset
    if is_complete and (unknown := held.keys() - model.producers.keys()):
        yield Difference("producers", f"{name} has no batch of the producers {unknown}")
    oldest_ms = now_ms - log.settings.producer_expiration_ms
    may_have_expired = {batch.header.producer_id for batch in batches if batch.header.max_timestamp <= oldest_ms}
    for producer_id, expected in model.producers.items():
        lacks_last_marker = not is_complete and producer_id in held and held[producer_id].epoch > expected.epoch
        if producer_id in may_have_expired or lacks_last_marker:
            continue
        ignored = [] if is_complete else ["coordinator_epoch"]
        if not is_complete and expected.last_batch is None:
            ignored.append("last_batch")
        yield from differences("producers", f"{name}: producer {producer_id}", held.get(producer_id), expected, ignored)


def _compare_stable_offset(partition: Partition, model: LogModel) -> Iterator[Difference]:
    log, high_watermark = partition.log, partition.high_watermark
    name = f"{partition.topic_partition}: the last stable offset"
    if not log.log_start_offset <= high_watermark <= log.log_end_offset:
        yield Difference("stable-offset", f"{partition.topic_partition}: high watermark {high_watermark} is outside it")
    held = deepcopy(log.producers).stable_offset(high_watermark)  # the call changes the state
    # As in Kafka, a restart forgets the transactions whose markers are not replicated yet.
    lowest, highest = model.stable_offset(high_watermark), min((high_watermark, *model.open.values()))
    if held >= log.log_start_offset and not lowest <= held <= highest:
        yield from differences("stable-offset", name, held, lowest)
