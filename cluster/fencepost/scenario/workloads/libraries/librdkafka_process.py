"""A child process that hosts one librdkafka client and executes its parent's calls.

librdkafka sends heartbeats and retries from its own threads, so only a signal to a process really kills or pauses it.
Standard input is a socket that carries length-prefixed `marshal` messages. A call is (ID, method, arguments) and its
response (ID, error, result). This file runs as a script and does not import Fencepost, so that it starts quickly.
"""

from __future__ import annotations

import marshal
import os
import queue
import socket
import threading
from typing import Any

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition

_TIMEOUT_S = 5.0
_POLL_S = 0.05

Partition = tuple[str, int]
Offsets = dict[Partition, int]


def _partitions(offsets: Offsets) -> list[Any]:
    return [TopicPartition(*partition, offset) for partition, offset in offsets.items()]


class _Host:
    """Each public method is a call that the parent can make."""

    def __init__(self, channel: socket.socket) -> None:
        self._channel = channel
        self._lock = threading.Lock()
        self._client: Any = None
        self._held: Any = None
        self._groups: dict[str, object] = {}
        self._has_rebalanced = False
        self._is_incremental = False
        self._paused: list[Any] | None = None  # exists while work is suspended; a pause outlasts a revocation

    def execute(self, call: int, method: str, arguments: tuple[Any, ...]) -> None:
        try:
            if method == "produce":  # the delivery report is the response
                self._client.produce(
                    **arguments[0], on_delivery=lambda error, message: self._respond(call, error, message.offset())
                )
            elif method == "partitions_later":  # records must not wait for metadata
                threading.Thread(target=self.execute, args=(call, "partitions", arguments), daemon=True).start()
            else:
                self._respond(call, None, getattr(self, method)(*arguments))
        except KafkaException as error:
            self._respond(call, error.args[0], None)
        except BufferError:
            self._respond(call, KafkaError(KafkaError._QUEUE_FULL), None)

    def _respond(self, call: int, error: Any, result: Any) -> None:
        details = None if error is None else (error.code(), error.name())
        message = marshal.dumps((call, details, result))
        with self._lock:
            self._channel.sendall(len(message).to_bytes(4) + message)

    def create(self, role: str, config: dict[str, Any]) -> None:
        self._client = (Producer if role == "producer" else Consumer)(config)
        is_cooperative = "cooperative" in config.get("partition.assignment.strategy", "")
        self._is_incremental = is_cooperative or config.get("group.protocol", "").lower() == "consumer"
        if role == "producer":
            threading.Thread(target=self._report_deliveries, daemon=True).start()

    def _report_deliveries(self) -> None:
        while True:
            try:
                self._client.poll(_POLL_S)
            except KafkaException:
                continue  # a fatal error: it also fails every pending and later call

    def forward(self, method: str, *arguments: Any) -> None:
        getattr(self._client, method)(*arguments)

    def partitions(self, topic: str) -> list[int]:
        metadata = self._client.list_topics(topic, _TIMEOUT_S).topics[topic]
        if metadata.error is not None:
            raise KafkaException(metadata.error)
        return list(metadata.partitions)

    def send_offsets(self, offsets: Offsets, group: str) -> None:
        if group not in self._groups:
            unconnected = Consumer({"group.id": group, "log_level": 0})
            self._groups[group] = unconnected.consumer_group_metadata()
            unconnected.close()
        self._client.send_offsets_to_transaction(_partitions(offsets), self._groups[group])

    def subscribe(self, topics: list[str]) -> None:
        def rebalanced(*_: object) -> None:
            self._has_rebalanced = True

        def assigned(client: Any, partitions: list[Any]) -> None:
            rebalanced()
            if self._paused is not None:  # only an assigned partition can be paused
                (client.incremental_assign if self._is_incremental else client.assign)(partitions)
                client.pause(partitions)
                self._paused += partitions

        self._client.subscribe(topics, on_assign=assigned, on_revoke=rebalanced)

    def suspend_work(self) -> None:
        self._paused = []

    def resume_work(self) -> None:
        paused, self._paused = self._paused, None
        self._client.resume(paused)

    def assign(self, offsets: Offsets) -> None:
        self._client.assign(_partitions(offsets))

    def seek(self, partition: Partition, offset: int) -> None:
        self._client.seek(TopicPartition(*partition, offset))

    def poll(self, timeout_s: float, limit: int) -> tuple[list[Partition] | None, list[tuple[Any, ...]]]:
        """Return the assignment if it changed, and the records that are available."""
        records: list[tuple[Any, ...]] = []
        # A batch ends at a rebalance, and the next call reports it, so that no batch spans two assignments.
        assignment = (
            [(partition.topic, partition.partition) for partition in self._client.assignment()]
            if self._has_rebalanced
            else None
        )
        self._has_rebalanced = False
        while len(records) < limit:
            message, self._held = self._held, None
            if message is None:
                message = self._client.poll(0 if records else timeout_s)
            if message is None or self._has_rebalanced or (message.error() and (records or assignment is not None)):
                self._held = message
                break
            if message.error():
                raise KafkaException(message.error())
            place = (message.topic(), message.partition(), message.offset())
            records.append((*place, message.key(), message.value(), message.headers() or []))
        return assignment, records

    def commit(self, offsets: Offsets) -> None:
        owned = {(partition.topic, partition.partition) for partition in self._client.assignment()}
        offsets = {partition: offset for partition, offset in offsets.items() if partition in owned}
        if offsets:
            self._client.commit(offsets=_partitions(offsets), asynchronous=False)

    def store(self, offsets: Offsets) -> None:
        self._client.store_offsets(offsets=_partitions(offsets))

    def committed(self, partition: Partition) -> int:
        (commit,) = self._client.committed([TopicPartition(*partition)], _TIMEOUT_S)
        if commit.error is not None:
            raise KafkaException(commit.error)
        return int(commit.offset)

    def position(self, partition: Partition) -> int:
        return int(self._client.position([TopicPartition(*partition)])[0].offset)

    def watermarks(self, partition: Partition) -> tuple[int, ...]:
        return tuple(self._client.get_watermark_offsets(TopicPartition(*partition), _TIMEOUT_S))


def _receive(channel: socket.socket, calls: queue.SimpleQueue[Any]) -> None:
    try:
        with channel.makefile("rb") as stream:
            while length := stream.read(4):
                calls.put(marshal.loads(stream.read(int.from_bytes(length))))
    finally:
        os._exit(0)  # the parent is gone, and the main thread may be blocked in librdkafka


def main() -> None:
    """Execute calls in order until the parent closes the socket."""
    channel = socket.socket(fileno=0)
    calls: queue.SimpleQueue[Any] = queue.SimpleQueue()
    threading.Thread(target=_receive, args=(channel, calls), daemon=True).start()
    host = _Host(channel)
    while True:
        host.execute(*calls.get())


if __name__ == "__main__":
    main()
