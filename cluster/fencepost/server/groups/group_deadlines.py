"""Orders a shard's groups by their next timeout (Kafka: `CoordinatorTimer`)."""

from __future__ import annotations

from heapq import heappop, heappush


class GroupDeadlines:
    """At most one deadline per group, in monotonic milliseconds."""

    def __init__(self) -> None:
        self._heap: list[tuple[int, str]] = []
        self._deadline_of: dict[str, int] = {}

    def set(self, group_id: str, deadline_ms: int) -> None:
        """Set a group's deadline, replacing any earlier one."""
        self._deadline_of[group_id] = deadline_ms
        heappush(self._heap, (deadline_ms, group_id))

    def advance(self, group_id: str, deadline_ms: int) -> None:
        """Move a group's deadline earlier, but never later.

        Every heartbeat postpones a timeout. Rather than update the heap each time, a deadline fires early and is set
        again.
        """
        if deadline_ms < self._deadline_of.get(group_id, deadline_ms + 1):
            self.set(group_id, deadline_ms)

    def next_ms(self) -> int | None:
        """Return the earliest deadline in the heap, which may be stale."""
        return self._heap[0][0] if self._heap else None

    def take_due(self, now_ms: int) -> str | None:
        """Remove and return a group whose deadline has passed, or None if there is none."""
        while self._heap and self._heap[0][0] <= now_ms:
            deadline_ms, group_id = heappop(self._heap)
            if self._deadline_of.get(group_id) == deadline_ms:
                del self._deadline_of[group_id]
                return group_id
        return None
