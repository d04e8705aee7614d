"""The client's side of a fetch session with one broker (KIP-227; Java: `FetchSessionHandler`).

A request with epoch 0 lists every partition and opens a session. Later requests list only what has changed, and so do
their responses. After an error, the client does not know what the broker remembers, and starts again at epoch 0.
"""

from __future__ import annotations

from typing import Any

from msgspec import Struct

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicId, TopicPartition
from fencepost.client.consumer.config import ConsumerConfig
from fencepost.client.consumer.wire import by_topic, ms
from fencepost.client.metadata import NO_TOPIC_ID, BrokerEndpoint
from fencepost.protocol.wire import Fields, Message
from fencepost.protocol.wire.fetch import TOPIC_IDS_FROM

INITIAL_EPOCH = 0
FINAL_EPOCH = -1
_NO_SESSION = 0
_EPOCH_MAX = 2**31 - 1


class PartitionFetch(Struct, frozen=True):
    """What the broker remembers about one partition of a session."""

    topic_id: TopicId
    offset: int
    leader_epoch: int


def next_epoch(epoch: int) -> int:
    """Return the epoch of a session's next request."""
    return epoch % _EPOCH_MAX + 1


class ErrorBackoff:
    """Delays the fetch after one that returned only errors: 1 ms at first, and doubling up to `retry.backoff.ms`.

    The Java client does not wait at all, and spins until its metadata changes. That would dominate a simulation.
    """

    def __init__(self, max_ms: int) -> None:
        self.until_ms = 0
        self._max_ms = max(max_ms, 1)
        self._delay_ms = 0

    def extend(self, now_ms: int) -> None:
        """Delay the next request, because the last one has failed."""
        self._delay_ms = min(2 * self._delay_ms or 1, self._max_ms)
        self.until_ms = now_ms + self._delay_ms

    def reset(self) -> None:
        """End the delays, because a request has succeeded."""
        self._delay_ms = self.until_ms = 0


class FetchSessionHandler:
    """`wanted` is what the client wants to fetch, and `sent` is what the broker knows of that."""

    def __init__(self, config: ConsumerConfig, node: BrokerEndpoint) -> None:
        self.node = node
        self.wanted: dict[TopicPartition, PartitionFetch] = {}
        self.sent: dict[TopicPartition, PartitionFetch] = {}
        self.is_in_flight = False
        self.buffered = 0
        """The number of partitions from the last response that the application has yet to consume."""
        self.backoff = ErrorBackoff(config.retry_backoff_ms)
        self._config = config
        self._fixed_fields: dict[str, Any] = {
            "max_wait": ms(config.fetch_max_wait_ms),
            "min_bytes": config.fetch_min_bytes,
            "max_bytes": config.fetch_max_bytes,
            "isolation_level": int(config.reads_committed),
            "rack_id": config.client_rack,
        }
        self._id = _NO_SESSION
        self._epoch = INITIAL_EPOCH
        self._uses_session = config.rules.uses_fetch_sessions
        self._changed: dict[TopicPartition, None] = {}
        self._has_ids = False  # whether the last request, and so its response, has topic IDs instead of names
        self._topic_names: dict[int, str] = {}  # by the ID's integer, because hashing a UUID is slow

    @property
    def is_open(self) -> bool:
        """Whether the broker may have state for this session."""
        return self._id != _NO_SESSION

    def want(self, partition: TopicPartition, fetch: PartitionFetch | None) -> None:
        """Add or update a partition, or remove it with None."""
        self._changed[partition] = None
        if fetch is None:
            del self.wanted[partition]
        else:
            self.wanted[partition] = fetch
            self._topic_names[fetch.topic_id.int] = partition.topic

    def build_request(self, version: int) -> Fields:
        """Return the next request."""
        if self._epoch == INITIAL_EPOCH:
            self.sent, self._changed = {}, dict.fromkeys(self.wanted)
        self._has_ids = has_ids = version >= TOPIC_IDS_FROM
        field = "topic_id" if has_ids else "topic"
        topics: dict[int | str, dict[str, Any]] = {}
        forgotten = []
        for partition in self._changed:
            old, new = self.sent.pop(partition, None), self.wanted.get(partition)
            if old is not None and (new is None or (has_ids and new.topic_id.int != old.topic_id.int)):
                forgotten.append((old.topic_id if has_ids else partition.topic, partition.partition))
            if new is not None:
                self.sent[partition] = new
            if new is not None and new != old:
                key = new.topic_id.int if has_ids else partition.topic
                if key not in topics:
                    topics[key] = {field: new.topic_id if has_ids else partition.topic, "partitions": []}
                fields = {
                    "partition": partition.partition,
                    "current_leader_epoch": new.leader_epoch,
                    "fetch_offset": new.offset,
                    "partition_max_bytes": self._config.max_partition_fetch_bytes,
                }
                topics[key]["partitions"].append(fields)
        self._changed = {}
        self.is_in_flight = True
        epoch = self._epoch if self._uses_session else FINAL_EPOCH
        return self._request(epoch, list(topics.values()), by_topic(forgotten, field) if forgotten else [])

    def build_close_request(self) -> Fields:
        """Return the request that ends the session."""
        return self._request(FINAL_EPOCH, [], [])

    def on_response(self, response: Message) -> bool:
        """Advance the session. Return whether the response has usable partitions."""
        code = getattr(response, "error_code", ErrorCode.NONE)
        if code:
            self.on_failure()
            if code is ErrorCode.FETCH_SESSION_ID_NOT_FOUND:
                self._id = _NO_SESSION
            return False
        self.is_in_flight = False
        is_throttled = self._epoch == INITIAL_EPOCH and not response.responses
        self._id = _NO_SESSION if is_throttled else getattr(response, "session_id", _NO_SESSION)
        self._epoch = next_epoch(self._epoch) if self.is_open else INITIAL_EPOCH
        return True

    def on_failure(self) -> None:
        """Make the next request a full one. It keeps the ID, so that the broker closes the old session."""
        self.is_in_flight = False
        self._epoch = INITIAL_EPOCH

    def topic_name(self, topic: Message) -> str:
        """Return the name of a topic in a response, or an empty string if its ID was never requested."""
        return self._topic_names.get((topic.topic_id or NO_TOPIC_ID).int, "") if self._has_ids else topic.topic

    def _request(self, epoch: int, topics: list[Fields], forgotten: list[Fields]) -> Fields:
        session = {"session_id": self._id, "session_epoch": epoch, "topics": topics, "forgotten_topics_data": forgotten}
        return self._fixed_fields | session
