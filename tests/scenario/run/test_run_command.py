"""The scenario commands as used from scripts: exit codes, JSON lines on stdout, and messages on stderr."""

from __future__ import annotations

import json
import os
import re
import subprocess
from pathlib import Path

import pytest
from tests.cli.in_process import run_in_process
from tests.scenario.run.command_runs import COMMAND, SCENARIOS, SHORT, fencepost

KEYS = {
    "scenario", "variant", "target", "seed", "verdict", "checks", "acked", "failed", "unknown",
    "lost", "duplicates", "trace_hash", "virtual_s", "wall_s",
}  # fmt: skip


def in_new_process(*arguments: str | Path, directory: Path = SCENARIOS.parent) -> subprocess.CompletedProcess[str]:
    words = [*COMMAND, *map(str, arguments)]
    paths = {**os.environ, "PYTHONPATH": str(SCENARIOS.parent / "cluster")}
    return subprocess.run(words, capture_output=True, text=True, check=False, cwd=directory, env=paths)


@pytest.fixture
def short(tmp_path: Path) -> Path:
    path = tmp_path / "short.yaml"
    path.write_text(SHORT)
    return path


@pytest.mark.thorough
def test_exit_code_reflects_verdict(short: Path) -> None:
    run = in_new_process("run", short, "--json", "--all-variants", "--seed", "3", "--no-report")
    rows = [json.loads(line) for line in run.stdout.splitlines()]
    assert [row["verdict"] for row in rows] == ["as-expected", "different", "inconclusive"], run.stdout + run.stderr
    assert [row["variant"] for row in rows] == [None, "wrong", "vague"]
    assert all(set(row) >= KEYS for row in rows)
    assert run.returncode == 1, "one verdict that differs outweighs an inconclusive one"
    assert rows[0]["acked"] > 0
    assert rows[0]["target"] == "sim"
    assert fencepost("run", short, "--seed", "3").returncode == 0
    assert fencepost("run", short, "--seed", "3", "--variant", "vague").returncode == 3


@pytest.mark.thorough
def test_the_printed_replay_command_gives_the_same_run(short: Path, tmp_path: Path) -> None:
    first = fencepost("run", short, "--seed", "5", "--report", tmp_path / "report", "--set", "clients/p1/rate=30/s")
    replay = first.stdout.splitlines()[-2].removeprefix("  replay: fencepost ").split()
    again = in_new_process(*replay, "--json", "--no-report")
    result = json.loads((tmp_path / "report" / "result.json").read_text())
    assert json.loads(again.stdout)["trace_hash"] == result["trace_hash"]
    events = (tmp_path / "report" / "events.jsonl").read_text().splitlines()
    assert {"t", "node", "kind"} <= set(json.loads(events[0]))


@pytest.mark.thorough
def test_invalid_scenario_is_usage_error_with_details(short: Path, tmp_path: Path) -> None:
    bad = tmp_path / "bad.yaml"
    bad.write_text(SHORT.replace("kill:", "kil:"))
    run = fencepost("run", bad)
    assert (run.returncode, run.stdout) == (2, "")
    assert "did you mean kill?" in run.stderr
    assert fencepost("run", short, "--variant", "rong").returncode == 2
    none = tmp_path / "none.yaml"
    missing = fencepost("run", none)
    assert (missing.returncode, missing.stderr) == (2, f"{none}: cannot be read: No such file or directory\n")
    bad.write_text("name: x\n**bold**\n")
    prose = fencepost("run", bad)
    assert prose.returncode == 2
    assert prose.stderr.startswith(f"{bad}: this is not YAML: line 2, column 2: ")
    assert len(prose.stderr.splitlines()) == 1
    check = fencepost("validate", bad, short)
    assert check.returncode == 2
    assert "sound, with 2 variants" in check.stdout


@pytest.mark.thorough
def test_variant_and_all_variants_are_mutually_exclusive(short: Path) -> None:
    rejected = fencepost("run", short, "--variant", "wrong", "--all-variants")
    assert (rejected.returncode, rejected.stdout) == (2, "")
    assert "mutually exclusive" in rejected.stderr


@pytest.mark.thorough
def test_run_is_saved_under_name_time_and_seed(short: Path, tmp_path: Path) -> None:
    words = ["run", short, "--seed", "3"]
    run = run_in_process(*words, directory=tmp_path)
    assert run.returncode == 0, run.stderr
    (folder,) = (tmp_path / "runs" / "short").iterdir()
    assert re.fullmatch(r"\d{8}-\d{6}-3", folder.name)
    assert f"report: {Path('runs', 'short', folder.name, 'report.html')}" in run.stderr
    (tmp_path / "again").mkdir()
    (tmp_path / "again" / "runs").write_text("in the way")
    run = run_in_process(*words, directory=tmp_path / "again")
    assert run.returncode == 0, "an unwritable default folder does not change the exit code"
    assert "was not saved" in run.stderr and "Traceback" not in run.stderr
    asked = fencepost("run", short, "--seed", "3", "--report", tmp_path / "again" / "runs" / "here")
    assert asked.returncode == 4 and "Traceback" not in asked.stderr
    assert fencepost("run", short, "--report", tmp_path, "--no-report").returncode == 2


@pytest.mark.thorough
def test_power_loss_is_rejected_on_local_backend() -> None:
    run = fencepost("run", SCENARIOS / "power-loss-last-replica.yaml", "--on", "local")
    assert run.returncode == 2
    assert "is for sim only" in run.stderr


