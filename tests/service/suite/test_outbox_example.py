"""The bundled outbox example on a real PostgreSQL server, with the commands of its guide."""

import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from fencepost.service.suite.schedules import EXAMPLE
from reserved_ports import reserved_port

GUIDE = (Path(__file__).parents[3] / "docs/testing-a-service.md").read_text()
COPY, _, _, OUTBOX, *_ = re.findall(r"^\$ (.*)", GUIDE, re.MULTILINE)
(CI,) = re.findall(r"- run: (fencepost .*)", GUIDE)


@pytest.fixture
def postgres():
    """Start a server on the loopback address, and return its port."""
    found = sorted(Path("/usr/lib/postgresql").glob("*/bin"))
    if not (programs := next((each for each in found if (each / "postgres").exists()), None)):
        pytest.skip("needs Debian's postgresql package")
    port, user = reserved_port(), "postgres" if os.getuid() == 0 else None
    with tempfile.TemporaryDirectory() as directory:
        if user:  # the server rejects root
            shutil.chown(directory, user)
        options = {"user": user, "cwd": directory}
        subprocess.run([programs / "initdb", "-N", "-A", "trust", "-U", "shop", "data"], check=True, **options)
        command = [programs / "postgres", "-D", "data", "-F", "-h", "127.0.0.1", "-p", str(port), "-k", directory]
        with subprocess.Popen(command, **options) as server:
            try:
                while subprocess.run(
                    [programs / "pg_isready", "-qh", directory, "-p", str(port)], check=False
                ).returncode:
                    assert server.poll() is None
                yield port
            finally:
                server.send_signal(signal.SIGQUIT)


def test_the_guide_shows_the_settings_of_the_example():
    assert (EXAMPLE / "outbox/fencepost-test.yaml").read_text() in GUIDE


@pytest.mark.live
@pytest.mark.extended
@pytest.mark.exclusive
@pytest.mark.timeout(900)
def test_mistake_fails_with_its_cause_and_the_correct_form_passes(tmp_path, postgres):
    """The other mistakes are in test_recorded_runs."""
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    summary = tmp_path / "step-summary.md"
    environment = {**os.environ, "PATH": path, "PGUSER": "shop", "GITHUB_STEP_SUMMARY": str(summary)}
    options = {"shell": True, "env": environment, "text": True}
    subprocess.run(COPY, cwd=tmp_path, check=True, **options)

    def findings(command, exit_code):
        command += f" --json --dependency db=127.0.0.1:{postgres} --stall-timeout 30s"
        done = subprocess.run(command, cwd=tmp_path, capture_output=True, check=False, **options)
        assert done.returncode == exit_code, done.stderr
        baseline, faulty = json.loads(done.stdout)["schedules"]
        assert baseline["status"] == "pass", done.stderr
        return {(each["kind"], each["cause"]["code"]) for each in faulty["findings"]}

    with ThreadPoolExecutor(2) as pool:
        found, correct = pool.map(findings, [OUTBOX, f"cd outbox && {CI} --only db-lost-responses"], [1, 0])
    assert (("lost", "dependency-error") in found, correct) == (True, set())
    assert (tmp_path / "outbox/report/junit.xml").exists()
    assert "PASS" in summary.read_text()
    databases = ["psql", "-h", "127.0.0.1", "-p", str(postgres), "-U", "shop", "-Atl"]
    assert "fencepost_" not in subprocess.run(databases, capture_output=True, text=True, check=True).stdout
