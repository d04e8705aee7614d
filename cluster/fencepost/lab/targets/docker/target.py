"""The Docker backend: like the local one, except that a node can be detached from the cluster's network."""

from __future__ import annotations

import uuid
from typing import Any

from fencepost.lab.errors import LabError
from fencepost.lab.spec import ClusterSpec
from fencepost.lab.targets.docker.engine import IMAGE
from fencepost.lab.targets.docker.launcher import ContainerLauncher, Containers
from fencepost.lab.targets.local.clock_offset import EngineClock
from fencepost.lab.targets.local.target import LocalTarget


class DockerTarget(LocalTarget):
    """A cluster of containers. Without a `name`, their names get a random prefix. Options go to `LocalTarget`."""

    kind = "docker"
    start_s = 120.0  # each container imports the server, since there is no zygote

    def __init__(
        self,
        spec: ClusterSpec,
        *,
        engine: Any,
        image: str = IMAGE,
        name: str = "",
        containers: Containers | None = None,
        **options: Any,
    ) -> None:
        self._containers = containers or ContainerLauncher(engine, f"fencepost-{name or uuid.uuid4().hex[:8]}", image)
        self._disconnected: dict[str, None] = {}
        super().__init__(spec, name=name, launcher=self._containers, **options)
        self.tracing.subscription.engine_clock = EngineClock()

    async def disconnect(self, name: str) -> None:
        """Disconnect a node: its connections break, its name no longer resolves, and the lab cannot reach it."""
        self._processes.require_running(name)
        if name not in self._disconnected:
            await self._collector.collect(name)
            await self.tracing.drain(name)
            await self._containers.disconnect(name)
            self._disconnected[name] = None
            self.tracing.network_changed(name, is_connected=False)

    async def reconnect(self, name: str) -> None:
        """Reconnect a node. One that is down joins the network when it starts."""
        if name in self._disconnected:
            await self._containers.reconnect(name)
            del self._disconnected[name]
            if self.is_running(name):
                await self._refresh_address(name)
                self.tracing.network_changed(name, is_connected=True)
                await self._push_rules([name])  # it has missed the updates while it was disconnected

    def _is_awake(self, name: str) -> bool:
        return super()._is_awake(name) and name not in self._disconnected

    async def _spawn(self, name: str, *, with_cluster: bool = False) -> None:
        await super()._spawn(name, with_cluster=with_cluster)
        if name in self._disconnected:
            await self._containers.disconnect(name)  # a container starts on its network
            self.tracing.network_changed(name, is_connected=False)

    async def _crash(self, name: str, state: str) -> None:
        if name in self._disconnected:
            cause = f"{name} is disconnected, so it cannot report what it has synced."
            raise LabError(cause, "Heal that fault first, or kill the node.")
        await super()._crash(name, state)
