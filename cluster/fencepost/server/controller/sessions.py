"""Broker heartbeat sessions (Kafka: `BrokerHeartbeatManager`).

This is soft state, lost on failover. It only determines when fencing is due; a metadata record does the fencing.
"""

from __future__ import annotations

from collections.abc import Iterable

from msgspec import Struct
from msgspec.structs import replace

from fencepost.base.ids import NodeId
from fencepost.server.metadata import MetadataImage


class Session(Struct, frozen=True):
    """The last heartbeat of one registration. `shutdown_offset` is the metadata offset of its controlled shutdown."""

    broker_epoch: int
    last_contact_ms: int
    metadata_offset: int = 0
    shutdown_offset: int | None = None


class BrokerSessions:
    """The sessions of all brokers, by broker ID."""

    def __init__(self, timeout_ms: int) -> None:
        self.timeout_ms = timeout_ms
        self._sessions: dict[NodeId, Session] = {}

    def restart(self, image: MetadataImage, now_ms: int) -> None:
        """Give every unfenced broker a full session, because a newly active controller has received no heartbeats.

        A fenced broker gets none until it makes contact. It serves nothing, so its next incarnation need not wait.
        The offsets of controlled shutdowns are forgotten, so those end with the next heartbeat.
        """
        self._sessions = {
            broker.broker_id: Session(broker.broker_epoch, now_ms)
            for broker in image.brokers.values()
            if not broker.fenced
        }

    def touch(self, broker_id: NodeId, broker_epoch: int, now_ms: int, metadata_offset: int = 0) -> None:
        """Start or renew a session with a heartbeat."""
        session = self._sessions.get(broker_id)
        if session is None or session.broker_epoch != broker_epoch:
            self._sessions[broker_id] = Session(broker_epoch, now_ms, metadata_offset)
        else:
            self._sessions[broker_id] = replace(session, last_contact_ms=now_ms, metadata_offset=metadata_offset)

    def backdate(self, broker_id: NodeId, age_ms: int) -> None:
        """Count a broker's last heartbeat, if there was one, as older by `age_ms`."""
        if (session := self._sessions.get(broker_id)) is not None:
            self._sessions[broker_id] = replace(session, last_contact_ms=session.last_contact_ms - age_ms)

    def begin_shutdown(self, broker_id: NodeId, offset: int) -> None:
        """Record the metadata offset at which a broker's controlled shutdown began."""
        self._sessions[broker_id] = replace(self._sessions[broker_id], shutdown_offset=offset)

    def end_shutdown(self, broker_id: NodeId) -> None:
        """Forget the controlled shutdown of a broker that was told that it is fenced."""
        self._sessions[broker_id] = replace(self._sessions[broker_id], shutdown_offset=None)

    def shutting_down(self, image: MetadataImage) -> tuple[NodeId, ...]:
        """Return the brokers that began a controlled shutdown and have not completed it, even if they have died."""
        return tuple(
            node
            for node, session in self._sessions.items()
            if session.shutdown_offset is not None
            if node in image.brokers and image.brokers[node].broker_epoch == session.broker_epoch
        )

    def is_valid(self, broker_id: NodeId, broker_epoch: int, now_ms: int) -> bool:
        """Whether this registration made contact within the session timeout."""
        session = self._sessions.get(broker_id)
        return (
            session is not None
            and session.broker_epoch == broker_epoch
            and now_ms - session.last_contact_ms < self.timeout_ms
        )

    def all(self) -> tuple[tuple[NodeId, Session], ...]:
        """Return all sessions in order of broker ID."""
        return tuple(sorted(self._sessions.items()))

    def shutdown_offset(self, broker_id: NodeId) -> int | None:
        """Return the offset at which the broker's controlled shutdown began, or None if it has not requested one."""
        session = self._sessions.get(broker_id)
        return None if session is None else session.shutdown_offset

    def lowest_offset(self, broker_ids: Iterable[NodeId]) -> int | None:
        """Return the lowest metadata offset that these brokers have reported, or None if there are no brokers."""
        offsets = [self._sessions[node].metadata_offset if node in self._sessions else 0 for node in broker_ids]
        return min(offsets, default=None)

    def expired(self, image: MetadataImage, now_ms: int) -> tuple[NodeId, ...]:
        """Return the unfenced brokers whose sessions have expired, in order of broker ID."""
        return tuple(
            broker.broker_id
            for broker in image.brokers.values()
            if not broker.fenced and not self.is_valid(broker.broker_id, broker.broker_epoch, now_ms)
        )
