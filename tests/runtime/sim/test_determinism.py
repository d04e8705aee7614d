"""The same seed gives an identical run in processes with different environments."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest

HERE = Path(__file__).parent
ROOT = HERE.parents[2]


def run(what: str, seed: int, directory: Path, **environment: str) -> str:
    """Run the program in a directory and environment of its own; return what it prints."""
    search_path = os.pathsep.join(str(path) for path in (ROOT / "cluster", HERE))
    done = subprocess.run(
        [sys.executable, "-W", "error::ResourceWarning", str(HERE / "repeatable_run.py"), what, str(seed)],
        cwd=directory,
        env={"PATH": os.environ["PATH"], "PYTHONPATH": search_path, **environment},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stderr
    return done.stdout


@pytest.mark.thorough
@pytest.mark.parametrize("what", ["toy", "cluster", "groups"])
def test_seed_is_reproducible_across_processes_and_environments(what: str, tmp_path: Path) -> None:
    one = run(what, 1, ROOT, PYTHONHASHSEED="7", LANG="C", COLUMNS="80")
    two = run(
        what,
        1,
        tmp_path,
        PYTHONHASHSEED="8",
        PYTHONDONTWRITEBYTECODE="1",
        TZ="Asia/Tokyo",
        HOME=str(tmp_path),
        LONG="x" * 10_000,
    )
    assert one == two
    assert len(one.split()[0]) == 32


@pytest.mark.thorough
def test_different_seed_gives_different_run() -> None:
    assert run("toy", 1, ROOT).split()[0] != run("toy", 2, ROOT).split()[0]
