"""A failed `fencepost up` reports a cause and a remedy, and leaves nothing behind."""

from __future__ import annotations

import shutil
import socket
from pathlib import Path

import pytest
from tests.cli.command_line import Shell

from fencepost.lab.spec import numbered_cluster
from fencepost.lab.targets.local.data_directory import DataDirectory

pytestmark = pytest.mark.live

ATTACHED_OR_NOT = pytest.mark.parametrize("detach", [(), ("-d",)], ids=["attached", "detached"])


def failed_start(shell: Shell, *arguments: str, exit_code: int = 4, advice: str = "") -> str:
    run = shell.run("up", "-n", "1", "--combined", *arguments)
    assert run.returncode == exit_code, run.stderr
    assert run.stdout == ""
    assert "Traceback" not in run.stderr
    cause, *remedy = run.stderr.removeprefix("fencepost: ").splitlines()
    assert remedy, "the error should end with a remedy"
    assert advice in run.stderr
    return cause


@pytest.mark.thorough
@ATTACHED_OR_NOT
def test_taken_port_is_reported(tmp_path: Path, detach: tuple[str, ...]) -> None:
    with socket.socket() as other:
        other.bind(("127.0.0.1", 0))
        other.listen()
        port = other.getsockname()[1]
        cause = failed_start(Shell(tmp_path), "--port", str(port), *detach, advice="choose --port")
    assert cause == f"b1 cannot listen on 127.0.0.1:{port}: the address is in use."
    assert list(tmp_path.iterdir()) == []


@pytest.mark.thorough
@pytest.mark.extended_except("-5-attached|65536-detached")
@ATTACHED_OR_NOT
@pytest.mark.parametrize("port", ["-5", "65536"])
def test_out_of_range_port_is_a_usage_error(tmp_path: Path, port: str, detach: tuple[str, ...]) -> None:
    cause = failed_start(Shell(tmp_path), "--port", port, *detach, exit_code=2)
    assert cause == f"Ports go from 1 to 65535: 1 of them cannot begin at {port}."
    assert list(tmp_path.iterdir()) == []


@pytest.mark.thorough
@pytest.mark.extended_except("detached")
@ATTACHED_OR_NOT
def test_data_directory_with_unrelated_files_is_rejected(tmp_path: Path, detach: tuple[str, ...]) -> None:
    letters = tmp_path / "letters"
    letters.mkdir()
    (letters / "dear.txt").write_text("x")
    cause = failed_start(Shell(tmp_path / "home"), "--port", "0", "--data-dir", str(letters), *detach)
    assert cause == f"{letters} is not empty and holds no Fencepost cluster: dear.txt."
    assert [entry.name for entry in letters.iterdir()] == ["dear.txt"]
    assert list((tmp_path / "home").iterdir()) == []


@pytest.mark.thorough
def test_data_of_another_stopped_cluster_is_rejected(tmp_path: Path) -> None:
    """Even with the same topology: purging either cluster would delete the other's data."""
    data = tmp_path / "data"
    DataDirectory(data, numbered_cluster(1, 1, combined=True), "first").close()
    shell = Shell(tmp_path / "home")
    cause = failed_start(shell, "--port", "0", "--data-dir", str(data), "--name", "second")
    assert cause == f"{data} holds the data of another cluster, first."
    assert list((tmp_path / "home").iterdir()) == []


@pytest.mark.thorough
@pytest.mark.extended_except("data-attached|home-detached")
@ATTACHED_OR_NOT
@pytest.mark.parametrize("what", ["data", "home"])
def test_unwritable_directory_is_reported(tmp_path: Path, what: str, detach: tuple[str, ...]) -> None:
    """The parent is a file, because permissions would not stop root."""
    (tmp_path / "file").write_text("")
    where = tmp_path / "file" / "within"
    if what == "data":
        cause = failed_start(Shell(tmp_path / "home"), "--port", "0", "--data-dir", str(where), *detach)
        assert cause == f"{where} cannot be used as a data directory: Not a directory."
    else:
        cause = failed_start(Shell(where), "--port", "0", *detach)
        assert cause == f"{where / 'default'} cannot be created: Not a directory."


@pytest.mark.thorough
@pytest.mark.extended_except("a b")
@pytest.mark.parametrize("topic", ["a b:1:1", "..", "x" * 250, "or/ders"])
def test_invalid_topic_name_is_a_usage_error(tmp_path: Path, topic: str) -> None:
    assert "Topic name is invalid" in failed_start(Shell(tmp_path), "--port", "0", "--topic", topic, exit_code=2)
    assert list(tmp_path.iterdir()) == []


@pytest.mark.thorough
@pytest.mark.skipif(not Path("/dev/full").exists(), reason="this system has no full device")
def test_full_disk_is_reported(tmp_path: Path) -> None:
    """A node's first file cannot be written."""
    data = tmp_path / "data"
    shell = Shell(tmp_path / "home")
    assert shell.run("up", "-d", "-n", "1", "--combined", "--port", "0", "--data-dir", str(data)).returncode == 0
    assert shell.run("down").returncode == 0
    shutil.rmtree(data / "b1")
    (data / "b1").mkdir()
    (data / "b1" / "meta.properties.tmp").symlink_to("/dev/full")
    cause = failed_start(shell, "--port", "0", "--data-dir", str(data))
    assert "No space left on device: free some space, or choose another --data-dir" in cause
