"""The files of a live node."""

import pytest

from fencepost.lab.errors import LabError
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
