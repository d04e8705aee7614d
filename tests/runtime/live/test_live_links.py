"""Link rules hold messages between real gRPC peers, per direction and RPC, and cost nothing when there are none."""

from __future__ import annotations

import asyncio
import random
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from dataclasses import dataclass
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import grpc
import grpc.aio
import pytest

from fencepost.base.ids import NodeId
from fencepost.base.trace.messages import MessageLost
from fencepost.lab.targets.local.rpc import NodeCalls
from fencepost.lab.targets.node_layout import NodeAddress
from fencepost.rpc import controller_pb2, controller_pb2_grpc, replication_pb2, replication_pb2_grpc
from fencepost.runtime.links import LinkRule
from fencepost.runtime.live.faults.link_table import LinkTable
from fencepost.runtime.live.peers.channel import HeldCall
from fencepost.runtime.live.processes.event_loop import NodeLoop
from fencepost.runtime.live.runtime import LiveRuntime
from reserved_ports import reserved_port

pytestmark = pytest.mark.live

NAMES = {NodeId(1): "b1", NodeId(2): "b2"}
SOON_S = 5.0  # the timeout for expected events, generous because the machine may be busy
HELD_S = 0.15  # how long a held message must stay undelivered


class Echo(controller_pb2_grpc.ControllerServicer, replication_pb2_grpc.ReplicationServicer):
    """Echoes the number in each request."""

    async def BrokerHeartbeat(
        self, request: controller_pb2.BrokerHeartbeatRequest, _context: object
    ) -> controller_pb2.BrokerHeartbeatReply:
        return controller_pb2.BrokerHeartbeatReply(is_caught_up=True)

    async def FollowMetadata(self, request: Any, _context: object) -> AsyncIterator[controller_pb2.MetadataUpdate]:
        for number in range(3):
            yield controller_pb2.MetadataUpdate(high_watermark=request.next_offset + number)

    async def Fetch(self, _requests: object, context: Any) -> None:
        while (request := await context.read()) is not grpc.aio.EOF:
            await context.write(replication_pb2.FetchResponse(error_code=request.max_bytes))


@dataclass
class Pair:
    """Two connected nodes, with b1 as the client and b2 as the server."""

    caller: LiveRuntime
    server: LiveRuntime
    channel: grpc.aio.Channel
    port: int

    @property
    def controller(self) -> controller_pb2_grpc.ControllerAsyncStub:
        return controller_pb2_grpc.ControllerStub(self.channel)

    @property
    def replication(self) -> replication_pb2_grpc.ReplicationAsyncStub:
        return replication_pb2_grpc.ReplicationStub(self.channel)

    def rule(self, *rules: LinkRule) -> None:
        self.caller.links.replace(rules)
        self.server.links.replace(rules)


@asynccontextmanager
async def pair(directory: Path) -> AsyncIterator[Pair]:
    caller = LiveRuntime("b1", directory / "b1", names=NAMES)
    server = LiveRuntime("b2", directory / "b2", names=NAMES)

    def register(grpc_server: grpc.aio.Server) -> None:
        controller_pb2_grpc.add_ControllerServicer_to_server(Echo(), grpc_server)
        replication_pb2_grpc.add_ReplicationServicer_to_server(Echo(), grpc_server)

    port = reserved_port()
    listening = await server.serve_rpc("127.0.0.1", port, register)
    channel = caller.channel(NodeId(2), "127.0.0.1", port)
    try:
        yield Pair(caller, server, channel, port)
    finally:
        await channel.close()
        await listening.stop(None)


def with_pair(directory: Path, claim: Callable[[Pair], Awaitable[None]]) -> None:
    async def main() -> None:
        async with asyncio.timeout(30), pair(directory) as two:
            await claim(two)

    with asyncio.Runner(loop_factory=NodeLoop) as runner:
        runner.run(main())


async def heartbeat(two: Pair, deadline_s: float | None = None) -> controller_pb2.BrokerHeartbeatReply:
    return await two.controller.BrokerHeartbeat(controller_pb2.BrokerHeartbeatRequest(), timeout=deadline_s)


async def is_held(task: asyncio.Task[Any]) -> bool:
    done, _ = await asyncio.wait({task}, timeout=HELD_S)
    return not done


def test_call_without_rules_is_sent_at_once(tmp_path: Path) -> None:
    async def claim(two: Pair) -> None:
        call = two.controller.BrokerHeartbeat(controller_pb2.BrokerHeartbeatRequest())
        assert not isinstance(call, HeldCall), "it should not cost a task"
        assert (await call).is_caught_up

    with_pair(tmp_path, claim)


@pytest.mark.thorough
@pytest.mark.parametrize(("source", "target"), [("b1", "b2"), ("b2", "b1")], ids=["request", "reply"])
def test_cut_holds_messages_in_one_direction_until_healed(tmp_path: Path, source: str, target: str) -> None:
    async def claim(two: Pair) -> None:
        two.rule(LinkRule(source, target, cut=True))
        pending = asyncio.create_task(heartbeat(two))
        assert await is_held(pending)
        two.rule()
        assert (await asyncio.wait_for(pending, SOON_S)).is_caught_up

    with_pair(tmp_path, claim)


