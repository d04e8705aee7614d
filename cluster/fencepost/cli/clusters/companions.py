"""What `fencepost up` adds to its nodes before it is ready: a scenario's records, a schema registry, sample clients."""

from __future__ import annotations

import asyncio
import errno
from collections.abc import Mapping
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from fencepost.cli.clusters.sample_service import SampleService
from fencepost.cli.show import say
from fencepost.lab.errors import LabError
from fencepost.lab.output_files import require_replaceable
from fencepost.runtime.live.processes.health_port import HEALTHY, serving_health, write_ready_file

if TYPE_CHECKING:
    from fencepost.lab.supervisor.server import Supervisor
    from fencepost.scenario.language.keys.cluster import Topic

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
            return HEALTHY if is_serving else "No broker is running and unfenced. Try `fencepost heal all`."

        self._port = await supervisor.companions.enter_async_context(serving_health(status))

    def announce(self) -> None:
        """Create the ready file."""
        write_ready_file(self._ready_file, self._port)


@dataclass(frozen=True, slots=True)
class Companions:
    """`scenario_topics` are filled with their `records` if this start creates them."""

    scenario_topics: Mapping[str, Topic]
    registry: Registry | None
    has_samples: bool
    health: Health | None = None

    def add_to(self, supervisor: Supervisor) -> None:
        """Make a supervisor start these, and accept the commands for sample clients."""
        samples = SampleService(supervisor)
        if any(topic.records for topic in self.scenario_topics.values()):
            supervisor.before_ready.append(partial(_fill_new_topics, supervisor, self.scenario_topics))
        if self.registry is not None:
            supervisor.before_ready.append(partial(_start_registry, supervisor, self.registry))
        if self.has_samples:
            supervisor.before_ready.append(partial(samples.start, {}))
        if self.health is not None:
            supervisor.before_ready.append(partial(self.health.start, supervisor))


async def _fill_new_topics(supervisor: Supervisor, topics: Mapping[str, Topic]) -> None:
    from fencepost.scenario.workloads.prefill import prefill

    created = [topic for topic in supervisor.target.created_topics if topic.name in topics]
    # --topic may have replaced the scenario's number of partitions.
    new = {topic.name: topics[topic.name].model_copy(update={"partitions": topic.partitions}) for topic in created}
    await prefill(supervisor.target, new)


async def _start_registry(supervisor: Supervisor, registry: Registry) -> None:
    from fencepost.tools.schemas.registry_file import running_registry

    for port in (registry.port, 0):
        serving = running_registry(registry.host, port, registry.file, say)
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
