"""Runs `fencepost ui` as a user does."""

from __future__ import annotations

import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path


@contextmanager
def served(here: Path, *arguments: str) -> Iterator[str]:
    """Run `fencepost ui` and yield its URL. Ctrl-C must stop the server even while a page is connected."""
    command = [sys.executable, "-m", "fencepost", "ui", *arguments]
    with subprocess.Popen(command, cwd=here, stdout=subprocess.PIPE, text=True) as server:
        assert server.stdout is not None
        try:
            yield server.stdout.readline().strip()
        finally:
            server.send_signal(signal.SIGINT)
            assert server.wait(20) in (0, 130)
