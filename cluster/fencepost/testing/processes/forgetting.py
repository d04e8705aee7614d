"""Measures whether a test depends on the module state that an ended process left behind.

A module variable may be a fake database or the memory of a process, and it can change a result in two ways:

    It remembers a record that is delivered again.   The suspect is what the process added since its last commit.
    It is a buffer that another process empties.     The suspect is all that the process added.

The first run finds the suspects. For each, a control run undoes those additions. A fake database is filled again, but a
set that suppresses duplicates lets them through, and a buffer loses its records. This is needed only for a variable
that the test uses too. `isolation` covers the others.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Callable, Collection, Hashable, Iterator
from dataclasses import dataclass, field
from functools import partial
from typing import Any, NamedTuple

from fencepost.base.trace.event import Traced
from fencepost.base.trace.groups import OffsetCommitted, TxnOffsetResolved
from fencepost.base.trace.histories import ClientOpened, RecordsPolled
from fencepost.testing.processes.module_state import ABSENT, Place, Places, collection_in

_GroupPartition = tuple[str, str, int]
_Undo = Callable[[], None]


class Suspect(NamedTuple):
    """A variable or a part of one. If it is no buffer, a record was last delivered again at `redelivered_us`."""

    path: str
    redelivered_us: int | None = None


@dataclass(slots=True)
class _Machine:
    function: Hashable
    groups: set[str] = field(default_factory=set)
    is_running: bool = True
    left_variables: Collection[str] = ()
    """The module variables that its last process had changed."""
    undo_log: list[_Undo] = field(default_factory=list)
    may_forget: bool = True
    """It forgets once for each commit, because a variable may count attempts so that a program crashes only once."""


class _Poll(NamedTuple):
    machine: _Machine
    end_offset: int


class Forgetting:
    """Follows the processes of one run. Without a suspect to forget, it only collects `suspects` and `inherited`."""

    def __init__(self, forgotten: Suspect | None) -> None:
        self.suspects: dict[str, Suspect] = {}
        self.inherited: set[str] = set()
        """The variables that a process had changed when it ended, if another process could see them."""
        self._forgotten = forgotten
        self._machines: dict[str, _Machine] = {}
        self._groups: dict[str, str] = {}
        """By consumer."""
        self._polls: dict[_GroupPartition, _Poll] = {}
        self._committed: dict[_GroupPartition, int] = {}
        self._running: _Machine | None = None
        """The machine that made the latest step, or None for the test."""
        self._empty_at_first: dict[str, bool] = {}
        self._possible_buffers: dict[str, Place] = {}
        self._tracked: Places | None = None
        self._before: list[tuple[Place, object, list[Any]]] = []

    @property
    def programs(self) -> dict[str, Hashable]:
        """By machine, what identifies its program. A test may wrap one consumer in several functions."""
        return {name: frozenset(machine.groups) or machine.function for name, machine in self._machines.items()}

    def on_start(self, name: str, function: Hashable, now_us: int) -> None:
        """Note that a machine starts a process that shares the test's modules."""
        machine = self._machines.setdefault(name, _Machine(function))
        machine.is_running = True
        self.inherited.update(*(other.left_variables for other in self._machines.values()))
        self.before_step(name)
        self._forget(machine, now_us)

    def on_first_record(self, places: Places) -> None:
        """Note the state before a process does any work."""
        if not self._empty_at_first:
            self._empty_at_first = {path: place.is_empty for path, place in places.walk()}
        if self._forgotten is not None:
            self._log_changes()
            self._tracked = places
            self._save()

    def on_exit(self, name: str, places: Places, changed: Collection[str], now_us: int) -> None:
        """Note the variables that an ending process has changed."""
        machine = self._machines[name]
        machine.is_running, machine.left_variables = False, changed
        if any(other.is_running for other in self._machines.values()):
            self.inherited.update(changed)
        self._log_changes()
        for variable in changed:
            for path, place in places.walk(variable):
                if self._empty_at_first.get(path, place.is_collection) and not place.is_empty:
                    self._possible_buffers[path] = place
        has_peer = any(other.is_running and other.groups & machine.groups for other in self._machines.values())
        if has_peer or (self._forgotten and self._forgotten.redelivered_us is None):
            self._forget(machine, now_us)

    def before_step(self, name: str) -> None:
        """Attribute the changes since the last call. Any name but that of a machine stands for the test."""
        machine = self._machines.get(name)
        if machine is not self._running:
            self._log_changes()
            self._running = machine

    def on_event(self, traced: Traced, name: str) -> None:
        """Apply a trace event of the machine with this name."""
        event, machine = traced.event, self._machines.get(name)
        if isinstance(event, OffsetCommitted) or (isinstance(event, TxnOffsetResolved) and event.is_commit):
            self._on_commit((event.group, event.topic, event.partition), event.offset)
        elif machine is not None and isinstance(event, ClientOpened) and event.role == "consumer":
            self._groups[traced.node] = event.group or name
            machine.groups.add(event.group or name)
        elif machine is not None and isinstance(event, RecordsPolled) and event.offsets:
            key = self._groups.get(traced.node, name), event.topic, event.partition
            previous, self._polls[key] = self._polls.get(key), _Poll(machine, event.offsets[-1] + 1)
            if previous is not None and event.offsets[0] < previous.end_offset:
                self._on_redelivery(previous.machine, machine, traced.time_us)

    def _on_commit(self, key: _GroupPartition, offset: int) -> None:
        has_advanced = offset > self._committed.get(key, 0)
        self._committed[key] = offset
        if has_advanced and (poll := self._polls.get(key)):
            poll.machine.may_forget = True
            self._keep_additions(poll.machine)

    def _on_redelivery(self, previous: _Machine, machine: _Machine, now_us: int) -> None:
        for variable in previous.left_variables:
            self.suspects[f"{variable} after a commit"] = Suspect(variable, now_us)
        if previous is not machine:  # the new owner may find its rows in a fake database, and add nothing
            self._keep_additions(previous)

    def _keep_additions(self, machine: _Machine) -> None:
        if self._forgotten is not None and self._forgotten.redelivered_us is not None:
            self._log_changes()
            machine.undo_log.clear()

    def _forget(self, machine: _Machine, now_us: int) -> None:
        if self._forgotten is None or not machine.undo_log:
            return
        last_us = self._forgotten.redelivered_us
        is_due = machine.may_forget and (last_us is None or now_us <= last_us)
        if is_due:
            self._log_changes()
            for undo in reversed(machine.undo_log):
                undo()
            machine.may_forget = False
            self._save()
        machine.undo_log.clear()

    def _log_changes(self) -> None:
        """Examine the steps of the machine that is running. What the test itself changes is never a suspect."""
        for path in [path for path, place in self._possible_buffers.items() if place.is_empty]:
            del self._possible_buffers[path]
            if self._running is not None:
                self.suspects[path] = Suspect(path)
        if self._running is not None:
            for place, value, items in self._before:
                self._running.undo_log += _undo_steps(place, value, items)
        self._save()

    def _save(self) -> None:
        if self._forgotten is not None and self._tracked is not None:
            places = self._tracked.walk(self._forgotten.path)
            self._before = [(place, place.value, place.items()) for _, place in places]


