"""Finds the kinds of workload: every concrete subclass of `Workload` defined in a module of this package."""

from __future__ import annotations

import inspect
import pkgutil
from functools import cache
from importlib import import_module
from pathlib import Path

from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.workloads.base import Workload


@cache
def workload_kinds() -> tuple[type[Workload], ...]:
    """Return all kinds, ordered by module name."""
    names = sorted(module.name for module in pkgutil.iter_modules([str(Path(__file__).parent)]))
    modules = [import_module(f"{__package__}.{name}") for name in names if not name.startswith("_")]
    return tuple(
        kind
        for module in modules
        for _, kind in inspect.getmembers(module, inspect.isclass)
        if kind.__module__ == module.__name__ and issubclass(kind, Workload) and not inspect.isabstract(kind)
    )


def kind_of(client: Client) -> type[Workload]:
    """Return the kind of workload that runs a client."""
    kinds = [kind for kind in workload_kinds() if kind.accepts(client)]
    assert len(kinds) == 1, f"exactly one kind must accept {client}, not {kinds}"
    return kinds[0]
