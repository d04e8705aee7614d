"""Turns the catalogue's examples, which are scenario steps, into command lines of `fencepost break`."""

from __future__ import annotations

import shlex
from typing import Any

from fencepost.base.fault_catalogue import OPTIONS, FaultKind, Option


def flag_of(option: Option) -> str:
    """Return an option's flag. One that takes a list is repeated, so its flag is singular."""
    return f"--{option.name.removesuffix('s') if is_list(option) else option.name}"


def is_list(option: Option) -> bool:
    """Whether an option takes several values."""
    return option.kind in ("words", "partitions")


def example_command(kind: FaultKind) -> str:
    """Return the catalogue's example."""
    if kind.takes == "operation":
        return shlex.join(["fencepost", "break", kind.verb, kind.example.partition(": ")[2]])
    step = _step(kind)
    targets = step.pop(kind.verb)
    words = [",".join(side) for side in targets.values()] if isinstance(targets, dict) else [targets]
    return shlex.join(["fencepost", "break", kind.verb, *words, *_flags(step)])


def needed_flags(kind: FaultKind) -> list[str]:
    """Return the example's options without which the fault would do nothing."""
    return _flags({name: value for name, value in _step(kind).items() if name in kind.needs})


def _step(kind: FaultKind) -> dict[str, Any]:
    import yaml

    return dict(yaml.load(kind.example, yaml.BaseLoader))


def _flags(options: dict[str, Any]) -> list[str]:
    return [
        word
        for name, given in options.items()
        for value in (given if isinstance(given, list) else [given])
        for word in (flag_of(OPTIONS[name]), value)
    ]
