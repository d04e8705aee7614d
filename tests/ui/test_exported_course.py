"""`fencepost export`: custom exercises, teacher's notes, and invalid arguments."""

from __future__ import annotations

import base64
import gzip
import json
import re
import subprocess
import sys
from pathlib import Path

import pytest
from tests.cli.in_process import run_in_process

from fencepost.scenario import read_document
from fencepost.scenario.library import known_scenario

pytestmark = pytest.mark.thorough

EXERCISE = """
lab: v1
name: own-task
duration: 2s
cluster: {brokers: 3, controllers: 1, profile: fast, topics: {"orders": {partitions: 1, replication-factor: 3}}}
clients: {p1: {produce: orders, rate: 20/s, acks: 1}}
lesson:
  chapter: Mine
  teaches: acks=all keeps <b>everything</b>.
  exercise: {task: Lose nothing., yours: [clients/p1/acks], runs: 7, solution: {clients: {p1: {acks: all}}}}
  mistakes: [People change the consumer]
"""


def export(*arguments: object) -> tuple[int, str]:
    """Run `fencepost export` and return its exit code and stderr."""
    command = [sys.executable, "-m", "fencepost", "export", *map(str, arguments)]
    done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=120)
    return done.returncode, done.stderr


def test_custom_exercise_is_exported_with_its_file_and_notes(tmp_path: Path) -> None:
    (tmp_path / "own.yaml").write_text(EXERCISE)
    site = tmp_path / "site"
    private = tmp_path / "teacher" / "notes.html"
    own = (tmp_path / "own.yaml", "--only", "none", "--jobs", 1, "--solutions")
    assert export(site, *own, "--notes", private) == (
        0,
        f"recorded own\nThe teacher's notes, with the answers: {private}\n",
    )
    run = gzip.decompress(base64.b64decode((site / "runs" / "own.js").read_text().split('"')[1])).decode()
    exercise = json.loads(run.partition("\n")[0])["head"]["exercise"]
    assert exercise["commands"] == ["cp -i own.yaml my-answer.yaml", "fencepost learn own.yaml --answer my-answer.yaml"]
    assert "clients/p1/acks" in exercise["conditions"][0] and "7 runs" in exercise["conditions"][1]
    assert read_document((site / "own.yaml").read_text())["clients"] == read_document(EXERCISE)["clients"]
    for text in (run, *(path.read_text() for path in site.glob("*.*"))):
        assert not re.search(r"solution\W|acks=all keeps|People change", text)

    assert export(site, *own)[0] == 0
    assert not (site / "notes.html").exists()
    notes = (tmp_path / "site-notes.html").read_text()
    assert notes == private.read_text()
    for said in ("Lose nothing.", "&lt;b&gt;everything", "People change the consumer", "clients/p1/acks:</p><pre>all<"):
        assert said in notes


def test_invalid_arguments_are_rejected_before_export(tmp_path: Path) -> None:
    site, bad, twin = tmp_path / "site", tmp_path / "bad.yaml", tmp_path / "leader-crash.yaml"
    bad.write_text("lab: v1\nduratoin: 2s\n")
    twin.write_text(known_scenario("leader-crash").path.read_text())
    for arguments, said in (
        (["--only", "leader-crush"], "did you mean leader-crash?"),
        (["--only", "none"], "nothing to write"),
        ([str(bad)], f"{bad}:2: "),
        ([str(twin), "--only", "leader-crash"], "Two lessons are called leader-crash"),
    ):
        rejected = run_in_process("export", site, *arguments)
        assert rejected.returncode == 2
        assert said in rejected.stderr
    assert not site.exists()
