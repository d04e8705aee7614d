"""Follows a trace: applies each event to the cluster's state and the record ledger, and then notifies subscribers.

    model = TraceModel(ClusterState())
    model.subscribe({LogTruncated.kind: on_truncated})
    model.apply(traced)

A run has hundreds of thousands of events, so each reaches only the handlers for its kind.

A late broker still has its replicas of a deleted topic. The ledger follows them, because clients can still use them.
The state and other subscribers do not get their events, and so cannot mistake them for a new topic with that name.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable
from typing import Any

from fencepost.analysis.clients.ledger import Ledger
from fencepost.analysis.cluster.deleted_names import DEAD, DeletedNames, DeletionAges
from fencepost.analysis.cluster.handlers import Handler, Handlers, LeaderOnly
from fencepost.analysis.cluster.incarnations import IDENTIFYING_KINDS, Incarnation
from fencepost.analysis.cluster.state import ClusterState
from fencepost.analysis.logs.timeline import LogTimeline
from fencepost.base.limits import DELETED_NAME_AGE_US_MAX
from fencepost.base.trace.event import Traced, event_class
from fencepost.base.trace.events import BatchAppended, HighWatermarkAdvanced
from fencepost.base.units import US_PER_SECOND

_REPLICATED_KINDS = frozenset((BatchAppended.kind, HighWatermarkAdvanced.kind))
"""Every replica reports these for every batch, and most handlers need only the leader's."""


class TraceModel:
    """Owns a cluster's state and its ledger. Subscribers read both, and must not change either.

    See `Ledger` for `keeps_details`. Without `follows_reads`, the ledger's `reads` and `shares` stay empty.
    """

    def __init__(self, state: ClusterState, *, keeps_details: bool = True, follows_reads: bool = True) -> None:
        self.state = state
        self.ledger = Ledger(LogTimeline(state.setting, state), keeps_details=keeps_details)
        self._handlers: defaultdict[str, tuple[Handler, ...]] = defaultdict(tuple)
        """By the kind of event, in the order of calling: the state's, the ledger's, and then those of subscribers."""
        self._follower_handlers: defaultdict[str, tuple[Handler, ...]] = defaultdict(tuple)
        """The handlers that also want the appends and high watermarks of followers, and not only those of leaders."""
        self._deleted_replica_handlers: defaultdict[str, tuple[Handler, ...]] = defaultdict(tuple)
        self._listeners_before_apply: list[Callable[[Traced], None]] = []
        """The listeners that get every event before it is applied to the state."""
        self.on_forget: list[Callable[[DeletedNames], None]] = [self.ledger.forget, state.forget]
        self._deletion_ages: defaultdict[str, DeletionAges] = defaultdict(DeletionAges)
        self._forgetting_due_us = 0
        read_handlers = self.ledger.read_handlers if follows_reads else []
        self.subscribe(state.handlers)
        for handlers in (*self.ledger.write_handlers, *read_handlers):
            self.subscribe(handlers, follows_deleted_replicas=True)

    def subscribe(self, handlers: Handlers, *, follows_deleted_replicas: bool = False) -> None:
        """Call these handlers from the next event on, after all earlier ones. Raises KeyError for an unknown kind."""
        for kind, handler in handlers.items():
            self._handlers[event_class(kind).kind] += (_unwrapped(kind, handler),)
            if kind in _REPLICATED_KINDS and not isinstance(handler, LeaderOnly):
                self._follower_handlers[kind] += (handler,)
            if follows_deleted_replicas:
                self._deleted_replica_handlers[kind] += (handler,)

    def subscribe_first(self, handlers: Handlers) -> None:
        """Like `subscribe`, but call these handlers before the state and the ledger have applied the event."""
        for kind, handler in handlers.items():
            self._handlers[event_class(kind).kind] = (_unwrapped(kind, handler), *self._handlers[kind])
            if kind in _REPLICATED_KINDS and not isinstance(handler, LeaderOnly):
                self._follower_handlers[kind] = (handler, *self._follower_handlers[kind])

    def unsubscribe(self, handlers: Handlers) -> None:
        """Stop calling these handlers."""
        for kind, handler in handlers.items():
            removed = handler, _unwrapped(kind, handler)
            for by_kind in (self._handlers, self._follower_handlers, self._deleted_replica_handlers):
                by_kind[kind] = tuple(kept for kept in by_kind[kind] if kept not in removed)

    def subscribe_ahead(self, listener: Callable[[Traced], None]) -> None:
        """Pass each event to a listener while the state is still the one before that event."""
        self._listeners_before_apply.append(listener)

    def apply(self, *events: Traced) -> None:
        """Apply the next events."""
        incarnations = self.state.incarnations
        for traced in events:
            for listener in self._listeners_before_apply:
                listener(traced)
            self.state.now_us = traced.time_us
            event: Any = traced.event
            kind = event.kind
            # Every replica reports each append and high watermark, but most handlers need only the leader's.
            is_follower = kind in _REPLICATED_KINDS and event.role != "leader"
            handlers = self._follower_handlers if is_follower else self._handlers
            if incarnations.deleted or kind in IDENTIFYING_KINDS:
                if missed := incarnations.missed_deletion(traced):
                    self.apply(missed)
                incarnations.apply(traced)
                if incarnations.is_of_deleted_replica(traced):
                    handlers = self._deleted_replica_handlers
            for handler in handlers[kind]:
                handler(traced, event)

    def forget_deleted(self, now_us: int) -> None:
        """Bound the memory of a running cluster's model. Call it often; it looks once a second."""
        if now_us < self._forgetting_due_us:
            return
        self._forgetting_due_us = now_us + US_PER_SECOND
        # A request can complete after its connection has closed, so a connection stays as long as a deleted name.
        self.ledger.connections.compact(now_us - DELETED_NAME_AGE_US_MAX)
        self.ledger.reads.release_closed(now_us - DELETED_NAME_AGE_US_MAX)
        state, ages = self.state, self._deletion_ages
        expired = ages["topics"].expired(state.incarnations.all_deleted(), now_us)
        topics, replaced = state.incarnations.forgettable(self._unneeded(expired))
        groups = ages["groups"].expired((name for name, group in state.groups.items() if group.is_deleted), now_us)
        expired_ids = (name for name, transaction in state.transactions.items() if transaction.state == DEAD)
        transactional_ids = ages["transactions"].expired(expired_ids, now_us)
        if topics or replaced or groups or transactional_ids:
            gone = DeletedNames(topics, groups, transactional_ids, replaced)
            for forget in self.on_forget:
                forget(gone)

    def _unneeded(self, deleted: frozenset[Incarnation]) -> frozenset[Incarnation]:
        """Leave out the topics that a late node still has, and those without which `lost == 0` would become true."""
        if not deleted:
            return deleted
        nodes, known_by = self.state.nodes, self.state.incarnations.known_by
        still_held = {known_by(name, key.topic) for name, node in nodes.items() for key in node.beliefs}
        with_losses = self.ledger.acknowledgements.deleted_topics_with_losses()
        return frozenset(
            incarnation
            for incarnation in deleted - still_held
            if (incarnation.topic, incarnation.number) not in with_losses
        )


def _unwrapped(kind: str, handler: Handler) -> Handler:
    """Return a handler without its `LeaderOnly` wrapper, for the kinds whose followers `apply` already filters out."""
    return handler.handler if kind in _REPLICATED_KINDS and isinstance(handler, LeaderOnly) else handler
