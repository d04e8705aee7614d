"""A simulated run does not do more work than the stored counts allow."""

import json
import subprocess
import sys

import pytest
from tests.bench.call_counts import PYTHON, SCENARIOS, STORED

GROWTH_MAX = 1.15
COUNT = """
import json, sys
from tests.bench import call_counts

call_counts.SCENARIOS = sys.argv[1:]
print(json.dumps(call_counts.count_calls()))
"""


@pytest.mark.thorough
@pytest.mark.extended_except("short")  # the profiler makes a run several times slower
@pytest.mark.parametrize("names", [SCENARIOS, ("standard-cluster",)], ids=["all", "short"])
def test_calls_of_a_run_have_not_risen(names):
    stored = json.loads(STORED.read_text()).get(PYTHON)
    if stored is None:
        pytest.skip(f"no counts are stored for Python {PYTHON}")
    command = [sys.executable, "-c", COUNT, *names]  # a new process has empty caches
    counts = json.loads(subprocess.run(command, cwd=STORED.parents[2], capture_output=True, check=True).stdout)
    risen = {name: count for name, count in counts.items() if count > GROWTH_MAX * stored[name]}
    assert not risen, f"stored: {stored}. If the work is needed, run `python -m tests.bench.call_counts --write`."
