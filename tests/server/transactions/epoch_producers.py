"""A producer for transaction version 2 (KIP-890), which aiokafka lacks.

Each transaction writes to two partitions and commits an offset. The brokers add the partitions implicitly.
"""

from __future__ import annotations

import asyncio
import struct
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from datetime import timedelta
from typing import Any

from fencepost.base.errors import ErrorCode
from fencepost.lab.targets.sim import SimTarget
from fencepost.protocol.records import build_batch
from fencepost.protocol.wire import Fields, decode_response, encode_request

PRODUCE, METADATA, FIND_COORDINATOR, INIT_PRODUCER_ID, END_TXN, TXN_OFFSET_COMMIT = 0, 3, 10, 22, 26, 28
VERSIONS = {PRODUCE: 12, METADATA: 12, FIND_COORDINATOR: 4, INIT_PRODUCER_ID: 5, END_TXN: 5, TXN_OFFSET_COMMIT: 5}
PARTITIONS = 2
GROUP_KEY, TRANSACTION_KEY = 0, 1
TIMEOUT_S = 3.0

RETRIABLE = (
    ErrorCode.NOT_LEADER_OR_FOLLOWER,
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    ErrorCode.NOT_ENOUGH_REPLICAS,
    ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
    ErrorCode.REQUEST_TIMED_OUT,
    ErrorCode.COORDINATOR_NOT_AVAILABLE,
    ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
    ErrorCode.NOT_COORDINATOR,
    ErrorCode.CONCURRENT_TRANSACTIONS,
    ErrorCode.LEADER_NOT_AVAILABLE,
)
"""Errors after which the producer finds the leader or coordinator again and retries."""


class FatalError(Exception):
    """The producer received a non-retriable error."""


