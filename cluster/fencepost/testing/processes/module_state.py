"""Detects module state that outlived a process which `sim.client` was given as a function.

Such a process shares its modules with the test, so a kill does not clear them. The variables of the application's own
modules are compared between the process's first record and its end. One that changed may have carried records to the
next process. It may also be a fake database, so a goal is undecided only if its result depends on that.

`SavedVariables` and `Places` let another run of the test show whether its result depends on a variable.
"""

from __future__ import annotations

import asyncio
import gc
import io
import queue
import sys
from collections import deque
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from copy import copy
from dataclasses import is_dataclass
from enum import Enum
from itertools import chain, islice
from numbers import Number
from types import CellType, CodeType, FunctionType, MemberDescriptorType, ModuleType, SimpleNamespace
from typing import Any, NamedTuple

from fencepost.testing.processes.own_code import is_own_module, module_variables, package_of

_DEPTH_MAX = 6
_CLOSURE_DEPTH = 3
"""From a test to its fixtures: the function, a cell and a dictionary."""
_ITEMS_MAX = 200
"""Of a larger collection, only the size and the first items are compared."""

ABSENT = object()


class _Modules:
    """The application's modules. `entry_modules` are those of the test and of the function."""

    def __init__(self, entry_modules: Sequence[str]) -> None:
        self.entry_modules = entry_modules
        self._modules = self._find()
        self._visited: set[int] = set()

    def _find(self) -> set[str]:
        names = list(sys.modules)
        packages = {name for name in names if "." not in name and is_own_module(name)}
        packages |= set(map(package_of, self.entry_modules)) - {"fencepost", *sys.stdlib_module_names}
        return {name for name in names if package_of(name) in packages and not self._is_other_test(name)}

    def _is_other_test(self, name: str) -> bool:
        return name.rpartition(".")[2].startswith("test_") and name not in self.entry_modules

    def _variables(self) -> dict[str, Place]:
        """Return the variables by name. The test's come last, because it may import those of the application."""
        modules = sorted(self._modules, key=lambda module: (module in self.entry_modules[:1], module))
        return {
            f"{module}.{name}": Place(module_variables(module), name)
            for module in modules
            for name in _without_special(module_variables(module))
        }

    def _identities(self, values: Iterable[object]) -> set[int]:
        """Return the IDs of the values that can change."""
        return {id(value) for value in values if self._has_own_attributes(value) or collection_in(value) is not None}

    def _has_own_attributes(self, value: object) -> bool:
        kind = type(value)
        return kind is SimpleNamespace or (kind.__module__ in self._modules and not issubclass(kind, type | Enum))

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


class ModuleState(_Modules):
    """The variables of the application's modules now."""

    def __init__(self, entry_modules: Sequence[str]) -> None:
        super().__init__(entry_modules)
        self._summaries = self._read()

    def changed_variables(self) -> list[str]:
        """Return the names of the variables that have changed since. One that is new counts if it holds any data."""
        self._modules = self._find()
        now = self._read()
        return [name for name, summary in now.items() if summary != self._summaries.get(name)]

    def _read(self) -> dict[str, object]:
        self._visited = set()
        summaries = {}
        for name, place in self._variables().items():
            if summary := self._summary(place.value, _DEPTH_MAX):
                summaries[name] = summary
        return summaries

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


class SavedVariables(_Modules):
    """Can return the variables that hold data to their present state. Objects keep their identity."""

    def __init__(
        self,
        entry_modules: Sequence[str],
        includes: Callable[[str], bool] = bool,
        *,
        added: object = None,
        omitted: Iterable[object] = (),
    ) -> None:
        """Save the variables whose names it `includes` and the data in `added`, but not the `omitted` objects."""
        super().__init__(entry_modules)
        self._visited = self._identities(omitted)
        self._values = [(place, place.value) for name, place in self._variables().items() if includes(name)]
        self._attributes: list[tuple[object, str, object]] = []
        self._items: list[tuple[Any, list[Any]]] = []
        self._save(added, _DEPTH_MAX + _CLOSURE_DEPTH)
        for _, value in self._values:
            self._save(value, _DEPTH_MAX)

    def _has_own_attributes(self, value: object) -> bool:
        """A mock's calls are saved too, because a test may count them."""
        return type(value).__module__ == "unittest.mock" or super()._has_own_attributes(value)

    def _save(self, value: Any, depth: int) -> None:
        if not depth or id(value) in self._visited:
            return
        self._visited.add(id(value))
        if (collection := collection_in(value)) is not None:
            self._items.append((collection, _items_of(collection)))
        elif self._has_own_attributes(value):
            self._save(getattr(value, "__dict__", None), depth)
        self._attributes += [(value, name, _attribute(value, name)) for name in self._other_attributes(value)]
        for part in list(islice(self._contents(value)[1], _ITEMS_MAX)):
            self._save(part, depth - 1)

    def _other_attributes(self, value: Any) -> list[str]:
        """Name the attributes that are in no dictionary which could be restored: those of classes, slots and cells."""
        kind = type(value)
        if kind is CellType:
            return ["cell_contents"]
        if issubclass(kind, type) and value.__module__ in self._modules:
            members = _without_special(vars(value))
            return [name for name, member in members.items() if not hasattr(type(member), "__get__")]
        return _slots(kind) if self._has_own_attributes(value) else []

    def saved_again(self) -> SavedVariables:
        """Return the present state of the same variables and objects."""
        now = copy(self)
        now._values = [(place, place.value) for place, _ in self._values]
        now._attributes = [(owner, name, _attribute(owner, name)) for owner, name, _ in self._attributes]
        now._items = [(collection, _items_of(collection)) for collection, _ in self._items]
        return now

    def restore(self) -> None:
        """Undo the changes since."""
        for place, value in self._values:
            if value is not ABSENT:
                place.owner[place.key] = value
        for owner, name, value in self._attributes:
            if value is not ABSENT and value is not _attribute(owner, name):
                setattr(owner, name, value)
        for collection, items in self._items:
            collection.clear()
            if isinstance(collection, dict):
                for key, value in items:  # a Counter's update() would count the pairs
                    collection[key] = value
            elif isinstance(collection, set):
                collection.update(items)
            else:
                collection.extend(items)


