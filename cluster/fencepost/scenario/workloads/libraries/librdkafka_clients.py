"""librdkafka clients for workloads: a model in the simulator, and elsewhere the real library in a child process."""

from __future__ import annotations

import asyncio
import marshal
import math
import socket
import subprocess
import sys
import time
from collections.abc import Iterable, Mapping
from dataclasses import replace
from itertools import count
from pathlib import Path
from typing import Any, NamedTuple

from fencepost.base.config.client_configs import Role
from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.client.errors import BEFORE_APPEND, ClientError, NamedError
from fencepost.lab import Target
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.targets.admin_client import ExternalCluster, client_security
from fencepost.lab.targets.interface import HasCertificates
from fencepost.lab.targets.producers import own_transactional_id
from fencepost.runtime.python_process import python_environment
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.language.keys.library_configs import model_refusal
from fencepost.scenario.language.keys.librdkafka_configs import PROPERTIES, names_for
from fencepost.scenario.workloads.libraries import RETRY_S, java_clients
from fencepost.scenario.workloads.libraries.librdkafka_model import ModelConsumer, ModelProducer

_SCRIPT = Path(__file__).with_name("librdkafka_process.py")
_RESET_OFFSETS = {"earliest": -2, "latest": -1, "error": -1000}
"""librdkafka's logical offsets: beginning, end and stored."""
_FENCED = ("_FENCED", "INVALID_PRODUCER_EPOCH", "PRODUCER_FENCED")
_NEVER_QUEUED = ("FATAL", "QUEUE_FULL", "UNKNOWN_PARTITION", "UNKNOWN_TOPIC")
_FIRST_METADATA_S = 0.2
_RECORDS_WITHOUT_GROUP = 500


class _DeliveryReport(NamedTuple):
    offset: int


class _RemoteRecord(NamedTuple):
    topic: str
    partition: int
    offset: int
    key: bytes | None
    value: bytes | None
    headers: list[tuple[str, bytes]]


def check_support(target: Target, name: str, client: Client) -> None:
    """Raise LabError if librdkafka cannot run on the backend or rejects the client's configs."""
    if target.kind == "sim":
        if refusal := model_refusal(client):  # not every simulation begins with `require_backend`
            raise LabError(f"{name}: {refusal[0]}.", refusal[1], USAGE)
        return
    # the safeguards for its topics and transactions cannot intercept librdkafka
    if isinstance(target, ExternalCluster):
        cause = f"{name}: librdkafka workloads cannot run on an external cluster."
        raise LabError(cause, "Use library: java.", USAGE)
    import confluent_kafka  # noqa: PLC0415  # slow to import, and most runs do not need it

    try:  # these clients have no address, so they connect to nothing
        if client.writes:
            confluent_kafka.Producer(_producer_config(client.as_producer))
        if client.read_topics:
            confluent_kafka.Consumer(_consumer_config(name, client.as_consumer)).close()
    except confluent_kafka.KafkaException as error:
        raise LabError(f"{name}: librdkafka: {error.args[0].str()}", "Correct the client's config.", USAGE) from None


def _stated(client: Client, role: Role) -> dict[str, Any]:
    names = [name for name in names_for(role).intersection(client.config) if PROPERTIES[name].support != "ignored"]
    return {"log_level": 0} | {name: PROPERTIES[name].normalized(client.config[name]) for name in names}


def _producer_config(client: Client) -> dict[str, Any]:
    config = {"acks": str(client.acks), **_stated(client, "producer")}
    if client.transactional_id is not None:
        config["transactional.id"] = client.transactional_id
    return config


def _consumer_config(name: str, client: Client) -> dict[str, Any]:
    return _stated(client, "consumer") | {
        "group.id": client.group or name,  # required even for a consumer that never joins or commits
        "auto.offset.reset": client.offset_reset.replace("none", "error"),
        "enable.auto.commit": client.commits_automatically,
    }


