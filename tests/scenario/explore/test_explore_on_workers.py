"""Exploring on Dask workers gives the same results as exploring locally, even if a worker dies."""

from __future__ import annotations

import json
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest
from distributed import Client
from tests.cli.command_line import read_line
from tests.scenario.explore.dask_workers import PATHS, dask
from tests.scenario.study.sweep_runs import planned, simulated

from fencepost import LabError
from fencepost.runtime.worker import Worker
from fencepost.scenario import Failure, read_document
from fencepost.scenario.explore.search import SimulatedTrials
from fencepost.scenario.study.pools import dask_pool
from fencepost.scenario.study.running import Workers, run_study, simulate

pytestmark = [pytest.mark.live, pytest.mark.thorough]

COMMAND = (sys.executable, "-c", "from fencepost.cli import main; main()", "explore")
TINY = """
lab: v1
name: tiny
duration: 4s
cluster: {controllers: 1, profile: fast, topics: {orders: {partitions: 1, replication-factor: 3}}}
clients: {p1: {produce: orders, rate: 10/s}}
"""


@pytest.fixture(scope="module")
def scheduler() -> Iterator[str]:
    with ExitStack() as stack:
        words = ["--host", "127.0.0.1", "--port", "0", "--dashboard-address", "127.0.0.1:0"]
        process = dask(stack, "distributed.cli.dask_scheduler", *words)
        assert process.stderr is not None
        yield next(line.split()[-1] for line in process.stderr if "Scheduler at:" in line)


def explore(directory: Path, *arguments: str) -> subprocess.Popen[str]:
    (directory / "tiny.yaml").write_text(TINY)
    command = [*COMMAND, "tiny.yaml", "--json", *arguments]
    return subprocess.Popen(
        command, cwd=directory, env=PATHS, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
    )


def hashes(rows: list[str]) -> dict[int, str]:
    return {row["seed"]: row["trace_hash"] for row in map(json.loads, rows)}


@pytest.mark.extended
def test_seeds_of_killed_worker_run_on_remaining_worker(scheduler: str, tmp_path: Path) -> None:
    with ExitStack() as stack, Client(scheduler, set_as_default=False) as client:
        worker = ["distributed.cli.dask_worker", scheduler, "--host", "127.0.0.1", "--nthreads", "1", "--no-nanny"]
        workers = [dask(stack, *worker, "--dashboard-address", "127.0.0.1:0") for _ in range(2)]
        client.wait_for_workers(2, timeout=60)
        exploring = stack.enter_context(explore(tmp_path, "--seeds", "6", "--scheduler", scheduler))
        assert exploring.stdout is not None
        first = read_line(exploring.stdout)
        workers[0].send_signal(signal.SIGKILL)
        rest, told = exploring.communicate(timeout=120)
        assert exploring.returncode == 0, told
        found = hashes([first, *rest.splitlines()])
    assert sorted(found) == [1, 2, 3, 4, 5, 6]
    here, told = explore(tmp_path, "--seeds", "2", "--jobs", "1").communicate(timeout=120)
    assert hashes(here.splitlines()) == {seed: found[seed] for seed in (1, 2)}, told


@pytest.mark.extended
def test_scheduler_without_workers_is_rejected(scheduler: str, tmp_path: Path) -> None:
    _, told = explore(tmp_path, "--scheduler", scheduler).communicate(timeout=60)
    assert f"The scheduler at {scheduler} has no workers." in told
    assert "dask worker" in told


def test_sweep_has_the_local_results_until_its_scheduler_is_lost() -> None:
    sweep = planned(document=read_document(TINY), seeds=999)
    local = ["--host", "127.0.0.1", "--dashboard-address", "127.0.0.1:0"]
    with ExitStack() as stack:
        process = dask(stack, "distributed.cli.dask_scheduler", "--port", "0", *local)
        assert process.stderr is not None
        address = next(line.split()[-1] for line in process.stderr if "Scheduler at:" in line)
        dask(stack, "distributed.cli.dask_worker", address, "--nthreads", "1", "--no-nanny", *local)
        with Client(address, set_as_default=False) as client:
            client.wait_for_workers(1, timeout=60)
        runs = run_study(sweep, simulate, Workers(scheduler=address))
        first = next(runs).outcome
        process.kill()
        with pytest.raises(LabError, match="was lost"):
            list(runs)
    with Worker() as worker:  # Dask may have left threads in this process
        assert first == worker.submit(simulated, sweep.document, first.combination, first.seed).result()


@pytest.mark.extended
def test_shrinking_on_workers_finds_the_first_document_that_fails_alike(scheduler: str) -> None:
    passing = read_document(TINY) | {"duration": "1s"}
    failing = passing | {"expect": [{"id": "silent", "finally": "acked(p1) == 0"}]}
    local = ["--host", "127.0.0.1", "--dashboard-address", "127.0.0.1:0"]
    with ExitStack() as stack, Client(scheduler, set_as_default=False) as client:
        dask(stack, "distributed.cli.dask_worker", scheduler, "--nthreads", "1", "--no-nanny", *local)
        client.wait_for_workers(1, timeout=60)
        with dask_pool.DaskPool(scheduler) as pool:
            assert SimulatedTrials(pool).first_alike([passing, failing, failing], 1, Failure(("silent",))) == 1
