"""Runs `fencepost learn` in the test's process."""

import typer
from typer.testing import CliRunner

from fencepost.cli.learning import learn


def run_learn(*arguments, piped=""):
    app = typer.Typer()
    learn.register(app)
    return CliRunner().invoke(app, arguments, input=piped)
