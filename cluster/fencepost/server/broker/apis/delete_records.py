"""DeleteRecords (API 21), versions 0 to 2: delete the records below an offset (KIP-107).

Behavior:
- The leader advances its log start offset at once. Offset -1 means the high watermark, and an offset beyond that gets
  OFFSET_OUT_OF_RANGE. Segments wholly below the offset are deleted. Other records below it are only hidden.
- Followers learn the new log start offset from their fetches. The response waits for all live replicas, and returns the
  low watermark: their smallest log start offset. After `timeout_ms`, the error is REQUEST_TIMED_OUT, but the deletion
  continues.
- Internal topics get INVALID_TOPIC_EXCEPTION. A topic whose `cleanup.policy` is only `compact` gets POLICY_VIOLATION,
  because only compaction removes its records.
"""

from __future__ import annotations

import asyncio

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import NO_OFFSET
from fencepost.protocol.long_work import LongWork
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.coordinator import INTERNAL_TOPICS
from fencepost.server.broker.forwarding.controller_calls import milliseconds
from fencepost.server.broker.partitions import find_partition
from fencepost.server.broker.requests.time_slicing import PARTITIONS_PER_SLICE, run_time_sliced
from fencepost.server.replication import Partition
from fencepost.server.replication.retention import delete_records, low_watermark


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    """Delete, then wait for the followers."""
    deletions = await run_time_sliced(_delete(context, message))
    await _until_done(context, [deletion for _, rows in deletions for deletion in rows], milliseconds(message.timeout))
    return {
        "topics": [{"name": name, "partitions": [deletion.result() for deletion in rows]} for name, rows in deletions]
    }


def _delete(context: BrokerContext, message: Message) -> LongWork[list[tuple[str, list[_DelayedDeleteRecords]]]]:
    topics, deleted = [], 0
    for topic in message.topics:
        deletions: list[_DelayedDeleteRecords] = []
        for part in topic.partitions:
            deletions.append(_DelayedDeleteRecords(context, topic.name, part))
            deleted += 1
            if deleted % PARTITIONS_PER_SLICE == 0:
                yield
        topics.append((topic.name, deletions))
    return topics


class _DelayedDeleteRecords:
    """One partition of the request (Kafka: `DelayedDeleteRecords`)."""

    def __init__(self, context: BrokerContext, topic: str, part: Message) -> None:
        self._number: int = part.partition_index
        self.error = ErrorCode.NONE
        self.partition: Partition | None = None
        self._required_offset = NO_OFFSET
        hosted = find_partition(context, topic, part.partition_index)
        if topic in INTERNAL_TOPICS and hosted is not ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:
            hosted = ErrorCode.INVALID_TOPIC_EXCEPTION
        if isinstance(hosted, ErrorCode):
            self.error = hosted
            return
        self.partition = hosted
        self.error, self._required_offset = delete_records(hosted, part.offset)

    @property
    def is_done(self) -> bool:
        """Whether the deletion has reached all live replicas or failed, which includes losing leadership."""
        if self.error is not ErrorCode.NONE or self.partition is None:
            return True
        if not self.partition.is_leader:
            self.error = ErrorCode.NOT_LEADER_OR_FOLLOWER
            return True
        return low_watermark(self.partition) >= self._required_offset

    def result(self) -> Fields:
        if not self.is_done:
            self.error = ErrorCode.REQUEST_TIMED_OUT
        has_succeeded = self.error is ErrorCode.NONE and self.partition is not None
        offset = low_watermark(self.partition) if has_succeeded and self.partition else NO_OFFSET
        return {"partition_index": self._number, "low_watermark": offset, "error_code": self.error}


async def _until_done(context: BrokerContext, deletions: list[_DelayedDeleteRecords], timeout_ms: int) -> None:
    waiting = [
        deletion.partition.topic_partition
        for deletion in deletions
        if not deletion.is_done and deletion.partition is not None
    ]
    if not waiting:
        return
    finished = asyncio.Event()

    def check_done() -> None:
        if all(deletion.is_done for deletion in deletions):
            finished.set()

    watch = context.replicas.watch(waiting, check_done)
    deadline = context.deadlines.set(timeout_ms, finished.set)
    try:
        await finished.wait()
    finally:
        deadline.cancel()
        watch.cancel()
