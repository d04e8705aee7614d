"""Runs the commands of `make demo`, the README and docs/import.md, on free ports."""

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from tests.doubles.manual import FIGURES, LANES, assert_shows, blocks, section, session

pytestmark = [pytest.mark.live, pytest.mark.thorough]

ROOT = Path(__file__).resolve().parents[2]
SETUP, SCENARIO, CLUSTER, TUNE, SERVICE = blocks("../README.md", "console")
(CRASH,) = blocks("../README.md", "yaml")
DEMO_LOSS = """4 of 300 acknowledged records were lost. Sends of p1 waited up to 1.6 s.
...
1.926s  p1 receives the acknowledgement (acks=1).
2.000s  b2 is killed before any follower has fetched it.
2.795s  b3 becomes leader without it (leader epoch 1).
...
acks=all lost no record. acks=1 lost 4 records."""


@pytest.fixture
def run(tmp_path):
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    environment = {**os.environ, "FENCEPOST_HOME": str(tmp_path), "PATH": path}

    def run(command):
        return subprocess.check_output(command, shell=True, cwd=tmp_path, env=environment, text=True, timeout=600)

    return run


def test_local_cluster_example_prints_the_documented_output(run):
    (up, _), *steps, (down, _) = session(CLUSTER)
    bootstrap = json.loads(run(f"{up} --port 0 --profile steady --json"))["bootstrap"]
    try:
        for command, shown in steps:
            output = run(re.sub(r"localhost:\S+", bootstrap, command) + " 2>&1")
            assert_shows(shown, output)
    finally:
        run(down)


def test_service_example_is_an_excerpt_of_its_guide():
    guide = session((ROOT / "docs/testing-a-service.md").read_text())
    assert [command for command, _ in session(SERVICE)] == [command for command, _ in guide[:2]]
    assert_shows(session(SERVICE)[1][1], guide[1][1], FIGURES)


@pytest.fixture
def import_example(tmp_path):
    guide = section("import.md", "Import it")
    shutil.copy(ROOT / re.search(r"`(tests/\S+/topics.txt)`", guide)[1], tmp_path)
    return session(guide)


def test_import_example_prints_the_documented_assumptions(run, import_example):
    (command, assumptions), _ = import_example
    assert_shows(assumptions, run(f"({command}) 2>&1"))


@pytest.mark.extended
def test_imported_example_prints_the_documented_findings(run, import_example):
    (import_command, _), (run_command, shown) = import_example
    run(import_command)
    assert_shows(shown, run(f"{run_command} --no-report; test $? = 1"))


@pytest.mark.extended
def test_tune_example_prints_the_documented_output(run):
    ((command, shown),) = session(TUNE)
    assert_shows(shown, run(command))


def test_scenario_example_prints_its_loss_and_the_cure(run, tmp_path):
    (tmp_path / "crash.yaml").write_text(CRASH)
    ((command, shown),) = session(SCENARIO)
    assert_shows(shown, run(f"{command} --no-report; test $? = 1"))


def test_lesson_example_asks_for_a_prediction(run):
    command = re.search(r"`(fencepost learn .*?)`", (ROOT / "README.md").read_text())[1]
    assert_shows("What happens to the acknowledged records?", run(f"echo 2 | {command} --no-report"))


def test_demo_scenario_shows_a_loss_within_80_columns(run):
    output = run("fencepost run demo --all-variants --no-report")
    assert_shows(DEMO_LOSS, output, f"{FIGURES}|{LANES}")
    assert max(map(len, output.splitlines())) <= 80


def test_make_demo_reports_its_progress_and_ends_with_a_small_table(run, tmp_path):
    assert [command for command, _ in session(SETUP)] == ["make demo", "make test"]
    recipe = re.search(r"^demo:.*\n((?:\t.*\n)+)", (ROOT / "Makefile").read_text(), re.MULTILINE)[1]
    commands = recipe.replace("\\\n", "").replace("$(BIN)/", "").replace("\t@", "").splitlines()
    real = run(f"{commands[0]} 2> progress.txt")
    progress = (tmp_path / "progress.txt").read_text()
    assert "The cluster has 3 brokers (b1, b2, b3) and 3 controllers (c1, c2, c3)." in progress
    assert "is killed." in progress and "becomes the active controller" in progress
    assert "becomes the leader of orders-0" in progress
    assert real.splitlines()[-1].startswith("PASS: ")
    assert "lost acked 0 · duplicates 0" in real
    # The timeline omits a short outage. A real one is short if its node had stalled before it was killed.
    simulated = run(commands[0].replace("--on local", "--on sim"))
    assert re.search(r"controllers +c\d.*▓.*c\d", simulated) and re.search(r"orders-0 +b\d.*░.*b\d", simulated)
    rest = "".join(run(f"{command} 2>&1") for command in commands[1:])
    assert re.search(r"^all +5 passed .* 0\n1 +5 passed \(loss permitted\) .* \d+ to \d+$", rest, re.MULTILINE)
    assert "fencepost learn" in rest
    assert len(rest.splitlines()) <= 16, "with the 29 lines of an undisturbed real run, the demo has 45"
    assert max(map(len, (real + rest).splitlines())) <= 80
