"""The pytest plugin, tested by running pytest on small test suites."""

from __future__ import annotations

import re
from pathlib import Path

import pytest
from tests.testing.inner_pytest import run_pytest

pytestmark = pytest.mark.thorough


CONFTEST = """
import pytest

@pytest.fixture(scope="session")
def fencepost_settings():
    return dict(controllers=1, profile="steady")
"""
SUITE = """
import pytest
from confluent_kafka import Producer


def produce(cluster, topic):
    producer = Producer({"bootstrap.servers": cluster.bootstrap})
    producer.produce(topic, b"value")
    assert producer.flush(20) == 0


@pytest.fixture(scope="session")
def application(fencepost_cluster):
    return fencepost_cluster.bootstrap


def test_first(application, fencepost_cluster, fencepost_topic):
    produce(fencepost_cluster, fencepost_topic)
    assert application == fencepost_cluster.bootstrap


def test_broken(fencepost_faults, fencepost_topic):
    fencepost_faults.kill(f"leader({fencepost_topic}-0)")
    fencepost_faults.wait(f"leader({fencepost_topic}-0) != $victim")
    raise AssertionError("the application failed")


def test_unawaited(fencepost_cluster):
    fencepost_cluster.aio.check()


def test_after_a_broken_one(fencepost_cluster, fencepost_topic):
    assert fencepost_cluster.faults() == ()
    assert fencepost_cluster.is_true("isr-full == true")
    produce(fencepost_cluster, fencepost_topic)


@pytest.mark.fencepost(brokers=1, controllers=1, partitions=4)
def test_of_another_kind(fencepost_cluster, fencepost_topic):
    assert fencepost_cluster.is_true(f"isr({fencepost_topic}-3) == b1")
"""


@pytest.mark.live
@pytest.mark.parametrize(
    "workers", [[], pytest.param(["-p", "xdist", "-n", "2"], marks=pytest.mark.extended)], ids=["alone", "xdist"]
)
def test_suite_shares_cluster_and_failure_report_shows_cluster_events(tmp_path: Path, workers: list[str]) -> None:
    (tmp_path / "conftest.py").write_text(CONFTEST)
    (tmp_path / "test_application.py").write_text(SUITE)
    run = run_pytest(tmp_path, *workers)
    assert "2 failed, 3 passed" in run.stdout, run.stdout + run.stderr
    assert "`check()` had no effect" in run.stdout
    reported = run.stdout.partition("Fencepost cluster")[2]
    assert re.search(r"f1: kill (b\d)\n(.*\n)*.* \1 is killed\n(.*\n)*.* leads test_broken-", reported)
    assert re.search(r"b\d logs: INFO .*restarting the fetcher for broker \d", reported)
    assert re.search(r"Partitions now:\n(.*\n)*  test_broken-\d-0: leader b\d, ISR b\d,b\d\n", reported)
    page = Path(re.search(r"Report: (\S*test_broken\S*)", run.stdout)[1]).read_text()
    assert "AssertionError: the application failed" in page
    assert not list((tmp_path / "home").iterdir()), "a cluster was left behind"


@pytest.mark.live
@pytest.mark.extended
def test_failed_test_has_its_account_once(tmp_path: Path) -> None:
    text = """
import pytest
from confluent_kafka import Producer

pytestmark = pytest.mark.fencepost(brokers=1, controllers=1)


@pytest.mark.parametrize("has_check", [True, False])
def test_duplicate(fencepost_faults, fencepost_topic, has_check):
    producer = Producer({"bootstrap.servers": fencepost_faults.bootstrap, "client.id": "shop"})
    fencepost_faults.lose_reply("b1", apis=["Produce"], count=1)
    producer.produce(fencepost_topic, b"value")
    assert producer.flush(20) == 0
    assert has_check
    fencepost_faults.check("no-duplicates")
"""
    (tmp_path / "test_application.py").write_text(text)
    run = run_pytest(tmp_path, "-rN")
    reports = re.split(r"_ test_duplicate\[.*\] _", run.stdout)[1:]
    assert [report.count("History of ") for report in reports] == [1, 1], run.stdout + run.stderr


@pytest.mark.live
def test_crash_of_a_node_fails_a_test_without_checks(tmp_path: Path) -> None:
    text = """
import os
import signal

import pytest

pytestmark = pytest.mark.fencepost(brokers=2, controllers=1)


def test_crash(fencepost_cluster):
    fencepost_cluster.create_topic("orders", replication_factor=2)
    pids = {node["name"]: node["pid"] for node in fencepost_cluster._send("ps")["nodes"]}
    os.kill(pids["b2"], signal.SIGSEGV)
    fencepost_cluster.wait("isr(orders-0).size == 1")
    fencepost_cluster.start("b2")


def test_next(fencepost_cluster):
    fencepost_cluster.wait("isr(orders-0).size == 2")
"""
    (tmp_path / "test_application.py").write_text(text)
    run = run_pytest(tmp_path)
    assert "1 failed, 1 passed" in run.stdout, run.stdout + run.stderr
    assert "b2 has crashed" in run.stdout


def test_unused_plugin_imports_no_heavy_modules(tmp_path: Path) -> None:
    text = """
import sys


def test_what_is_loaded():
    loaded = [name for name in sys.modules if name.startswith("fencepost")]
    assert sorted(loaded) == ["fencepost", "fencepost.testing", "fencepost.testing.pytest_plugin"]
    assert not {"grpc", "pydantic", "aiokafka", "asyncio"} & {*sys.modules}
"""
    (tmp_path / "test_application.py").write_text(text)
    run = run_pytest(tmp_path)
    assert run.returncode == 0, run.stdout
