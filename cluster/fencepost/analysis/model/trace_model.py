"""Follows a trace: applies each event to the cluster's state and the record ledger, and then notifies subscribers.

    model = TraceModel(ClusterState())
    model.subscribe({LogTruncated.kind: on_truncated})
    model.apply(traced)

A run has hundreds of thousands of events, so each reaches only the handlers for its kind.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable

from fencepost.analysis.model.cluster import ClusterState
from fencepost.analysis.model.handlers import Handler, Handlers
from fencepost.analysis.model.ledger import Ledger
from fencepost.analysis.model.ledger.timeline import Timeline
from fencepost.base.trace.event import Traced, event_class


class TraceModel:
    """Owns a cluster's state and its ledger. Subscribers read both, and must not change either.

    See `Ledger` for `keeps_history`. Without `follows_reads`, the ledger's `reads` and `shares` stay empty.
    """

    def __init__(self, state: ClusterState, *, keeps_history: bool = True, follows_reads: bool = True) -> None:
        self.state = state
        self.ledger = Ledger(Timeline(state.setting, state), keeps_history=keeps_history)
        self._handlers: defaultdict[str, tuple[Handler, ...]] = defaultdict(tuple)
        self._ahead: list[Callable[[Traced], None]] = []
        read_handlers = self.ledger.read_handlers if follows_reads else []
        for handlers in (state.handlers, *self.ledger.write_handlers, *read_handlers):
            self.subscribe(handlers)

    def subscribe(self, handlers: Handlers) -> None:
        """Call these handlers from the next event on, after all earlier ones. Raises KeyError for an unknown kind."""
        for kind, handler in handlers.items():
            self._handlers[event_class(kind).kind] += (handler,)

    def subscribe_first(self, handlers: Handlers) -> None:
        """Like `subscribe`, but call these handlers before the state and the ledger have applied the event."""
        for kind, handler in handlers.items():
            self._handlers[event_class(kind).kind] = (handler, *self._handlers[kind])

    def unsubscribe(self, handlers: Handlers) -> None:
        """Stop calling these handlers."""
        for kind, handler in handlers.items():
            self._handlers[kind] = tuple(one for one in self._handlers[kind] if one != handler)

    def subscribe_ahead(self, listener: Callable[[Traced], None]) -> None:
        """Pass each event to a listener while the state is still the one before that event."""
        self._ahead.append(listener)

    def apply(self, traced: Traced) -> None:
        """Apply the next event."""
        for listener in self._ahead:
            listener(traced)
        self.state.now_us = traced.time_us
        event = traced.event
        for handler in self._handlers[event.kind]:
            handler(traced, event)
