"""The examples of docs/python.md behave as described."""

from __future__ import annotations

import re
from pathlib import Path

import pytest
from tests.testing.inner_pytest import run_pytest

from fencepost import CheckFailed

PAGE = (Path(__file__).resolve().parents[2] / "docs" / "python.md").read_text()
PYTEST, WORKER, GOAL, REAL = re.findall(r"```python\n(.*?)```", PAGE, flags=re.DOTALL)


@pytest.mark.extended
@pytest.mark.live
def test_example_with_real_brokers_runs() -> None:
    exec(REAL, {})


@pytest.mark.thorough
@pytest.mark.parametrize("seeds", [5, pytest.param(40, marks=pytest.mark.soak)])
def test_goal_example_passes_until_it_requires_exactly_once(tmp_path: Path, monkeypatch, seeds: int) -> None:
    (tmp_path / "billing.py").write_text(WORKER)
    monkeypatch.syspath_prepend(tmp_path)

    def run(example):
        names = {"__name__": "page"}
        exec(example, names)
        names["test_billing_survives_faults"]()

    assert "seeds=40" in GOAL
    goal = GOAL.replace("seeds=40", f"seeds={seeds}")
    run(goal)
    exactly_once = goal.replace('output="invoices"', 'output="invoices", guarantee="exactly-once"')
    with pytest.raises(CheckFailed, match="duplicate"):
        run(exactly_once)


@pytest.mark.live
@pytest.mark.extended
def test_the_pytest_example_fails_until_acks_is_all(tmp_path: Path) -> None:
    (tmp_path / "test_1.py").write_text(PYTEST)
    (tmp_path / "test_all.py").write_text(PYTEST.replace('"acks": "1"', '"acks": "all"'))
    output = run_pytest(tmp_path).stdout
    assert "1 failed, 1 passed" in output and "FAILED test_1.py" in output, output
    assert "CheckFailed" in output and "Report: " in output, output
