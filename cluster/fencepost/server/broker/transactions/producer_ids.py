"""A block of producer IDs. The controller allocates a thousand at a time (Kafka: `ProducerIdManager`)."""

from __future__ import annotations

import asyncio
from collections import deque

_PREFETCH_BELOW = 100


class ProducerIdBlock:
    """This broker's unassigned producer IDs. They are discarded at shutdown, since the ID space is large."""

    def __init__(self) -> None:
        self._ids: deque[int] = deque()
        self.allocation: asyncio.Event | None = None
        """Set when the request for the next block ends. None while there is no such request."""

    @property
    def is_low(self) -> bool:
        """Whether to request the next block, which Kafka does when a tenth is left."""
        return len(self._ids) < _PREFETCH_BELOW

    def take(self) -> int | None:
        """Return the next unused ID; None if there is none."""
        return self._ids.popleft() if self._ids else None

    def refill(self, start: int, count: int) -> None:
        """Add a new block."""
        self._ids += range(start, start + count)