def _error_of(number: int, name: str) -> ClientError:
    """Return the error for a code of librdkafka, as the model names it. Its own codes are negative."""
    if name in _FENCED:
        return NamedError.of(ErrorCode.PRODUCER_FENCED)
    return NamedError.of(ErrorCode(number)) if number >= -1 else NamedError(name.lstrip("_"))


class RemoteClient:
    """The parent's end of a client process."""

    def __init__(self, target: Target, name: str, role: str, config: dict[str, Any]) -> None:
        security = client_security(target, name, "SCRAM-SHA-256")
        config |= {"bootstrap.servers": target.bootstrap, "client.id": name, "security.protocol": security.protocol}
        if "transactional.id" in config:
            config["transactional.id"] = own_transactional_id(target, config["transactional.id"])
        if security.mechanism:
            config["sasl.mechanism"] = security.mechanism
            config |= {"sasl.username": security.user, "sasl.password": security.password}
        if security.tls and isinstance(target, HasCertificates):
            config["ssl.ca.location"] = target.authority
        self._role, self._config = role, config
        self._ids = count()
        self._pending: dict[int, tuple[str, asyncio.Future[Any]]] = {}
        self._writer: asyncio.StreamWriter | None = None
        self._socket, theirs = socket.socketpair()
        with theirs:
            command = [sys.executable, str(_SCRIPT)]
            self.process = subprocess.Popen(
                command, env=python_environment(), stdin=theirs.fileno(), start_new_session=True
            )

    async def start(self) -> None:
        """Create the client. It connects in the background."""
        if self._writer is None:
            reader, self._writer = await asyncio.open_connection(sock=self._socket)
            self._receiving = asyncio.create_task(self._receive(reader))
            await self._call("create", self._role, self._config)

    def kill(self) -> None:
        """End the process immediately."""
        self.process.kill()
        self.process.wait()
        (self._writer or self._socket).close()

    def _call(self, method: str, *arguments: Any) -> asyncio.Future[Any]:
        assert self._writer is not None, "start the client first"
        if self._receiving.done():
            raise self._exit_error()
        call, future = next(self._ids), asyncio.get_running_loop().create_future()
        self._pending[call] = method, future
        message = marshal.dumps((call, method, arguments))
        self._writer.write(len(message).to_bytes(4) + message)
        return future

    async def _receive(self, reader: asyncio.StreamReader) -> None:
        try:
            while True:
                length = int.from_bytes(await reader.readexactly(4))
                self._complete(*marshal.loads(await reader.readexactly(length)))
        except (asyncio.IncompleteReadError, ConnectionError):
            for _, future in self._pending.values():
                if not future.done():
                    future.set_exception(self._exit_error())

    def _complete(self, call: int, error: tuple[int, str] | None, result: Any) -> None:
        method, future = self._pending.pop(call)
        if future.cancelled():
            return
        if error is not None:
            future.set_exception(self._error(*error))
        elif method == "produce":
            future.set_result(_DeliveryReport(-1 if result is None else max(result, -1)))
        else:
            future.set_result(result)

    def _error(self, number: int, name: str) -> ClientError:
        return _error_of(number, name)

    def _exit_error(self) -> LabError:
        return LabError(f"The librdkafka process of {self._config['client.id']} exited.", "See its error output above.")


