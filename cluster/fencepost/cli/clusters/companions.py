"""What `fencepost up` adds to its nodes before it is ready: a file's topics, a schema registry, sample clients."""

from __future__ import annotations

import asyncio
import errno
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from fencepost.cli.clusters.sample_service import SampleService
from fencepost.cli.show import say
from fencepost.lab.errors import LabError
from fencepost.lab.home import name_flag
from fencepost.lab.output_files import require_replaceable, write_with_receipt
from fencepost.runtime.live.processes.health_port import HEALTHY, serving_health

if TYPE_CHECKING:
    from fencepost.cli.clusters.settings import ClusterSettings
    from fencepost.cli.clusters.up_spec import ChosenCluster
    from fencepost.lab.supervisor.server import Supervisor

REGISTRY_PORT = 8081


@dataclass(frozen=True, slots=True)
class Registry:
    """Where a cluster's schema registry listens, and its file. If the port is taken, it uses a free one."""

    host: str
    port: int
    file: Path


class Health:
    """Responds to health checks at the port in the cluster's ready file."""

    def __init__(self, ready_file: Path) -> None:
        require_replaceable(ready_file)
        self._ready_file = ready_file
        self._port = 0

    async def start(self, supervisor: Supervisor) -> None:
        """Listen until the cluster stops."""

        async def status() -> str:
            observation = await supervisor.target.observe()
            is_serving = any(observation.is_fenced(broker) is False for broker in observation.brokers)
            remedy = f"Try `fencepost heal all{name_flag(supervisor.name)}`."
            return HEALTHY if is_serving else f"No broker is running and unfenced. {remedy}"

        self._port = await supervisor.companions.enter_async_context(serving_health(status))

    def announce(self) -> None:
        """Create the ready file."""
        write_with_receipt(self._ready_file, f"{self._port}\n")


@dataclass(slots=True)
class Companions:
    """`to_apply` is applied before the cluster is ready, and `changes` then reports that.

    `options` are all options of this `up`, and `given` the explicit ones. `settings` follow what later ones apply.
    """

    data: Path
    settings: ClusterSettings
    options: Mapping[str, Any]
    given: Mapping[str, Any]
    to_apply: ChosenCluster | None
    registry: Registry
    has_samples: bool
    health: Health | None = None
    changes: Mapping[str, Any] | None = None
    sample_topic: str = ""
    _applying: set[asyncio.Task[dict[str, Any]]] = field(default_factory=set)
    _turn: asyncio.Lock = field(default_factory=asyncio.Lock)

    def add_to(self, supervisor: Supervisor) -> None:
        """Make a supervisor start these, and accept the commands for sample clients and for a later `up`."""
        samples = SampleService(supervisor)
        supervisor.stated_messages = self.settings.applied.messages
        supervisor.commands["apply"] = partial(self._apply_later, supervisor)
        supervisor.commands["reset"] = partial(self._reset, supervisor)
        supervisor.companions.push_async_callback(self._stop_applying)
        if self.to_apply is not None:
            supervisor.before_ready.append(partial(self._apply_at_start, supervisor, self.to_apply))
        if self.settings.schema_registry:
            supervisor.before_ready.append(partial(self.start_registry, supervisor))
        if self.has_samples:
            supervisor.before_ready.append(partial(self._start_samples, samples))
        if self.health is not None:
            supervisor.before_ready.append(partial(self.health.start, supervisor))

    async def start_registry(self, supervisor: Supervisor) -> None:
        """Start the schema registry, unless it runs. Raises LabError."""
        if not supervisor.schema_registry:
            await _start_registry(supervisor, self.registry)

    async def _start_samples(self, samples: SampleService) -> None:
        producer, *_ = await samples.start({})
        self.sample_topic = producer["topic"]

    async def _apply_at_start(self, supervisor: Supervisor, chosen: ChosenCluster) -> None:
        from fencepost.cli.clusters.applying import apply_chosen

        try:
            self.changes = await apply_chosen(supervisor, self, chosen)
        except LabError:
            await supervisor.target.stop_all()  # a rejected file must not cost the stored cluster a clean shutdown
            raise

    async def _reset(self, supervisor: Supervisor, _request: dict[str, Any]) -> dict[str, Any]:
        """Repeat the command that started the cluster, with `--reset`."""
        return await self._apply_later(supervisor, {"options": {**self.given, "reset": True, "adopt": False}})

    async def _apply_later(self, supervisor: Supervisor, request: dict[str, Any]) -> dict[str, Any]:
        from fencepost.cli.clusters.applying import apply_to_running

        await supervisor.ready.wait()
        async with self._turn:
            task = asyncio.create_task(apply_to_running(supervisor, self, request["options"]))
            self._applying.add(task)
            task.add_done_callback(self._applying.discard)
            changes = await task
        if request["options"].get("sample") and not request["options"].get("dry_run"):
            await supervisor.execute("sample-start")
        given = supervisor.target.access.client_properties()
        access = {"client_properties": given} if given else {}
        return {
            **await supervisor.execute("ps", with_http=self.options["http"] is not None),
            **access,
            "changes": changes,
        }

    async def _stop_applying(self) -> None:
        """Otherwise, a topic whose producer ends with the cluster would count as filled."""
        for task in self._applying:
            task.cancel()
        await asyncio.gather(*self._applying, return_exceptions=True)


async def _start_registry(supervisor: Supervisor, registry: Registry) -> None:
    from fencepost.tools.schemas.registry_file import running_registry

    for port in (registry.port, 0):
        serving = running_registry(registry.host, port, registry.file)
        try:
            url = serving.__enter__()
        except OSError as error:
            if error.errno != errno.EADDRINUSE or not port:
                cause = f"The schema registry cannot listen on {registry.host}: {error.strerror}."
                raise LabError(cause, "Choose another --http-host.") from error
            say(f"Port {port} is in use, so the schema registry has another one.")
        else:
            supervisor.companions.push_async_callback(asyncio.to_thread, serving.__exit__, None, None, None)
            supervisor.schema_registry = url.replace("//0.0.0.0:", "//127.0.0.1:").replace("//[::]:", "//[::1]:")
            return
