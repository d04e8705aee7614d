"""The runtime of a live node: real channels, listeners, files and clocks."""

from __future__ import annotations

import asyncio
import os
import random
import socket
import time
from collections.abc import Callable, Mapping
from pathlib import Path

import grpc.aio

from fencepost.base.ids import NodeId
from fencepost.base.ports import Clock, Disk, ListeningPort, Rng, Tracer
from fencepost.base.security.tls import TlsSettings
from fencepost.runtime.live.acceptor import Acceptor
from fencepost.runtime.live.channel import open_channel
from fencepost.runtime.live.disk import LiveDisk
from fencepost.runtime.live.hit_ledger import LedgerHitCounter
from fencepost.runtime.live.lab_service import LabService
from fencepost.runtime.live.link_table import LinkTable
from fencepost.runtime.live.listener import linked_factory
from fencepost.runtime.live.port_conflicts import reject_shared_port
from fencepost.runtime.live.server import cannot_listen, start_server
from fencepost.runtime.live.trace_file import TRACE_FILE, TraceFile
from fencepost.runtime.live.watched_trace import WatchedTrace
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

    def __init__(
        self,
        name: str,
        directory: Path,
        *,
        names: Mapping[NodeId, str],
        trace: bool = False,
        is_watched: bool = False,
        host: str = "",
        bind_host: str | None = None,
        identity: str = "",
    ) -> None:
        self._files = LiveDisk(directory)
        path = directory / TRACE_FILE
        self._trace = TraceFile(path, name) if trace else WatchedTrace(path, name)
        self.watch(is_watched)
        self.rng: Rng = random.Random(os.urandom(16))
        self.ties = Ties(self.rng)
        hits = LedgerHitCounter()
        self.faults = NodeFaults(self.rng, hits)
        self.clock: Clock = self.faults.attach_clock(LiveClock())
        self.disk: Disk = self.faults.attach_disk(self._files)
        self.request_faults = self.faults.requests
        self.tracer: Tracer = self._trace
        self.links = LinkTable(name, self.rng, self.tracer, hits)
        self.links.disk_wait_s = self.faults.disk_wait_s
        self._names = names
        self._identity = identity
        self._bind_hosts = {host: bind_host} if bind_host else {}

    def close(self) -> None:
        """Flush the trace and close the files."""
        self._trace.flush()
        self._files.close()

    def watch(self, is_watched: bool) -> None:
        """Start or stop tracing for the web UI. Has no effect on a node that traces every event."""
        if isinstance(self._trace, TraceFile):
            return
        self._trace.close()
        if is_watched:
            self._trace.begin()

    def channel(self, peer: NodeId, host: str, port: int) -> grpc.aio.Channel:
        """Open a channel to a peer. It connects on first use."""
        return open_channel(self.links, self._names.get(peer, f"b{peer}"), host, port, self._identity)

    async def serve_rpc(self, host: str, port: int, register: Callable[[grpc.aio.Server], None]) -> grpc.aio.Server:
        """Listen for peers and the lab. Raises OSError, naming the address, when it is taken."""
        lab = LabService(self.links, self.faults, self._files.note_unsynced, self.watch)
        bind_host = self._bind_hosts.get(host, host)
        return await start_server(self.links, lab, bind_host, port, register, identity=self._identity)

    async def listen(
        self, protocol_factory: Callable[[], asyncio.BaseProtocol], host: str, port: int, tls: TlsSettings | None
    ) -> ListeningPort:
        """Listen for Kafka clients. Raises OSError, naming the address, when it is taken; KafkaError for bad files."""
        bind_host = self._bind_hosts.get(host, host)
        loop = asyncio.get_running_loop()
        factory = linked_factory(self.links, protocol_factory)
        encryption = None
        if tls is not None:
            from fencepost.runtime.live.tls import server_context

            encryption = server_context(tls, self.tracer)
        try:
            reject_shared_port(bind_host, port)
            async with await loop.create_server(factory, bind_host, port, start_serving=False) as bound:
                sockets = [socket.socket(fileno=os.dup(each.fileno())) for each in bound.sockets]
            return Acceptor(sockets, factory, encryption)
        except OSError as error:
            raise cannot_listen(bind_host, port, error) from error
