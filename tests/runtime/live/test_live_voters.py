"""Messages between voters arrive over real gRPC, even if the receiver starts listening later."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

import grpc.aio
import pytest

from fencepost.base.ids import NodeId
from fencepost.rpc.raft_pb2_grpc import add_RaftServicer_to_server
from fencepost.runtime.live.runtime import LiveRuntime
from fencepost.server.node.config import Voter
from fencepost.server.node.raft.peer import RaftPeer
from fencepost.server.node.raft.service import RaftService
from fencepost.server.raft import Message
from fencepost.server.raft.messages import RequestVoteReply
from reserved_ports import reserved_port

pytestmark = pytest.mark.live

SOON_S = 10.0
STALE_AFTER_MS = 20_000


@pytest.mark.thorough
def test_message_sent_before_voter_listens_is_delivered(tmp_path: Path) -> None:
    """In particular, it must not be consumed by the request stream of a call that has already failed."""
    terms = list(range(1, 21))

    async def main() -> list[int]:
        runtime = LiveRuntime("c1", tmp_path, names={NodeId(2): "c2"})
        voter = Voter(NodeId(2), "127.0.0.1", reserved_port())
        running = []
        for term in terms:
            peer = RaftPeer(
                runtime, NodeId(1), voter, cluster_id="c", stale_after_ms=STALE_AFTER_MS, request_timeout_ms=2000
            )
            running.append(asyncio.create_task(peer.run()))
            await asyncio.sleep(0.01)
            message = Message(NodeId(1), NodeId(2), term, RequestVoteReply(pre_vote=True, granted=True))
            asyncio.get_running_loop().call_later(term * 0.01, peer.send, message)
        await asyncio.sleep(0.3)
        received: list[int] = []
        has_received_all = asyncio.Event()

        def receive(message: Message) -> None:
            received.append(message.term)
            if set(received) >= set(terms):
                has_received_all.set()

        def register(server: grpc.aio.Server) -> None:
            add_RaftServicer_to_server(RaftService(receive, lambda _voter: None), server)

        server = await runtime.serve_rpc("127.0.0.1", voter.rpc_port, register)
        with suppress(TimeoutError):
            await asyncio.wait_for(has_received_all.wait(), SOON_S)
        for task in running:
            task.cancel()
        await asyncio.wait(running)
        await server.stop(None)
        return sorted(set(received))

    assert asyncio.run(main()) == terms


@pytest.mark.thorough
def test_messages_follow_a_voter_that_moves_while_its_old_address_still_listens(tmp_path: Path) -> None:
    async def main() -> None:
        runtime = LiveRuntime("c1", tmp_path, names={NodeId(2): "c2"})
        old, new = (Voter(NodeId(2), "127.0.0.1", reserved_port()) for _ in range(2))
        received: asyncio.Queue[Voter] = asyncio.Queue()

        async def serve(voter: Voter) -> Any:
            service = RaftService(lambda _message: received.put_nowait(voter), lambda _voter: None)
            return await runtime.serve_rpc(voter.host, voter.rpc_port, partial(add_RaftServicer_to_server, service))

        async def recipient(term: int) -> Voter:
            peer.send(Message(NodeId(1), NodeId(2), term, RequestVoteReply(pre_vote=True, granted=True)))
            return await asyncio.wait_for(received.get(), SOON_S)

        servers = [await serve(old), await serve(new)]
        peer = RaftPeer(runtime, NodeId(1), old, cluster_id="c", stale_after_ms=STALE_AFTER_MS, request_timeout_ms=2000)
        running = asyncio.create_task(peer.run())
        try:
            assert await recipient(1) == old
            peer.move(new)
            assert await recipient(2) == new
        finally:
            running.cancel()
            await asyncio.wait([running])
            for server in servers:
                await server.stop(None)

    asyncio.run(main())