class Place(NamedTuple):
    """A variable, an attribute or an item of a dictionary."""

    owner: dict[Any, Any]
    key: object

    @property
    def value(self) -> Any:
        """What it holds now, or ABSENT."""
        return self.owner.get(self.key, ABSENT)

    @property
    def is_collection(self) -> bool:
        """Whether it holds a collection that can change."""
        return collection_in(self.value) is not None

    @property
    def is_empty(self) -> bool:
        """Whether it exists and holds no data."""
        value = self.value
        if (collection := collection_in(value)) is not None:
            return not collection
        return value is None or (type(value) in (str, bytes, tuple, int, float) and not value)

    def items(self) -> list[Any]:
        """Return a copy of its collection's items."""
        return _items_of(collection_in(self.value) or ())


class Places(_Modules):
    """The places in the application's modules, without those in the `arguments` that are meant to survive a kill."""

    def __init__(self, entry_modules: Sequence[str], arguments: Iterable[object]) -> None:
        super().__init__(entry_modules)
        self._arguments = self._identities(arguments)
        self._starts: dict[str, list[tuple[str, Place]]] = {"": list(self._variables().items())}

    def walk(self, path: str = "") -> Iterator[tuple[str, Place]]:
        """Yield each place with its path, or only the place with this path and those in it."""
        if path not in self._starts:
            self._starts[path] = [(name, place) for name, place in self._starts[""] if is_within(path, name)]
        self._visited = set()
        for name, place in self._starts[path]:
            places = self._walk(name, place, _DEPTH_MAX)
            yield from (found for found in places if not path or is_within(found[0], path))

    def _walk(self, path: str, place: Place, depth: int) -> Iterator[tuple[str, Place]]:
        value = place.value
        if id(value) in self._arguments:
            return
        yield path, place
        if not depth or id(value) in self._visited:
            return
        self._visited.add(id(value))
        if issubclass(type(value), dict):
            members = value
        elif self._has_own_attributes(value) and hasattr(value, "__dict__"):
            members = vars(value)
        else:
            members = dict(enumerate(islice(self._contents(value)[1], _ITEMS_MAX)))
        for key in list(islice(members, _ITEMS_MAX)):
            yield from self._walk(f"{path}[{key!r}]", Place(members, key), depth - 1)


def is_within(path: str, outer: str) -> bool:
    """Whether a path names a place, or one in it."""
    return path == outer or path.startswith(f"{outer}[")


def collection_in(value: Any) -> Collection[Any] | None:
    """Return a value that is a mutable collection, or the one that a queue uses."""
    kind = type(value)
    if issubclass(kind, asyncio.Queue | queue.Queue):
        value = value._queue if issubclass(kind, asyncio.Queue) else value.queue
    is_mutable = issubclass(type(value), dict | list | set | deque | bytearray)
    return value if is_mutable else None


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


def _items_of(collection: Collection[Any]) -> list[Any]:
    return list(collection.items() if isinstance(collection, dict) else collection)


def _attribute(owner: object, name: str) -> object:
    if type(owner) is CellType:
        return next(iter(gc.get_referents(owner)), ABSENT)  # an empty cell has no referent
    return getattr(owner, name, ABSENT)


def _slots(kind: type) -> list[str]:
    return [name for name, member in vars(kind).items() if type(member) is MemberDescriptorType]


def _attributes(instance: object) -> list[object]:
    slots = _slots(type(instance))
    return [*getattr(instance, "__dict__", {}).values(), *(getattr(instance, name, None) for name in slots)]
