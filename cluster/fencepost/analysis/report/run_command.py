"""The command line that repeats a run, as arguments from which related commands are made."""

from __future__ import annotations

import shlex
from dataclasses import dataclass
from itertools import pairwise

_ON_SIMULATOR = ("--on", "sim")


@dataclass(frozen=True, slots=True)
class RunCommand:
    """The arguments of `fencepost run`, without the default backend."""

    arguments: tuple[str, ...]

    @classmethod
    def parse(cls, line: str) -> RunCommand | None:
        """Read a result's `replay`, which is all that a saved run has. Return None for any other command."""
        try:
            words = shlex.split(line)
        except ValueError:  # a saved result may have been edited
            return None
        if words[:2] != ["fencepost", "run"] or not (arguments := words[2:]):
            return None
        if _ON_SIMULATOR in (pairs := list(pairwise(arguments))):
            position = pairs.index(_ON_SIMULATOR)
            del arguments[position : position + len(_ON_SIMULATOR)]
        return cls(tuple(arguments))

    def line(self, command: str, *options: str) -> str:
        """Return the line for a command that takes the same arguments, such as `trace`, with further options."""
        return shlex.join(["fencepost", command, *self.arguments, *options])
