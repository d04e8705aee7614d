"""Run nodes as containers: one network per cluster, and a new container for each start of a node.

Each container mounts the cluster's directory at the same path as on the host. The lab and local clients use published
ports; other containers on the network use the node's name.
"""

from __future__ import annotations

import asyncio
import json
import os
import signal
import subprocess
import threading
import uuid
from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import replace
from http import HTTPStatus
from pathlib import Path
from typing import Any

from fencepost.base.security.listeners import Listener
from fencepost.lab.targets.docker.engine import CLUSTER_LABEL, engine_errors
from fencepost.runtime.live.processes.launch_spec import LOG_FILE, ORDER, LaunchSpec
from fencepost.runtime.live.processes.launcher import NodeExit, ZygoteGone
from fencepost.runtime.python_process import python_command, python_environment
from fencepost.server.node.config import NodeConfig
from fencepost.server.node.waiting.shared_future import result_of

NETWORK_PORT = 9092
RPC_PORT = 19092
HOST_PORT = 29092
"""The ports inside every container: for clients in the network, for RPCs, and for clients on the host."""

_LOG_END_S = 1.0
_SIGNALLED = 128  # a container that a signal ended exits with this plus the signal number


class Containers(ABC):
    """Watches, signals and disconnects node containers, whether or not Fencepost created them."""

    def __init__(self, engine: Any) -> None:
        self.engine = engine
        self.containers: dict[str, Any] = {}
        self._pids: dict[str, int] = {}
        self._ending: dict[str, asyncio.Future[NodeExit]] = {}
        self._watching: dict[str, threading.Thread] = {}
        self._left_networks: dict[str, dict[str, dict[str, Any]]] = {}
        self.on_exit: Callable[[NodeExit], None] = lambda _exit: None
        self.on_gone: Callable[[], None] = lambda: None

    @abstractmethod
    async def connect(self) -> None:
        """Prepare to start nodes."""

    @abstractmethod
    async def spawn(self, order: LaunchSpec) -> int:
        """Start a node and return its process id."""

    def pid(self, name: str) -> int | None:
        """Return the process ID of a running node on the engine's host."""
        return self._pids.get(name)

    def watch(self, name: str, log: Path) -> int:
        """Follow a running container's log and report its exit. Return its process ID."""
        loop = asyncio.get_running_loop()
        container = self.containers[name]
        pid = self._pids[name] = int(container.attrs["State"]["Pid"])
        ending = self._ending[name] = loop.create_future()

        def ended(status: int | None) -> None:
            is_current = self._pids.get(name) == pid  # not if a restart was noticed before this exit
            if is_current:
                del self._pids[name]
            if status is None:
                ending.set_exception(ZygoteGone())
                ending.exception()  # mark it as retrieved, in case it is never awaited
                self.on_gone()
                return
            end = NodeExit(name, pid, status if status < _SIGNALLED else _SIGNALLED - status, "")
            ending.set_result(end)
            if is_current:
                self.on_exit(end)

        def follow() -> None:
            status = _follow(container, log)
            with suppress(RuntimeError):  # the loop is closed, so the cluster has stopped
                loop.call_soon_threadsafe(ended, status)

        self._watching[name] = threading.Thread(target=follow, name=f"watch {name}", daemon=True)
        self._watching[name].start()
        return pid

    async def signal(self, name: str, number: int) -> None:
        """Send a signal to a node, if it is running. SIGSTOP and SIGCONT use the engine's pause and unpause."""
        if name in self._pids:
            with engine_errors(f"{name} could not be signalled"):
                await asyncio.to_thread(_signal, self.containers[name], number)

    async def ended(self, name: str) -> NodeExit:
        """Wait for a started node to exit."""
        return await result_of(self._ending[name])

    async def disconnect(self, name: str) -> None:
        """Disconnect a node from its networks."""
        with engine_errors(f"{name} could not be disconnected"):
            await asyncio.to_thread(self._disconnect, name)

    def _disconnect(self, name: str) -> None:
        container = self.containers[name]
        container.reload()
        left = self._left_networks.setdefault(name, {})  # a restarted container may have no network
        for network, endpoint in endpoints_of(container).items():
            self.engine.networks.get(network).disconnect(container)
            left[network] = endpoint

    async def reconnect(self, name: str) -> None:
        """Reconnect a node to its networks with its aliases and fixed addresses, by which other nodes reach it."""
        with engine_errors(f"{name} could not be connected"):
            await asyncio.to_thread(self._reconnect, name)

    def _reconnect(self, name: str) -> None:
        left = self._left_networks.get(name, {})
        for network, endpoint in list(left.items()):
            self.engine.networks.get(network).connect(self.containers[name], **endpoint)
            del left[network]

    async def close(self) -> None:
        """Close the connection to the engine."""
        self.engine.close()

    def last_words(self) -> str:
        """Return the error message for a stopped engine."""
        return "The Docker engine stopped."