class RemoteProducer(RemoteClient):
    """Stands in for AIOKafkaProducer."""

    def __init__(self, target: Target, name: str, client: Client) -> None:
        super().__init__(target, name, "producer", _producer_config(client))
        self._settings = client.librdkafka
        self._partitions: list[int] = []
        self._lookup: asyncio.Future[list[int]] | None = None
        self._next_lookup_s = 0.0

    async def start(self) -> None:
        """Create the producer and, if it is transactional, fence its predecessors."""
        await super().start()
        if "transactional.id" in self._config:
            await self._call("forward", "init_transactions", 5.0)

    async def stop(self) -> None:
        """End the process. Call `flush` first to deliver the queued records."""
        self.kill()

    async def flush(self) -> None:
        """Wait for every delivery report."""
        if reports := [future for method, future in self._pending.values() if method == "produce"]:
            await asyncio.wait(reports)

    async def partitions_for(self, topic: str) -> list[int]:
        """Return the partitions of the producer's topic, or none while they are unknown.

        Asking for them sends a request, so this asks only as often as librdkafka itself would.
        """
        is_first = not self._next_lookup_s
        if self._lookup is None and time.monotonic() >= self._next_lookup_s:
            interval_s = self._settings.number("topic.metadata.refresh.interval.ms") / 1000
            self._next_lookup_s = time.monotonic() + interval_s if interval_s > 0 else math.inf
            self._lookup = self._call("partitions_later", topic)
            self._lookup.add_done_callback(self._on_partitions)
            if is_first:
                await asyncio.wait([self._lookup], timeout=_FIRST_METADATA_S)
        return self._partitions

    def _on_partitions(self, lookup: asyncio.Future[list[int]]) -> None:
        self._lookup = None
        if lookup.exception() is None:
            self._partitions = lookup.result()
        elif not self._partitions:
            self._next_lookup_s = time.monotonic() + RETRY_S

    def _error(self, number: int, name: str) -> ClientError:
        error, settings = _error_of(number, name), self._settings
        was_sent_once = not settings.number("retries")
        error.is_never_stored = error.name in _NEVER_QUEUED or (was_sent_once and error.code in BEFORE_APPEND)
        if error.name == "MSG_TIMED_OUT":
            is_derived = settings.is_transactional and not settings.is_stated("message.timeout.ms")
            error.due_to(settings.limit("transaction.timeout.ms" if is_derived else "message.timeout.ms"))
        elif error.name == "QUEUE_FULL":
            records = sum(method == "produce" for method, _ in self._pending.values())
            has_most_records = 0 < settings.number("queue.buffering.max.messages") <= records
            error.due_to(settings.limit(f"queue.buffering.max.{'messages' if has_most_records else 'kbytes'}"))
        return error

    async def send(self, topic: str, timestamp_ms: int = 0, **record: Any) -> asyncio.Future[Any]:
        """Queue a record and return the future of its delivery report."""
        return self._call("produce", {"topic": topic, "timestamp": timestamp_ms, **record})

    async def begin_transaction(self) -> None:
        await self._call("forward", "begin_transaction")

    async def commit_transaction(self) -> None:
        await self._call("forward", "commit_transaction")

    async def abort_transaction(self) -> None:
        await self._call("forward", "abort_transaction")

    async def send_offsets_to_transaction(self, offsets: Mapping[TopicPartition, int], group: str) -> None:
        """Commit a group's offsets as part of the open transaction."""
        await self._call("send_offsets", {tuple(partition): offset for partition, offset in offsets.items()}, group)


