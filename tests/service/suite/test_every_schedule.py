"""Every bundled schedule runs to its end on a correct service, and gives the same result from its recording."""

import json
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from tests.service.suite.recorded_runs import RUNS
from tests.testing import test_schedules

from fencepost.scenario import read_document
from fencepost.service.suite.catalogue import STANDARD_SUITE
from fencepost.service.suite.dependency_schedules import dependency_schedules
from fencepost.service.suite.schedules import load_suite

SERVICES = Path(__file__).with_name("services")
COPY = "--input orders --output invoices"
EXACTLY_ONCE = "--guarantee exactly-once"
CHARGER = "charger.py http://{payments}"
SINKS = "sinks: {payments: {idempotency-key: header:Idempotency-Key}}"

SPECIAL = {
    "transactional_copier.py": (f"{COPY} {EXACTLY_ONCE}", "abortable-errors", "txn-coordinator-loss"),
    "ticker.py enable.idempotence=true": ("--output ticks", "sigkill-after-write"),
    CHARGER: (f"--input orders --registry {EXACTLY_ONCE}", "sigterm-working"),
}
"""The services for the schedules that a plain copier does not run, with their options."""

JOBS = {"copier.py": 7, CHARGER: 3}
"""The services with many schedules, and each one's share of the clusters that run at once."""


def schedules_of(service):
    if service not in SPECIAL:
        # librdkafka hangs on the withheld errors, so only the simulator plays them.
        taken = {"all-retriable-errors", *(name for _, *names in SPECIAL.values() for name in names)}
        return [each.name for each in load_suite() if each.name not in taken]
    has_sink = service == CHARGER
    added = dependency_schedules(STANDARD_SUITE, [], has_registry=True, sinks=["payments"]) if has_sink else []
    return ["baseline", *SPECIAL[service][1:], *(each.name for each in added)]


def assert_passes(service, directory, *options):
    def fencepost(*arguments):
        command = [sys.executable, "-m", "fencepost", "test", "--json", *arguments]
        done = subprocess.run(command, cwd=directory, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stderr
        return json.loads(done.stdout)["schedules"]

    if service == CHARGER:
        (directory / "fencepost-test.yaml").write_text(SINKS)
    names, (script, *arguments) = schedules_of(service), service.split()
    options = [*options, *SPECIAL.get(service, [COPY])[0].split(), "--only", ",".join(names), "--report", "saved"]
    results = fencepost(*options, "--", sys.executable, str(SERVICES / script), *arguments)
    assert {each["name"] for each in results if each["status"] in ("pass", "warn")} == set(names)
    assert fencepost("--recheck", "saved") == results


@pytest.mark.thorough
def test_ci_checks_the_verdict_of_every_schedule():
    live = {name for service in (*JOBS, *SPECIAL) for name in schedules_of(service)}
    files = STANDARD_SUITE.rglob("*.yaml")
    names = {re.sub("dependency|sink", "payments", read_document(path.read_text())["name"]) for path in files}
    assert names - live == {"all-retriable-errors", "payments-and-leader-loss"}
    assert "all-retriable-errors" in {schedule.name for schedule in test_schedules.SCHEDULES}
    # A correct service skips the other one, so CI checks its verdict on a recording of a broken service.
    assert RUNS["dead-letter-acks-1"].schedule == "api-and-leader-loss-dead"


@pytest.mark.live
@pytest.mark.thorough
@pytest.mark.timeout(1200)
@pytest.mark.parametrize("service", [name for name in SPECIAL if name not in JOBS], ids=lambda name: name.split(".")[0])
def test_correct_service_passes(tmp_path, service):
    assert_passes(service, tmp_path)


@pytest.mark.live
@pytest.mark.thorough
@pytest.mark.exclusive
@pytest.mark.timeout(1200)
def test_correct_services_with_many_schedules_pass(tmp_path_factory):
    """They run side by side, because a suite leaves the cores idle during its baseline and its last schedules."""
    with ThreadPoolExecutor(len(JOBS)) as threads:
        suites = [
            threads.submit(assert_passes, service, tmp_path_factory.mktemp("suite"), "--jobs", str(jobs))
            for service, jobs in JOBS.items()
        ]
    for suite in suites:
        suite.result()


@pytest.mark.live
@pytest.mark.extended
def test_service_that_waits_for_a_dead_broker_fails(tmp_path):
    options = [*COPY.split(), "--only", "broker-gone", "--stall-timeout", "20s", "--json"]
    service = [sys.executable, str(SERVICES / "copier.py"), "--mistake", "no-failover"]
    command = [sys.executable, "-m", "fencepost", "test", *options, "--", *service]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    _, result = json.loads(done.stdout)["schedules"]
    assert (result["status"], result["summary"]) == ("fail", "stalled until the fault ended")
    assert "orders-0, orders-1" in result["findings"][0]["evidence"]
