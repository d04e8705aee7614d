"""The leader's side of one follower's fetch stream (KIP-227; Kafka: `FetchSession`).

Requests and responses list only the partitions that changed, so idle partitions cost nothing. A partition is in one of
four states:

    idle       The follower has all records, the current high watermark and the log start offset.
    pending    The next response includes it.
    in flight  It was in the last response. The follower's next request re-evaluates it.
    throttled  It is being reassigned and the replication quota is used up. The next request re-evaluates it.

For example, an append makes an idle partition pending. The response carries the records, which puts it in flight. The
next request has a higher fetch offset. If that advances the high watermark, the partition is pending once more, and
becomes idle after the follower has reported the new high watermark.

An append that waits for its `flush.messages` sync does not end a fetch's wait. If the fetch ends for another reason
during the sync, it still gets that batch, because Kafka's reads do not take the log's lock.

A partition serves one stream of each follower. The network can deliver a request of an abandoned stream after those of
its successor, so the order of arrival does not show which stream is current. A session that is replaced therefore
responds at once, and takes its partitions back if the follower sends another request.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

from fencepost.base.errors import NO_ERROR, ErrorCode
from fencepost.base.ids import NodeId, topic_id_of
from fencepost.rpc.replication_pb2 import FetchPartition, FetchRequest, FetchResponse
from fencepost.server.replication.follower_progress import LastFetchTime
from fencepost.server.replication.outcomes import VALID_FETCH, FetchValidation, FollowerFetch, PartitionKey
from fencepost.server.replication.partition import Partition, StreamListener
from fencepost.server.replication.replicas import Replicas


class _CachedPartition:
    """The follower's fetch position in one partition, and its validation result (Kafka: `CachedPartition`)."""

    __slots__ = ("fetch", "high_watermark", "key", "listener", "log_start_offset", "partition", "validation")

    def __init__(self, key: PartitionKey, partition: Partition | None, listener: StreamListener) -> None:
        self.key = key
        self.partition = partition
        self.listener = listener
        self.fetch: FollowerFetch | None = None
        self.high_watermark = -1
        self.log_start_offset = -1  # as last reported by, or sent to, the follower
        self.validation = VALID_FETCH

    def has_current_offsets(self, partition: Partition) -> bool:
        """Whether the follower has the current high watermark and log start offset."""
        return (
            partition.high_watermark == self.high_watermark and partition.log.log_start_offset <= self.log_start_offset
        )


