"""`fencepost run --on sim,local` compares the backends. A simulated run stands in for the one on processes."""

import json
from dataclasses import replace

import pytest
from tests.cli.in_process import run_in_process

from fencepost.cli.runs import single_run

pytestmark = pytest.mark.thorough

SCENARIO = """
lab: v1
name: quiet
duration: 1s
cluster: {profile: fast, brokers: 1, controllers: 1, topics: {orders: {replication-factor: 1}}}
clients: {p1: {produce: orders, rate: 5/s}}
"""


@pytest.fixture
def compare(tmp_path, monkeypatch):
    (tmp_path / "quiet.yaml").write_text(SCENARIO)
    run_in = single_run.run_in

    def compare(*options, lost_on_processes=0):
        def simulate(backend, *arguments, **keywords):
            run = run_in("sim", *arguments, **keywords)
            lost = lost_on_processes if backend == "local" else 0
            return replace(run, result=replace(run.result, target=backend, lost=lost))

        monkeypatch.setattr(single_run, "run_in", simulate)
        return run_in_process("run", "quiet.yaml", "--on", "sim,local", "--no-report", *options, directory=tmp_path)

    return compare


def test_backends_that_agree_pass(compare):
    done = compare()
    assert done.returncode == 0, done.stderr
    assert done.stdout.splitlines()[0].split() == ["quiet", "sim", "local"]
    assert "≠" not in done.stdout


def test_unexplained_difference_fails_although_both_runs_pass(compare):
    done = compare(lost_on_processes=2)
    assert done.returncode == 1, done.stderr
    assert "≠ lost records: 0 on sim, 2 on local" in done.stdout
    assert done.stdout.endswith("the backends differ.\n")


def test_json_has_one_object_for_each_backend(compare):
    assert [json.loads(line)["target"] for line in compare("--json").stdout.splitlines()] == ["sim", "local"]


def test_seeds_on_processes_run_one_after_another_there(tmp_path, monkeypatch):
    (tmp_path / "quiet.yaml").write_text(SCENARIO)
    run_in, backends = single_run.run_in, []

    def simulate(backend, *arguments, **keywords):
        backends.append(backend)
        return run_in("sim", *arguments, **keywords)

    monkeypatch.setattr(single_run, "run_in", simulate)
    done = run_in_process("run", "quiet.yaml", "--on", "local", "--seeds", "2", "--json", directory=tmp_path)
    assert (done.returncode, backends) == (0, ["local", "local"])
    assert [json.loads(line)["seed"] for line in done.stdout.splitlines()] == [1, 2]