@pytest.mark.thorough
def test_explore_without_failures_can_replay_seed_and_continue(short: Path, tmp_path: Path) -> None:
    run = in_new_process("explore", short, "--seeds", "2", "--jobs", "1", "--json", directory=tmp_path)
    assert run.returncode == 0, run.stdout + run.stderr
    rows = [json.loads(line) for line in run.stdout.splitlines()]
    assert [row["seed"] for row in rows] == [1, 2]
    again = fencepost("explore", short, "--seed", "2", "--json", directory=tmp_path)
    assert json.loads(again.stdout)["trace_hash"] == rows[1]["trace_hash"], (
        "another process should produce the same run"
    )
    more = in_new_process("explore", short, "--seeds", "1", "--jobs", "1", "--json", "--continue", directory=tmp_path)
    assert [json.loads(line)["seed"] for line in more.stdout.splitlines()] == [3]


@pytest.mark.thorough
def test_explore_shrinks_failure_to_file_that_reproduces_it(short: Path, tmp_path: Path) -> None:
    """The cluster rejects every record as too large, so the last phase of a run fails under any schedule."""
    too_small = ("--set", "cluster/config={message.max.bytes: 20}")
    run = in_new_process("explore", short, "--seeds", "3", "--jobs", "1", *too_small, directory=tmp_path)
    assert run.returncode == 1, run.stdout + run.stderr
    assert run.stdout.count("lost acked") == 1, "exploration should stop at the first failure"
    found = tmp_path / "runs" / "found" / "short-1.yaml"
    assert "steps: []" in found.read_text(), "no fault is needed for this"
    again = fencepost("replay", found, directory=tmp_path)
    assert again.returncode == 0, again.stdout + again.stderr
    assert "reproduced: the same run, bit for bit" in again.stdout
    found.write_text(found.read_text().replace("message.max.bytes: 20", "message.max.bytes: 2000000"))
    fixed = fencepost("replay", found, directory=tmp_path)
    assert fixed.returncode == 1
    assert "not reproduced" in fixed.stdout


@pytest.mark.thorough
def test_cluster_without_topics_passes(tmp_path: Path) -> None:
    path = tmp_path / "bare.yaml"
    path.write_text("{lab: v1, name: bare, duration: 1s, cluster: {controllers: 1, brokers: 1, profile: fast}}")
    assert fencepost("run", path).returncode == 0


@pytest.mark.thorough
def test_saved_run_replays_identically(short: Path, tmp_path: Path) -> None:
    fencepost("run", short, "--report", tmp_path / "kept")
    again = in_new_process("replay", tmp_path / "kept", "--json")
    assert (again.returncode, json.loads(again.stdout)["reproduced"]) == (0, True)
    nothing = fencepost("replay", tmp_path)
    assert nothing.returncode == 2
    assert f"it holds the runs {tmp_path / 'kept'}" in nothing.stderr
    assert fencepost("replay", short).returncode == 2, "replay should reject a scenario without a recorded failure"


@pytest.mark.thorough
@pytest.mark.soak_except("demo")  # tests/pinned compares the verdicts and trace hashes of all
@pytest.mark.parametrize(  # a plain run of those with `failures` is dozens of runs
    "path",
    sorted(path for path in SCENARIOS.glob("*.yaml") if path.stem not in ("game-day", "pipeline")),
    ids=lambda path: path.stem,
)
def test_bundled_scenario_has_expected_verdicts_and_same_trace_across_environments(path: Path, tmp_path: Path) -> None:
    command = [*COMMAND, "run", str(path), "--seed", "7", "--json", "--no-report"]
    elsewhere = {
        "PATH": os.environ["PATH"],
        "PYTHONPATH": str(SCENARIOS.parent / "cluster"),
        "PYTHONHASHSEED": "99",
        "TZ": "Asia/Tokyo",
    }
    runs = [
        subprocess.Popen([*command, "--all-variants"], stdout=subprocess.PIPE, text=True, cwd=SCENARIOS.parent),
        subprocess.Popen(command, stdout=subprocess.PIPE, text=True, cwd=tmp_path, env=elsewhere),
    ]
    reported = [[json.loads(line) for line in run.communicate()[0].splitlines()] for run in runs]
    assert [run.returncode for run in runs] == [0, 0], reported
    here, there = ([(row["variant"], row["verdict"], row["trace_hash"]) for row in rows] for rows in reported)
    assert here[:1] == there
    assert len({trace_hash for _, _, trace_hash in here}) == len(here), "variants differ, so their traces do"


@pytest.mark.thorough
@pytest.mark.parametrize(
    "content", ["[]", "{}", '{"target": "sim", "seed": "x", "trace_hash": "", "verdict": "", "checks": []}']
)
def test_replay_rejects_malformed_result_file(content: str, tmp_path: Path) -> None:
    (tmp_path / "result.json").write_text(content)
    replay = fencepost("replay", tmp_path)
    assert replay.returncode == 2
    assert "its result.json is not a run result" in replay.stderr and "Traceback" not in replay.stderr


@pytest.mark.thorough
def test_unwritable_report_path_is_rejected_before_run(short: Path, tmp_path: Path) -> None:
    (tmp_path / "file").write_text("in the way")
    asked = fencepost("run", short, "--report", tmp_path / "file")
    assert (asked.returncode, asked.stdout) == (2, "") and "Traceback" not in asked.stderr
    beneath = fencepost("run", short, "--report", tmp_path / "file" / "here")
    assert (beneath.returncode, beneath.stdout) == (4, "") and "Traceback" not in beneath.stderr
