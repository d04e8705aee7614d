"""`fencepost up --rm` removes the data that it created, and keeps the data that it found."""

from __future__ import annotations

import signal
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from tests.cli.command_line import COMMAND, QuickShell, Shell

import fencepost

pytestmark = [pytest.mark.live, pytest.mark.thorough]

UP = ("up", "-n", "1", "-c", "1", "--port", "0", "--name", "mine")
NOTICE = "--rm keeps"


@pytest.fixture
def shell(tmp_path: Path) -> Iterator[Shell]:
    shell = QuickShell(tmp_path)
    yield shell
    shell.run("down", "--name", "mine")


def test_earlier_data_survives_every_kind_of_temporary_cluster(shell: Shell, monkeypatch: pytest.MonkeyPatch) -> None:
    shell.run_json(*UP, "-d", "--topic", "orders:2:1")
    shell.run_json("down", "--name", "mine")

    assert shell.run(*UP, "-d", "--rm", "--topic", "orders:1:1").returncode != 0

    assert shell.run(*UP, "-d", "--rm").stderr.count(NOTICE) == 1
    assert not shell.run_json("down", "--name", "mine")["purged"]

    pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
    with subprocess.Popen([*COMMAND, *UP, "--rm"], env=shell.environment, text=True, **pipes) as foreground:
        foreground.stdout.readline()
        foreground.send_signal(signal.SIGINT)
        assert "Stopped; the data is kept." in foreground.communicate()[1]

    monkeypatch.setenv("FENCEPOST_HOME", str(shell.home))
    with pytest.warns(UserWarning, match="earlier data"), fencepost.Cluster(1, controllers=1, name="mine"):
        assert shell.run_json("topic", "describe", "orders", "--name", "mine")
    assert list(shell.home.glob("mine/data/b1/**/orders-0"))


def test_failed_start_keeps_the_data_directory_that_it_found(shell: Shell) -> None:
    other = ("--data-dir", str(shell.home / "other"))
    shell.run_json(*UP, "-d", *other, "--topic", "orders:2:1")
    shell.run_json("down", "--name", "mine")
    (shell.home / "other/schemas.json").write_text("damaged")
    assert "not a registry file" in shell.run(*UP, "-d", *other, "--rm", "--schema-registry").stderr
    assert list(shell.home.glob("other/b1/**/orders-0"))


def test_new_data_is_removed(shell: Shell) -> None:
    (shell.home / "mine/data").mkdir(parents=True)
    started = shell.run(*UP, "-d", "--rm")
    assert started.returncode == 0 and NOTICE not in started.stderr
    assert shell.run_json("down", "--name", "mine")["purged"]
    assert not (shell.home / "mine").exists()


def test_purge_is_suggested_only_for_the_directory_that_it_would_remove(shell: Shell) -> None:
    other = ("--data-dir", str(shell.home / "other"))
    for options in (other, ()):
        shell.run_json(*UP, "-d", *options)
        shell.run_json("down", "--name", "mine")
    assert "down --purge --name mine" in shell.run(*UP, "-d", "-n", "2").stderr
    assert "delete that directory yourself" in shell.run(*UP, "-d", "-n", "2", *other).stderr
