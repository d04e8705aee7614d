"""How a reader of a trace registers for events: it has `handlers`, which are passed to `TraceModel.subscribe`."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from msgspec import Struct

from fencepost.base.trace.event import Traced

Handler = Callable[[Traced, Any], None]
"""Takes a traced event, and the event itself, whose type the handler declares."""

Handlers = Mapping[str, Handler]
"""The handler for each kind of event."""


class LeaderOnly(Struct, frozen=True):
    """A handler for the events that a replica reports in the role of leader."""

    handler: Handler

    def __call__(self, traced: Traced, event: Any) -> None:
        if event.role == "leader":
            self.handler(traced, event)


def dispatch(handlers: Handlers, traced: Traced) -> None:
    """Pass an event to a reader that follows a trace without a model."""
    if (handler := handlers.get(traced.event.kind)) is not None:
        handler(traced, traced.event)
