"""Scenarios get their verdicts on a Compose cluster that earlier runs have used."""

import json
import subprocess
from pathlib import Path

import pytest
import yaml
from tests.cli.command_line import COMMAND, Shell
from tests.lab.targets.docker.compose_project import running_project

pytestmark = [pytest.mark.live, pytest.mark.soak]

PROJECT = "fencepost-used"
SCENARIO = Path(__file__).with_name("container_faults.yaml")
VARIANTS = ["", *yaml.safe_load(SCENARIO.read_text())["variants"]]


@pytest.fixture(scope="module")
def shell(tmp_path_factory):
    shell = Shell(tmp_path_factory.mktemp("fencepost"))
    with running_project(PROJECT, shell.home):
        attached = shell.run("attach", PROJECT, "--detach")
        assert attached.returncode == 0, attached.stderr
        yield shell
        shell.run("down", "--name", PROJECT)


@pytest.mark.parametrize("variant", VARIANTS, ids=lambda variant: variant or "kill-leader")
@pytest.mark.parametrize("repetition", ["first", "second"])
def test_scenario_gets_its_verdict(shell, repetition, variant):
    options = "--name", PROJECT, "--json", "--no-report", *(("--variant", variant) if variant else ())
    command = [*COMMAND, "run", SCENARIO, *options]
    run = subprocess.run(command, env=shell.environment, capture_output=True, text=True, check=False)
    assert run.returncode == 0, run.stdout + run.stderr
    assert bool(json.loads(run.stdout)["lost"]) == variant.startswith("loss")
