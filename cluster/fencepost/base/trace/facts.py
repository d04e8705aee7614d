"""The base of the typed facts that prove a cause, in scenarios and in service tests."""

from __future__ import annotations

from abc import abstractmethod
from collections.abc import Iterable

from msgspec import Struct

from fencepost.base.trace.event import Traced, TraceEvent
from fencepost.base.trace.selection import select


class Reference(Struct, frozen=True):
    """Identifies trace events by their time and kind, and by the values of those `fields` that the kind has.

    `at_s` is the same time in seconds since the faults began. An empty `node` matches every node.
    """

    time_us: int
    at_s: float
    kinds: tuple[type[TraceEvent], ...]
    node: str = ""
    fields: tuple[tuple[str, object], ...] = ()

    def __str__(self) -> str:
        return f"at {self.at_s:.3f}s"

    def find(self, trace: Iterable[Traced]) -> list[Traced]:
        """Return the events. There are none if they precede the part of the trace that was kept."""
        return [
            traced
            for traced in select(trace, *self.kinds)
            if traced.time_us == self.time_us and self.node in ("", traced.node)
            if all(getattr(traced.event, name, value) == value for name, value in self.fields)
        ]


class Fact(Struct, frozen=True):
    """Something that the trace shows."""

    when: Reference

    @property
    @abstractmethod
    def text(self) -> str:
        """A clause that states the fact and its time."""
