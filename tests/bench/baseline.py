"""The other installation that benchmarks compare this one with: BASELINE is the path of its `fencepost` command."""

from __future__ import annotations

import os
import shutil
import sys
from pathlib import Path

from fencepost.runtime.python_process import compiled_code_directory

FENCEPOST = str(Path(sys.executable).with_name("fencepost"))


def programs() -> list[str]:
    """Return this installation's command, then the baseline's if there is one.

    Both get a bytecode cache from now on. Otherwise a read-only installation would be compiled in every run.
    """
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
    os.environ.setdefault("PYTHONPYCACHEPREFIX", str(compiled_code_directory()))
    baseline = os.environ.get("BASELINE")
    if not baseline:
        return [FENCEPOST]
    if not (path := shutil.which(baseline)):
        sys.exit(f"BASELINE={baseline} is not a command. Set it to the path of another installation's `fencepost`.")
    return [FENCEPOST, os.path.abspath(path)]


def without_workers(program: str) -> list[str]:
    """Return the command that runs an installation in one process. The CPU time of workers would not be counted."""
    code = (
        "import sys, fencepost.scenario.why.experiment;"  # the pool's package differs between releases
        "next(m for name, m in sys.modules.items() if name.endswith('.process_pool'))._IS_IN_PROCESS = True;"
        "from fencepost.cli import main; main()"
    )
    return [str(Path(program).with_name("python")), "-c", code]


def in_turn(count: int, repeat: int) -> list[int]:
    """Return the indexes of the things to compare, reversed in every other repeat so that none is always first."""
    return list(range(count))[:: -1 if repeat % 2 else 1]
