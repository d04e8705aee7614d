"""`tune` gives the same answer on worker processes and on Dask."""

import json
import subprocess
import sys
from contextlib import ExitStack

import pytest
from distributed import Client
from tests.scenario.explore.dask_workers import dask
from tests.scenario.tune.linger_scenario import LINGER

pytestmark = [pytest.mark.live, pytest.mark.thorough]

LOCAL = "--host", "127.0.0.1", "--dashboard-address", "127.0.0.1:0"


def tune(folder, *options):
    (folder / "shop.yaml").write_text(LINGER)
    command = [sys.executable, "-m", "fencepost", "tune", "shop.yaml", "--seeds=2", "--json", *options]
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def test_answer_on_dask_equals_that_on_processes(tmp_path):
    on_processes = tune(tmp_path, "--jobs=2")
    assert [change["name"] for change in on_processes["changes"]] == ["linger.ms"]
    with ExitStack() as stack:
        scheduler = dask(stack, "distributed.cli.dask_scheduler", "--port", "0", *LOCAL)
        address = next(line.split()[-1] for line in scheduler.stderr if "Scheduler at:" in line)
        dask(stack, "distributed.cli.dask_worker", address, "--nthreads", "1", "--no-nanny", *LOCAL)
        with Client(address, set_as_default=False) as client:
            client.wait_for_workers(1, timeout=60)
        assert tune(tmp_path, "--scheduler", address) == on_processes
