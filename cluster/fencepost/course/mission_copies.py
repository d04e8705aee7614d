"""Follows what becomes of each input record of a copier without transactions, while a mission runs.

The state key `copies/CLIENT` has the latest of them, as [offset, outcome]:

    held    Its copy is only in the copier's memory.
    stored  The output topic has a copy.
    lost    It has no copy and will get none, because the group has committed it.

A record that the group will read again has no outcome.
"""

from __future__ import annotations

from collections.abc import Mapping
from itertools import islice
from typing import Any

from fencepost.analysis.clients.copy_names import original_name
from fencepost.analysis.views.frames import Frame

CRASHED = ("killed", "crashed", "powered-off")
_SHOWN_MAX = 24

_Place = tuple[str, int]
"""The partition and the offset of an input record."""


class CopierOutput:
    """One copier, which is the only member of its group. `state` is that of the frames."""

    def __init__(self, client: str, group: str, state: Mapping[str, Any]) -> None:
        self.crashes = 0
        self._client, self._group, self._state = client, group, state
        self._places: dict[str, _Place] = {}  # by the name of an input record
        self._pending: dict[str, _Place] = {}  # by the name of a copy, in the order of sending
        self._dropped: dict[str, _Place] = {}  # without an acknowledgement, and possibly on their way to a broker
        self._stored: set[_Place] = set()
        self._abandoned_us: dict[_Place, int] = {}  # when the copier gave up each record that it has not read again
        self._crashed_us = 0
        self._shown: list[tuple[int, str]] = []

    def on_frame(self, frame: Frame) -> None:
        """Apply a frame, and add the state key to it if that has changed."""
        for partition, offset, end, _, name, action, *details in frame.records:
            if action in ("ack", "read") and offset >= 0:
                self._places[name] = partition, offset
            if action == "batch":
                self._on_appended(details[0].get("value", ""), end - offset)
            elif frame.node == self._client:
                self._on_own_record(name, action, frame.time_us)
        if frame.changes.get(f"client/{self._client}/state") in CRASHED:
            self._on_crash(frame.time_us)
        if (shown := self._latest_outcomes()) != self._shown:
            self._shown = frame.changes[f"copies/{self._client}"] = shown

    def stored(self) -> int:
        """Return how many records have a copy."""
        return len(self._stored)

    def uncopied(self) -> int:
        """Return how many committed records have no copy in the output, apart from those of earlier crashes."""
        held = sum(map(self._is_committed, {*self._pending.values()} - self._stored))
        return held + self.lost_since_crash()

    def lost_since_crash(self) -> int:
        """Return how many records the latest crash, or anything after it, has left without a copy."""
        return sum(self._abandoned_us[place] >= self._crashed_us for place in self._lost())

    def _on_own_record(self, name: str, action: str, now_us: int) -> None:
        if action == "send" and (place := self._places.get(original_name(name) or "")):
            self._pending[name] = place
            self._abandoned_us.pop(place, None)
        elif action in ("fail", "unknown") and name in self._pending:
            self._dropped[name] = self._pending.pop(name)
            self._abandoned_us[self._dropped[name]] = now_us
        elif action == "ack" and name in self._pending:
            self._stored.add(self._pending.pop(name))

    def _on_appended(self, first: str, count: int) -> None:
        """A broker names the first record of a batch. The others follow in the order of sending."""
        for copies in (self._pending, self._dropped):
            if first in copies:
                start = list(copies).index(first)
                self._stored.update(islice(copies.values(), start, start + count))

    def _on_crash(self, now_us: int) -> None:
        """The copier reports its pending copies itself. With `commit: before`, it also loses unsent ones."""
        self.crashes += 1
        self._crashed_us = now_us
        for place in filter(self._is_committed, self._places.values()):
            self._abandoned_us.setdefault(place, now_us)

    def _lost(self) -> set[_Place]:
        return set(filter(self._is_committed, self._abandoned_us.keys() - self._stored))

    def _is_committed(self, place: _Place) -> bool:
        partition, offset = place
        return bool(offset < (self._state.get(f"committed/{partition}/{self._group}") or 0))

    def _latest_outcomes(self) -> list[tuple[int, str]]:
        outcomes = dict.fromkeys(self._lost(), "lost") | dict.fromkeys(self._pending.values(), "held")
        outcomes |= dict.fromkeys(self._stored, "stored")
        return [(offset, outcome) for (_, offset), outcome in sorted(outcomes.items())[-_SHOWN_MAX:]]
