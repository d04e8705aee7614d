"""A block of producer IDs. The controller allocates a thousand at a time (Kafka: `ProducerIdManager`)."""

from __future__ import annotations

import asyncio


class ProducerIdBlock:
    """This broker's unassigned producer IDs. They are discarded at shutdown, since the ID space is large."""

    def __init__(self) -> None:
        self._next = 0
        self._end = 0
        self.refilling = asyncio.Lock()

    def take(self) -> int | None:
        """Return the next unused ID; None if the block is exhausted."""
        if self._next >= self._end:
            return None
        producer_id, self._next = self._next, self._next + 1
        return producer_id

    def refill(self, start: int, count: int) -> None:
        """Switch to a new block, discarding the rest of the old one."""
        assert start >= self._end, "the controller allocates each block once"
        self._next, self._end = start, start + count
