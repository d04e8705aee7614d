"""The runtime of a live node: real channels, listeners, files and clocks."""

from __future__ import annotations

import asyncio
import os
import random
import re
import socket
import time
from collections.abc import Callable, Mapping
from pathlib import Path

import grpc.aio

from fencepost.base.addresses import (
    WILDCARD_HOSTS,
)
from fencepost.base.ids import NodeId, TopicId
from fencepost.base.ports import Clock, Disk, ListeningPort, Rng, Tracer
from fencepost.base.security.rpc_login import NO_LOGIN, RpcLogin
from fencepost.base.security.tls import TlsSettings
from fencepost.base.timer_phases import NEW_PROCESS
from fencepost.runtime.live.clients.acceptor import Acceptor
from fencepost.runtime.live.clients.listener import linked_factory
from fencepost.runtime.live.faults.hit_ledger import LedgerHitCounter
from fencepost.runtime.live.faults.lab_service import LabService
from fencepost.runtime.live.faults.link_table import LinkTable
from fencepost.runtime.live.files.disk import LiveDisk
from fencepost.runtime.live.peers.channel import open_channel
from fencepost.runtime.live.peers.server import ListeningServer, cannot_listen, start_server
from fencepost.runtime.live.port_conflicts import listening_addresses, reject_shared_port
from fencepost.runtime.live.tracing.trace_file import TRACE_FILE, TraceFile
from fencepost.runtime.live.tracing.watch_service import WatchService
from fencepost.runtime.node_rules import NodeFaults
from fencepost.server.ties import Ties


class LiveClock:
    """The system's monotonic and wall clocks."""

    def monotonic_ms(self) -> int:
        """Return the monotonic time in milliseconds."""
        return time.monotonic_ns() // 1_000_000

    def wall_ms(self) -> int:
        """Milliseconds since 1970."""
        return time.time_ns() // 1_000_000


class LiveRuntime:
    """The clock, disk and network of a node that runs in its own process.

    `names` maps peers to the names that link rules use. If the advertised `host` is not a local address, as in a
    container, the node listens on `bind_host`. With an `identity` file, it uses mutual TLS with nodes that share it.
    """

    rpc_error = grpc.aio.AioRpcError
    caches_lookups = True

    def __init__(
        self,
        name: str,
        directory: Path,
        *,
        names: Mapping[NodeId, str],
        trace: bool = False,
        host: str = "",
        bind_host: str | None = None,
        keeps_listener_hosts: bool = False,
        identity: str = "",
        login: RpcLogin = NO_LOGIN,
    ) -> None:
        self._files = LiveDisk(directory)
        self._files.discard_unsynced_note()
        self.watch = WatchService(name, self._peer_name, self._files.note_unsynced)
        self._trace_file = TraceFile(directory / TRACE_FILE, name) if trace else None
        if self._trace_file is not None:
            self.watch.tracer.add(self._trace_file.emit)
        self.rng: Rng = random.Random(os.urandom(16))
        self.phases = NEW_PROCESS
        self.ties = Ties(self.rng)
        hits = LedgerHitCounter()
        self.faults = NodeFaults(self.rng, hits)
        self.clock: Clock = self.faults.attach_clock(LiveClock())
        self.disk: Disk = self.faults.attach_disk(self._files)
        self.request_faults = self.faults.requests
        self.tracer: Tracer = self.watch.tracer
        self.links = LinkTable(name, self.rng, self.tracer, hits)
        self.links.disk_wait_s = self.faults.disk_wait_s
        self.links.clocks = self.watch.clocks
        capture = self.links.capture
        capture.tracer = self.watch.message_tracer
        capture.peer_name = self._peer_name
        capture.topic_name = self._topic_name
        self.request_faults.observer = capture
        self.request_faults.on_blocked = capture.on_blocked
        self._names = names
        self._identity = identity
        self._login = login
        self._bind_hosts = {host: bind_host} if bind_host else {}
        self._listener_hosts = {} if keeps_listener_hosts else self._bind_hosts

    def close(self) -> None:
        """Flush the trace and close the files."""
        if self._trace_file is not None:
            self._trace_file.flush()
        self._files.close()

    def _topic_name(self, topic_id: TopicId) -> str | None:
        return self.watch.node.image.topic_names.get(topic_id)

    def _peer_name(self, peer: NodeId) -> str:
        """Return a peer's name in link rules. A node with the default name of `fencepost node` assumes it of others."""
        prefix = "n" if re.fullmatch(r"n\d+", self.links.name) else "b"
        return self._names.get(peer, f"{prefix}{peer}")

    def channel(self, peer: NodeId, host: str, port: int) -> grpc.aio.Channel:
        """Open a channel to a peer. It connects on first use."""
        return open_channel(self.links, self._peer_name(peer), host, port, self._identity, token=self._login.token)

    async def serve_rpc(self, host: str, port: int, register: Callable[[grpc.aio.Server], None]) -> ListeningServer:
        """Listen for peers and the lab. Raises OSError, naming the address, when it is taken."""
        lab = LabService(self.links, self.faults, self._files.note_unsynced)
        bind_host = self._bind_hosts.get(host, host)
        return await start_server(
            self.links, lab, bind_host, port, register, watch=self.watch, identity=self._identity, login=self._login
        )

    async def listen(
        self, protocol_factory: Callable[[], asyncio.BaseProtocol], host: str, port: int, tls: TlsSettings | None
    ) -> ListeningPort:
        """Listen for Kafka clients. Raises OSError, naming the address, when it is taken; KafkaError for bad files."""
        bind_host = self._listener_hosts.get(host, host)
        loop = asyncio.get_running_loop()
        factory = linked_factory(self.links, protocol_factory)
        encryption = None
        if tls is not None:
            from fencepost.runtime.live.clients.tls import server_context

            encryption = server_context(tls, self.tracer)
        try:
            # Either wildcard means both IPv4 and IPv6, as it does in Java and for the RPC port.
            addresses = None if bind_host in ("", *WILDCARD_HOSTS) else await listening_addresses(bind_host)
            reject_shared_port(bind_host, port)
            async with await loop.create_server(factory, addresses, port, start_serving=False) as bound:
                sockets = [socket.socket(fileno=os.dup(listener.fileno())) for listener in bound.sockets]
            return Acceptor(sockets, factory, encryption)
        except OSError as error:
            raise cannot_listen(bind_host, port, error) from error
