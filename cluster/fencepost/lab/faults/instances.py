"""Tracks which instances of each application exist at the moment.

Every instance that a run may need is a client from the start. Those that have yet to be added, and those that `scale`
or a surge has removed, are retired: their application's name does not select them, and healing does not start them.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import NamedTuple

from fencepost.lab.errors import USAGE, LabError


class Application(NamedTuple):
    """A client with instances. The first `initial` of its `names` are there from the start."""

    names: tuple[str, ...]
    initial: int
    is_program: bool = False
    joins_later: bool = False


class Rollout(NamedTuple):
    """How a rolling restart treats clients. With a `surge`, it replaces that many instances at a time."""

    surge: int = 0
    configure: Callable[[str], None] = lambda _client: None
    """Gives a client its new settings, just before it starts."""


class Instances:
    """The current and the retired instances of a run's applications."""

    def __init__(self) -> None:
        self.retired: set[str] = set()
        self.replaced: set[str] = set()
        """The current instances whose replacement has started. They are about to stop, so `scale` ignores them."""
        self.unstarted: set[str] = set()
        """The instances with `joins-later` that no step has started yet."""
        self._applications: Mapping[str, Application] = {}

    def declare(self, applications: Mapping[str, Application]) -> None:
        """Set the applications, before any of them starts."""
        self._applications = applications
        self.retired |= {name for each in applications.values() for name in each.names[each.initial :]}
        self.unstarted |= {name for each in applications.values() if each.joins_later for name in each.names}

    def current(self, application: str) -> tuple[str, ...]:
        """Return the instances that are not retired, even if a fault keeps them down."""
        return tuple(name for name in self._applications[application].names if name not in self.retired)

    def is_staying(self, name: str) -> bool:
        """Whether an instance is neither retired nor about to be."""
        return name not in self.retired and name not in self.replaced

    def scale(self, application: str, count: int) -> tuple[list[str], list[str]]:
        """Add or retire the highest instances until there are `count`. Return those to start and those to stop."""
        staying = list(filter(self.is_staying, self.current(application)))
        added, surplus = [self._add(application) for _ in range(len(staying), count)], staying[count:]
        self.retired.update(surplus)
        return [name for name in staying[:count] if name in self.unstarted] + added, surplus

    def replace(self, name: str) -> str:
        """Add the instance that replaces another, and return its name."""
        self.replaced.add(name)
        return self._add(name.rpartition("-")[0])

    def retire(self, name: str) -> None:
        """Remove an instance that has been replaced."""
        self.replaced.discard(name)
        self.retired.add(name)

    def _add(self, application: str) -> str:
        """Take the name after the highest current one, or else the lowest that is free."""
        names, current = self._applications[application].names, self.current(application)
        higher = names[names.index(current[-1]) + 1 :] if current else ()
        for name in (*higher, *names):
            if name in self.retired:
                self.retired.remove(name)
                return name
        raise LabError(f"{application} has no name left for a new instance.", "Add instances only with scale.", USAGE)
