"""Decides the races that Kafka leaves to its threads or to the order of a hash table.

One event loop would give each of them a fixed winner. These decisions have a random stream of their own, and draw from
it only if there is a race, so that they change no other part of a simulated run.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TypeVar

from fencepost.base.ports import Rng

T = TypeVar("T")

HEAD_START_MS = 10
"""How long a timer that has lost its race waits, while the requests are handled."""

_PAUSE_MS_MIN = 500
"""A timer that is this late shows that the process was paused."""


class Ties:
    """The decisions of one process."""

    def __init__(self, rng: Rng) -> None:
        self._rng = rng

    def first_of(self, candidates: Sequence[T]) -> T:
        """Return the candidate that goes first."""
        return candidates[0] if len(candidates) == 1 else candidates[self._rng.randrange(0, len(candidates))]

    def timer_loses(self, late_ms: float) -> bool:
        """Whether the requests that arrived during a pause are handled before a timer that expired during it."""
        return late_ms >= _PAUSE_MS_MIN and self._rng.random() < 0.5
