"""A scenario while it is put together, with notes on where it departs from the cluster."""

from __future__ import annotations

import re
from collections.abc import Collection
from itertools import count
from math import inf
from typing import Any

from fencepost.base.own_clients import RESERVED_NAMES
from fencepost.lab.selectors import ROLES
from fencepost.scenario.saving.period import SavedPeriod

_NAME_LENGTH_MAX = 40

_LAST_WRITE_MARGIN_S = 0.5
"""A record that is under way when its topic is deleted would wait until its delivery timeout."""


def seconds_text(seconds: float) -> str:
    """Format a duration for a scenario file."""
    return f"{max(seconds, 0.001):.3f}".rstrip("0").rstrip(".") + "s"


class ScenarioDraft:
    """Each assumption and omission is a sentence."""

    def __init__(self, period: SavedPeriod, nodes: Collection[str]) -> None:
        self.period = period
        self.clients: dict[str, dict[str, Any]] = {}
        self.workloads: dict[str, list[str]] = {}
        """The names in `clients` that stand for each client ID."""
        self.lifetimes_s: dict[str, tuple[float, float]] = {}
        """When each consumer starts and stops."""
        self.assumptions: list[str] = []
        self.omissions: list[str] = []
        self._steps: list[tuple[float, dict[str, Any]]] = []
        self._taken = {*nodes, *RESERVED_NAMES, *ROLES, "prefill", "admin"}

    @property
    def steps(self) -> list[dict[str, Any]]:
        """The steps in order of time."""
        return [step for _, step in sorted(self._steps, key=lambda timed: timed[0])]

    @property
    def last_step_s(self) -> float:
        """The time of the last step, or 0."""
        return max((at_s for at_s, _ in self._steps), default=0)

    def resets_s(self, group: str) -> list[float]:
        """Return the times at which a step resets a group's offsets, in order."""
        return sorted(at_s for at_s, step in self._steps if step.get("reset-offsets", {}).get("group") == group)

    def last_write_s(self, topic: str, *, is_observed: bool) -> float | None:
        """Return when a producer must end because a step deletes its topic.

        An observed producer continues if the topic is created again. An assumed one must not be what creates it.
        """
        last_s = None
        for at_s, step in sorted(self._steps, key=lambda timed: timed[0]):
            if last_s is None and step.get("delete-topic", {}).get("topic") == topic:
                last_s = at_s - _LAST_WRITE_MARGIN_S
            elif is_observed and step.get("create-topic", {}).get("topic") == topic:
                last_s = None
        return last_s

    def workloads_of(self, client_id: str, from_s: float, until_s: float) -> list[str]:
        """Return the workloads that stand for a client ID in a period, or all of them if none runs then."""
        workloads, running = self.workloads.get(client_id, [client_id]), []
        for name in workloads:
            starts_s, stops_s = self.lifetimes_s.get(name, (0, inf))
            if starts_s <= until_s and from_s < stops_s:
                running.append(name)
        return running or workloads

    def add_client(self, client_id: str, keys: dict[str, Any]) -> str:
        """Add a workload, and return its name. A client ID can be any text, and several clients can share it."""
        stem = re.sub(r"[^a-z0-9]+", "-", client_id.lower())[:_NAME_LENGTH_MAX].strip("-")
        name = self._unique(stem if stem[:1].isalpha() else f"client-{stem}".rstrip("-"))
        self.clients[name] = keys
        self.workloads.setdefault(client_id, []).append(name)
        return name

    def add_step(self, name: str, at_s: float, keys: dict[str, Any]) -> None:
        """Add a step at a time of the scenario."""
        self._steps.append((at_s, {"id": self._unique(name), "at": seconds_text(at_s), **keys}))

    def _unique(self, stem: str) -> str:
        candidates = (stem if number == 1 else f"{stem}-{number}" for number in count(1))
        name = next(name for name in candidates if name not in self._taken)
        self._taken.add(name)
        return name
