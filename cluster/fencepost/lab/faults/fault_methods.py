"""The base class under which type checkers and editors find the fault methods, in the generated fault_methods.pyi."""

from __future__ import annotations

from typing import Generic, TypeVar

_R = TypeVar("_R")


class FaultMethods(Generic[_R]):
    """Empty at run time: `FaultVerbs` gets the methods from the fault catalogue."""
