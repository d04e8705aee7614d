"""Records every aiokafka client that a simulated test creates."""

from __future__ import annotations

import inspect
from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from functools import partial, wraps
from typing import Any

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from msgspec.structs import replace

from fencepost.base.own_clients import LAB, OWN_CLIENTS
from fencepost.base.trace.event import TraceEvent
from fencepost.base.trace.histories import ClientOpened, ProducerStarting
from fencepost.base.trace.recorder import Recorder
from fencepost.runtime.sim.machines import PROCESS
from fencepost.runtime.sim.patches import Patch
from fencepost.testing.aiokafka_history import (
    ConsumerCalls,
    Method,
    ProducerCalls,
    attach,
    observed_serializer,
    wrappers,
)

_SETTINGS = "_fencepost_settings"


class SimulatedHistories:
    """The recorders of one run. `emit` adds an event of a node to its trace."""

    def __init__(self, emit: Callable[[str, TraceEvent], None]) -> None:
        self._emit = emit
        self._opened: Counter[str] = Counter()
        self.options: dict[str, Mapping[str, Any]] = {}
        """By instance: the arguments of its constructor, with their defaults."""

    def patches(self) -> Iterator[Patch]:
        """Yield the replacements of aiokafka's public methods."""
        for role, owner, calls in (
            ("producer", AIOKafkaProducer, ProducerCalls),
            ("consumer", AIOKafkaConsumer, ConsumerCalls),
        ):
            methods = dict(wrappers(owner, calls))
            methods |= {"__init__": _constructor(role, owner.__init__), "start": self._start(methods["start"])}
            yield from ((owner, name, method) for name, method in methods.items())

    def open(self, opened: ClientOpened) -> Recorder:
        """Begin a history. Instances are numbered on each machine, such as `billing#2`."""
        self._opened[opened.host] += 1
        return Recorder(partial(self._emit, self._newest(opened.host)), opened)

    def _newest(self, host: str) -> str:
        return f"{host}#{self._opened[host]}"

    def _start(self, recorded: Method) -> Method:
        """Begin the history when a client starts. It connects from that machine, wherever it was created."""

        @wraps(recorded)
        async def start(client: Any) -> Any:
            opened, has_serializer, options = vars(client).pop(_SETTINGS, (None, False, {}))
            process = PROCESS.get(None)
            if opened and process and process.name != LAB and opened.client not in OWN_CLIENTS:
                attach(client, self.open(replace(opened, host=process.name)), has_serializer=has_serializer)
                instance = self._newest(process.name)
                self.options[instance] = options
                if opened.role == "producer":
                    self._emit(instance, ProducerStarting())
                    await recorded(client)
                    return self._emit(instance, ProducerStarting(is_ready=True))
            return await recorded(client)

        return start


def _constructor(role: str, real: Method) -> Method:
    """Keep the settings for which aiokafka has no public getter."""
    defaults = {name: parameter.default for name, parameter in inspect.signature(real).parameters.items()}

    @wraps(real)
    def initialize(client: Any, /, *topics: str, **options: Any) -> None:
        serialized = [part for part in ("key", "value") if options.get(f"{part}_serializer")]
        for part in serialized:
            options[f"{part}_serializer"] = observed_serializer(part, options[f"{part}_serializer"])
        real(client, *topics, **options)
        client_id, group, transactional_id, policy = (
            str(options.get(name, defaults.get(name)) or "")
            for name in ("client_id", "group_id", "transactional_id", "auto_offset_reset")
        )
        opened = ClientOpened(role, client_id, group, transactional_id, reset_policy=policy.lower())
        setattr(client, _SETTINGS, (opened, bool(serialized), defaults | options))

    return initialize
