"""The comparison of releases reports what breaks a program, and ignores prose, timings and additions."""

import sys
from pathlib import Path

import pytest
import yaml
from tests.released.comparison.installations import Installation
from tests.released.comparison.outcomes import differences, read_outcome
from tests.released.comparison.uses import scenario_uses, sweep_uses

from fencepost.scenario import make_plan

FILES = {
    "exit-code": "0",
    "stdout.txt": "AS EXPECTED  demo  seed 1\nPASS: 6 checks hold.\n",
    "lost.svg": "<svg/>",
    "sweep.csv": "seed,lost,wait_s\n1,0,1.5\n2,0,1.6\n",
    "result.json": '{"lost": 0, "checks": [{"id": "a", "outcome": "holds", "caveat": "slow"}], "events": [{"at": 1}]}',
}


def outcome_of(directory, files):
    directory.mkdir()
    for name, text in files.items():
        if text:
            (directory / name).write_text(text)
    return read_outcome(directory)


@pytest.mark.parametrize(
    ("file", "old", "new", "expected"),
    [
        ("exit-code", "0", "3", ["the exit code changed from 0 to 3"]),
        ("stdout.txt", "PASS", "OK", ["the verdict lines changed from ['AS EXPECTED', 'PASS'] to ['AS EXPECTED']"]),
        ("lost.svg", "<svg/>", "", ["lost.svg is missing"]),
        ("sweep.csv", "2,0,", "2,,", ["sweep.csv[].lost became empty"]),
        ("sweep.csv", "wait_s", "delay_s", ["sweep.csv[].wait_s vanished"]),
        ("sweep.csv", "2,0,1.6\n", "", ["sweep.csv[] has 1 runs instead of 2"]),
        ("result.json", "0", "null", ["result.json[].lost became empty"]),
        ("result.json", "0", '"0"', ["result.json[].lost changed its type"]),
        ("result.json", "holds", "violated", ["result.json[].checks[].a.outcome changed from holds to violated"]),
        ("result.json", "caveat", "note", ["result.json[].checks[].a.caveat vanished"]),
        ("result.json", '"at"', '"time"', ["result.json[].events[].at vanished"]),
        ("stdout.txt", "6 checks hold", "all checks hold", []),
        ("sweep.csv", "1.6", "0", []),
        ("result.json", "slow", "", []),
        ("result.json", '"checks": [', '"checks": [{"id": "b", "outcome": "violated"}, ', []),
        ("result.json", '{"at": 1}', '{"at": null}, {"at": 1.5, "node": "b1"}', []),
    ],
)
def test_change_is_reported_only_if_it_breaks_a_program(tmp_path, file, old, new, expected):
    before = outcome_of(tmp_path / "old", FILES)
    after = outcome_of(tmp_path / "new", FILES | {file: FILES[file].replace(old, new)})
    assert differences(before, after) == expected


def test_generated_scenarios_are_valid_and_have_checks():
    for use in (*scenario_uses(7), *sweep_uses()):
        plan = make_plan(yaml.safe_load(use.scenario))
        assert plan.scenario.expect, use.name


def installation(directory):
    for name in ("cluster/code.py", "tests/test_code.py"):
        path = directory / "source" / name
        path.parent.mkdir(parents=True)
        path.write_text(directory.name)
    return Installation(directory / "source", Path(sys.executable), directory / "results")


def test_old_tests_find_the_new_code_beside_them(tmp_path):
    old, new = installation(tmp_path / "old"), installation(tmp_path / "new")
    test = (new.with_tests_of(old) / "tests/test_code.py").resolve()
    assert test.read_text() == "old"
    assert (test.parents[1] / "cluster/code.py").read_text() == "new"
    assert (old.source / "cluster/code.py").read_text() == "old"
