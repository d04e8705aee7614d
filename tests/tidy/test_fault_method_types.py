"""Type checkers know the fault methods and their options."""

import re
import subprocess
import sys

import pytest
from tests.tidy.generate_fault_methods import ROOT, STUB, stub

from fencepost.scenario.language.keys.scenario import Check
from fencepost.testing.expectations import CheckKeys

PROGRAM = """
import fencepost

async def test(cluster: fencepost.Cluster, sim: fencepost.Sim) -> None:
    with cluster.slow("b1 -> b2", latency="300ms", for_="5s") as fault:
        print(fault.targets)
    async with sim.partition({"one": ["b1"], "other": "rest"}, as_="split"):
        await cluster.aio.elect(preferred="orders-0")
    await sim.reset_offsets(group="billing", topic="orders", to=7)
    cluster.create_topic("orders", 3, replicas=[["b1"]])
    sim.check("led", always="all-partitions-led")
    cluster.kil("b1")  # error
    await sim.kil("b1")  # error
    cluster.slow("b1 -> b2", latncy="300ms")  # error
    cluster.kill("b1", latency="300ms")  # error
    cluster.drop("b1 -> b2", direction="up")  # error
    await cluster.aio.elect(prefered="orders-0")  # error
    cluster.create_topic("orders", partitons=3)  # error
    cluster.check("led", alwys="all-partitions-led")  # error
    sim.check("led", alwys="all-partitions-led")  # error
    fencepost.Clustr()  # error
"""


def test_stub_is_up_to_date():
    assert STUB.read_text() == stub(), "run `make generate`"


def test_check_keywords_cover_the_scenario_keys():
    assert set(Check.model_fields) - {"id", "under"} <= set(CheckKeys.__annotations__)


@pytest.mark.extended
def test_mypy_rejects_misspelled_methods_and_options(tmp_path):
    program = tmp_path / "program.py"
    program.write_text(PROGRAM)
    command = [sys.executable, "-m", "mypy", str(program)]  # with other options, it could not use `make check`'s cache
    output = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False).stdout
    rejected = {int(number) for number in re.findall(r"program\.py:(\d+): error", output)}
    assert rejected == {number for number, line in enumerate(PROGRAM.split("\n"), 1) if "# error" in line}, output