class ContainerLauncher(Containers):
    """All containers of one cluster. The cluster's name is the network's name and the prefix of the containers'."""

    def __init__(self, engine: Any, cluster: str, image: str) -> None:
        super().__init__(engine)
        self.cluster = cluster
        self._labels = {CLUSTER_LABEL: uuid.uuid4().hex}  # another user may have a cluster of that name
        self._image = image
        self._reaper: subprocess.Popen[bytes] | None = None

    async def connect(self) -> None:
        """Create the network. Raises LabError."""
        await asyncio.to_thread(self._connect)

    def _connect(self) -> None:
        command = python_command("fencepost.lab.targets.docker.reaper", self._labels[CLUSTER_LABEL])
        self._reaper = subprocess.Popen(
            command,
            env=python_environment(),
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            start_new_session=True,
        )
        with engine_errors(f"The network {self.cluster} cannot be created"):
            self.engine.networks.create(self.cluster, driver="bridge", check_duplicate=True, labels=self._labels)

    async def spawn(self, order: LaunchSpec) -> int:
        """Start a node and return its process id. Raises LabError."""
        name = order.config.name
        assert name not in self._pids, f"{name} is already running"
        await asyncio.to_thread(self._run, order)
        return self.watch(name, Path(order.directory) / LOG_FILE)

    def _run(self, order: LaunchSpec) -> None:
        name, inside = order.config.name, container_launch_spec(order)
        Path(order.directory).mkdir(parents=True, exist_ok=True)  # or the engine would create it, owned by root
        with engine_errors(f"{name} could not start"):
            if name in self.containers:
                self.containers[name].remove(force=True, v=True)  # left from the previous start
            container = self.containers[name] = self.engine.containers.create(
                self._image,
                entrypoint=["python", "-m", "fencepost.runtime.live.standalone_node"],
                name=f"{self.cluster}-{name}",
                hostname=name,
                labels=self._labels,
                environment={ORDER: json.dumps(inside.to_json())},  # the spec may contain a key's password
                healthcheck={"test": ["NONE"]},  # the lab checks readiness itself
                init=True,  # as PID 1, a starting node would ignore SIGTERM until it installs a handler
                user=f"{os.getuid()}:{os.getgid()}",
                volumes=mounts(inside),
                ports=_published(order.config),
                network=self.cluster,
                networking_config={self.cluster: self.engine.api.create_endpoint_config(aliases=[name])},
            )
            container.start()
            container.reload()

    async def close(self) -> None:
        """Remove all containers and the network."""
        if self._reaper is not None:
            await asyncio.to_thread(self._reaper.communicate)  # closes its standard input and waits for it to exit
        for thread in self._watching.values():
            await asyncio.to_thread(thread.join)
        await super().close()


