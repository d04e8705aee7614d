"""Variants that run on several cores give what they give in turn."""

import json
import os
import signal
import subprocess

import pytest
from tests.scenario.run.command_runs import COMMAND, SHORT, fencepost


@pytest.mark.thorough
def test_results_their_order_and_their_files_do_not_depend_on_the_workers(tmp_path):
    (path := tmp_path / "short.yaml").write_text(SHORT)
    seen = []
    for jobs in ("1", "3"):
        folder = tmp_path / jobs
        run = fencepost("run", path, "--all-variants", "--json", "--jobs", jobs, "--report", folder)
        results = [json.loads(line) | {"wall_s": 0} for line in run.stdout.splitlines()]
        files = {each.relative_to(folder): each.suffix == ".jsonl" and each.read_bytes() for each in folder.rglob("*")}
        seen.append((run.returncode, results, files))
    assert seen[0] == seen[1]
    assert [each["variant"] for each in results] == [None, "wrong", "vague"]


@pytest.mark.thorough
@pytest.mark.live
@pytest.mark.extended
def test_ctrl_c_keeps_the_finished_variants(tmp_path):
    (path := tmp_path / "short.yaml").write_text(SHORT + "  endless: {patch: {duration: 24h}}\n")
    command = [*COMMAND, "run", path, "--all-variants", "--json", "--jobs", "2", "--report", tmp_path]
    with subprocess.Popen(
        command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, start_new_session=True
    ) as process:
        lines = [process.stdout.readline() for _ in range(3)]
        os.killpg(process.pid, signal.SIGINT)
        _, errors = process.communicate()
    assert (process.returncode, json.loads(lines[-1])["variant"]) == (130, "vague")
    assert "Traceback" not in errors
    assert "vague" in (tmp_path / "report.html").read_text()
