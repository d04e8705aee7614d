"""Starts the processes of a Dask cluster."""

from __future__ import annotations

import os
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path

PATHS = {**os.environ, "PYTHONPATH": str(Path(__file__).resolve().parents[3] / "cluster")}


def dask(stack: ExitStack, *arguments: str) -> subprocess.Popen[str]:
    process = stack.enter_context(
        subprocess.Popen([sys.executable, "-m", *arguments], env=PATHS, stderr=subprocess.PIPE, text=True)
    )
    stack.callback(process.kill)
    return process
