"""Finds whether a test has assertions of its own, which may compare anything, such as a program's globals."""

from __future__ import annotations

import dis
import inspect
import re
from collections.abc import Collection, Iterator
from contextlib import suppress
from types import CodeType, FunctionType

from fencepost.testing.processes.own_code import SIMULATOR_PACKAGES, is_own_path, package_of
from fencepost.testing.processes.program import name_of

_ASSERTING_NAME = re.compile(r"assert|^pytest$|^fail$", re.IGNORECASE)


def may_assert(test: object, programs: Collection[str]) -> bool:
    """Whether a test, or a helper that it refers to, asserts or raises. The code of the named `programs` is skipped."""
    pending, seen = [test], set[FunctionType]()
    while pending:
        function = pending.pop()
        if not isinstance(function, FunctionType) or function in seen or name_of(function) in programs:
            continue
        seen.add(function)
        codes = list(_nested(function.__code__)) if _is_own(function) else []
        if any(map(_asserts, codes)):
            return True
        names = {name for code in codes for name in code.co_names}
        values = list(_referenced(function, names))
        pending += [*values, *(inspect.getattr_static(value, name, None) for value in values for name in names)]
    return not any(map(_is_own, seen))  # the test's code was not found


def _is_own(function: FunctionType) -> bool:
    is_simulator = package_of(function.__globals__.get("__name__", "")) in SIMULATOR_PACKAGES
    return not is_simulator and is_own_path(function.__code__.co_filename)


def _nested(code: CodeType) -> Iterator[CodeType]:
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _nested(constant)


def _asserts(code: CodeType) -> bool:
    raises = any(instruction.opname == "RAISE_VARARGS" for instruction in dis.get_instructions(code))
    return raises or any(map(_ASSERTING_NAME.search, code.co_names))


def _referenced(function: FunctionType, names: Collection[str]) -> Iterator[object]:
    """Yield a function's class, globals and closure. The closure of a test's wrapper has the fixtures, in a dict."""
    if isinstance(owner := function.__globals__.get(function.__qualname__.partition(".")[0]), type):
        yield owner
    yield from (function.__globals__[name] for name in names if name in function.__globals__)
    for cell in function.__closure__ or ():
        with suppress(ValueError):  # the variable was never assigned
            value = cell.cell_contents
            yield from filter(callable, value.values()) if type(value) is dict else [value]
