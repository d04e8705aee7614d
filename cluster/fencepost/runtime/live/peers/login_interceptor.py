"""Rejects gRPC calls without a valid bearer token. A stream is checked once, so its messages cost nothing more.

Some members of a cluster have no token that this node can verify: controllers without the brokers' credentials, and
brokers with other users. So a call that nodes need from each other is also served if another member accepts the same
token, or the lack of one. For records, that member must be a broker, which would serve its own to this caller anyway.

Traces, logs and faults need a token that this node can verify. A controller without the brokers' credentials lets the
brokers verify it.
"""

from __future__ import annotations

import asyncio
import hmac
import logging
from collections.abc import Awaitable, Callable, Collection
from functools import lru_cache
from pathlib import Path
from typing import Any

import grpc
import grpc.aio

from fencepost.base.addresses import host_and_port
from fencepost.base.limits import RPC_TOKEN_CHECKS_MAX
from fencepost.base.security.rpc_login import HASH_SEPARATOR, RpcLogin
from fencepost.rpc.watch_pb2 import IdentifyRequest, Identity, Member
from fencepost.rpc.watch_pb2_grpc import WatchStub
from fencepost.runtime.live.peers.identity import AUTHORIZATION, BEARER, open_link
from fencepost.server.node.waiting.shared_future import result_of

NO_DELEGATION = ("fencepost-no-delegation", "1")
"""With this header, a node decides without calling other members."""
AS_WATCHER = ("fencepost-watcher", "1")
"""With this header, a method that nodes also call needs the same token as traces and faults."""

_IDENTIFY = "/fencepost.watch.Watch/Identify"
_WATCHING = "/fencepost.watch.Watch/Trace"
"""It stands for all methods that only watchers call."""
_PUBLIC = ("/grpc.health.", "/grpc.reflection.")
_BETWEEN_BROKERS = ("/fencepost.replication.", "/fencepost.transactions.", "/fencepost.sharing.")
_TO_CONTROLLERS = ("/fencepost.raft.", "/fencepost.controller.")
_JOINING = ("/fencepost.controller.Controller/Handshake", "/fencepost.controller.Controller/FollowMetadata")
_HEARTBEAT = "/fencepost.controller.Controller/BrokerHeartbeat"
_FINDING_CONTROLLERS = (_IDENTIFY, "/fencepost.inspect.Inspect/Describe")

_OPTIONS = (("grpc.enable_http_proxy", 0), ("grpc.use_local_subchannel_pool", 1))
_TIMEOUT_S = 2.0
_RESULT_LIFETIME_S = 1.0
_REJECTED_BROKER = (
    "a broker without this node's credentials was rejected. If it is new, give it an inter-broker user or certificate "
    "that this node accepts"
)

_logger = logging.getLogger(__name__)