class EpochProducer:
    """A producer. `committed` and `aborted` are the numbers of the transactions whose EndTxn succeeded.

    With `caches_coordinator`, it keeps using a coordinator until a request fails, as the Java producer does, and
    prefers other brokers for Metadata requests.
    """

    def __init__(self, target: SimTarget, name: str, pause_s: float = 0.1, *, caches_coordinator: bool = False) -> None:
        self.name = name
        self.pause_s = pause_s
        self.committed: list[int] = []
        self.aborted: list[int] = []
        self.errors: list[str] = []
        """Fatal errors, and epochs that were not bumped."""
        self.is_over = False
        self.has_ended = False
        self._target = target
        self._identity = (-1, -1)
        self._caches_coordinator = caches_coordinator
        self._coordinators: dict[int, tuple[str, int]] = {}

    async def run(self) -> None:
        """Write transactions, aborting every third one, until `is_over` is set or a fatal error occurs."""
        try:
            await self._write()
        except FatalError as error:
            self.errors.append(str(error))
        self.has_ended = True

    async def _write(self) -> None:
        fields = {"transactional_id": self.name, "transaction_timeout": timedelta(seconds=60)}
        request = {**fields, "producer_id": -1, "producer_epoch": -1}
        response = await self._request(
            INIT_PRODUCER_ID, lambda: self._coordinator(TRANSACTION_KEY), request, _only_error
        )
        self._identity = (response.producer_id, response.producer_epoch)
        number = 0
        while not self.is_over:
            for partition in range(PARTITIONS):
                await self._produce(partition, f"{self.name}-{number}")
            await self._commit_offset(number)
            await self._end(number)
            number += 1
            await asyncio.sleep(self.pause_s)

    async def _produce(self, partition: int, value: str) -> None:
        producer_id, epoch = self._identity
        record = [(None, value.encode(), ())]
        wall_ms = self._target.now_us() // 1000
        identity = {"producer_id": producer_id, "producer_epoch": epoch, "base_sequence": 0}
        data = bytes(build_batch(record, timestamp_ms=wall_ms, transactional=True, **identity))
        parts = ({"index": partition, "records": data},)
        fields = {
            "transactional_id": self.name,
            "acks": -1,
            "timeout": timedelta(seconds=2),
            "topic_data": ({"name": "orders", "partition_data": parts},),
        }
        await self._request(PRODUCE, lambda: self._leader(partition), fields, _produce_error)

    async def _commit_offset(self, number: int) -> None:
        part = {
            "partition_index": 0,
            "committed_offset": number,
            "committed_leader_epoch": -1,
            "committed_metadata": "",
        }
        fields = {
            **self._producer_fields(),
            "group_id": self.name,
            "generation_id": -1,
            "member_id": "",
            "group_instance_id": None,
            "topics": ({"name": "orders", "partitions": (part,)},),
        }
        await self._request(TXN_OFFSET_COMMIT, lambda: self._coordinator(GROUP_KEY), fields, _commit_error)

    async def _end(self, number: int) -> None:
        is_commit = number % 3 != 2
        fields = {**self._producer_fields(), "committed": is_commit}
        response = await self._request(END_TXN, lambda: self._coordinator(TRANSACTION_KEY), fields, _only_error)
        (self.committed if is_commit else self.aborted).append(number)
        before, self._identity = self._identity, (response.producer_id, response.producer_epoch)
        if self._identity != (before[0], before[1] + 1):
            self.errors.append(f"{before} was followed by {self._identity}")

    def _producer_fields(self) -> Fields:
        producer_id, epoch = self._identity
        return {"transactional_id": self.name, "producer_id": producer_id, "producer_epoch": epoch}

    # --- requests ---------------------------------------------------------------------------------

    async def _request(
        self, api_key: int, find: Callable[[], Any], fields: Mapping[str, Any], error_of: Callable[[Any], Any]
    ) -> Any:
        """Send a request, retrying until it succeeds or fails with a fatal error."""
        while True:
            with suppress(OSError, TimeoutError, asyncio.IncompleteReadError):
                async with asyncio.timeout(TIMEOUT_S):
                    address = await find()
                    response = await _exchange(address, api_key, fields) if address else None
                if response is not None:
                    error = ErrorCode(error_of(response))
                    if error is ErrorCode.NONE:
                        return response
                    if error not in RETRIABLE:
                        raise FatalError(f"{self.name} got {error.name} from API {api_key}")
            self._coordinators.clear()
            await asyncio.sleep(0.05)

    async def _coordinator(self, key_type: int) -> tuple[str, int] | None:
        if key_type in self._coordinators:
            return self._coordinators[key_type]
        fields = {"key_type": key_type, "coordinator_keys": (self.name,)}
        response = await self._request_any_broker(FIND_COORDINATOR, fields)
        found = response.coordinators[0]
        if ErrorCode(found.error_code) is not ErrorCode.NONE:
            return None
        if self._caches_coordinator:
            self._coordinators[key_type] = (found.host, found.port)
        return (found.host, found.port)

    async def _leader(self, partition: int) -> tuple[str, int] | None:
        request = {"topics": ({"name": "orders", "topic_id": None},), "allow_auto_topic_creation": False}
        response = await self._request_any_broker(METADATA, request)
        nodes = {broker.node_id: (broker.host, broker.port) for broker in response.brokers}
        leaders = {part.partition_index: part.leader_id for part in response.topics[0].partitions}
        return nodes.get(leaders.get(partition, -1))

    async def _request_any_broker(self, api_key: int, fields: Fields) -> Any:
        """Try each broker in turn, with a timeout of one second."""
        found = [address.rpartition(":") for address in self._target.bootstrap.split(",")]
        for host, _, port in sorted(found, key=lambda each: (each[0], int(each[2])) in self._coordinators.values()):
            with suppress(OSError, TimeoutError, asyncio.IncompleteReadError):
                async with asyncio.timeout(1):
                    return await _exchange((host, int(port)), api_key, fields)
        raise TimeoutError


async def _exchange(address: tuple[str, int], api_key: int, fields: Mapping[str, Any]) -> Any:
    reader, writer = await asyncio.open_connection(*address)
    try:
        version = VERSIONS[api_key]
        frame = encode_request(api_key, version, 1, "epochs", fields)
        writer.write(struct.pack(">i", len(frame)) + frame)
        (size_bytes,) = struct.unpack(">i", await reader.readexactly(4))
        return decode_response(api_key, version, await reader.readexactly(size_bytes))
    finally:
        writer.close()


def _only_error(response: Any) -> Any:
    return response.error_code


def _produce_error(response: Any) -> Any:
    return response.responses[0].partition_responses[0].error_code


def _commit_error(response: Any) -> Any:
    return response.topics[0].partitions[0].error_code


def expected(producers: Sequence[EpochProducer]) -> list[str]:
    """Return the values that a read_committed consumer must find in each partition."""
    return sorted(f"{producer.name}-{number}" for producer in producers for number in producer.committed)
