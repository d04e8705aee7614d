"""Without `--jobs`, a command uses the cores that it may run on, which can be fewer than the machine has."""

from __future__ import annotations

from pathlib import Path
from unittest.mock import Mock

import pytest
from tests.cli.in_process import run_in_process

from fencepost.lab.errors import LabError


@pytest.mark.parametrize(
    ("command", "function", "position"),
    [("explore demo", "scenario.explore.search.open_pool", 0), ("export site", "ui.course.site.write_course", 2)],
)
def test_default_is_the_number_of_usable_cores(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, command: str, function: str, position: int
) -> None:
    start = Mock(side_effect=LabError("Not started.", ""))
    monkeypatch.setattr(f"fencepost.{function}", start)
    monkeypatch.setattr("fencepost.cli.experiments.explore.prepare", Mock())
    monkeypatch.setattr("os.cpu_count", lambda: 64)
    monkeypatch.setattr("os.sched_getaffinity", lambda _pid: {0, 1, 2}, raising=False)
    run_in_process(*command.split(), directory=tmp_path)
    assert start.call_args.args[position] == 3
