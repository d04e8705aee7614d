"""Incremental fetch sessions (KIP-227; Kafka: `FetchManager`, `FetchSessionCache`).

A session remembers a client's partitions, so that requests and responses list only those that changed:

    epoch  request             response
    0      a@5, b@7            a, b, and a new session ID
    1      (empty)             b, which has a new record
    2      b@8                 (empty)
    -1     a@5, b@8            a, b; the session is closed

A request with a wrong epoch or an evicted session is rejected, and the client restarts with a full fetch. When the
cache is full, the response has session ID 0.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from itertools import count
from operator import attrgetter

from msgspec import Struct

from fencepost.base.config.configs import Configs
from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicId
from fencepost.base.ports import Rng
from fencepost.protocol.wire import FetchPartition, FetchRequest, FetchResult, TopicKey
from fencepost.server.replication import Partition

INITIAL_EPOCH = 0
FINAL_EPOCH = -1
NO_SESSION = 0

_NUMBER_MAX = 2**31 - 1
_rank_of = attrgetter("rank")

PartitionKey = tuple[TopicKey, int]
Results = Sequence[tuple[TopicKey, Sequence[FetchResult]]]
RequestedTopics = list[tuple[TopicKey, list[FetchPartition]]]

ReadTarget = tuple[Partition, FetchPartition]
"""A partition that a delayed fetch watches, with its fetch position and limit."""

FetchForm = tuple[int, bool]
"""A request's version, and whether it is read_committed."""


class IdleFetch(Struct):
    """The cached result of a fetch at the log end. It is valid for as long as it is its partition's `idle_fetch`."""

    requested: FetchPartition
    form: FetchForm
    target: ReadTarget
    result: FetchResult
    on_outdated: Callable[[], None] | None = None


class _SessionPartition:
    """One partition of a session: its fetch position, and the offsets last sent to the client."""

    __slots__ = ("high_watermark", "log_start_offset", "name", "rank", "requested", "topic")

    def __init__(self, topic: TopicKey, requested: FetchPartition, rank: int) -> None:
        self.topic = topic
        self.name: str | None = None
        self.rank = rank  # partitions are read in this order
        self.requested = requested
        self.high_watermark = -1
        self.log_start_offset = -1

    def update_response_state(self, result: FetchResult) -> bool:
        """Record a result as sent, and return whether the response must include it."""
        has_failed = result.error is not ErrorCode.NONE or result.diverging is not None
        has_changed = (result.high_watermark, result.log_start_offset) != (self.high_watermark, self.log_start_offset)
        # After an error, the next response includes the partition again: the client may have dropped its state.
        self.high_watermark = -1 if has_failed else result.high_watermark
        self.log_start_offset = result.log_start_offset
        return has_failed or has_changed or bool(result.records) or result.preferred_read_replica >= 0


class FetchSession:
    """One client's session. `epoch` is that of the latest request."""

    def __init__(self, session_id: int, uses_topic_ids: bool, topics: RequestedTopics, now_ms: int) -> None:
        self.session_id = session_id
        self.epoch = INITIAL_EPOCH
        self.uses_topic_ids = uses_topic_ids
        self.created_ms = now_ms
        self.used_ms = now_ms
        self.partitions: dict[PartitionKey, _SessionPartition] = {}
        self._active: set[_SessionPartition] = set()  # each partition is either active or idle
        self._idle: dict[_SessionPartition, ReadTarget] = {}
        self._form: FetchForm | None = None
        self._ranks = count()
        self.unresolved: list[_SessionPartition] = []
        """The partitions that were requested by topic ID, and whose topic's name is not known yet."""
        self._add_partitions(topics)

    def resolve_names(self, names: Mapping[TopicId, str]) -> None:
        """Look up the names of new topic IDs. As in Kafka, a partition keeps its name after the topic is deleted."""
        for cached in self.unresolved:
            cached.name = cached.topic if isinstance(cached.topic, str) else names.get(cached.topic)
        self.unresolved = [cached for cached in self.unresolved if cached.name is None and cached in self._active]

    def split(self, form: FetchForm | None) -> tuple[RequestedTopics, list[ReadTarget]]:
        """Return the partitions to read, in order, and those that are unchanged since an idle result of this form."""
        if form != self._form:
            self._form = form
            for cached in list(self._idle):
                self._activate(cached)
        topics: RequestedTopics = []
        for cached in sorted(self._active, key=_rank_of):
            if topics and topics[-1][0] == cached.topic:
                topics[-1][1].append(cached.requested)
            else:
                topics.append((cached.topic, [cached.requested]))
        return topics, list(self._idle.values())

    def mark_idle(self, key: TopicKey, idle: IdleFetch) -> None:
        """Stop reading a partition until this result, which `filter_changed` has just seen, is outdated."""
        if idle.target[0].idle_fetch is not idle:  # reading a later partition may have taken the whole disk offline
            return
        cached = self.partitions[key, idle.requested.partition]
        self._active.remove(cached)
        self._idle[cached] = idle.target
        idle.on_outdated = partial(self._activate, cached)

    def _activate(self, cached: _SessionPartition) -> None:
        if self._idle.pop(cached, None) is not None:
            self._active.add(cached)

    def update(self, message: FetchRequest, now_ms: int) -> None:
        """Apply the session's next request: add, update and remove partitions."""
        self.epoch = message.session_epoch
        self.used_ms = now_ms
        self._add_partitions(message.topics)
        for key, numbers in message.forgotten:
            for number in numbers:
                if (cached := self.partitions.pop((key, number), None)) is not None:
                    self._idle.pop(cached, None)
                    self._active.discard(cached)

    def _add_partitions(self, topics: RequestedTopics) -> None:
        for key, parts in topics:
            for requested in parts:
                cached = self.partitions.get((key, requested.partition))
                if cached is None:
                    cached = _SessionPartition(key, requested, next(self._ranks))
                    self.partitions[key, requested.partition] = cached
                    self._active.add(cached)
                    if self.uses_topic_ids:
                        self.unresolved.append(cached)
                else:
                    cached.requested = requested
                    self._activate(cached)

    def filter_changed(self, results: Results) -> list[tuple[TopicKey, list[FetchResult]]]:
        """Return the results that the client has not seen, and record them as sent."""
        changed_topics: list[tuple[TopicKey, list[FetchResult]]] = []
        for key, rows in results:
            changed = [row for row in rows if self.partitions[key, row.partition].update_response_state(row)]
            if changed:
                changed_topics.append((key, changed))
        return changed_topics

    def rotate(self, results: Results) -> None:
        """Move partitions that returned records to the end, so that full responses do not starve the others."""
        for key, rows in results:
            for row in rows:
                cached = self.partitions.get((key, row.partition)) if len(row.records) else None
                if cached is not None:
                    cached.rank = next(self._ranks)


