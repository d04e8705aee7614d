"""What a new user does with a cluster: a scenario's records, a registry, tools without an address, a saved state."""

from __future__ import annotations

import json
import shutil
import signal
import subprocess
import urllib.request
from collections.abc import Iterator

import pytest
from tests.cli.command_line import COMMAND, QuickShell, Shell
from tests.doubles.waiting import eventually

import fencepost

pytestmark = [pytest.mark.live, pytest.mark.thorough]

SCENARIO = """
lab: v2
name: seeded
cluster:
  brokers: 1
  controllers: 1
  network: {latency: 5ms}
  topics: {prices: {partitions: 2, replication-factor: 1, records: 5}}
clients: {p1: {produce: prices}}
"""


def without_address(home) -> Shell:
    shell = QuickShell(home)
    shell.environment.pop("BOOTSTRAP_SERVERS", None)
    return shell


def subjects(url, register=""):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    if register:
        opener.open(f"{url}/subjects/{register}/versions", json.dumps({"schema": '"string"'}).encode()).close()
    with opener.open(f"{url}/subjects") as response:
        return json.load(response)


def test_saved_state_returns_with_its_records_and_schemas(tmp_path):
    shell, scenario, saved, copy = (
        without_address(tmp_path / "home"),
        *(tmp_path / name for name in ("s.yaml", "saved", "copy")),
    )
    scenario.write_text(SCENARIO)
    try:
        first = shell.run("up", "-d", "--port", "0", "--from", str(scenario), "--schema-registry", "--security", "sasl")
        exported = dict(line.removeprefix("export ").split("=") for line in first.stdout.splitlines())
        assert list(exported) == ["BOOTSTRAP_SERVERS", "SCHEMA_REGISTRY_URL"], first.stderr
        assert "cluster/network/latency" in first.stderr and "clients are not run" in first.stderr
        assert first.stderr.endswith("fencepost down\n")
        assert subjects(exported["SCHEMA_REGISTRY_URL"], register="prices-value") == ["prices-value"]
        shutil.copytree(shell.run_json("down")["data_directory"], saved)

        shell.run_json("up", "-d", "--from", str(scenario))
        assert shell.run("get-offsets", "--topic", "prices").stdout == "prices:0:3\nprices:1:2\n"  # not written again
        shell.run_json("topic", "delete", "prices")
        shell.run_json("down", "--purge")

        shutil.copytree(saved, copy)
        restored = shell.run_json("up", "-d", "--data-dir", str(copy), "--rm")
        assert shell.run("get-offsets", "--topic", "prices").stdout == "prices:0:3\nprices:1:2\n"
        assert subjects(restored["schema_registry"]) == ["prices-value"]
    finally:
        shell.run("down", "--purge")
    assert saved.exists() and not copy.exists()


def test_python_cluster_has_a_schema_registry(tmp_path, monkeypatch):
    monkeypatch.setenv("FENCEPOST_HOME", str(tmp_path))
    with fencepost.Cluster(1, controllers=1, profile="kafka", schema_registry=True) as cluster:
        assert subjects(cluster.aio.schema_registry_url, register="a") == ["a"]


@pytest.fixture(scope="module")
def shell(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shell]:
    shell = without_address(tmp_path_factory.mktemp("fencepost"))
    shell.run_json("up", "-d", "-n", "2", "-c", "1", "--port", "0", "--rack", "a,b")
    yield shell
    assert shell.run("down", "--purge").returncode == 0


def test_rejected_write_is_explained_and_one_signal_ends_the_producer(shell):
    created = shell.run("topic", "create", "safe:1:2", "--config", "min.insync.replicas=5")
    assert "1 partition, 2 replicas." in created.stderr and "min.insync.replicas=5 as 2" in created.stderr
    shell.run_json("break", "stop", "followers(safe-0)")
    eventually(lambda: len(shell.partition("safe")["isr"]) == 1)
    eventually(lambda: "safe-0 rejects acks=all" in shell.run("topic", "describe", "--topic", "safe").stderr)
    words, pipes = ["console-producer", "--topic", "safe"], {"stdin": subprocess.PIPE, "stderr": subprocess.PIPE}
    producer = subprocess.Popen([*COMMAND, *words], env=shell.environment, text=True, **pipes)
    try:
        producer.stdin.write("order\n")
        producer.stdin.flush()
        assert "NOT_ENOUGH_REPLICAS for safe-0" in producer.stderr.readline()
        slowed = shell.run_json("break", "slow", "console-producer -> brokers", "--latency", "1ms")
        assert "console-producer" in slowed["targets"]
        producer.send_signal(signal.SIGTERM)
        assert producer.wait(30) == 130 and "Error when sending" in producer.stderr.read()
    finally:
        producer.kill()
        producer.communicate()
        shell.run_json("heal")


@pytest.mark.parametrize(
    "words",
    ["topic describe", "topic rm", "topics --describe --topic", "get-offsets --topic", "configs --describe --topic"],
)
def test_misspelled_topic_gets_a_suggestion(shell, words):
    shell.run("topic", "create", "invoices:1:1")
    assert "Did you mean invoices?" in shell.run(*words.split(), "invoces").stderr


def test_address_in_a_properties_file_is_never_replaced_by_the_running_cluster(shell, tmp_path):
    (tmp_path / "other.properties").write_text("bootstrap.servers=127.0.0.1:1\n")
    assert shell.run("topics", "--list", "--command-config", str(tmp_path / "other.properties")).returncode == 2
    assert shell.run("topics", "--list", "--bootstrap-server", "").returncode == 2


def test_added_broker_has_the_next_rack_and_is_among_the_bootstrap_servers(shell):
    advice = shell.run("up", "-n", "3").stderr
    assert "fencepost break add-broker b3\n" in advice
    assert shell.run_json("break", "add-broker")["targets"] == ["b3"]
    status = shell.run_json("ps")
    brokers = [node for node in status["nodes"] if node["kafka"]]
    assert [node["rack"] for node in brokers] == ["a", "b", "a"]
    assert status["bootstrap"] == ",".join(node["kafka"] for node in brokers)
