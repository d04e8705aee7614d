"""A fixture that runs `fencepost run` on a small sweep, in the test's process."""

import pytest
import typer
from tests.scenario.study.sweep_runs import SHORT
from typer.testing import CliRunner

from fencepost.cli.experiments import run as run_command
from fencepost.scenario.study.pools import process_pool


@pytest.fixture
def command(tmp_path, monkeypatch):
    monkeypatch.setattr(process_pool, "_IS_IN_PROCESS", True)
    monkeypatch.setattr(run_command, "prepare", lambda: None)
    monkeypatch.setattr(run_command, "keep_existing_objects", lambda: None)
    monkeypatch.chdir(tmp_path)
    (tmp_path / "short.yaml").write_text(SHORT)
    app = typer.Typer(add_completion=False)
    run_command.register(app)
    return lambda *options: CliRunner().invoke(app, ["short.yaml", *options], catch_exceptions=False)
