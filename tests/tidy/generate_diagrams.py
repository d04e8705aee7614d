"""Writes the output of each `fencepost trace` example into the manual: `make generate`."""

from __future__ import annotations

import os
import re
import shlex
import subprocess
import sys
from functools import cache
from pathlib import Path

DOCS = Path(__file__).resolve().parents[2] / "docs"
PAGES = ("replication.md",)
_EXAMPLE = re.compile(r"^\$ fencepost (trace [^\n]*)\n.*?(?=^```)", re.MULTILINE | re.DOTALL)


@cache
def _output(arguments: str) -> str:
    command = [sys.executable, "-m", "fencepost", *shlex.split(arguments)]
    environment = {**os.environ, "COLUMNS": "100", "PYTHONIOENCODING": "utf-8"}
    return subprocess.run(command, env=environment, check=True, stdout=subprocess.PIPE, encoding="utf-8").stdout


def with_diagrams(page: str) -> str:
    """Return a page in which each example has its current output."""
    return _EXAMPLE.sub(lambda found: f"$ fencepost {found[1]}\n{_output(found[1])}", page)
