"""Gives each process of a control run its own copy of some module variables, as an operating system would.

A variable that a test or another program uses is a fake database, and must stay shared. Any other is the memory of a
process. Two kinds of control run tell them apart:

    A copy for each process.   The test passes if it relies on no process seeing what another one wrote.
    A copy for each program.   Processes of one program still share the variable. If the test fails, it is a database.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Hashable, Mapping
from typing import NamedTuple

from fencepost.testing.processes.module_state import SavedVariables


class Isolation(NamedTuple):
    """The variables that a control run copies."""

    variables: Collection[str]
    programs: Mapping[str, Hashable] | None = None
    """Which program each machine runs. Without it, each process has a copy."""
    own_exits: int = 0
    """How many exits without a fault lose the copy. A variable may count attempts, so that a crash happens once."""


class Copies:
    """Exchanges the contents of the variables whenever another owner is about to run. The test is an owner too."""

    def __init__(self, isolation: Isolation) -> None:
        self.variables = isolation.variables
        self._programs = isolation.programs
        self._own_exits_left = isolation.own_exits
        self._exits: Counter[str] = Counter()
        self._owners: dict[str, Hashable] = {}
        """By machine."""
        self._owner: Hashable = None
        self._initial: SavedVariables | None = None
        self._copies: dict[Hashable, SavedVariables] = {}

    def begin(self, initial: SavedVariables) -> None:
        """Set what each copy starts with. Until then, the variables are shared."""
        self._initial = initial

    def on_start(self, machine: str) -> None:
        """Note that a machine starts a process that shares the test's modules."""
        process = machine, self._exits[machine]
        self._owners[machine] = process if self._programs is None else self._programs.get(machine, machine)
        self.before_step(machine)

    def on_exit(self, machine: str, *, is_fault: bool) -> None:
        """Let the machine's next process start with a new copy."""
        if is_fault:
            self._exits[machine] += 1
        elif self._own_exits_left:
            self._own_exits_left -= 1
            self._exits[machine] += 1

    def before_step(self, machine: str) -> None:
        """Put a machine's copy in place. Any other name stands for the test."""
        previous, self._owner = self._owner, self._owners.get(machine)
        if self._initial is not None and self._owner != previous:
            self._copies[previous] = self._initial.saved_again()
            self._copies.get(self._owner, self._initial).restore()