def container_launch_spec(order: LaunchSpec) -> LaunchSpec:
    """Adapt a launch spec to a container, where nodes use their names as hosts and all have the same ports."""
    config = order.config
    outside = tuple(
        replace(
            listener,
            host="",
            port=HOST_PORT + number,
            advertised_host=listener.advertised(config.host)[0],
            advertised_port=listener.advertised(config.host)[1],
        )
        for number, listener in enumerate(config.kafka_listeners)
    )
    inside = replace(
        config,
        host=config.name,
        rpc_port=RPC_PORT,
        properties={name: _absolute(name, value) for name, value in config.properties.items()},
        voters=tuple(replace(voter, host=order.names[voter.node_id], rpc_port=RPC_PORT) for voter in config.voters),
        listeners=(*outside, Listener("NETWORK", NETWORK_PORT, outside[0].protocol)) if outside else (),
    )
    return replace(order, config=inside, bind_host="0.0.0.0")


def _absolute(name: str, value: str) -> str:
    """Return a config's value, with a relative file path made absolute."""
    return str(Path(value).absolute()) if name.endswith(".location") and value else value


def mounts(order: LaunchSpec) -> Mapping[str, Mapping[str, str]]:
    """Return the bind mounts: the cluster's data and the files that its configs name, at their host paths."""
    data = str(Path(order.directory).parent)  # includes the shared certificates
    files = {
        path: {"bind": path, "mode": "ro"}
        for name, value in order.config.properties.items()
        if name.endswith((".location", ".url")) and Path(path := value.removeprefix("file://")).is_absolute()
    }
    return {**files, data: {"bind": data, "mode": "rw"}}


def _published(config: NodeConfig) -> Mapping[str, tuple[str, int]]:
    """Return the container ports to publish for clients and the lab on the host."""
    kafka = {
        f"{HOST_PORT + number}/tcp": (listener.host or config.host, listener.port)
        for number, listener in enumerate(config.kafka_listeners)
    }
    return {f"{RPC_PORT}/tcp": (config.host, config.rpc_port), **kafka}


def endpoints_of(container: Any) -> dict[str, dict[str, Any]]:
    """Return the options with which a container can join each of its networks again."""
    return {
        network: {
            "aliases": list(endpoint["Aliases"] or ()),
            "ipv4_address": (endpoint.get("IPAMConfig") or {}).get("IPv4Address"),
            "ipv6_address": (endpoint.get("IPAMConfig") or {}).get("IPv6Address"),
        }
        for network, endpoint in container.attrs["NetworkSettings"]["Networks"].items()
    }


def _follow(container: Any, log: Path) -> int | None:
    """Copy a container's output to its log, and return its exit code. Return None if the engine has stopped."""
    import docker
    import urllib3

    try:
        # Wait from the start: by the time that the output ends, a restart policy may have hidden the exit.
        copying = threading.Thread(target=_copy_log, args=(container, log), daemon=True)
        copying.start()
        status = int(container.wait()["StatusCode"])
        if status < _SIGNALLED:  # the last lines have the cause
            copying.join(_LOG_END_S)
        return status
    except docker.errors.NotFound:
        return _SIGNALLED + signal.SIGKILL  # the container was removed
    except (docker.errors.DockerException, urllib3.exceptions.HTTPError, OSError):
        return None


def _copy_log(container: Any, log: Path) -> None:
    import docker
    import urllib3

    with log.open("ab", buffering=0) as file:
        try:
            file.writelines(container.logs(stream=True, follow=True))
        except (docker.errors.DockerException, urllib3.exceptions.HTTPError, OSError) as error:
            file.write(f"(The container's output cannot be read: {error})\n".encode())


def _signal(container: Any, number: int) -> None:
    import docker

    match number:
        case signal.SIGSTOP:
            container.pause()
        case signal.SIGCONT:
            container.unpause()
        case _:
            # After any other signal than its own stop signal, a restart policy would start it again.
            stop_signal = container.attrs["Config"].get("StopSignal") if number == signal.SIGTERM else None
            try:
                container.kill(stop_signal or int(number))
            except docker.errors.APIError as error:
                if error.status_code != HTTPStatus.CONFLICT:  # the container has just exited
                    raise
