"""The examples of docs/tutorial.md and docs/reference/results.md print what the pages show."""

from __future__ import annotations

import re
import subprocess
import sys
from pathlib import Path

import pytest
from tests.cli.in_process import run_in_process
from tests.doubles.manual import DOCS, LANES, TIMING, assert_shows, blocks, session

PAGE = (Path(__file__).resolve().parents[3] / "docs" / "tutorial.md").read_text()


@pytest.mark.thorough
@pytest.mark.live
@pytest.mark.extended
def test_example_prints_the_documented_output(tmp_path: Path) -> None:
    (tmp_path / "orders.yaml").write_text("".join(re.findall(r"```yaml\n(.*?)```", PAGE, re.DOTALL)))
    command, _, shown = PAGE.split("```console\n$ ")[1].split("```")[0].partition("\n")
    done = subprocess.run(
        [sys.executable, "-m", *command.split()], cwd=tmp_path, capture_output=True, text=True, check=False
    )
    assert done.returncode == 1, done.stderr
    # Times and the choice of leader change with any change to the simulated brokers.
    assert_shows(re.sub(f"{TIMING}|{LANES}", " ", shown), re.sub(f"{TIMING}|{LANES}", " ", done.stdout))
    assert max(map(len, done.stdout.splitlines())) <= 80


@pytest.mark.thorough
def test_passing_variant_has_the_documented_account(tmp_path: Path) -> None:
    (tmp_path / "orders.yaml").write_text("".join(blocks("tutorial.md", "yaml")))
    ((command, shown),) = session(blocks("tutorial.md", "console")[1])
    assert_shows(shown, run_in_process(*command.split()[1:], directory=tmp_path).stdout)


@pytest.mark.extended
@pytest.mark.live
def test_sweep_has_the_documented_headline_table_and_plot(tmp_path: Path) -> None:
    (tmp_path / "orders.yaml").write_text("".join(blocks("tutorial.md", "yaml")))
    ((command, shown),) = session(blocks("tutorial.md", "console")[-2])
    arguments = [sys.executable, "-m", *command.split(), "--report=sweep"]
    done = subprocess.run(arguments, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert_shows(shown, done.stdout)
    medians = re.compile("<circle[^>]*>")
    drawn, documented = (tmp_path / "sweep/lost.svg").read_text(), (DOCS / "pictures/plots/lost.svg").read_text()
    assert medians.findall(drawn) == medians.findall(documented), "copy the tutorial's lost.svg to docs/pictures/plots"


@pytest.mark.extended
@pytest.mark.live
def test_range_has_the_documented_answer(tmp_path: Path) -> None:
    (tmp_path / "orders.yaml").write_text("".join(blocks("tutorial.md", "yaml")))
    ((command, shown),) = session(blocks("tutorial.md", "console")[-1])
    arguments = [sys.executable, "-m", *command.split(), "--no-report"]
    assert_shows(shown, subprocess.run(arguments, cwd=tmp_path, capture_output=True, text=True, check=False).stdout)


@pytest.mark.thorough
def test_example_of_the_reference_fails_as_shown_and_passes_with_a_shorter_session(tmp_path: Path) -> None:
    scenario = tmp_path / "checkout.yaml"
    scenario.write_text(blocks("reference/results.md", "yaml")[0])
    ((_, shown),) = session(blocks("reference/results.md", "console")[0])
    failed = run_in_process("run", str(scenario), "--no-report")
    assert_shows(re.sub(f"{TIMING}|{LANES}", " ", shown), re.sub(f"{TIMING}|{LANES}", " ", failed.stdout))
    fix = "--set=cluster/config/broker.session.timeout.ms=4000"
    assert "PASS:" in run_in_process("run", str(scenario), "--no-report", fix).stdout
