"""No command, option, route, JSON field, CSV column or Python name in the last release's manual is gone."""

import pytest
from tests.released.interface import PARTS, STORED, breaking_changes, documented, released_names

MARKS = {
    "scenario-keys": [pytest.mark.thorough],
    "command-fields": [pytest.mark.thorough],
    "csv-columns": [pytest.mark.thorough],
    "cluster-fields": [pytest.mark.thorough, pytest.mark.live],
}


@pytest.mark.parametrize("part", [pytest.param(part, marks=MARKS.get(part, ())) for part in PARTS])
def test_released_names_still_exist(part):
    (stored,) = STORED.glob("*.jsonl")
    released = released_names(stored, part)
    assert released
    assert list(breaking_changes(part, released, PARTS[part]())) == [], f"This breaks programs for {stored.stem}."


def test_only_documented_names_are_stored():
    rows = [
        ("commands", "fencepost run", ["--seed"]),
        ("python-names", "fencepost.Cluster", ["kill", "warn_of_misses"]),
        ("python-names", "fencepost.Internal", ["kill"]),
        ("result-fields", "scenarios", ["checks[].id", "story", "story.id"]),
    ]
    assert [names for _, _, names in documented(rows, {"fencepost", "Cluster", "kill", "checks", "id"})] == [
        ["--seed"],
        ["kill"],
        ["checks[].id"],
    ]


@pytest.mark.parametrize(
    ("part", "current", "changes"),
    [
        ("commands", {"run": ["new", "b", "a"], "trace": []}, []),
        ("commands", {"run": ["a"]}, ["run lacks b"]),
        ("commands", {}, ["run is gone"]),
        ("csv-columns", {"run": ["a", "b", "new"]}, []),
        ("csv-columns", {"run": ["a", "new", "b"]}, ["run no longer begins with a, b"]),
    ],
)
def test_only_removed_names_and_moved_columns_are_breaking_changes(part, current, changes):
    assert list(breaking_changes(part, {"run": ["a", "b"]}, current)) == changes