class FollowerSession:
    """The session of one follower stream. `wake` is called, possibly repeatedly, when data becomes pending."""

    def __init__(self, replicas: Replicas, partition_bytes_max: int, wake: Callable[[], None]) -> None:
        self._replicas = replicas
        self._partition_bytes_max = partition_bytes_max
        self._wake = wake
        self._fetch_time = LastFetchTime()
        self._positions: dict[PartitionKey, _CachedPartition] = {}
        self._pending: dict[PartitionKey, _CachedPartition] = {}  # in response order
        self._in_flight: dict[
            PartitionKey, _CachedPartition
        ] = {}  # in the last response, and not requested again since
        self._throttled: dict[PartitionKey, _CachedPartition] = {}  # until the next request
        self._replaced: dict[PartitionKey, _CachedPartition] = {}  # by another stream, until the next request
        self._now_ms = 0  # arrival time of the last request
        self.is_urgent = False
        """Whether the next response has more than a new high watermark, such as records or an error."""
        self.is_behind = False
        """Whether records were already available when the last request arrived: producers are ahead of this follower.
        """
        self.appended_bytes = 0
        """Bytes appended since the last response."""
        self._follower = NodeId(-1)
        self._broker_epoch = -1
        self._bytes_max = 0
        self._error = NO_ERROR

    def accept(self, request: FetchRequest, now_ms: int) -> None:
        """Apply a request's changed positions and forgotten partitions. This may advance high watermarks."""
        self._follower = NodeId(request.replica_id)
        self._broker_epoch = request.broker_epoch
        self._bytes_max = request.max_bytes
        stale = self._replicas.is_stale_broker(self._follower, self._broker_epoch)
        self._error = ErrorCode.STALE_BROKER_EPOCH if stale else NO_ERROR
        if stale:
            self.is_urgent = True
            return
        self._fetch_time.last_fetch_ms = self._now_ms = now_ms
        for name in request.forgotten or ():
            self._remove((name.topic_id, name.partition))
        for row in request.partitions[:]:  # without the slice, protobuf ends the loop with a costly IndexError
            self._update_position(row, now_ms)
        self._fetch_time.notify()
        if self._in_flight or self._throttled:
            waiting = {**self._in_flight, **self._throttled}
            self._in_flight, self._throttled = {}, {}
            for position in waiting.values():  # not in this request, so the position is unchanged
                self._queue_if_changed(position)
        if self._replaced:
            replaced, self._replaced = self._replaced, {}
            for position in replaced.values():
                self._take_back(position, now_ms)

    def _update_position(self, row: FetchPartition, now_ms: int) -> None:
        key = (row.topic_id, row.partition)
        self._in_flight.pop(key, None)
        self._pending.pop(key, None)
        self._throttled.pop(key, None)
        position = self._positions.get(key)
        partition = None if position is None else position.partition
        if partition is None or not partition.is_online:
            partition = self._replicas.by_id(topic_id_of(row.topic_id), row.partition)
        if position is None or position.partition is not partition:
            self._remove(key)
            position = self._attach(key, partition)
        position.high_watermark = row.high_watermark
        position.log_start_offset = row.log_start_offset
        position.fetch = FollowerFetch(
            follower=self._follower,
            broker_epoch=self._broker_epoch,
            current_leader_epoch=row.current_leader_epoch,
            fetch_offset=row.fetch_offset,
            last_fetched_epoch=row.last_fetched_epoch,
            log_start_offset=position.log_start_offset,
        )
        if partition is None:
            position.validation = FetchValidation(ErrorCode.UNKNOWN_TOPIC_ID)
        else:
            position.validation = partition.follower_fetched(position.fetch, self._fetch_time, now_ms)
        self._queue_if_changed(position)

    def _attach(self, key: PartitionKey, partition: Partition | None) -> _CachedPartition:
        position = _CachedPartition(key, partition, partial(self._on_partition_changed, key))
        self._positions[key] = position
        if partition is not None:
            partition.attach_stream(self._follower, position.listener, partial(self._on_replaced, position))
        return position

    def _on_replaced(self, position: _CachedPartition) -> None:
        self._replaced[position.key] = position
        self.is_urgent = True
        self._wake()

    def _take_back(self, position: _CachedPartition, now_ms: int) -> None:
        """Attach to a partition again, and repeat the position that the other stream has overwritten."""
        fetch, partition = position.fetch, position.partition
        assert fetch is not None and partition is not None, "only an attached position can be replaced"
        partition.attach_stream(self._follower, position.listener, partial(self._on_replaced, position))
        position.validation = partition.follower_fetched(fetch, self._fetch_time, now_ms)
        self._queue_if_changed(position)

    def _remove(self, key: PartitionKey) -> None:
        position = self._positions.pop(key, None)
        self._pending.pop(key, None)
        self._in_flight.pop(key, None)
        self._throttled.pop(key, None)
        self._replaced.pop(key, None)
        if position is not None and position.partition is not None:
            position.partition.detach_stream(self._follower, position.listener)

    def _on_partition_changed(self, key: PartitionKey, is_urgent: bool, appended_bytes: int) -> None:
        self.appended_bytes += appended_bytes
        if key in self._in_flight or key in self._throttled:
            return  # the follower's next request re-evaluates this partition
        if key in self._pending and not is_urgent:
            return  # already queued
        self._pending[key] = self._positions[key]
        self.is_urgent = self.is_urgent or is_urgent
        self._wake()

    def _queue_if_changed(self, position: _CachedPartition) -> None:
        """Mark a partition as pending if it has records, an error or new offsets for the follower."""
        fetch, partition = position.fetch, position.partition
        assert fetch is not None, "the position has no fetch"
        if position.validation is not VALID_FETCH or partition is None or not partition.is_leader:
            has_data = True
        else:
            has_data = fetch.fetch_offset < partition.completed_end
            if has_data and self._is_throttled(partition):
                self._throttled[position.key] = position
                partition.trace.throttled(self._follower, fetch.fetch_offset)
                return
            self.is_behind = self.is_behind or has_data
            if not has_data and position.has_current_offsets(partition):
                return
        self._pending[position.key] = position
        self.is_urgent = self.is_urgent or has_data

    def _is_throttled(self, partition: Partition) -> bool:
        """Whether the replication quota withholds records from this follower (KIP-73). ISR members are exempt."""
        return (
            partition.is_throttled_as_leader
            and self._follower not in partition.isr
            and self._replicas.leader_throttle.is_exceeded(self._now_ms)
        )

    def respond(self) -> FetchResponse:
        """Build a possibly empty response from the pending partitions: up to `max_bytes`, but at least one batch."""
        response = FetchResponse()
        self.is_urgent = self.is_behind = False
        self.appended_bytes = 0
        if self._error is not NO_ERROR:
            response.error_code, self._error = self._error, NO_ERROR
            return response
        pending, self._pending = self._pending, {}
        bytes_left = self._bytes_max
        for key, position in pending.items():
            if bytes_left <= 0:
                self._pending[key] = position  # served first in the next response
                self.is_urgent = True
                continue
            record_bytes = self._add_to_response(
                position, response, bytes_left, at_least_one=bytes_left == self._bytes_max
            )
            if record_bytes is not None:
                bytes_left -= record_bytes
                self._in_flight[key] = position
        return response

    def _add_to_response(
        self, position: _CachedPartition, response: FetchResponse, bytes_left: int, *, at_least_one: bool
    ) -> int | None:
        """Add a partition to the response. Return the size of its records, or None if it was omitted."""
        fetch, partition = position.fetch, position.partition
        assert fetch is not None, "the position has no fetch"
        error = position.validation.error
        if error is NO_ERROR and partition is not None:
            # Leadership may have changed during the wait.
            error = partition.reads.check_leader(fetch.current_leader_epoch)
        records = b""
        size_max = min(bytes_left, self._partition_bytes_max)
        if error is NO_ERROR and position.validation.diverging is None and partition is not None:
            end_offset = partition.completed_end
            if fetch.fetch_offset == end_offset < partition.log.log_end_offset:
                end_offset, size_max = partition.log.log_end_offset, 1  # only the batch that is being synced
            if fetch.fetch_offset < end_offset:
                error, records = partition.reads.read_log(fetch.fetch_offset, size_max, end_offset, at_least_one)
                if not records and error is NO_ERROR:
                    self._pending[position.key] = position  # no batch fits in the remaining bytes
                    self.is_urgent = True
                    return None
            elif position.has_current_offsets(partition):
                return None
        data = response.partitions.add()
        data.topic_id, data.partition = position.key
        data.fetch_offset = fetch.fetch_offset
        data.current_leader_epoch = fetch.current_leader_epoch
        data.records = records
        if error is not NO_ERROR:
            data.error_code = error
        if partition is not None and partition.is_throttled_as_leader:
            # Kafka fills the limit with a part of the next batch, which counts too (`LogSegment.read`).
            filled_bytes = min(size_max, partition.log.size_in_segment(fetch.fetch_offset)) if records else 0
            self._replicas.leader_throttle.record(max(len(records), filled_bytes), self._now_ms)
        if partition is not None and partition.is_online:
            data.high_watermark = partition.high_watermark
            data.last_stable_offset = partition.last_stable_offset
            data.log_start_offset = position.log_start_offset = partition.log.log_start_offset
            data.log_end_offset = partition.log.log_end_offset
            if partition.has_safeguards and error is ErrorCode.OFFSET_OUT_OF_RANGE:
                data.epoch_before_start = partition.log.epoch_before(data.log_start_offset)
        if position.validation.diverging is not None:
            data.diverging = True
            data.diverging_epoch, data.diverging_end_offset = position.validation.diverging
        return len(records)

    def close(self) -> None:
        """Detach from all partitions when the stream ends."""
        for key in tuple(self._positions):
            self._remove(key)