@pytest.mark.thorough
def test_held_call_fails_at_its_deadline(tmp_path: Path) -> None:
    async def claim(two: Pair) -> None:
        two.rule(LinkRule("b1", "b2", cut=True))
        with pytest.raises(grpc.aio.AioRpcError) as ended:
            await heartbeat(two, deadline_s=HELD_S)
        assert ended.value.code() == grpc.StatusCode.DEADLINE_EXCEEDED

    with_pair(tmp_path, claim)


@pytest.mark.thorough
@pytest.mark.parametrize("was_connected", [False, True])
def test_connecting_through_a_cut_times_out_before_the_calls_deadline(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, was_connected: bool
) -> None:
    monkeypatch.setattr("fencepost.runtime.live.peers.channel.CONNECT_MS", 1)

    async def claim(two: Pair) -> None:
        if was_connected:
            await heartbeat(two)
        two.rule(LinkRule("b1", "b2", cut=True))
        with pytest.raises(grpc.aio.AioRpcError) as ended:
            await heartbeat(two, deadline_s=HELD_S)
        expected = grpc.StatusCode.DEADLINE_EXCEEDED if was_connected else grpc.StatusCode.UNAVAILABLE
        assert ended.value.code() == expected
        two.rule()
        assert (await heartbeat(two)).is_caught_up

    with_pair(tmp_path, claim)


@pytest.mark.thorough
def test_a_held_call_can_be_cancelled(tmp_path: Path) -> None:
    async def claim(two: Pair) -> None:
        two.rule(LinkRule("b1", "b2", cut=True))
        pending = asyncio.create_task(heartbeat(two))
        assert await is_held(pending)
        pending.cancel()
        with pytest.raises(asyncio.CancelledError):
            await pending

    with_pair(tmp_path, claim)


@pytest.mark.thorough
def test_rule_for_one_rpc_does_not_affect_others(tmp_path: Path) -> None:
    async def claim(two: Pair) -> None:
        two.rule(LinkRule("b1", "b2", cut=True, apis=("Fetch",)))
        assert (await heartbeat(two, deadline_s=SOON_S)).is_caught_up
        stream = two.replication.Fetch()
        await stream.write(replication_pb2.FetchRequest(max_bytes=1))
        responded = asyncio.create_task(stream.read())
        assert await is_held(responded)
        two.rule()
        assert (await asyncio.wait_for(responded, SOON_S)).error_code == 1
        stream.cancel()

    with_pair(tmp_path, claim)


@pytest.mark.thorough
def test_a_slow_link_delays_and_latencies_add_up(tmp_path: Path) -> None:
    async def claim(two: Pair) -> None:
        await heartbeat(two)  # establish the connection first
        two.rule(
            LinkRule("b1", "b2", latency_ms=60),
            LinkRule("b1", "b2", latency_ms=60),
            LinkRule("b2", "b1", latency_ms=60),
        )
        began_s = time.monotonic()
        await heartbeat(two)
        assert time.monotonic() - began_s >= 0.18

    with_pair(tmp_path, claim)


@pytest.mark.thorough
def test_cut_delays_open_stream_in_order_without_blocking_writes(tmp_path: Path) -> None:
    async def claim(two: Pair) -> None:
        stream = two.replication.Fetch()
        await stream.write(replication_pb2.FetchRequest(max_bytes=1))
        assert (await stream.read()).error_code == 1
        two.rule(LinkRule("b1", "b2", cut=True))
        for number in (2, 3, 4):
            await asyncio.wait_for(stream.write(replication_pb2.FetchRequest(max_bytes=number)), SOON_S)
        responded = asyncio.create_task(stream.read())
        assert await is_held(responded)
        two.rule()
        await stream.write(replication_pb2.FetchRequest(max_bytes=5))
        replies = [
            await asyncio.wait_for(responded, SOON_S),
            *[await asyncio.wait_for(stream.read(), SOON_S) for _ in "345"],
        ]
        assert [reply.error_code for reply in replies] == [2, 3, 4, 5]
        await stream.done_writing()
        assert await asyncio.wait_for(stream.read(), SOON_S) is grpc.aio.EOF

    with_pair(tmp_path, claim)


@pytest.mark.thorough
def test_responses_on_an_open_stream_are_held_by_the_server(tmp_path: Path) -> None:
    async def claim(two: Pair) -> None:
        stream = two.replication.Fetch()
        await stream.write(replication_pb2.FetchRequest(max_bytes=1))
        assert (await stream.read()).error_code == 1
        two.server.links.replace([LinkRule("b2", "b1", cut=True)])
        await stream.write(replication_pb2.FetchRequest(max_bytes=2))
        responded = asyncio.create_task(stream.read())
        assert await is_held(responded)
        two.rule()
        assert (await asyncio.wait_for(responded, SOON_S)).error_code == 2
        stream.cancel()

    with_pair(tmp_path, claim)


