"""A selector with variables means the same nodes in the simulator, `Cluster`, the command line and HTTP."""

import json
import os
import subprocess
import sys

import httpx2 as httpx
import pytest
from tests.cli.in_process import run_in_process

import fencepost
from fencepost.testing.simulated import simulated

BINDING_FAULTS = [
    ("pause", "b1,b2", "pair"),
    ("partition", {"small": "b1", "big": "b2,b3"}, "split"),
    ("partition", ["b3", "b1,b2"], "numbered"),
    ("hold", "b3 -> b1", "link"),
]
SELECTORS = {
    "$pair": ("b1", "b2"),
    "$pair - b1": ("b2",),
    "$pair - b1,b3": ("b2", "b3"),
    "brokers - $pair": ("b3",),
    "brokers - $pair - b1": ("b3",),
    "one($pair - b2)": ("b1",),
    "majority($pair)": ("b1", "b2"),
    "$split": ("b1", "b2", "b3"),
    "$split.small": ("b1",),
    "$split.big - $pair": ("b3",),
    "$numbered.side-1": ("b3",),
    "$link": ("b3",),
}
UNBOUND = ["$nobody", "$split.tiny", "brokers - $nobody"]
CONDITION = "b1 in $split.small"


@pytest.mark.thorough
@simulated(seeds=1, profile="fast")
async def test_selectors_resolve_in_simulator(sim):
    for verb, targets, name in BINDING_FAULTS:
        await sim.heal((await sim.fault(verb, targets, as_=name, optional=True)).id)
    for selector, expected in SELECTORS.items():
        async with sim.pause(selector) as paused:
            assert paused.targets == expected, selector
    for selector in UNBOUND:
        with pytest.raises(Exception, match="is not set"):
            await sim.pause(selector)
    assert sim.is_true(CONDITION)


def command(*words):
    return subprocess.run([sys.executable, "-m", "fencepost", *words], capture_output=True, text=True, check=False)


@pytest.fixture(scope="module")
def ready(tmp_path_factory):
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("FENCEPOST_HOME", str(tmp_path_factory.mktemp("home")))
        words = ["-c", "1", "--port", "0", "--http", "0", "--until-exit-of", str(os.getpid())]
        yield json.loads(command("up", "-d", "--json", "--rm", *words).stdout)
        command("down")


def in_python(_ready, verb, targets, name):
    try:
        return fencepost.Cluster(name="default").fault(verb, targets, as_=name).targets
    except fencepost.LabError as error:
        return error.cause


def over_http(ready, verb, targets, name):
    headers = {"Authorization": f"Bearer {ready['http']['token']}"}
    body = {"verb": verb, "targets": targets, "as": name}
    url = f"{ready['http']['url']}/api/v1/faults"
    row = httpx.post(url, json=body, headers=headers, trust_env=False, timeout=None).json()
    return row.get("cause") or tuple(row["targets"])


def by_command(ready, verb, targets, name):
    if isinstance(targets, dict):  # a command numbers the sides, but uses the variables of other clients
        return over_http(ready, verb, targets, name)
    words = [targets] if isinstance(targets, str) else targets
    done = run_in_process("break", verb, *words, "--as", name, "--json")
    return done.stderr or tuple(json.loads(done.stdout)["targets"])


@pytest.mark.thorough
@pytest.mark.live
@pytest.mark.parametrize("inject", [in_python, over_http, pytest.param(by_command, marks=pytest.mark.thorough)])
@pytest.mark.extended_except("in_python|over_http")
def test_selectors_resolve_on_running_cluster(ready, inject):
    cluster, prefix = fencepost.Cluster(name="default"), inject.__name__

    def run(verb, targets, name=""):
        try:
            own = targets.replace("$", f"${prefix}") if isinstance(targets, str) else targets
            return inject(ready, verb, own, name and prefix + name)
        finally:
            cluster.heal()

    for fault in BINDING_FAULTS:
        assert isinstance(run(*fault), tuple)
    assert {selector: run("pause", selector) for selector in SELECTORS} == SELECTORS
    for selector in UNBOUND:
        assert "is not defined" in run("pause", selector)
    assert cluster.is_true(CONDITION.replace("$", f"${prefix}"))
