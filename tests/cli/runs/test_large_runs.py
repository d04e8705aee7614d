"""A large simulation says early what it will cost, and ends with an error under a cap on memory."""

import asyncio
import subprocess
import sys
from itertools import count

import pytest
from tests.scenario.study.sweep_runs import planned

from fencepost.base.trace.events import RecordSent, Traced
from fencepost.cli import exit_code_of
from fencepost.cli.runs import run_estimate
from fencepost.runtime.sim import run_simulation
from fencepost.scenario import make_plan, read_document
from fencepost.scenario.study.running import Workers, run_study, simulate

SCENARIO = """
lab: v2
name: large
duration: 60s
cluster: {controllers: 1, topics: {orders: {replication-factor: 3}}}
clients:
  shop: {produce: orders, %s}
"""


def estimate_lines(monkeypatch, keys, record_s):
    monkeypatch.setattr(run_estimate, "process_time", count(0, record_s).__next__)
    estimate = run_estimate.RunEstimate(make_plan(read_document(SCENARIO % keys)))
    sent = Traced(time_us=0, node="shop", event=RecordSent("orders", 0, "shop-0"))
    return [line for _ in range(25_000) for line in estimate.lines(sent)]


def test_large_run_gets_one_estimate_from_its_own_speed(monkeypatch):
    estimate, advice = estimate_lines(monkeypatch, "rate: 50000/s", 0.0001)
    assert "3,000,000 records take about 10 minutes" in estimate and "GB" in estimate
    assert "fewer and larger records" in advice


@pytest.mark.parametrize(
    "keys", ["rate: 50/s", "rate: 5000/s", "rate: 50000/s, count: 9", "rate: 50000/s, starts: 59s"]
)
def test_short_run_gets_no_estimate(monkeypatch, keys):
    assert not estimate_lines(monkeypatch, keys, 0.0001)


def test_quiet_start_is_not_taken_as_the_speed_of_a_later_burst(monkeypatch):
    assert not estimate_lines(monkeypatch, "rate: 50/s}\n  burst: {produce: orders, rate: 50000/s, starts: 50s", 0.002)


def test_run_of_days_names_skip_time_once():
    text = (SCENARIO % "count: 9").replace("60s", "8d")
    estimate = run_estimate.RunEstimate(make_plan(read_document(text)))
    sent = Traced(time_us=0, node="shop", event=RecordSent("orders", 0, "shop-0"))
    (advice,) = estimate.lines(sent) + estimate.lines(sent)
    assert "skip-time" in advice


def test_failed_allocation_in_a_client_ends_the_run_and_is_not_reported_as_a_bug(capsys):
    async def client(_process):
        asyncio.get_running_loop().call_soon(bytes, 2**62)
        await asyncio.sleep(1)

    async def main(simulation):
        simulation.run_process("shop", client, is_critical=False)
        await asyncio.sleep(2)

    assert exit_code_of(lambda: run_simulation(main, 1)) == 4
    assert "Out of memory" in capsys.readouterr().err


@pytest.mark.thorough
@pytest.mark.live
@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
def test_run_under_a_cap_ends_with_an_error_and_no_verdict(tmp_path):
    (tmp_path / "large.yaml").write_text(SCENARIO % "rate: 500/s, size: 100KB")
    command = ["sh", "-c", 'ulimit -d 307200 && exec "$0" -m fencepost run large.yaml --no-report', sys.executable]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert (done.returncode, done.stdout) == (4, "")
    assert "memory" in done.stderr and "Traceback" not in done.stderr


def test_seed_that_runs_out_of_memory_says_so(monkeypatch):
    monkeypatch.setattr("fencepost.scenario.study.running.run_in_simulation", lambda *_, **__: bytes(2**62))
    (done,) = run_study(planned(document=read_document(SCENARIO % "rate: 1/s")), simulate, Workers(may_run_here=True))
    assert done.outcome.problem.startswith("Out of memory")