def test_response_stream_applies_rules_and_ends_after_last_response(tmp_path: Path) -> None:
    async def claim(two: Pair) -> None:
        two.rule(LinkRule("b2", "b1", latency_ms=20), LinkRule("b1", "b2", latency_ms=1))
        call = two.controller.FollowMetadata(controller_pb2.FollowMetadataRequest(next_offset=7))
        assert [update.high_watermark async for update in call] == [7, 8, 9]
        two.rule()
        call = two.controller.FollowMetadata(controller_pb2.FollowMetadataRequest(next_offset=1))
        assert [update.high_watermark async for update in call] == [1, 2, 3]

    with_pair(tmp_path, claim)


@pytest.mark.thorough
def test_lossy_link_delays_but_delivers_every_message(tmp_path: Path) -> None:
    async def claim(two: Pair) -> None:
        two.rule(LinkRule("b1", "b2", drop_rate=0.3))
        replies = await asyncio.gather(*(heartbeat(two) for _ in range(20)))
        assert all(reply.is_caught_up for reply in replies)

    with_pair(tmp_path, claim)


@pytest.mark.thorough
def test_lab_reaches_an_isolated_node(tmp_path: Path) -> None:
    async def claim(two: Pair) -> None:
        two.rule(LinkRule("b1", "b2", cut=True), LinkRule("b2", "b1", cut=True))
        pending = asyncio.create_task(heartbeat(two))
        assert await is_held(pending)
        lab = NodeCalls({"b2": NodeAddress("127.0.0.1", two.port)}, {"b2": NodeId(2)})
        try:
            assert await lab.set_rules("b2", [LinkRule("b2", "b9", latency_ms=3, apis=("Fetch",))])
            assert two.server.links.verdict("b2", "b9", "Fetch").latency_ms == 3
            assert not two.server.links.verdict("b2", "b1", "Fetch").cut
        finally:
            await lab.close()
        two.caller.links.replace(())
        assert (await asyncio.wait_for(pending, SOON_S)).is_caught_up

    with_pair(tmp_path, claim)


def test_address_in_use_error_has_address_and_remedy(tmp_path: Path) -> None:
    async def claim(two: Pair) -> None:
        with pytest.raises(OSError, match=rf"127\.0\.0\.1:{two.port}, the address is in use: stop the process"):
            await two.caller.serve_rpc("127.0.0.1", two.port, lambda _server: None)
        with pytest.raises(OSError, match=rf"127\.0\.0\.1:{two.port}, the address is in use"):
            await two.caller.listen(asyncio.Protocol, "127.0.0.1", two.port, None)

    with_pair(tmp_path, claim)


def test_non_local_address_is_not_reported_as_in_use(tmp_path: Path) -> None:
    async def claim(two: Pair) -> None:
        elsewhere = "192.0.2.1"  # reserved for documentation, so never a local address
        with pytest.raises(OSError, match=r"192\.0\.2\.1:\d+: Cannot assign requested address"):
            await two.caller.serve_rpc(elsewhere, two.port, lambda _server: None)

    with_pair(tmp_path, claim)


def test_lost_message_is_traced_once() -> None:
    async def main() -> None:
        reported: list[object] = []
        table = LinkTable("b1", random.Random(1), SimpleNamespace(enabled=True, emit=reported.append))
        table.replace([LinkRule("b1", "b2", cut=True, apis=("Fetch",))])
        table.due_s("b1", "b2", "Fetch")
        table.due_s("b1", "b2", "Deliver")
        table.due_s("b2", "b1", "Fetch")
        assert reported == [MessageLost("b2", "Fetch", False)]

    asyncio.run(main())


def test_held_stream_can_be_read_and_cancelled(tmp_path: Path) -> None:
    async def claim(two: Pair) -> None:
        two.rule(LinkRule("b1", "b2", latency_ms=1))
        call = two.controller.FollowMetadata(controller_pb2.FollowMetadataRequest(next_offset=7))
        assert (await call.read()).high_watermark == 7
        call.cancel()
        two.rule(LinkRule("b1", "b2", held=True))
        call = two.controller.FollowMetadata(controller_pb2.FollowMetadataRequest())
        assert call.cancel()
        with pytest.raises(asyncio.CancelledError):
            await call.read()
        assert not call.cancel()

    with_pair(tmp_path, claim)


def test_rule_that_names_a_raft_message_discards_only_that_kind() -> None:
    table = LinkTable("c1", random.Random(0))
    table.replace([LinkRule("c1", "c2", drop_rate=1, apis=("RequestVote",), fault="f1")])
    assert table.singles_out("c1", "c2", "RequestVote")
    assert table.discards("c1", "c2", "RequestVote", None)
    assert not table.singles_out("c1", "c2", "AppendEntries")
    assert not table.discards("c1", "c3", "RequestVote", None)
    assert table.hits.faults["f1"].count == 1
