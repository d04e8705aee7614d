"""Keeps a producer's requests in order while one of them waits for transaction verification."""

from __future__ import annotations

import asyncio

from msgspec import Struct


class QueueTicket(Struct, frozen=True):
    """A request's position in its producer's queue. It waits for `previous`, and completes `done` for the next one."""

    producer_id: int
    previous: asyncio.Future[None] | None
    done: asyncio.Future[None]


class ProducerQueues:
    """One FIFO queue of Produce requests per producer ID."""

    def __init__(self) -> None:
        self._last: dict[int, QueueTicket] = {}

    def is_waiting(self, producer_id: int) -> bool:
        """Whether the producer has a queued request."""
        return producer_id in self._last

    def enter(self, producer_id: int) -> QueueTicket:
        """Join the producer's queue. The caller must call `leave`."""
        last = self._last.get(producer_id)
        ticket = QueueTicket(
            producer_id, None if last is None else last.done, asyncio.get_running_loop().create_future()
        )
        self._last[producer_id] = ticket
        return ticket

    def leave(self, ticket: QueueTicket) -> None:
        """Unblock the next request in the queue."""
        if not ticket.done.done():
            ticket.done.set_result(None)
        if self._last.get(ticket.producer_id) is ticket:
            del self._last[ticket.producer_id]
