"""Exports the course as a site."""

from __future__ import annotations

import subprocess
import sys


def export(*arguments: object) -> tuple[int, str]:
    """Run `fencepost export` and return its exit code and stderr."""
    command = [sys.executable, "-m", "fencepost", "export", *map(str, arguments)]
    done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=120)
    return done.returncode, done.stderr
