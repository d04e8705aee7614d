"""The command that runs the web UI's JavaScript without a browser."""

import shutil
import subprocess

import pytest

NODE = ("node", "--experimental-detect-module")  # the web UI has no package.json that declares its modules


@pytest.fixture(scope="module")
def node():
    if not shutil.which("node") or subprocess.run([*NODE, "--eval", "0"], check=False).returncode:
        pytest.skip("needs Node 20.10 or later")
    return NODE
