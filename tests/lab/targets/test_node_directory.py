"""The files of a live node."""

import subprocess
import sys

import pytest

from fencepost.lab.errors import LabError
from fencepost.lab.targets.docker.volume_files import _SERVE_CALLS, VolumeFiles
from fencepost.lab.targets.local.data_directory import holds_node_data
from fencepost.lab.targets.node_directory import NodeDirectory


def test_wipe_removes_a_link_to_a_directory_but_not_its_target(tmp_path):
    data, scripts = tmp_path / "kafka", tmp_path / "scripts"
    data.mkdir()
    scripts.mkdir()
    (scripts / "tool").touch()
    (data / "bin").symlink_to(scripts)
    NodeDirectory(data).clear()
    assert not list(data.iterdir())
    assert (scripts / "tool").exists()


@pytest.mark.parametrize(("note", "synced"), [('{"log": 1}', 1), ("", 3)])
def test_synced_size_comes_from_the_note_unless_that_is_empty(tmp_path, note, synced):
    (tmp_path / "log").write_text("abc")
    (tmp_path / ".unsynced.json").write_text(note)
    assert NodeDirectory(tmp_path).sizes() == {"log": (3, synced)}


@pytest.mark.parametrize("note", ['{"log": ', "[]", '{"log": "1"}'])
def test_damaged_note_is_named(tmp_path, note):
    (tmp_path / ".unsynced.json").write_text(note)
    with pytest.raises(LabError, match=r"\.unsynced\.json is damaged"):
        NodeDirectory(tmp_path).sizes()


def test_write_overwrites_bytes_and_keeps_the_rest(tmp_path):
    (tmp_path / "log").write_bytes(b"abcd")
    NodeDirectory(tmp_path).write("log", 1, b"XY")
    assert (tmp_path / "log").read_bytes() == b"aXYd"


def test_directory_holds_node_data_once_a_node_has_its_identity(tmp_path):
    (tmp_path / "b1").mkdir()
    (tmp_path / "b1/node.log").touch()
    assert not holds_node_data(tmp_path)
    (tmp_path / "b1/meta.properties").write_text("cluster.id=abc\n")
    assert holds_node_data(tmp_path)


@pytest.mark.thorough
def test_helper_script_overwrites_and_deletes_files(tmp_path):
    (tmp_path / "log").write_bytes(b"abcd")
    (tmp_path / "index").touch()
    command = [sys.executable, "-c", _SERVE_CALLS, tmp_path]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as helper:

        def request(line):
            helper.stdin.write(line + b"\n")
            return helper.stdout.readline()

        files = VolumeFiles(request)
        files.write("log", 1, b"\x00\xff")
        files.delete("index")
        assert files.sizes() == {"log": (4, 4)}
    assert (tmp_path / "log").read_bytes() == b"a\x00\xffd"
