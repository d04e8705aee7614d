"""Implements `Runtime` with the simulated loop, network and disk."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from random import Random
from typing import cast

from fencepost.base.ids import NodeId
from fencepost.base.ports import Clock, Disk, Rng, Tracer
from fencepost.base.security.tls import TlsSettings
from fencepost.base.timer_phases import NEW_PROCESS
from fencepost.runtime.sim.loop import SimLoop
from fencepost.runtime.sim.machines import Process
from fencepost.runtime.sim.network import SimulatedNetwork
from fencepost.runtime.sim.patches import wall_time_s
from fencepost.runtime.sim.rpc_call import SimRpcError
from fencepost.runtime.sim.rpc_channel import SimChannel
from fencepost.runtime.sim.rpc_server import SimRpcServer
from fencepost.runtime.sim.tcp import listen
from fencepost.server.node import rpc_types
from fencepost.server.ties import Ties


class SimClock:
    """Virtual time as nodes read it."""

    def __init__(self, loop: SimLoop) -> None:
        self._loop = loop

    def monotonic_ms(self) -> int:
        """Milliseconds of the loop's clock."""
        return int(self._loop.now * 1000)

    def wall_ms(self) -> int:
        """Milliseconds since 1970; every run begins at the same moment."""
        return int(wall_time_s(self._loop) * 1000)


class SimRuntime:
    """The runtime of one simulated process. A restarted process gets a new one with the same disk."""

    rpc_error = cast("type[rpc_types.RpcError]", SimRpcError)
    caches_lookups = False

    def __init__(self, network: SimulatedNetwork, process: Process, tracer: Tracer, seed: int) -> None:
        self._network = network
        self._process = process
        self._seed = f"{seed}/node/{process.name}/{process.number}"
        self._channels_opened = 0
        faults = process.machine.faults
        self.clock: Clock = faults.attach_clock(SimClock(network.loop))
        self.disk: Disk = faults.attach_disk(process.machine.disk)
        self.request_faults = faults.requests
        self.rng: Rng = Random(self._seed)
        self.phases = NEW_PROCESS
        self.ties = Ties(Random(f"{self._seed}/ties"))
        self.tracer = tracer

    def channel(self, peer: NodeId, host: str, port: int) -> rpc_types.Channel:
        """Open a channel to a machine. Link rules match its host name."""
        self._channels_opened += 1
        rng = Random(f"{self._seed}/channel/{self._channels_opened}")
        return cast(rpc_types.Channel, SimChannel(self._network, self._process, host, port, rng))

    async def serve_rpc(self, host: str, port: int, register: Callable[[rpc_types.Server], None]) -> SimRpcServer:
        """Serve gRPC on a port of this machine. Raises OSError when it is taken."""
        server = SimRpcServer(self._network, self._process)
        register(cast(rpc_types.Server, server))
        server.listen(port)
        return server

    async def listen(
        self, protocol_factory: Callable[[], asyncio.BaseProtocol], host: str, port: int, tls: TlsSettings | None
    ) -> asyncio.AbstractServer:
        """Listen for byte streams on a port of this machine; nothing is encrypted. Raises OSError when it is taken."""
        return await listen(self._network, protocol_factory, port)
