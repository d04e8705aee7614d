"""Finds and replaces references that a patch of the defining module misses, such as `from time import monotonic`.

It searches module globals and, for the functions and classes of each module, class attributes, default arguments and
closures (where a dataclass keeps its `default_factory`). Attributes of existing objects are not searched.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from functools import partial
from types import BuiltinFunctionType, CellType, FunctionType, ModuleType
from typing import Any

_REAL_TIME = frozenset({*sys.stdlib_module_names, "_pytest", "coverage", "fencepost"} - {"__main__", "timeit"})
"""Packages that keep the real clock, because a blocking wait would never time out while virtual time is frozen."""

_Place = tuple[Callable[[], Any], Callable[[Any], None]]
"""The getter and setter of one reference."""


class Aliases:
    """The references to the given functions and classes in all imported modules."""

    def __init__(self, stand_ins: Mapping[Any, Any]) -> None:
        self._stand_ins = stand_ins
        self._found: dict[str, tuple[tuple[int, int], list[_Place]]] = {}  # a search per seed would be too slow

    @contextmanager
    def replaced(self) -> Iterator[None]:
        """Point every reference to its stand-in, and restore it afterwards."""
        with ExitStack() as undo:
            for read, write in self._places():
                value = read()
                if self._matches(value):  # a fixture may have patched it since the search
                    write(self._stand_ins[value])
                    undo.callback(write, value)
            yield

    def _matches(self, value: object) -> bool:
        # Use type() because isinstance() would make lazy proxies load their target.
        return type(value) in (BuiltinFunctionType, FunctionType, type) and value in self._stand_ins

    def _places(self) -> Iterator[_Place]:
        for name, module in sys.modules.copy().items():
            if type(module) is not ModuleType or name.partition(".")[0] in _REAL_TIME:
                continue
            version = (id(module), len(vars(module)))
            if name not in self._found or self._found[name][0] != version:
                self._found[name] = version, list(self._in_namespace(module, name))
            yield from self._found[name][1]

    def _in_namespace(self, owner: Any, module: str) -> Iterator[_Place]:
        for name, value in list(vars(owner).items()):
            kind = type(value)
            if self._matches(value):
                yield partial(vars(owner).get, name), partial(setattr, owner, name)
            elif kind is FunctionType:
                yield from self._in_function(value)
            elif (kind is staticmethod or kind is classmethod) and type(value.__func__) is FunctionType:
                yield from self._in_function(value.__func__)
            elif type(owner) is ModuleType and issubclass(kind, type) and vars(value).get("__module__") == module:
                yield from self._in_namespace(value, module)

    def _in_function(self, function: FunctionType) -> Iterator[_Place]:
        for index, value in enumerate(function.__defaults__ or ()):
            if self._matches(value):
                yield partial(_default, function, index), partial(_set_default, function, index)
        keywords = function.__kwdefaults__ or {}
        for name, value in keywords.items():
            if self._matches(value):
                yield partial(keywords.get, name), partial(keywords.__setitem__, name)
        for cell in function.__closure__ or ():
            if self._matches(_contents(cell)):
                yield partial(_contents, cell), partial(setattr, cell, "cell_contents")


def _default(function: Any, index: int) -> Any:
    return function.__defaults__[index]


def _set_default(function: Any, index: int, value: Any) -> None:
    function.__defaults__ = (*function.__defaults__[:index], value, *function.__defaults__[index + 1 :])


def _contents(cell: CellType) -> Any:
    try:
        return cell.cell_contents
    except ValueError:  # the variable is not assigned yet
        return None
