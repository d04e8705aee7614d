"""How a reader of a trace registers for events: it has `handlers`, which are passed to `TraceModel.subscribe`."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from fencepost.base.trace.event import Traced

Handler = Callable[[Traced, Any], None]
"""Takes a traced event, and the event itself, whose type the handler declares."""

Handlers = Mapping[str, Handler]
"""The handler for each kind of event."""


def dispatch(handlers: Handlers, traced: Traced) -> None:
    """Pass an event to a reader that follows a trace without a model."""
    if (handler := handlers.get(traced.event.kind)) is not None:
        handler(traced, traced.event)
