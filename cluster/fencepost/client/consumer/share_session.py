"""A share consumer's session with one broker (KIP-932; Java: `ShareSessionHandler`).

The broker locks the records that it delivers for one member. Acknowledgements go back to the same broker and in the
same session, either with the next ShareFetch or in a ShareAcknowledge. If the session is lost, they fail, and the
records are delivered again.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from enum import IntEnum
from itertools import groupby
from typing import NamedTuple

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicId, TopicPartition
from fencepost.client.consumer.config import ShareConsumerConfig
from fencepost.client.consumer.fetch_session import FINAL_EPOCH, INITIAL_EPOCH, ErrorBackoff, next_epoch
from fencepost.client.consumer.wire import by_topic, ms
from fencepost.client.errors import RETRIABLE, STALE_METADATA
from fencepost.client.metadata import BrokerEndpoint
from fencepost.protocol.wire import ApiKey, Fields, Message

_SESSION_LOST = (
    ErrorCode.INVALID_SHARE_SESSION_EPOCH,
    ErrorCode.SHARE_SESSION_LIMIT_REACHED,
    ErrorCode.SHARE_SESSION_NOT_FOUND,
)


class AcknowledgeType(IntEnum):
    """What the application decided about a record."""

    GAP = 0
    """The client found no record at an acquired offset."""
    ACCEPT = 1
    RELEASE = 2
    """Deliver the record again, unless it has reached the delivery limit."""
    REJECT = 3
    """Never deliver the record again."""


class SharePartitionId(NamedTuple):
    """A partition by name, which applications use, and by topic ID, which requests use."""

    name: TopicPartition
    topic_id: TopicId


Acknowledgements = dict[int, AcknowledgeType]
"""One partition's acknowledgements by offset."""

AcknowledgementCallback = Callable[[TopicPartition, Acknowledgements, ErrorCode], None]
"""Receives the result of acknowledgements, exactly once. After a disconnect, they may have taken effect."""