def _undo_steps(place: Place, value: object, items: list[Any]) -> Iterator[_Undo]:
    """Yield what undoes the additions to a place that had a value with some items."""
    if place.value is not value:
        yield _undo_assignment(place, value)
    collection = collection_in(value)
    if isinstance(collection, dict):
        old = dict(items)
        for key, new in collection.items():
            if new is not old.get(key, ABSENT):
                yield _undo_assignment(Place(collection, key), old.get(key, ABSENT))
    elif isinstance(collection, set):
        yield from (partial(collection.discard, item) for item in collection.difference(items))
    elif isinstance(collection, list | deque):
        earlier = Counter(map(id, items))
        for item in collection:
            earlier[id(item)] -= 1
            if earlier[id(item)] < 0:
                yield partial(_remove_last, collection, item)
    elif isinstance(collection, bytearray) and len(collection) > len(items):
        yield partial(collection.__delitem__, slice(len(items), None))


def _undo_assignment(place: Place, old: object) -> _Undo:
    new = place.value
    own_items = list(collection_in(new) or ())

    def undo() -> None:
        has_items_of_others = not set(map(id, own_items)).issuperset(map(id, collection_in(new) or ()))
        if place.value is not new or has_items_of_others:
            return
        if old is ABSENT:
            del place.owner[place.key]
        else:
            place.owner[place.key] = old

    return undo


def _remove_last(collection: list[Any] | deque[Any], item: object) -> None:
    indexes = [index for index, other in enumerate(collection) if other is item]
    if indexes:
        del collection[indexes[-1]]
