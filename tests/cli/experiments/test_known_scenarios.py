"""Bundled scenarios and lessons are found by name from any directory. Also covers `--version`."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest
from tests.cli.command_line import run_in_home

from fencepost import __version__
from fencepost.cli.experiments.scenarios import scenarios
from fencepost.cli.runs.run_paths import saved_run_folder
from fencepost.course.chapters import chapters
from fencepost.lab.errors import LabError
from fencepost.scenario import check_schema, read_document
from fencepost.scenario.library import known_scenario, known_scenarios, scenario_file

ROOT = Path(__file__).resolve().parents[3]


def fencepost(cwd: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    return run_in_home(cwd / "home", *arguments, directory=cwd)


def in_new_process(cwd: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    words = [sys.executable, "-m", "fencepost", *arguments]
    environment = {**os.environ, "PYTHONPATH": str(ROOT / "cluster")}
    return subprocess.run(words, capture_output=True, text=True, check=False, cwd=cwd, env=environment)


@pytest.mark.thorough
def test_every_bundled_scenario_is_listed_under_its_own_name() -> None:
    known = known_scenarios()
    files = {path.resolve() for path in (ROOT / "scenarios").rglob("*.yaml")}
    service_files = set((ROOT / "scenarios" / "example").rglob("*.yaml"))
    assert {one.path.resolve() for one in known} == files - service_files
    for one in known:
        scenario = check_schema(read_document(one.path.read_text()))
        assert scenario.name == one.name
        assert scenario.summary, "the list needs a summary"


@pytest.mark.thorough
def test_list_shows_each_summary(tmp_path: Path) -> None:
    listed = fencepost(tmp_path, "scenarios")
    assert listed.returncode == 0, listed.stderr
    assert "acks-1-loses " in listed.stdout and "With acks=1, an acknowledged record is lost" in listed.stdout
    rows = json.loads(fencepost(tmp_path, "scenarios", "--json").stdout)
    assert [row["lesson"] for row in rows if row["name"] == "acks-1-loses"] == [13]
    assert [line.split()[0] for line in listed.stdout.splitlines()] == [row["name"] for row in rows]


@pytest.mark.thorough
def test_list_has_headings_in_a_terminal(capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys.stdout, "isatty", lambda: True)
    scenarios()
    headings = [line.split()[0] for line in capsys.readouterr().out.splitlines() if line[:1].strip()]
    assert headings[:4] == ["Experiments", "Incidents:", "General", "Missions"]
    assert len(headings) == len({known.path.parent.name for known in known_scenarios()} - {"lessons", "exercises"})


@pytest.mark.parametrize(
    ("given", "name"), [("10.1", "raft-election"), ("e3", "each-order-once"), ("13", "acks-1-loses")]
)
def test_position_or_number_names_a_scenario(given: str, name: str) -> None:
    assert scenario_file(Path(given)) == known_scenario(name).path


@pytest.mark.thorough
def test_positions_agree_with_the_chapters_that_lessons_state() -> None:
    for number, chapter in enumerate(chapters(), 1):
        positions = [entry.position for entry in chapter.entries if entry.is_lesson]
        first = 0 if number == 3 else 1  # lesson 3.0 precedes positions that were already released
        assert positions == [f"{number}.{first + index}" for index in range(len(positions))]


@pytest.mark.extended
def test_report_of_a_lesson_works_in_run_and_trace(tmp_path: Path) -> None:
    taught = fencepost(tmp_path, "learn", "1.2", "--answer", "1", "--seed", "2", "--report", "kept")
    assert "Report: kept/report.html" in taught.stdout
    saved = json.loads((tmp_path / "kept" / "keys-and-ordering" / "result.json").read_text())
    again = in_new_process(tmp_path, "run", "kept/report.html", "--no-report", "--json")
    assert json.loads(again.stdout)["trace_hash"] == saved["trace_hash"]
    traced = fencepost(tmp_path, "trace", "kept")
    assert traced.returncode == 0 and "Produce" in traced.stdout, traced.stderr


def test_folder_of_several_runs_stands_for_the_only_one_without_a_variant(tmp_path: Path) -> None:
    def save(name: str, text: str) -> None:
        (tmp_path / name).mkdir(parents=True)
        (tmp_path / name / "result.json").write_text(text)

    with pytest.raises(LabError, match="is not a saved run"):
        saved_run_folder(tmp_path)
    save("fix/sim", '{"variant": "fix"}')
    save("outage/sim", '{"variant": null}')
    assert saved_run_folder(tmp_path) == tmp_path / "outage" / "sim"
    save("outage/local", '{"variant": null}')
    with pytest.raises(LabError, match="has several runs"):
        saved_run_folder(tmp_path)
    save("damaged", "{")
    with pytest.raises(LabError, match="is not a run's result"):
        saved_run_folder(tmp_path)


@pytest.mark.thorough
def test_scenario_runs_by_name_and_prints_replay_command(tmp_path: Path) -> None:
    run = fencepost(tmp_path, "run", "standard-cluster", "--no-report", "--json")
    assert run.returncode == 0, run.stderr
    assert json.loads(run.stdout)["replay"] == "fencepost run standard-cluster --on sim --seed 1"
    explored = in_new_process(tmp_path, "explore", "standard-cluster", "--seed", "3", "--json")
    assert explored.returncode == 0, explored.stderr


@pytest.mark.thorough
def test_local_file_takes_precedence_over_bundled_scenario(tmp_path: Path) -> None:
    (tmp_path / "standard-cluster").write_text("not a scenario")
    assert "standard-cluster: a scenario is a mapping" in fencepost(tmp_path, "run", "standard-cluster").stderr


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("arguments", "hint"),
    [
        (["run", "standard-clusterr"], "no scenario is called 'standard-clusterr'; did you mean standard-cluster"),
        (["run", "nothing-like-it"], "`fencepost scenarios` lists them"),
        (["trace", "10.9"], "the course has no lesson or exercise 10.9"),
        (["run", "missing.yaml"], "missing.yaml: cannot be read: No such file"),
        (["new", "my.yaml", "--from", "acks-1-lose"], "did you mean acks-1-loses"),
    ],
)
def test_unknown_scenario_name_is_rejected(tmp_path: Path, arguments: list[str], hint: str) -> None:
    rejected = fencepost(tmp_path, *arguments)
    assert rejected.returncode == 2
    assert hint in rejected.stderr
    assert not list(tmp_path.iterdir())


@pytest.mark.thorough
def test_copied_scenario_is_renamed_and_valid(tmp_path: Path) -> None:
    assert fencepost(tmp_path, "new", "my-outage.yaml", "--from", "acks-1-loses").returncode == 0
    copied = check_schema(read_document((tmp_path / "my-outage.yaml").read_text()))
    assert copied.name == "my-outage" and copied.lesson is not None
    assert fencepost(tmp_path, "validate", "my-outage.yaml").returncode == 0


@pytest.mark.thorough
def test_copied_exercise_omits_the_solution(tmp_path: Path) -> None:
    for known in (one for one in known_scenarios() if one.is_exercise):
        assert fencepost(tmp_path, "new", f"{known.name}.yaml", "--from", known.name).returncode == 0
        whole = read_document(known.path.read_text())
        assert whole.pop("lesson")["exercise"]["solution"]
        assert read_document((tmp_path / f"{known.name}.yaml").read_text()) == whole


@pytest.mark.thorough
def test_version_matches_the_package(tmp_path: Path) -> None:
    assert in_new_process(tmp_path, "--version").stdout == f"fencepost {__version__}\n"
