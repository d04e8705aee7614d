"""How this machine reaches a container's ports: directly, where they are published, or through a relay.

An engine in a virtual machine, such as Docker Desktop's, hides its containers' addresses. The relay is a helper in that
machine's own network. It joins none of the project's, so it takes no address there and does not hinder `compose down`.
"""

from __future__ import annotations

import asyncio
import logging
import re
import socket
import threading
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from typing import Any

import psutil

from fencepost.base.addresses import WILDCARD_HOSTS
from fencepost.base.security.listeners import Listener
from fencepost.lab import tunnel
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.targets.docker.engine import engine_errors
from fencepost.lab.targets.docker.launcher import endpoints_of
from fencepost.lab.targets.docker.project import ComposeNode
from fencepost.lab.targets.docker.script_container import ScriptContainer

LOOPBACK = "127.0.0.1"
_DOCKER_BRIDGE = re.compile("docker0|br-[0-9a-f]{12}")


def is_local(address: str, network_id: str) -> bool:
    """Whether a network's gateway is on this machine.

    All Docker engines use the same subnets. With one here and another in a virtual machine, the address can therefore
    belong to a bridge of the wrong engine.
    """
    bridges = {
        name
        for name, addresses in psutil.net_if_addrs().items()
        if _DOCKER_BRIDGE.fullmatch(name) and any(assigned.address == address for assigned in addresses)
    }
    if not address or (bridges and f"br-{network_id[:12]}" not in bridges):
        return False
    return _is_own_host(address)


def _is_loopback(bind_host: str) -> bool:
    """Whether a port with this host can be reached only from inside its container."""
    return bind_host in ("localhost", "::1") or bind_host.startswith("127.")


def is_one_address(bind_host: str) -> bool:
    """Whether a port with this host is open on only one of its container's addresses."""
    return bind_host not in ("", *WILDCARD_HOSTS)


def check_can_reconnect(node: ComposeNode) -> None:
    """Raise LabError if a node cannot leave its networks, or might not work once it is back."""
    if not has_own_network(node.container):
        raise LabError(f"{node.service} has no network of its own to leave.", "Use isolate.", USAGE)
    has_fixed_addresses = all(endpoint["ipv4_address"] for endpoint in endpoints_of(node.container).values())
    for host in (node.record.rpc_bind_host, *(listener.host for listener in node.record.listeners)):
        if is_one_address(host) and not _is_loopback(host) and not has_fixed_addresses:
            cause = f"{node.service} listens on the address of {host}, and may get another when it is reconnected."
            raise LabError(cause, "Use isolate, or let its listeners bind to 0.0.0.0.", USAGE)


def has_own_network(container: Any) -> bool:
    """Whether a container uses neither the host's network nor another container's."""
    return container.attrs["HostConfig"]["NetworkMode"].partition(":")[0] not in ("host", "container")


def _is_own_host(host: str) -> bool:
    try:
        socket.create_server((host, 0), family=socket.AF_INET6 if ":" in host else socket.AF_INET).close()
    except (OSError, UnicodeError):
        return False
    return True


def locate(engine: Any, container: Any) -> tuple[str, bool]:
    """Return a container's IP address, if it has one, and whether this machine has a route to it. It blocks."""
    container.reload()
    mode, _, owner = container.attrs["HostConfig"]["NetworkMode"].partition(":")
    if mode == "container":
        return locate(engine, engine.containers.get(owner))
    if mode == "host":
        return LOOPBACK, False  # the engine's host may not be this machine
    addresses = [
        (network[address], is_local(network[gateway], network["NetworkID"]))
        for address, gateway in (("IPAddress", "Gateway"), ("GlobalIPv6Address", "IPv6Gateway"))
        for network in container.attrs["NetworkSettings"]["Networks"].values()
        if network.get(address)
    ]
    return max(addresses, key=lambda address: address[1], default=("", False))


