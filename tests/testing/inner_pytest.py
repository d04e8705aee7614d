"""Runs pytest on a small test suite."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


def run_pytest(directory: Path, *arguments: str, **variables: str) -> subprocess.CompletedProcess[str]:
    # kio imports Hypothesis if it can, which takes longer than most of these suites.
    (directory / "hypothesis.py").write_text("raise ModuleNotFoundError(name='hypothesis')")
    environment = {
        **os.environ,
        **variables,
        "PYTHONPATH": str(ROOT / "cluster"),
        "FENCEPOST_HOME": str(directory / "home"),
        "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",  # whether or not this environment was installed with the plugin
    }
    words = [sys.executable, "-m", "pytest", "-p", "fencepost.testing.pytest_plugin", *arguments]
    return subprocess.run(words, cwd=directory, env=environment, capture_output=True, text=True, check=False)
