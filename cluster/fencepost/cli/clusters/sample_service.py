"""The supervisor's commands for sample clients. The workloads are slow to import, so that waits for their first use."""

from __future__ import annotations

import asyncio
from importlib import import_module
from typing import TYPE_CHECKING, Any

from fencepost.base.ids import is_internal_topic
from fencepost.cli.show import say
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.home import name_flag
from fencepost.lab.supervisor.samples import PLAIN_TOPIC, sample_topic

if TYPE_CHECKING:
    from fencepost.lab.supervisor.server import Supervisor
    from fencepost.scenario.sample_clients import SampleClients

_CREATE_TIMEOUT_S = 10
_SCHEMA_CHECK_INTERVAL_S = 0.5


class SampleService:
    """Adds its commands to a supervisor, and stops the clients before the nodes."""

    def __init__(self, supervisor: Supervisor) -> None:
        self._supervisor = supervisor
        self._clients: SampleClients | None = None
        self._lock = asyncio.Lock()
        self._schema_watch: asyncio.Task[None] | None = None
        supervisor.commands |= {
            "sample-start": self.start,
            "sample-change": self._change,
            "sample-stop": self._stop,
            "sample-list": self._list,
        }
        supervisor.companions.push_async_callback(self._stop, {})

    async def start(self, request: dict[str, Any]) -> list[dict[str, Any]]:
        """Start the clients with the settings of a request. Raises LabError."""
        async with self._lock:
            if self._clients is None:
                module = await asyncio.to_thread(import_module, "fencepost.scenario.sample_clients")
                self._clients = module.SampleClients(self._supervisor.target, self._supervisor.faults)
            assert self._clients is not None
            settings = self._clients.settings.changed(request)
            if request.get("topic") is None and await self._subject_of(settings.topic):
                settings = settings.changed({"topic": PLAIN_TOPIC})
            await self._prepare(settings.topic)
            await self._clients.start(settings)
            if self._schema_watch is None:
                self._schema_watch = asyncio.create_task(self._avoid_schemas(self._clients))
                self._supervisor.companions.callback(self._schema_watch.cancel)  # before the registry stops
            return self._recorded(self._clients.rows())

    async def _prepare(self, topic: str) -> None:
        if subject := await self._subject_of(topic):
            cause = f"The sample producer writes plain JSON, but {topic} has the schema {subject}."
            raise LabError(cause, "Choose a topic without a schema.", USAGE)
        await self._create_if_missing(topic)

    async def _avoid_schemas(self, clients: SampleClients) -> None:
        """Move the clients when an application registers a schema for their topic. Stop them if that fails."""
        while True:
            await asyncio.sleep(_SCHEMA_CHECK_INTERVAL_S)
            async with self._lock:
                topic = clients.settings.topic
                try:
                    if not clients.rows() or not await self._subject_of(topic):
                        continue
                    await clients.stop()
                    self._recorded([])
                    say(f"The sample clients have left {topic}, because it now has a schema.")
                    await self._prepare(PLAIN_TOPIC)
                    await clients.start(clients.settings.changed({"topic": PLAIN_TOPIC}))
                    self._recorded(clients.rows())
                    say(f"They continue on {PLAIN_TOPIC}.")
                except LabError as error:
                    say(str(error))

    async def _subject_of(self, topic: str) -> str | None:
        """Return the subject of a topic's values or keys in the cluster's schema registry, if it has one."""
        if not self._supervisor.schema_registry:
            return None
        from fencepost.tools.schemas.registry_client import SchemaRegistry

        subjects = await asyncio.to_thread(SchemaRegistry(self._supervisor.schema_registry).subjects)
        return next((subject for subject in (f"{topic}-value", f"{topic}-key") if subject in subjects), None)

    async def _create_if_missing(self, name: str) -> None:
        if is_internal_topic(name):
            raise LabError(f"{name} is an internal topic.", "Choose another topic for the sample clients.", USAGE)
        target = self._supervisor.target
        if name not in (await target.observe()).topics():
            topic = sample_topic(name, sum(not broker.joins_later for broker in target.spec.brokers))
            fields = {"name": name, "replication_factor": topic.replication_factor, "configs": topic.configs}
            await self._supervisor.execute("topic-create", topic=fields, timeout_s=_CREATE_TIMEOUT_S)

    async def _change(self, request: dict[str, Any]) -> list[dict[str, Any]]:
        async with self._lock:
            if self._clients is None or not self._clients.rows():
                remedy = f"Start them: fencepost sample start{name_flag(self._supervisor.name)}"
                raise LabError("No sample client is running.", remedy, USAGE)
            settings = {name: request.get(name) for name in ("acks", "rate")}
            await self._clients.change(self._clients.settings.changed(settings))
            return self._recorded(self._clients.rows())

    async def _stop(self, _request: dict[str, Any]) -> list[dict[str, Any]]:
        async with self._lock:
            if self._clients is not None:
                await self._clients.stop()
            return self._recorded([])

    def _recorded(self, rows: list[dict[str, Any]]) -> list[dict[str, Any]]:
        self._supervisor.experiment.note_samples(rows)
        return rows

    async def _list(self, _request: dict[str, Any]) -> list[dict[str, Any]]:
        return [] if self._clients is None else self._clients.rows()
