"""Finds the voters behind `controller.quorum.bootstrap.servers`, which has their addresses but not their IDs.

A node needs all IDs before it starts. So a controller that is still looking for the others already reports its own.
"""

from __future__ import annotations

import asyncio
import itertools
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager

import grpc
import grpc.aio

from fencepost.base.addresses import host_and_port
from fencepost.base.ids import NodeId
from fencepost.cli.servers.kafka_image.listeners import RpcAddress
from fencepost.cli.show import say
from fencepost.lab.errors import LabError
from fencepost.lab.targets.local.rpc import open_lab_channel
from fencepost.rpc.watch_pb2 import IdentifyRequest, Identity, Member
from fencepost.rpc.watch_pb2_grpc import WatchStub
from fencepost.runtime.live.peers.identity import open_port
from fencepost.server.node.config import Voter

_POLL_S = 0.2
_POLLS_PER_MESSAGE = 50
_TIMEOUT_S = 2.0


async def find_voters(
    addresses: Sequence[tuple[str, int]], node_id: int, own: RpcAddress | None, key: str, token: str
) -> tuple[Voter, ...]:
    """Wait until the voters are known. `own` is this node's address if it is a controller. Raises LabError."""
    if own is None:
        return await _poll(addresses, key, token, accepts_starting=False)

    async def identify(_request: bytes, _context: object) -> bytes:
        return Identity(node=Member(node_id=node_id)).SerializeToString()

    method: grpc.RpcMethodHandler[bytes, bytes] = grpc.unary_unary_rpc_method_handler(identify)
    handler = grpc.method_handlers_generic_handler("fencepost.watch.Watch", {"Identify": method})
    async with serving(handler, own, key):
        return await _poll(addresses, key, token, accepts_starting=True)


@asynccontextmanager
async def serving(handler: grpc.GenericRpcHandler, own: RpcAddress, key: str) -> AsyncIterator[None]:
    """Serve calls at the address of a node that has not started yet. Raises LabError."""
    server = grpc.aio.server(handlers=[handler], options=[("grpc.so_reuseport", 0)])
    address = host_and_port(own.bind_host, own.port)
    try:
        open_port(server, address, key)
    except RuntimeError:
        raise LabError(f"Cannot listen on {address}.", "Give the controller listener a free, local address.") from None
    await server.start()
    try:
        yield
    finally:
        await server.stop(None)


async def _poll(
    addresses: Sequence[tuple[str, int]], key: str, token: str, *, accepts_starting: bool
) -> tuple[Voter, ...]:
    """A broker waits for a running controller, because its own list may have only some of them."""
    by_address: dict[tuple[str, int], Voter] = {}
    polls = itertools.count(1)
    while missing := [address for address in addresses if address not in by_address]:
        responses = await asyncio.gather(*(_identify(*address, key, token) for address in addresses))
        for address, response in zip(addresses, responses, strict=True):
            if response is None:
                continue
            voter = Voter(NodeId(response.node.node_id), *address)
            if response.node.is_controller:  # it has started, so it knows the others
                peers = [peer for peer in response.peers if peer.is_controller]
                return voter, *(Voter(NodeId(peer.node_id), peer.host, peer.rpc_port) for peer in peers)
            if accepts_starting:
                by_address[address] = voter
        if next(polls) % _POLLS_PER_MESSAGE == 0:
            say(f"Waiting for the controllers at {', '.join(host_and_port(*address) for address in missing)}.")
        await asyncio.sleep(_POLL_S)
    return tuple(by_address.values())


async def _identify(host: str, port: int, key: str, token: str) -> Identity | None:
    async with open_lab_channel(key, host, port, token) as channel:
        try:
            identity: Identity = await WatchStub(channel).Identify(IdentifyRequest(), timeout=_TIMEOUT_S)
        except grpc.aio.AioRpcError:
            return None
    return identity