class RemoteConsumer(RemoteClient):
    """Stands in for AIOKafkaConsumer. Methods that are synchronous there take effect with the next poll."""

    def __init__(self, target: Target, name: str, client: Client) -> None:
        super().__init__(target, name, "consumer", _consumer_config(name, client))
        self._has_group = client.group is not None
        self._records_max = 1 if self._has_group else _RECORDS_WITHOUT_GROUP
        self._deferred: list[tuple[Any, ...]] = []
        self._assignment: set[TopicPartition] = set()
        self._polled: dict[tuple[str, int], int] = {}
        self._listener: Any = None

    async def stop(self) -> None:
        """Leave the group and end the process."""
        try:
            if self._writer is not None:
                await self._call("forward", "close")
        finally:
            self.kill()

    def subscribe(self, topics: list[str], listener: Any) -> None:
        """Join the group."""
        self._listener = listener
        self._deferred.append(("subscribe", topics))

    def assign(self, partitions: Iterable[TopicPartition]) -> None:
        """Read partitions without joining a group."""
        self._assignment = set(partitions)
        offset = _RESET_OFFSETS["error" if self._has_group else self._config["auto.offset.reset"]]
        self._deferred.append(("assign", {tuple(partition): offset for partition in self._assignment}))

    def suspend_work(self) -> None:
        """Take part in the group, but fetch nothing. librdkafka commits only what it has delivered."""
        self._deferred.append(("suspend_work",))

    def resume_work(self) -> None:
        """Fetch from the next poll on."""
        self._deferred.append(("resume_work",))

    def assignment(self) -> set[TopicPartition]:
        """Return the partitions that the consumer owned at its last poll."""
        return self._assignment

    def seek(self, partition: TopicPartition, offset: int) -> None:
        """Seek to an offset."""
        self._deferred.append(("seek", tuple(partition), offset))

    async def partitions_for(self, topic: str) -> list[int]:
        """Return the partitions of a topic."""
        return list(await self._call("partitions", topic))

    async def seek_to_committed(self) -> dict[TopicPartition, int | None]:
        """Return the committed offsets, at which a newly assigned consumer starts."""
        offsets = {partition: await self._call("committed", tuple(partition)) for partition in self._assignment}
        return {partition: offset if offset >= 0 else None for partition, offset in offsets.items()}

    async def getmany(
        self, timeout_ms: int, max_records: int | None = None
    ) -> dict[TopicPartition, list[_RemoteRecord]]:
        """Run the deferred calls, then poll for records and report any new assignment."""
        while self._deferred:
            await self._call(*self._deferred.pop(0))
        assignment, rows = await self._call("poll", timeout_ms / 1000, max_records or self._records_max)
        if assignment is not None:
            self._assignment = {TopicPartition(*partition) for partition in assignment}
            self._polled.clear()
            self._listener.on_assigned(self._assignment)
        polled: dict[TopicPartition, list[_RemoteRecord]] = {}
        for record in map(_RemoteRecord._make, rows):
            polled.setdefault(TopicPartition(record.topic, record.partition), []).append(record)
            self._polled[record.topic, record.partition] = record.offset + 1
        return polled

    async def commit(self) -> None:
        """Commit the offsets after the polled records."""
        offsets, self._polled = self._polled, {}
        try:
            await self._call("commit", offsets)
        except ClientError:
            self._polled = offsets  # the next commit includes them
            raise

    def store_offset(self) -> None:
        """Let the next automatic commit include the records that were polled."""
        offsets, self._polled = self._polled, {}
        self._call("store", offsets).add_done_callback(lambda stored: stored.exception())  # a poll reports an exit

    async def end_offsets(self, partitions: Iterable[TopicPartition]) -> dict[TopicPartition, int]:
        """Return the offset up to which each partition can be read."""
        return {partition: (await self._call("watermarks", tuple(partition)))[1] for partition in partitions}

    async def position(self, partition: TopicPartition) -> int:
        """Return the next offset to read. librdkafka reports none until it has returned a record."""
        offset: int = await self._call("position", tuple(partition))
        if offset < 0 and self._has_group:
            offset = await self._call("committed", tuple(partition))
        if offset < 0:
            start, end = await self._call("watermarks", tuple(partition))
            offset = end if self._config["auto.offset.reset"] == "latest" else start
        return offset


def _producer(target: Target, name: str, client: Client) -> ModelProducer | RemoteProducer:
    return (ModelProducer if target.kind == "sim" else RemoteProducer)(target, name, client)


def _consumer(target: Target, name: str, client: Client) -> ModelConsumer | RemoteConsumer:
    return (ModelConsumer if target.kind == "sim" else RemoteConsumer)(target, name, client)


LIBRARY = replace(
    java_clients.LIBRARY, check=check_support, producer=_producer, consumer=_consumer, error_for=NamedError.of
)
