"""Detects module state that outlived a process which `sim.client` was given as a function.

Such a process shares its modules with the test, so a kill does not clear them. The variables of the application's own
modules are compared between the process's first record and its end. One that changed may have carried records to the
next process. It may also be a fake database, so a goal is undecided only if its result depends on that.

`SavedVariables` lets another run of the test show whether its result depends on a variable.
"""

from __future__ import annotations

import asyncio
import gc
import io
import queue
import sys
from collections import deque
from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import is_dataclass
from enum import Enum
from itertools import chain, islice
from numbers import Number
from types import CellType, CodeType, FunctionType, MemberDescriptorType, ModuleType, SimpleNamespace
from typing import Any

from fencepost.testing.processes.own_code import is_own_module, module_variables, package_of

_DEPTH_MAX = 6
_ITEMS_MAX = 200
"""Of a larger collection, only the size and the first items are compared."""


class ModuleState:
    """The variables of the application's modules now. `entry_modules` are those of the test and of the function."""

    def __init__(self, entry_modules: Collection[str]) -> None:
        self.entry_modules = entry_modules
        self._modules: set[str] = set()
        self._visited: set[int] = set()
        self._summaries = self._read()

    def changed_variables(self) -> list[str]:
        """Return the names of the variables that have changed since. One that is new counts if it holds any data."""
        now = self._read()
        return [name for name, summary in now.items() if summary != self._summaries.get(name)]

    def _read(self) -> dict[str, object]:
        names = list(sys.modules)
        packages = {name for name in names if "." not in name and is_own_module(name)}
        packages |= set(map(package_of, self.entry_modules)) - {"fencepost", *sys.stdlib_module_names}
        self._modules = {name for name in names if package_of(name) in packages and not self._is_other_test(name)}
        self._visited = set()
        summaries = {}
        for module in sorted(self._modules):
            for name, value in _without_special(module_variables(module)).items():
                if summary := self._summary(value, _DEPTH_MAX):
                    summaries[f"{module}.{name}"] = summary
        return summaries

    def _is_other_test(self, name: str) -> bool:
        return name.rpartition(".")[2].startswith("test_") and name not in self.entry_modules

    def _summary(self, value: Any, depth: int) -> object:
        """Return a comparable copy of the data in a value, which is false if it has none. A flag holds no record."""
        kind = type(value)  # isinstance() would make a lazy proxy load its target
        if value is None or kind is bool or kind is ModuleType:
            return None
        if issubclass(kind, str | bytes):
            return value
        if issubclass(kind, Number):
            return value if value == value else "NaN"  # noqa: PLR0124
        if not depth or id(value) in self._visited:
            return None
        self._visited.add(id(value))
        size, parts = self._contents(value)
        summaries = [self._summary(part, depth - 1) for part in list(islice(parts, _ITEMS_MAX))]
        return (size, summaries) if size or any(summaries) else None

    def _contents(self, value: Any) -> tuple[int, Iterable[object]]:
        """Return a collection's size, or else 0, and the objects in a value. Those of libraries are mostly opaque."""
        kind = type(value)
        if kind is FunctionType:
            return 0, _function_state(value) if value.__module__ in self._modules else ()
        if issubclass(kind, type):
            return 0, _without_special(vars(value)).values() if value.__module__ in self._modules else ()
        if issubclass(kind, dict):
            return len(value), chain.from_iterable(dict.items(value))
        if issubclass(kind, list | tuple | set | frozenset | deque | bytearray):
            return len(value), value
        if issubclass(kind, asyncio.Queue | queue.Queue | queue.SimpleQueue):
            return value.qsize(), ()
        if kind in (io.BytesIO, io.StringIO):
            return 0, () if value.closed else [value.getvalue()]
        is_own_cache = hasattr(kind, "cache_info") and value.__module__ in self._modules
        if kind is CellType or is_own_cache:  # a cached function may return a singleton
            return 0, [part for part in gc.get_referents(value) if part is not getattr(value, "__dict__", None)]
        is_plain_data = is_dataclass(kind) or issubclass(kind, SimpleNamespace | Mapping)
        if kind.__module__ in self._modules or (is_plain_data and package_of(kind.__module__) != "fencepost"):
            return 0, _attributes(value)
        return 0, ()


class SavedVariables(ModuleState):
    """Can return the variables that hold data to their present state. Objects keep their identity."""

    def __init__(self, entry_modules: Collection[str], only: str = "") -> None:
        super().__init__(entry_modules)
        self._visited = set()
        self._values: list[tuple[dict[str, Any], str, object]] = []
        self._items: list[tuple[Any, list[Any]]] = []
        for module in sorted(self._modules):
            variables = module_variables(module)
            for name, value in _without_special(variables).items():
                if only in ("", f"{module}.{name}"):
                    self._values.append((variables, name, value))
                    self._save(value, _DEPTH_MAX)

    def _save(self, value: Any, depth: int) -> None:
        if not depth or id(value) in self._visited:
            return
        self._visited.add(id(value))
        kind = type(value)
        if issubclass(kind, dict):
            self._items.append((value, list(value.items())))
        elif issubclass(kind, list | set | deque | bytearray):
            self._items.append((value, list(value)))
        elif kind is SimpleNamespace or (kind.__module__ in self._modules and not issubclass(kind, type | Enum)):
            self._save(getattr(value, "__dict__", None), depth)
        for part in list(islice(self._contents(value)[1], _ITEMS_MAX)):
            self._save(part, depth - 1)

    def restore(self) -> None:
        """Undo the changes since."""
        for variables, name, value in self._values:
            variables[name] = value
        for collection, items in self._items:
            collection.clear()
            if isinstance(collection, dict):
                for key, value in items:  # a Counter's update() would count the pairs
                    collection[key] = value
            elif isinstance(collection, set):
                collection.update(items)
            else:
                collection.extend(items)


def names_used_by(function: Callable[..., object]) -> set[str]:
    """Return the names in a function's code, and in that of the functions and classes that it names."""
    names: set[str] = set()
    variables = getattr(function, "__globals__", {})
    cells = getattr(function, "__closure__", None) or ()
    pending: list[Any] = [function, *gc.get_referents(*cells)]  # an empty cell has no referent
    while pending:
        value = pending.pop()
        if type(value) is FunctionType:
            pending.append(value.__code__)
        elif type(value) is type:
            pending += [member for member in vars(value).values() if type(member) is FunctionType]
        elif type(value) is CodeType:
            pending += [*value.co_consts, *(variables.get(name) for name in value.co_names if name not in names)]
            names.update(value.co_names)
    return names


def _without_special(variables: Mapping[str, object]) -> dict[str, object]:
    return {name: value for name, value in variables.items() if not name.endswith("__")}


def _function_state(function: FunctionType) -> list[object]:
    defaults = [*(function.__defaults__ or ()), *(function.__kwdefaults__ or {}).values()]
    return [*defaults, *(function.__closure__ or ()), *_without_special(vars(function)).values()]


def _attributes(instance: object) -> list[object]:
    slots = [name for name, member in vars(type(instance)).items() if type(member) is MemberDescriptorType]
    return [*getattr(instance, "__dict__", {}).values(), *(getattr(instance, name, None) for name in slots)]
