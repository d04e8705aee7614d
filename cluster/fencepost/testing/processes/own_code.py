"""Distinguishes the application's own modules from libraries, by where their files are."""

from __future__ import annotations

import os
import sys
from functools import cache
from importlib.machinery import EXTENSION_SUFFIXES
from pathlib import Path
from types import ModuleType
from typing import Any

SIMULATOR_PACKAGES = frozenset({"fencepost", "aiokafka", "anyio", "asyncio", "confluent_kafka", "pytest", "_pytest"})
"""The simulator patches or uses these, so every process must get the same copy, wherever they are installed."""

_STANDARD_LIBRARY = Path(os.__file__).parent


def package_of(name: str) -> str:
    """Return the top-level package of a module's name."""
    return name.partition(".")[0]


@cache
def is_own_path(path: str) -> bool:
    """Whether a file or folder has Python source that is neither installed nor in the standard library."""
    is_installed = not {"site-packages", "dist-packages"}.isdisjoint(Path(path).parts)
    is_standard = Path(path).is_relative_to(_STANDARD_LIBRARY)
    return not (is_installed or is_standard or path.endswith(tuple(EXTENSION_SUFFIXES)))


def is_own_module(name: str) -> bool:
    """Whether an imported module belongs to the application or its tests."""
    if package_of(name) in SIMULATOR_PACKAGES:
        return False
    variables = module_variables(name)
    if path := variables.get("__file__"):
        return is_own_path(str(path))
    folders = list(variables.get("__path__") or ())  # a namespace package
    return bool(folders) and all(map(is_own_path, folders))


def module_variables(name: str) -> dict[str, Any]:
    """Return the globals of an imported module, without making a lazy one load. A mock has none."""
    module = sys.modules.get(name)
    return object.__getattribute__(module, "__dict__") if issubclass(type(module), ModuleType) else {}