class ShareSessionHandler:
    """One request is in flight at a time."""

    def __init__(
        self, config: ShareConsumerConfig, member_id: str, node: BrokerEndpoint, report: AcknowledgementCallback
    ) -> None:
        self.node = node
        self.wanted: dict[SharePartitionId, None] = {}
        """The partitions to fetch. A change replaces the dictionary."""
        self.unsent: dict[SharePartitionId, Acknowledgements] = {}
        self.commit_deadline_ms: int | None = None
        """Set while the unsent acknowledgements must not wait for a fetch. They are retried until then."""
        self.is_in_flight = False
        self.backoff = ErrorBackoff(config.retry_backoff_ms)
        self._config = config
        self._identity = {"group_id": config.group_id, "member_id": member_id}
        self._report = report
        self._epoch = INITIAL_EPOCH
        self._sent: dict[SharePartitionId, None] = {}
        self._unconfirmed: dict[SharePartitionId, Acknowledgements] = {}
        self._known: dict[tuple[TopicId, int], SharePartitionId] = {}

    @property
    def is_open(self) -> bool:
        """Whether the broker has accepted the session."""
        return self._epoch != INITIAL_EPOCH

    @property
    def is_committing(self) -> bool:
        """Whether some acknowledgements still lack a result."""
        return bool(self.unsent or self._unconfirmed)

    def fail_unsent(self, code: ErrorCode, partition: SharePartitionId | None = None) -> None:
        """Fail the unsent acknowledgements, of one partition or of all."""
        for key in [key for key in self.unsent if partition in (None, key)]:
            self._report(key.name, self.unsent.pop(key), code)

    def fetch_request(self) -> Fields:
        """Return a ShareFetch request. It lists the partitions that are new or have acknowledgements."""
        if not self.is_open:
            self.fail_unsent(ErrorCode.INVALID_SHARE_SESSION_EPOCH)
            self._sent = {}
        is_unchanged = self._sent is self.wanted
        added = [] if is_unchanged else [key for key in self.wanted if key not in self._sent]
        forgotten = [key for key in (*(() if is_unchanged else self._sent), *self.unsent) if key not in self.wanted]
        self._sent, config = self.wanted, self._config
        return {
            **self._request(self._epoch, {key: {} for key in added} | self.unsent),
            "max_wait": ms(config.fetch_max_wait_ms),
            "min_bytes": config.fetch_min_bytes,
            "max_bytes": config.fetch_max_bytes,
            "max_records": config.max_poll_records,
            "batch_size": config.max_poll_records,
            "forgotten_topics_data": by_topic(((key.topic_id, key.name.partition) for key in forgotten), "topic_id"),
        }

    def acknowledge_request(self, *, is_final: bool = False) -> Fields:
        """Return a ShareAcknowledge request. The final one releases the records that the member still holds."""
        return self._request(FINAL_EPOCH if is_final else self._epoch, self.unsent)

    def on_response(self, api: ApiKey, response: Message, now_ms: int) -> list[tuple[SharePartitionId, Message]]:
        """Report the results of acknowledgements, and return the response's partitions."""
        self._epoch = INITIAL_EPOCH if response.error_code in _SESSION_LOST else next_epoch(self._epoch)
        entries = [
            (key, data)
            for topic in response.responses
            for data in topic.partitions
            if (key := self._known.get((topic.topic_id, data.partition_index)))
        ]
        is_fetch = api is ApiKey.SHARE_FETCH
        codes = {key: ErrorCode(data.acknowledge_error_code) if is_fetch else data.error_code for key, data in entries}
        may_retry = not is_fetch and now_ms < (self.commit_deadline_ms or 0)
        for key, acknowledgements in self._take_unconfirmed():
            code = response.error_code or codes.get(key, ErrorCode.INVALID_RECORD_STATE)
            if may_retry and code in RETRIABLE and code not in STALE_METADATA:
                self.unsent[key] = acknowledgements | self.unsent.get(key, {})
            else:
                self._report(key.name, acknowledgements, code)
        has_errors = bool(response.error_code) or any(data.error_code for _, data in entries)
        has_records = is_fetch and any(data.acquired_records for _, data in entries)
        if has_errors and not has_records:
            self.backoff.extend(now_ms)
        else:
            self.backoff.reset()
        return entries

    def on_failure(self, code: ErrorCode) -> None:
        """Start a new session after a request got no response."""
        self._epoch = INITIAL_EPOCH
        for key, acknowledgements in self._take_unconfirmed():
            self._report(key.name, acknowledgements, code)

    def _take_unconfirmed(self) -> list[tuple[SharePartitionId, Acknowledgements]]:
        unconfirmed, self._unconfirmed, self.is_in_flight = self._unconfirmed, {}, False
        return list(unconfirmed.items())

    def _request(self, epoch: int, partitions: Mapping[SharePartitionId, Acknowledgements]) -> Fields:
        self._unconfirmed, self.unsent, self.is_in_flight = self.unsent, {}, True
        self._known |= {(key.topic_id, key.name.partition): key for key in partitions}
        entries = (
            (key.topic_id, {"partition_index": key.name.partition, "acknowledgement_batches": list(_batches(acks))})
            for key, acks in partitions.items()
        )
        return {**self._identity, "share_session_epoch": epoch, "topics": by_topic(entries, "topic_id")}


def _batches(acknowledgements: Acknowledgements) -> Iterator[Fields]:
    """Yield each run of consecutive offsets that have the same type."""
    numbered = enumerate(sorted(acknowledgements.items()))
    for (_, kind), run in groupby(numbered, lambda entry: (entry[1][0] - entry[0], entry[1][1])):
        offsets = [offset for _, (offset, _) in run]
        yield {"first_offset": offsets[0], "last_offset": offsets[-1], "acknowledge_types": [kind]}
