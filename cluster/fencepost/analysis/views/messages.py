"""The messages that the web UI draws, from message events or inferred from their effects.

Runs on real processes have no message events. For those, a record that a follower appends must have arrived in the
response to its last fetch, and an acknowledgement must have been sent after the leader appended the record.
"""

from __future__ import annotations

from array import array
from bisect import bisect_left, bisect_right
from collections import OrderedDict
from typing import Any, NamedTuple, TypeVar

from fencepost.analysis.cluster.deleted_names import DeletedNames, drop_keys
from fencepost.analysis.cluster.state import ClusterState
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.events import (
    BatchAppended,
    FollowerProgressed,
    RaftSynced,
    RecordAcknowledged,
    RecordConsumed,
    RecordSent,
    Traced,
)
from fencepost.base.trace.messages import MessageLost

_Key = TypeVar("_Key")

HOP_US = 300
"""The assumed transit time of a message whose send time is not in the trace."""

REMEMBERED_MAX = 10_000
"""How many records, batches per partition and log entries have their times kept. The oldest are evicted."""


class ObservedMessage(NamedTuple):
    """One message: its send and arrival times, endpoints and kind. A lost message has a negative arrival time.

    `kind` is `record` (Produce request), `ack` (Produce response), `fetch` (Fetch request), `records` or `read` (Fetch
    response to a follower or a consumer), `entry` (metadata log entry) or `heartbeat` (of a broker). `epoch` is the
    leader epoch of its records, the term of its entries, or -1 if unknown.
    """

    left_us: int
    arrived_us: int
    source: str
    target: str
    kind: str
    epoch: int = -1


_KINDS = {
    ("Produce", False): "record",
    ("Produce", True): "ack",
    ("Fetch", False): "fetch",
    ("Fetch", True): "records",
    ("Deliver", False): "entry",
    ("AppendEntries", False): "entry",
    ("BrokerHeartbeat", False): "heartbeat",
}
"""The kinds of message that are drawn, by API and whether the message is a response."""


def traced_message(traced: Traced) -> ObservedMessage | None:
    """Convert a message event to a Message, or return None for a kind that is not drawn."""
    event: Any = traced.event
    kind = _KINDS.get((event.api, event.is_reply))
    if kind is None:
        return None
    if event.kind == MessageLost.kind:
        sent_us = event.sent_us if event.sent_us >= 0 else traced.time_us
        return ObservedMessage(sent_us, -traced.time_us, traced.node, event.target, kind)
    return ObservedMessage(event.sent_us, traced.time_us, event.source, traced.node, kind)


class ImpliedMessages:
    """Infers messages from their effects. Pass it each event after the cluster state has applied that event."""

    def __init__(self, cluster: ClusterState) -> None:
        self._cluster = cluster
        self._sent_us: OrderedDict[str, int] = OrderedDict()
        self._stored: dict[tuple[str, int], _StoredBatches] = {}
        self._fetched_us: dict[tuple[str, TopicPartition], int] = {}
        self._entries_us: OrderedDict[int, int] = OrderedDict()

    def on_event(self, traced: Traced) -> list[ObservedMessage]:
        """Return the messages that must have arrived for this event to happen."""
        event, now_us, node = traced.event, traced.time_us, traced.node
        if isinstance(event, RecordSent):
            _remember(self._sent_us, event.value, now_us)
        elif isinstance(event, BatchAppended):
            if event.role == "leader":
                stored = self._stored.setdefault((event.topic, event.partition), _StoredBatches())
                stored.add(event.base_offset, event.last_offset, now_us)
                return []
            key = TopicPartition(event.topic, event.partition)
            leader = self._cluster.leader(key)
            left_us = self._fetched_us.get((node, key), now_us - HOP_US)
            left_us = max(left_us, self._stored_us(event.topic, event.partition, event.last_offset) or 0)
            return (
                []
                if leader is None
                else [ObservedMessage(left_us, now_us, leader, node, "records", event.leader_epoch)]
            )
        elif isinstance(event, FollowerProgressed):
            follower = self._cluster.name(event.follower)
            self._fetched_us[(follower, TopicPartition(event.topic, event.partition))] = now_us
            return [ObservedMessage(now_us - HOP_US, now_us, follower, node, "fetch", event.leader_epoch)]
        elif isinstance(event, RecordAcknowledged):
            return self._acknowledged(event, now_us, node)
        elif isinstance(event, RecordConsumed):
            leader = self._cluster.leader(TopicPartition(event.topic, event.partition))
            return [] if leader is None else [ObservedMessage(now_us - HOP_US, now_us, leader, node, "read")]
        elif isinstance(event, RaftSynced):
            active = self._cluster.active_controller()
            if active == node:
                _remember(self._entries_us, event.index, now_us)
            elif active is not None and event.index in self._entries_us:
                return [ObservedMessage(self._entries_us[event.index], now_us, active, node, "entry", event.term)]
        return []

    def forget(self, gone: DeletedNames) -> None:
        """Release the batches and fetches of deleted topics."""
        drop_keys(lambda key: key[0] in gone.topics, self._stored)
        drop_keys(lambda key: key[1].topic in gone.topics, self._fetched_us)

    def _acknowledged(self, event: RecordAcknowledged, now_us: int, client: str) -> list[ObservedMessage]:
        leader = self._cluster.leader(TopicPartition(event.topic, event.partition))
        sent_us = self._sent_us.pop(event.value, None)
        stored_us = self._stored_us(event.topic, event.partition, event.offset)
        if leader is None or sent_us is None or stored_us is None or stored_us < sent_us:
            return []
        left_us = max(sent_us, stored_us - HOP_US)
        epoch = self._cluster.partition(event.topic, event.partition).led.epoch_at(event.offset)
        return [
            ObservedMessage(left_us, stored_us, client, leader, "record", epoch),
            ObservedMessage(stored_us, now_us, leader, client, "ack", epoch),
        ]

    def _stored_us(self, topic: str, partition: int, offset: int) -> int | None:
        stored = self._stored.get((topic, partition))
        return None if stored is None else stored.time_of(offset)


class _StoredBatches:
    """The times at which a partition's leader appended. They are per batch, since it may append 100,000 records/s."""

    def __init__(self) -> None:
        self._firsts, self._lasts, self._times_us = array("q"), array("q"), array("q")

    def add(self, first: int, last: int, now_us: int) -> None:
        """Record a batch, replacing anything that an earlier leader appended from its first offset on."""
        position = bisect_left(self._firsts, first)
        del self._firsts[position:], self._lasts[position:], self._times_us[position:]
        self._firsts.append(first)
        self._lasts.append(last)
        self._times_us.append(now_us)
        if len(self._firsts) > REMEMBERED_MAX:
            half = REMEMBERED_MAX // 2
            del self._firsts[:half], self._lasts[:half], self._times_us[:half]

    def time_of(self, offset: int) -> int | None:
        """Return the time at which a record was appended, or None if it is no longer known."""
        number = bisect_right(self._firsts, offset) - 1
        return self._times_us[number] if number >= 0 and offset <= self._lasts[number] else None


def _remember(times: OrderedDict[_Key, int], key: _Key, now_us: int) -> None:
    times[key] = now_us
    if len(times) > REMEMBERED_MAX:
        times.popitem(last=False)
