"""The examples of docs/faults.md match the product."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest
from tests.doubles.manual import assert_shows, blocks, session

from fencepost.analysis.report import terminal_text
from fencepost.scenario import make_plan, read_document, run_in_simulation


def test_the_example_steps_are_valid() -> None:
    scenario, *fragments = blocks("faults.md", "yaml")
    for fragment in fragments:
        assert make_plan({**read_document(scenario), **read_document(fragment)}).steps


@pytest.mark.live
@pytest.mark.thorough
def test_example_prints_the_documented_output(tmp_path: Path) -> None:
    (tmp_path / "retry.yaml").write_text(blocks("faults.md", "yaml")[0])
    ((command, shown),) = session(blocks("faults.md", "console")[0])
    words = [sys.executable, "-m", *command.split()]
    done = subprocess.run(words, cwd=tmp_path, capture_output=True, text=True, check=True)
    assert_shows(shown, done.stdout)


@pytest.mark.thorough
def test_example_of_a_missed_fault_prints_the_documented_output() -> None:
    scenario, *fragments = blocks("faults.md", "yaml")
    (ending,) = (fragment for fragment in fragments if "id: durable" in fragment)
    plan = make_plan({**read_document(scenario), **read_document(ending)})
    assert_shows(blocks("faults.md", "text")[0], terminal_text(run_in_simulation(plan, 1, "").result))
