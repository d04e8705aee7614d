"""Each command that sets a config without effect says so, and so does the broker's log."""

import pytest
from tests.cli.command_line import QuickShell, bootstrap
from tests.doubles.waiting import eventually

DEAD_LETTERS = "errors.deadletterqueue.topic.name=dlq.jobs"


def ignored(done):
    assert done.returncode == 0, done.stderr
    return [line.split()[1] for line in done.stderr.splitlines() if " is ignored: " in line]


@pytest.mark.thorough
@pytest.mark.live
def test_commands_name_the_configs_that_the_current_release_ignores(tmp_path):
    shell = QuickShell(tmp_path)
    started = shell.run("up", "-d", "-n1", "--combined", "--port=0", "--config", "replica.fetch.min.bytes=9")
    try:
        assert ignored(started) == ["replica.fetch.min.bytes=9"]
        server = f"--bootstrap-server={bootstrap(shell)}"
        for create in (("topic", "create", "a"), ("topics", server, "--create", "--topic=b")):
            assert ignored(shell.run(*create, "--config", "preallocate=true")) == ["preallocate=true"]

        alter = ("configs", server, "--alter", "--group=g", f"--add-config=share.delivery.count.limit=2,{DEAD_LETTERS}")
        rejected = shell.run(*alter)
        assert rejected.returncode == 1 and "Kafka 4.3 added it" in rejected.stderr

        shell.run_json("break", "restart", "b1", "--version", "4.4")
        eventually(lambda: shell.run("topics", server, "--list").returncode == 0)
        step = "{group: g, set: {share.delivery.count.limit: 3, share.assignment.interval.ms: 9}}"
        assert ignored(shell.run(*alter)) == [DEAD_LETTERS]
        assert ignored(shell.run("break", "config", step)) == ["share.assignment.interval.ms=9"]
        eventually(lambda: f"group g: {DEAD_LETTERS} is ignored" in shell.run("logs", "b1").stdout)
    finally:
        shell.run("down")
