"""Captures the messages of a simulated run. They go to a temporary file, and only those that are drawn are decoded."""

from __future__ import annotations

import os
import weakref
import zlib
from collections.abc import Collection, Iterator
from tempfile import SpooledTemporaryFile
from typing import NamedTuple
from uuid import UUID

from msgspec import msgpack
from msgspec.structs import replace

from fencepost.analysis.sequence.conversation import Conversation
from fencepost.protocol.capture.decoding import created_topics, kafka_fields, rpc_fields
from fencepost.protocol.capture.message import CapturedMessage
from fencepost.protocol.capture.rpc_types import rpc_class
from fencepost.runtime.sim import Simulation
from fencepost.runtime.sim.capturing_pipe import PipeCapture, RawMessage
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.run.backends.launch import Listener, record_in_simulation, run_in_simulation

_BLOCK_BYTES = 256 * 1024
_OVERHEAD_BYTES = 200


class _StoredBlock(NamedTuple):
    first_us: int
    last_us: int
    position: int
    size_bytes: int


class MessageStore:
    """The messages of one run, in time order. Pass `attach` to `record_in_simulation` as `on_simulation`."""

    def __init__(self) -> None:
        self._file = SpooledTemporaryFile(_BLOCK_BYTES)  # noqa: SIM115 - it lives as long as the store
        weakref.finalize(self, self._file.close)
        self._blocks: list[_StoredBlock] = []
        self._tail: list[RawMessage] = []
        self._tail_bytes = 0
        self._topics: dict[UUID, str] = {}

    def attach(self, simulation: Simulation, on_message: Listener | None = None) -> None:
        """Capture a simulation that has not begun. It replaces `watch_messages`, whose subscriber is `on_message`."""
        simulation.network.make_lane = PipeCapture(self.add, on_message).lane

    def add(self, raw: RawMessage) -> None:
        """Append a message."""
        if raw.message.api == "FollowMetadata" and raw.message.is_response:
            self._topics |= created_topics(rpc_class("FollowMetadata", True).FromString(raw.data))
        self._tail.append(raw)
        self._tail_bytes += len(raw.data) + _OVERHEAD_BYTES
        if self._tail_bytes >= _BLOCK_BYTES:
            position = self._file.seek(0, os.SEEK_END)
            size_bytes = self._file.write(zlib.compress(msgpack.encode(self._tail), 1))
            self._blocks.append(_StoredBlock(self._tail[0].message.time_us, raw.message.time_us, position, size_bytes))
            self._tail, self._tail_bytes = [], 0

    def between(
        self, start_us: float, end_us: float, apis: Collection[str] = (), parties: Collection[str] = ()
    ) -> Iterator[CapturedMessage]:
        """Yield the messages of a period, with their fields."""
        for raw in self._read(start_us, end_us):
            message = raw.message
            is_wanted = start_us <= message.time_us <= end_us and (not apis or message.api in apis)
            if is_wanted and (not parties or message.involves(parties)):
                yield self._decoded(raw)

    def _read(self, start_us: float, end_us: float) -> Iterator[RawMessage]:
        for block in self._blocks:
            if block.last_us >= start_us and block.first_us <= end_us:
                self._file.seek(block.position)
                yield from msgpack.decode(zlib.decompress(self._file.read(block.size_bytes)), type=list[RawMessage])
        yield from self._tail

    def _decoded(self, raw: RawMessage) -> CapturedMessage:
        message, names = raw.message, self._topics.get
        if message.version is None:
            fields = rpc_fields(rpc_class(message.api, message.is_response).FromString(raw.data), names)
        else:
            fields = kafka_fields(raw.api_key, message.version, raw.data, names, is_response=message.is_response)
        return replace(message, fields=fields)


def capture_run(plan: Plan, seed: int, *, finds_harm: bool = False) -> Conversation:
    """Simulate a plan, and return its events and messages. Finding its harm takes memory for each record."""
    return capture_with_hash(plan, seed, finds_harm=finds_harm, is_hashing=False)[0]


def capture_with_hash(plan: Plan, seed: int, *, finds_harm: bool, is_hashing: bool = True) -> tuple[Conversation, str]:
    """Like `capture_run`, and also return the trace hash."""
    store = MessageStore()
    if not finds_harm:
        trace, trace_hash = record_in_simulation(plan, seed, store.attach, is_hashing=is_hashing)
        return Conversation(trace, store), trace_hash
    run = run_in_simulation(plan, seed, "", on_simulation=store.attach, is_hashing=is_hashing)
    return Conversation(run.trace, store, accounts=run.result.accounts), run.result.trace_hash or ""
