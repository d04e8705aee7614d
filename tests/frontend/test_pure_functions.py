"""Runs the JavaScript tests in unit/, which need no browser and no npm package."""

import subprocess
from pathlib import Path

import pytest
from tests.frontend.node_command import node as node  # noqa: PLC0414 - for pytest

TESTS = sorted(Path(__file__).with_name("unit").glob("*.test.mjs"))


@pytest.mark.parametrize("path", TESTS, ids=lambda path: path.name)
def test_javascript(node, path):
    done = subprocess.run([*node, "--test", "--test-reporter=spec", path], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
