"""Simulated tests behave like any other pytest test: markers, fixtures, options, timeouts and plugins."""

from __future__ import annotations

import re
import subprocess
import sys
from pathlib import Path

import pytest
from tests.testing.inner_pytest import run_pytest

CONFTEST = """
import pytest

def pytest_addoption(parser):
    parser.addoption("--region", action="append")

@pytest.fixture(scope="session")
def database():
    with open("created", "a") as file:
        file.write("once")
"""

SUITE = """
import asyncio, signal
import fencepost, pytest

once = fencepost.simulated(brokers=1, seeds=1)

@pytest.mark.timeout(600)
@once
async def test_timeout(sim):
    signal.raise_signal(signal.SIGALRM)

@pytest.mark.timeout(600)
@once
async def test_timeout_outside_the_test(sim):
    asyncio.get_running_loop().call_soon(signal.raise_signal, signal.SIGALRM)
    await asyncio.sleep(1)

@fencepost.simulated(brokers=1, seeds=2)
async def test_good(sim, database, pytestconfig):
    assert pytestconfig.getoption("region") == ["eu"]

@once
async def test_bad(sim):
    await sim.pause("b1")
    pytest.fail("no", pytrace=False)

@pytest.mark.xfail(raises=ValueError)
@once
async def test_known(sim):
    raise ValueError

@pytest.mark.xfail(strict=True)
@once
async def test_fixed(sim): ...

class TestClass:
    @once
    @pytest.mark.parametrize("reason", ["later"])
    async def test_skip(self, sim, reason):
        pytest.skip(reason)
"""

OUTCOMES = [
    ("bad", "FAILED"),
    ("fixed", "FAILED"),
    ("good", "PASSED"),
    ("good", "PASSED"),
    ("known", "XFAIL"),
    ("skip", "SKIPPED"),
    ("timeout", "FAILED"),
    ("timeout_outside_the_test", "FAILED"),
]


def run_suite(directory: Path, *arguments: str) -> str:
    (directory / "conftest.py").write_text(CONFTEST)
    (directory / "test_suite.py").write_text(SUITE)
    options = ["-v", "-p", "timeout", "--region=eu", "--fencepost-reports=reports"]
    run = run_pytest(directory, "test_suite.py", *options, *arguments)
    return run.stdout + run.stderr


@pytest.mark.thorough
def test_each_test_gets_its_own_outcome(tmp_path: Path) -> None:
    output = run_suite(tmp_path)
    assert sorted(re.findall(r"::test_(\w+)\[.*\] ([A-Z]+)", output)) == OUTCOMES, output
    assert (tmp_path / "created").read_text() == "once"
    (report,) = (tmp_path / "reports").glob("test_bad-*.html")
    assert re.search(rf"seed 1 .*\nFaults:\n.*pause b1\n(.*\n)*Report: {re.escape(str(report))}", output)
    assert re.search(r"test_bad\[seed1\] _+\nseed 1 ", output), "the seed comes before the exception"
    assert any((tmp_path / "reports").glob("test_timeout_outside*.html")), "an aborted run has a report"


@pytest.mark.live
@pytest.mark.extended
@pytest.mark.parametrize(
    ("packages", "arguments"),
    [
        ("pytest==7.2.1 pluggy==1.0.0 attrs", ""),
        ("pytest-randomly pytest-rerunfailures", "-p randomly -p rerunfailures -p xdist -n 1 --reruns 1"),
    ],
    ids=["old-pluggy", "plugins"],
)
def test_plugin_works_with_old_pytest_and_other_plugins(tmp_path: Path, packages: str, arguments: str) -> None:
    install = [sys.executable, "-m", "pip", "install", "-q", "--no-deps", "--no-compile", "--target", str(tmp_path)]
    subprocess.run([*install, *packages.split()], check=True)  # `python -m pytest` looks in its directory first
    output = run_suite(tmp_path, *arguments.split())
    assert "4 failed, 2 passed, 1 skipped, 1 xfailed" in output, output
    assert ("pluggy-1.0.0" in output) == ("pluggy" in packages)
