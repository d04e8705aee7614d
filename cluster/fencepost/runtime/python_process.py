"""The command and environment of a child interpreter that imports what this one does.

`fencepost up` loads this module before it starts anything, so it imports little.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path


def python_command(module: str, *arguments: str, skips_site: bool = False) -> list[str]:
    """Return the command that runs a module. Start it with `python_environment()`.

    `skips_site` saves the time of reading `.pth` files, whose directories are on the inherited path already.
    """
    return [sys.executable, "-P", *(["-S"] if skips_site else []), "-m", module, *arguments]


def python_environment() -> dict[str, str]:
    """Return this process's environment, plus its module search path and a bytecode cache."""
    environment = dict(os.environ)
    if environment.pop("PYTHONDONTWRITEBYTECODE", "") or sys.pycache_prefix:
        environment["PYTHONPYCACHEPREFIX"] = sys.pycache_prefix or str(compiled_code_directory())
    environment.setdefault("GRPC_VERBOSITY", "ERROR")  # gRPC logs every lost connection
    environment["PYTHONPATH"] = os.pathsep.join(_search_path())
    environment["PYTHONSAFEPATH"] = "1"  # -P, for the interpreters that multiprocessing starts
    return environment


@contextmanager
def inherited_by_children() -> Iterator[None]:
    """Apply `python_environment()` to this process temporarily, for a library that starts an interpreter itself."""
    changes = {name: value for name, value in python_environment().items() if os.environ.get(name) != value}
    before = {name: os.environ[name] for name in changes if name in os.environ}
    os.environ.update(changes)
    try:
        yield
    finally:
        for name in changes:
            del os.environ[name]
        os.environ.update(before)


def cache_directory() -> Path:
    """Return the user's folder for what Fencepost can compile or download again."""
    from platformdirs import user_cache_path  # noqa: PLC0415 - most commands need no cache

    try:
        return user_cache_path("fencepost")
    except RuntimeError:  # a user without a home directory gets no cache
        return Path(os.devnull)


def compiled_code_directory() -> Path:
    """Return where bytecode is cached if it is generated, or if the user has disabled the cache beside the source."""
    return cache_directory() / "pycache"


def _search_path() -> list[str]:
    """Return `sys.path` in its order, so that a backport in site-packages stays behind the standard library.

    The exception is what the application put in front, such as its script's directory. That goes last: a `types.py`
    there is harmless in this process, which loaded the standard module earlier, but would replace it in a new one.
    """
    root = str(Path(__file__).resolve().parents[2])
    configured = [root, *filter(None, os.environ.get("PYTHONPATH", "").split(os.pathsep))]
    kept_in_front = {os.path.realpath(path) for path in configured}
    paths = [os.path.abspath(path) for path in sys.path]
    standard_library = os.path.dirname(os.__file__)
    front = paths[: paths.index(standard_library)] if standard_library in paths else []
    ordered = [*(path for path in front if os.path.realpath(path) in kept_in_front), *paths[len(front) :], root, *front]
    return [path for path in dict.fromkeys(ordered) if os.pathsep not in path]
