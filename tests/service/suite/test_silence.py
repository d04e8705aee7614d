"""A schedule ends in silence, which exposes a batch that only more input flushes."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

BATCHER = Path(__file__).with_name("services") / "batcher.py"


@pytest.mark.live
@pytest.mark.extended
@pytest.mark.parametrize(("arguments", "kinds"), [([], []), (["--mistake"], ["held"])], ids=["correct", "mistake"])
def test_only_a_batch_without_a_timer_is_held(tmp_path, arguments, kinds):
    def schedules(*options):
        command = [sys.executable, "-m", "fencepost", "test", "--json", *options]
        return json.loads(subprocess.run(command, cwd=tmp_path, stdout=subprocess.PIPE, check=True).stdout)["schedules"]

    options = ["--input", "orders", "--results", "cat {dir}/orders", "--only", "baseline", "--stall-timeout", "15s"]
    (baseline,) = schedules(*options, "--report", "saved", "--", sys.executable, str(BATCHER), *arguments)
    assert [finding["kind"] for finding in baseline["findings"]] == kinds
    assert baseline["inputs"] == baseline["outputs"]
    assert schedules("--recheck", "saved") == [baseline]