class FetchSessions:
    """A broker's session cache, least recently used first."""

    def __init__(self, configs: Configs, rng: Rng) -> None:
        self._slots = configs.integer("max.incremental.fetch.session.cache.slots")
        self._eviction_ms = configs.integer("min.incremental.fetch.session.eviction.ms")
        self._rng = rng
        self._sessions: dict[int, FetchSession] = {}

    def __len__(self) -> int:
        return len(self._sessions)

    def partitions_of(self, message: FetchRequest) -> list[PartitionKey]:
        """Return the partitions that a request fetches, without applying it to its session."""
        session = self._sessions.get(message.session_id)
        return message.partitions_in_session(() if session is None else session.partitions)

    def find(self, message: FetchRequest, uses_topic_ids: bool, now_ms: int) -> FetchSession | ErrorCode | None:
        """Return the request's session after applying the request to it; None for a full fetch; or an error.

        The errors are FETCH_SESSION_ID_NOT_FOUND, INVALID_FETCH_SESSION_EPOCH, and FETCH_SESSION_TOPIC_ID_ERROR if the
        client switches between topic names and topic IDs.
        """
        if message.session_epoch in (INITIAL_EPOCH, FINAL_EPOCH):
            self._sessions.pop(message.session_id, None)
            return None
        session = self._sessions.get(message.session_id)
        if session is None:
            return ErrorCode.FETCH_SESSION_ID_NOT_FOUND
        if message.session_epoch != next_epoch(session.epoch):
            return ErrorCode.INVALID_FETCH_SESSION_EPOCH
        if session.uses_topic_ids != uses_topic_ids:
            return ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR
        session.update(message, now_ms)
        del self._sessions[session.session_id]
        if session.partitions:
            self._sessions[session.session_id] = session
        return session

    def create(self, message: FetchRequest, uses_topic_ids: bool, now_ms: int) -> FetchSession | None:
        """Create a session for a full fetch. Return None if the client wants none, or the cache is full."""
        if message.session_epoch != INITIAL_EPOCH or not message.topics:
            return None
        size = sum(len(parts) for _, parts in message.topics)
        if len(self._sessions) >= self._slots and not self._evict(size, now_ms):
            return None
        session_id = self._rng.randrange(1, _NUMBER_MAX)
        while session_id in self._sessions:
            session_id = self._rng.randrange(1, _NUMBER_MAX)
        session = self._sessions[session_id] = FetchSession(session_id, uses_topic_ids, message.topics, now_ms)
        return session

    def _evict(self, size: int, now_ms: int) -> bool:
        """Evict a stale session, or else the smallest evictable one if the new session is larger."""
        oldest = next(iter(self._sessions.values()), None)
        if oldest is None:
            return False
        if now_ms - oldest.used_ms > self._eviction_ms:
            del self._sessions[oldest.session_id]
            return True
        evictable = [session for session in self._sessions.values() if now_ms - session.created_ms > self._eviction_ms]
        smallest = min(evictable, key=lambda session: len(session.partitions), default=None)
        if smallest is None or len(smallest.partitions) >= size:
            return False
        del self._sessions[smallest.session_id]
        return True


def next_epoch(epoch: int) -> int:
    """Return the epoch of the next request. It wraps to 1, because 0 creates a session."""
    return 1 if epoch >= _NUMBER_MAX else epoch + 1