def client_listeners(brokers: Sequence[ComposeNode], protocol: str) -> tuple[list[Listener], bool]:
    """Return the listener of each broker that the lab's clients use, and whether all are published. It blocks.

    They have one name, because a broker directs clients to the listeners that are named like the one that they used.
    `protocol` is the one for which the lab has credentials.
    """
    by_name = [{listener.name: listener for listener in broker.record.listeners} for broker in brokers]
    shared = [[own[name] for own in by_name] for name in by_name[0] if all(name in own for own in by_name)]
    choices = [
        (listeners, all(map(_is_published, brokers, listeners)))
        for listeners in shared or [[broker.record.listeners[0] for broker in brokers]]
    ]
    return max(choices, key=lambda choice: (choice[0][0].protocol == protocol, choice[1]))


def _is_published(broker: ComposeNode, listener: Listener) -> bool:
    """Whether the advertised address leads from this machine to the listener."""
    host, port = listener.advertised(broker.record.host)
    settings = broker.container.attrs["HostConfig"]
    bindings = (settings["PortBindings"] or {}).get(f"{listener.port}/tcp") or ()
    is_forwarded = not _is_loopback(listener.host) and any(binding["HostPort"] == str(port) for binding in bindings)
    return (is_forwarded or settings["NetworkMode"] == "host") and _is_own_host(host)


class ContainerRelay:
    """Forwards local ports to containers. It starts with its first use, and again after it has exited.

    One that `is_inside` shares a container's network, and so reaches a port that is bound to only one of its addresses.
    """

    def __init__(self, engine: Any, *, is_inside: bool = False) -> None:
        self._is_inside = is_inside
        self._pid = 0
        self._engine = engine
        self._ports: dict[str, int] = {}
        self._lock = asyncio.Lock()
        self._tunnel: tunnel.Tunnel
        self._serving: asyncio.Task[None] | None = None

    async def forward(self, container: Any, host: str, port: int) -> tuple[str, int]:
        """Return the local address that leads to a container's. Raises LabError."""
        async with self._lock:
            if self._is_inside and self._pid != container.attrs["State"]["Pid"]:  # each start has a new network
                self._pid = container.attrs["State"]["Pid"]
                await self.close()
            if self._serving is None or self._serving.done():
                await self._start(container)
            if (destination := f"{host}:{port}") not in self._ports:
                self._ports[destination] = await self._tunnel.listen_here(LOOPBACK, 0, destination)
            return LOOPBACK, self._ports[destination]

    async def close(self) -> None:
        """End the relay, and reset its connections."""
        if self._serving is not None and self._serving.cancel():
            await asyncio.wait([self._serving])

    async def _start(self, container: Any) -> None:
        helper = await asyncio.to_thread(self._run_helper, container)
        reader, writing = asyncio.StreamReader(), ThreadPoolExecutor(1)
        # A failed write needs no handling of its own, because the helper's output ends too.
        self._tunnel = tunnel.Tunnel(reader, lambda frame: writing.submit(helper.write, frame), _no_destination)
        self._ports = {}
        arguments = helper, reader, asyncio.get_running_loop().call_soon_threadsafe
        threading.Thread(target=_copy_output, args=arguments, name="relay", daemon=True).start()

        async def serve() -> None:
            try:
                await self._tunnel.run()
                logging.getLogger(__name__).warning("%s", helper.exit_error().cause)
            finally:
                helper.end()

        self._serving = asyncio.create_task(serve())

    def _run_helper(self, container: Any) -> ScriptContainer:
        network = f"container:{container.id}" if self._is_inside else "host"
        with engine_errors("This machine has no route to the containers, and a relay could not start"):
            return ScriptContainer(
                self._engine, container, Path(tunnel.__file__).read_text(), LOOPBACK, network_mode=network
            )


def _copy_output(helper: ScriptContainer, reader: asyncio.StreamReader, call_soon: Callable[..., object]) -> None:
    with helper, suppress(RuntimeError):  # the loop is closed
        try:
            for content in helper.output:
                call_soon(reader.feed_data, content)
        finally:
            call_soon(reader.feed_eof)


def _no_destination(destination: str) -> tuple[str, int]:
    raise ConnectionRefusedError(f"The relay may not open connections, but requested {destination}")
