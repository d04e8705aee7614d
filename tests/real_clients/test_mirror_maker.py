"""Runs the manual's recipe for a second site, with Apache Kafka's MirrorMaker 2 and free ports."""

import os
import re
import shlex
import signal
import subprocess
import sys
from contextlib import ExitStack, suppress
from pathlib import Path

import pytest
from tests.cli.command_line import Shell
from tests.doubles.manual import section
from tests.real_clients.java_tools import java_command

pytestmark = [pytest.mark.live, pytest.mark.java, pytest.mark.thorough]

RECIPE = section("operations.md", "Failing over to a second site")


def blocks(text, language):
    return "".join(re.findall(rf"```{language}\n(.*?)```", text, re.DOTALL))


def run_script(script, directory, environment):
    """Return the output of a script, and end its background jobs."""
    options = {"cwd": directory, "env": environment, "stdout": subprocess.PIPE, "text": True}
    with subprocess.Popen(["bash", "-c", script], start_new_session=True, **options) as process:
        try:
            return process.communicate(timeout=300)[0]
        finally:
            with suppress(ProcessLookupError):  # the script has already ended them
                os.killpg(process.pid, signal.SIGKILL)


def test_failover_loses_the_unmirrored_orders_and_repeats_others(tmp_path):
    java = java_command("mirror-maker", ("connect-runtime", "connect-mirror"), "4.2.0")
    launcher = tmp_path / "connect-mirror-maker.sh"
    launcher.write_text(f'#!/bin/sh\nexec {shlex.join(java)} org.apache.kafka.connect.mirror.MirrorMaker "$@"\n')
    launcher.chmod(0o755)
    shell, recipe = Shell(tmp_path), RECIPE
    path = os.pathsep.join([str(tmp_path), str(Path(sys.executable).parent), os.environ["PATH"]])
    with ExitStack() as clusters:
        for up in re.finditer(r"fencepost (up .*--name (\w+) --port (\d+).*)", RECIPE):
            clusters.callback(shell.run, "down", "--name", up[2], "--purge")
            servers = shell.run_json(*up[1].split(), "--port", "0")["bootstrap"]
            recipe = recipe.replace(up[0], "").replace(f"localhost:{up[3]}", servers)
        (tmp_path / "mirror.properties").write_text(blocks(recipe, "properties"))
        output = run_script(blocks(recipe, "sh"), tmp_path, {**shell.environment, "PATH": path})
    missing, repeated = map(int, re.search(r"(\d+) missing, +(\d+) repeated", output).groups())
    assert missing == 50
    assert 0 < repeated < 750
