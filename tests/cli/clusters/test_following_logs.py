"""`fencepost logs -f` prints each line once."""

from unittest.mock import patch

from tests.cli.in_process import run_in_process

from fencepost.cli.clusters import logs
from fencepost.lab.home import own_data_directory


def test_each_complete_line_is_printed_once(tmp_path, monkeypatch):
    monkeypatch.setenv("FENCEPOST_HOME", str(tmp_path))
    log = own_data_directory("shop") / "b1" / "node.log"
    log.parent.mkdir(parents=True)
    log.write_text("started\n")
    later = ["elec", "ted\n", "", "stopped\n"]

    def append_or_interrupt(_):
        if not later:
            raise KeyboardInterrupt
        with log.open("a") as file:
            file.write(later.pop(0))

    with patch.object(logs.time, "sleep", append_or_interrupt):
        done = run_in_process("logs", "b1", "--follow", "--name", "shop")
    assert done.stdout.splitlines() == ["started", "elected", "stopped"]
