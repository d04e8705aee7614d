"""Sets up the instances of one program, owns their resources, and applies faults to them."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Container, Sequence
from contextlib import AsyncExitStack, suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import psutil

from fencepost.base.units import US_PER_SECOND
from fencepost.lab import Target
from fencepost.lab.errors import LabError
from fencepost.lab.faults.clients import ClientState
from fencepost.scenario.language.programs.program import DockerNetwork, Program
from fencepost.service.processes.commands import run_command
from fencepost.service.processes.masking import NO_MASK, Mask
from fencepost.service.processes.process import Instance
from fencepost.service.processes.proxy import Address
from fencepost.service.running.http_sink import HttpSink
from fencepost.service.running.killed_members import KilledMembers
from fencepost.service.running.surroundings import Surroundings

_QUERY_TIMEOUT_S = 60.0
_SETUP_TIMEOUT_S = 600.0
_CONNECT_TIMEOUT_S = 15.0
_CONNECT_RETRY_S = 0.2
_SETUP_MARK = "FENCEPOST_SETUP"
"""The processes that the set-up command starts inherit this variable, even if they detach."""


class Control:
    """Applies client faults to some instances of a program. With `killed_members`, a start first removes those."""

    def __init__(
        self,
        instances: Sequence[Instance],
        client_ids: Callable[[], Sequence[str]] = tuple,
        killed_members: KilledMembers | None = None,
        retired: Container[str] = (),
    ) -> None:
        self._retired = retired
        self._instances = instances
        self._client_ids = client_ids
        self._killed_members = killed_members

    @property
    def client_ids(self) -> Sequence[str]:
        """The Kafka client IDs that link and request faults match."""
        return self._client_ids()

    @property
    def state(self) -> ClientState:
        """The state of the most active instance."""
        return min((instance.state for instance in self._instances), key=("running", "paused", "down").index)

    async def start(self) -> None:
        """Start the instances that are down, unless they are retired."""
        if self._killed_members is not None:
            await self._killed_members.remove()
        await asyncio.gather(*(instance.start() for instance in self._instances if instance.name not in self._retired))

    async def stop(self) -> None:
        """Stop the instances gracefully."""
        await self._end(Instance.stop)

    async def kill(self) -> None:
        await self._end(Instance.kill)

    async def _end(self, signal: Callable[[Instance], Awaitable[None]]) -> None:
        if self._killed_members is not None:
            self._killed_members.on_signal()
        await asyncio.gather(*map(signal, self._instances))

    async def pause(self) -> None:
        await asyncio.gather(*map(Instance.pause, self._instances))

    async def resume(self) -> None:
        await asyncio.gather(*map(Instance.resume, self._instances))


class Deployment:
    """A program on one cluster."""

    def __init__(
        self,
        name: str,
        program: Program,
        target: Target,
        scratch: Path,
        logs: Path,
        *,
        network: DockerNetwork | None = None,
        mask: Mask = NO_MASK,
    ) -> None:
        self.name = name
        self.program = program
        self.surroundings = Surroundings(program, target.bootstrap, scratch, network, mask)
        self.client_ids: set[str] = set()
        self.instances = [
            Instance(
                instance_name,
                logs / f"{instance_name}.log",
                program.grace / US_PER_SECOND,
                partial(target.emit, name),
                mask,
            )
            for instance_name in program.instance_names(name)
        ]
        self.sinks = [HttpSink(*sink) for sink in program.verify.sinks.items()] if program.verify else []
        self._teardown: Sequence[str] | None = None

    async def set_up(self, registry_url: str, resources: AsyncExitStack) -> None:
        """Prepare everything that the program needs, until `resources` closes. Raises LabError."""
        await self.surroundings.open(registry_url, resources)
        for sink in self.sinks:
            resources.push_async_callback(sink.close)
            await sink.listen(self.surroundings.proxies[sink.name].upstreams[0])
        background = await resources.enter_async_context(AsyncExitStack())  # outlives the tear-down command
        self._teardown = self.program.teardown
        resources.push_async_callback(self._tear_down_after_error)
        if self.program.setup is not None:
            launch = self.surroundings.helper(self.program.setup)
            launch = replace(launch, environment={**launch.environment, _SETUP_MARK: str(self.surroundings.scratch)})
            done = await run_command(launch, _SETUP_TIMEOUT_S, keep_until=background)
            done.checked("The set-up command", "It must exit with 0. It may leave a server in the background.")
        for name in self.program.dependencies:
            await _wait_for_server(name, self.surroundings.proxies[name].upstreams[0])
        for instance in self.instances:
            resources.callback(instance.close)

    async def tear_down(self) -> None:
        """Run the tear-down command, unless it has run. Raises LabError."""
        command, self._teardown = self._teardown, None
        if command is not None:
            done = await run_command(self.surroundings.helper(command), _SETUP_TIMEOUT_S)
            done.checked("The tear-down command", "Correct it, and remove what it left behind.")

    async def _tear_down_after_error(self) -> None:
        try:
            await self.tear_down()
        except LabError as error:  # the error that ended the run is the one to raise
            logging.getLogger(__name__).warning("%s", error.cause)

    def launch(self) -> None:
        """Start every instance that no fault keeps down. Raises LabError."""
        for number, instance in enumerate(self.instances, start=1):
            instance.launch(*self.surroundings.launches(number))

    async def query(self, command: Sequence[str]) -> list[str]:
        """Run a command in the program's environment and return its lines. Raises LabError if it fails."""
        done = await run_command(self.surroundings.helper(command), _QUERY_TIMEOUT_S)
        remedy = "It must print one ID per line and exit with 0, also after the service has stopped."
        return done.checked("The results command", remedy).splitlines()

    def error(self, cause: str, remedy: str) -> LabError:
        """Return an error that ends with the program's log."""
        tail = self.instances[0].log_tail()
        log = "\n  | ".join(["The end of its log:", *tail]) if tail else "Its log is empty."
        return LabError(f"{cause} {log}", remedy)

    def processes(self) -> list[psutil.Process]:
        """Return the live processes of all instances."""
        return [process for instance in self.instances for process in instance.processes()]

    def is_computing(self) -> bool:
        """Whether a thread is running or waiting for a CPU, as opposed to sleeping."""
        for process in self.processes():
            with suppress(psutil.Error):
                threads = [psutil.Process(thread.id) for thread in process.threads()] if psutil.LINUX else [process]
                if any(thread.status() == psutil.STATUS_RUNNING for thread in threads):
                    return True
        return False

    def local_ports(self, status: str = psutil.CONN_ESTABLISHED) -> set[int]:
        """Return the local ports of the program's TCP sockets in one state."""
        return {connection.laddr.port for connection in self._sockets(status)}

    def setup_ports(self) -> set[int]:
        """Return the local ports of the connections of what the set-up command left running."""
        if self.program.setup is None:
            return set()
        began_s, mark = psutil.Process().create_time(), str(self.surroundings.scratch)
        started = []
        for process in psutil.process_iter():
            with suppress(psutil.Error):
                if process.create_time() >= began_s and process.environ().get(_SETUP_MARK) == mark:
                    started.append(process)
        return {socket.laddr.port for socket in self._sockets(psutil.CONN_ESTABLISHED, started)}

    def process_names(self) -> dict[int, str]:
        """Return the instance and the part that have each connection, by its local port."""
        return {
            socket.laddr.port: f"{instance.name if len(self.instances) > 1 else ''} {part}".strip()
            for instance in self.instances
            for part, processes in instance.parts().items()
            for socket in self._sockets(psutil.CONN_ESTABLISHED, processes)
        }

    def _sockets(self, status: str, processes: Sequence[psutil.Process] | None = None) -> list[Any]:
        connections: list[Any] = []
        for process in self.processes() if processes is None else processes:
            list_sockets = getattr(process, "net_connections", None) or process.connections  # renamed in psutil 6
            with suppress(psutil.Error):
                connections += [connection for connection in list_sockets("tcp") if connection.status == status]
        return connections

    def shared_resources(self) -> list[str]:
        """Return fixed ports and writable files, through which runs on different clusters would disturb each other."""
        resources = {
            f"port {port}" for port in self.local_ports(psutil.CONN_LISTEN) if port not in self.surroundings.ports
        }
        for process in self.processes():
            with suppress(psutil.Error):
                for file in process.open_files():
                    path = Path(file.path)
                    is_private = path.is_relative_to(self.surroundings.scratch) or path.name == str(process.pid)
                    if getattr(file, "mode", "r") in ("w", "r+") and not is_private:
                        resources.add(file.path)
        return sorted(resources)

    def other_servers(self) -> list[str]:
        """Return the servers to which the program is connected, apart from those that this run provides."""
        values = self.surroundings.values(1, is_proxied=True)
        provided = [*str(values["bootstrap"]).split(","), *(str(value) for value in values.values())]
        ports = {*self.surroundings.ports, *self.local_ports(), *self.local_ports(psutil.CONN_LISTEN)}
        for text in provided:
            with suppress(ValueError):  # other values are names and paths
                ports.add(int(text) if text.isdecimal() else Address.parse(text).port)
        peers = (
            Address(*connection.raddr) for connection in self._sockets(psutil.CONN_ESTABLISHED) if connection.raddr
        )
        return sorted({str(peer) for peer in peers if peer.port not in ports})


async def _wait_for_server(name: str, address: Address) -> None:
    reason = "no response"
    with suppress(TimeoutError):
        async with asyncio.timeout(_CONNECT_TIMEOUT_S):
            while True:
                try:
                    (await asyncio.open_connection(*address))[1].close()
                    return
                except OSError as error:
                    reason = error.strerror or str(error)
                await asyncio.sleep(_CONNECT_RETRY_S)
    remedy = "Start it before the test, or in the set-up command."
    raise LabError(f"The dependency {name} does not accept connections at {address}: {reason}.", remedy)