class LoginInterceptor(grpc.aio.ServerInterceptor):
    """Covers every method of a server. `own_identity` returns the node and the members that it knows."""

    def __init__(self, login: RpcLogin, own_identity: Callable[[], Identity]) -> None:
        self._password_hashes = [password_hash.encode() for password_hash in login.password_hashes]
        self._truststore = Path(login.truststore).read_bytes() if login.truststore else b""
        self._login = login
        self._own_identity = own_identity
        self._is_valid = lru_cache(RPC_TOKEN_CHECKS_MAX)(self._verify)
        self._delegated: dict[tuple[str, str], asyncio.Task[bool]] = {}
        self._reported_members: set[int] = set()
        self._has_reported_rejection = False
        self._brokers_have_logins = False
        self._watcher_tokens: set[str] = set()  # kept, so that faults can be healed while the brokers are down

    async def intercept_service(self, continuation: Callable[[Any], Awaitable[Any]], handler_call_details: Any) -> Any:
        """Return the method's handler, or one that rejects the call before it reads a request."""
        method, headers = handler_call_details.method, dict(handler_call_details.invocation_metadata)
        token = headers.get(AUTHORIZATION, "").removeprefix(BEARER)
        if method == _HEARTBEAT and token and not self._brokers_have_logins:
            self._brokers_have_logins = True
            self._watcher_tokens.clear()
        if await self._admits(method, token, headers):
            return await continuation(handler_call_details)
        if method in _JOINING and not self._has_reported_rejection:
            self._has_reported_rejection = True
            _logger.warning(_REJECTED_BROKER)
        return grpc.stream_stream_rpc_method_handler(_reject)

    async def _admits(self, method: str, token: str, headers: Collection[str]) -> bool:
        if method.startswith(_PUBLIC) or self._is_valid(token):
            return True
        if AS_WATCHER[0] in headers or not self._is_between_nodes(method):
            return self._login.follows_brokers and await self._brokers_admit_watcher(token)
        if self._login.admits_nodes:
            return True
        return NO_DELEGATION[0] not in headers and await self._delegate(method, token)

    def _is_between_nodes(self, method: str) -> bool:
        if method == _IDENTIFY or method.startswith((*_BETWEEN_BROKERS, *_TO_CONTROLLERS)):
            return True
        return method in _FINDING_CONTROLLERS and self._own_identity().node.is_controller

    async def _brokers_admit_watcher(self, token: str) -> bool:
        if token in self._watcher_tokens:
            return True
        if not await self._delegate(_WATCHING, token):
            return not self._brokers_have_logins
        if len(self._watcher_tokens) < RPC_TOKEN_CHECKS_MAX:
            self._watcher_tokens.add(token)
        return True

    def _verify(self, token: str) -> bool:
        if self._truststore:
            from fencepost.runtime.live.peers.certificate_token import is_trusted_token  # its imports are slow

            is_own = hmac.compare_digest(token.encode(errors="replace"), self._login.token.encode())  # even if expired
            return is_own or is_trusted_token(token, self._truststore)
        offered_hashes = [part.encode(errors="replace") for part in token.split(HASH_SEPARATOR)]
        return any(hmac.compare_digest(offered, own) for offered in offered_hashes for own in self._password_hashes)

    async def _delegate(self, method: str, token: str) -> bool:
        """Whether another member accepts the token. Calls share a recent result."""
        key = method, token
        if key not in self._delegated:
            if len(self._delegated) >= RPC_TOKEN_CHECKS_MAX:
                return False
            loop = asyncio.get_running_loop()
            check = self._delegated[key] = loop.create_task(self._any_member_accepts(method, token))
            check.add_done_callback(lambda _: loop.call_later(_RESULT_LIFETIME_S, self._delegated.pop, key))
        return await result_of(self._delegated[key])

    async def _any_member_accepts(self, method: str, token: str) -> bool:
        own = self._own_identity()
        # A controller that is still looking for the other voters has no cluster ID, and checks no token.
        cluster_ids = (own.cluster_id, "") if method == _IDENTIFY else (own.cluster_id,)
        header = AS_WATCHER if method == _WATCHING else NO_DELEGATION
        members = _deciding_members(own, method)
        calls = [asyncio.create_task(self._accepts(member, cluster_ids, token, header)) for member in members]
        try:
            for call in asyncio.as_completed(calls):
                if await call:
                    return True
            return False
        finally:
            for call in calls:
                call.cancel()

    async def _accepts(self, member: Member, cluster_ids: tuple[str, ...], token: str, header: tuple[str, str]) -> bool:
        async with open_link(host_and_port(member.host, member.rpc_port), "", _OPTIONS, token) as channel:
            try:
                peer = await WatchStub(channel).Identify(IdentifyRequest(), timeout=_TIMEOUT_S, metadata=(header,))
            except grpc.aio.AioRpcError as error:
                self._brokers_have_logins |= member.is_broker and error.code() == grpc.StatusCode.UNAUTHENTICATED
                return False
        is_member = peer.node.node_id == member.node_id and peer.cluster_id in cluster_ids
        if is_member and not token and header == NO_DELEGATION and member.node_id not in self._reported_members:
            self._reported_members.add(member.node_id)
            message = "node %d needs no login from other nodes. Until that changes, any caller can pose as it here"
            _logger.warning(message, member.node_id)
        return is_member


def _deciding_members(own: Identity, method: str) -> list[Member]:
    """Return the members whose acceptance of a token opens a method of this node."""
    if method == _WATCHING or method.startswith(_BETWEEN_BROKERS):
        return [peer for peer in own.peers if peer.is_broker]
    return list(own.peers) if own.node.is_controller else []


async def _reject(_requests: object, context: Any) -> None:
    await context.abort(grpc.StatusCode.UNAUTHENTICATED, "it requires the brokers' credentials")
