"""Runs the commands of `make demo`, the README and docs/import.md, on free ports."""

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from tests.doubles.manual import FIGURES, LANES, assert_shows, blocks, session

pytestmark = [pytest.mark.live, pytest.mark.thorough]

ROOT = Path(__file__).resolve().parents[2]
README = (ROOT / "README.md").read_text()
SETUP, CLUSTER, SERVICE, IMPORT, LEARN = blocks("../README.md", "console")


@pytest.fixture
def run(tmp_path):
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    environment = {**os.environ, "FENCEPOST_HOME": str(tmp_path), "PATH": path}

    def run(command):
        return subprocess.check_output(command, shell=True, cwd=tmp_path, env=environment, text=True, timeout=600)

    return run


def test_local_cluster_example_prints_the_documented_output(run):
    (up, _), *steps, (down, _) = session(CLUSTER)
    bootstrap = json.loads(run(f"{up} --port 0 --json"))["bootstrap"]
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


def test_import_example_prints_the_documented_output(run, tmp_path):
    shutil.copy(ROOT / re.search(r"`(tests/\S+/topics.txt)`", README)[1], tmp_path)
    (import_command, _), (run_command, shown) = session(IMPORT)
    assumptions = run(f"({import_command}) 2>&1")
    output = run(f"{run_command} --no-report")
    assert_shows(shown, output)
    (guide_import, guide_assumptions), (guide_run, table) = session((ROOT / "docs/import.md").read_text())
    assert (guide_import, guide_run) == (import_command, run_command)
    assert guide_assumptions == assumptions
    assert_shows(table, output)


def test_lesson_example_prints_the_documented_output(run):
    ((command, shown),) = session(LEARN)
    assert_shows(shown, run(f"echo 2 | {command} --no-report"))


def test_the_demo_shows_a_loss_within_80_columns(run):
    assert [command for command, _ in session(SETUP)] == ["make demo", "make test"]
    recipe = re.search(r"^demo:.*\n((?:\t.*\n)+)", (ROOT / "Makefile").read_text(), re.MULTILINE)[1]
    commands = recipe.replace("\\\n", "").replace("$(BIN)/", "").replace("\t@", "").splitlines()
    real, simulated, advice = map(run, commands)
    assert_shows(blocks("../README.md", "text")[0], simulated, f"{FIGURES}|{LANES}")
    assert "lost acked 0 · duplicates 0" in real
    assert "fencepost run demo --variant acks-1 --why" in advice
    assert max(map(len, (simulated + real + advice).splitlines())) <= 80
