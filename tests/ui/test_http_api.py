"""The HTTP API of `fencepost up --http`, and the examples of docs/http.md."""

from __future__ import annotations

import json
import os
import re
import shutil
from pathlib import Path

import pytest
from confluent_kafka import Consumer, Producer
from tests.real_clients.java_tools import java_command
from tests.ui.http_api import EXAMPLES, run
from tests.ui.http_api import api as api  # noqa: PLC0414 - for pytest
from tests.ui.http_api import client as client  # noqa: PLC0414 - for pytest
from tests.ui.http_api import environment as environment  # noqa: PLC0414 - for pytest

pytestmark = [pytest.mark.live, pytest.mark.thorough]


def test_the_token_is_required(client) -> None:
    del client.headers["Authorization"]
    for path, operations in client.get("/openapi.json").json()["paths"].items():
        for method in operations:
            assert client.request(method, path).status_code == 403
    assert client.get("/").status_code == 200
    assert "kafka_server_replicamanager_underreplicatedpartitions" in client.get("/metrics").text


def test_a_fault_is_added_listed_and_healed(api, client, environment) -> None:
    assert api("GET", "cluster")["bootstrap"] == environment["BOOTSTRAP_SERVERS"]
    assert len(api("GET", "partitions")[-1]["replicas"]) == 3
    fault = api("POST", "faults", {"verb": "kill", "targets": "b2", "as": "down"})
    assert client.delete("/api/v1/faults/").status_code == 404
    assert api("GET", "faults") == [fault]
    assert {node["name"]: node["state"] for node in api("GET", "cluster")["nodes"]}["b2"] == "killed"
    api("POST", "wait", {"condition": "leader(orders-0) != $down"})
    api("POST", "wait", {"condition": "isr(orders-0).size == 2"})  # a dead follower is in the ISR until it is fenced
    assert api("DELETE", f"faults/{fault['id']}")[0]["id"] == fault["id"]
    assert api("DELETE", f"faults/{fault['id']}") == api("GET", "faults") == []
    assert api("GET", f"faults/{fault['id']}")["verb"] == "kill"
    api("DELETE", "faults/f999", status=400)
    api("POST", "wait", {"condition": "isr-full"})


def test_unmet_wait_or_check_returns_409(api, client) -> None:
    api("POST", "mark")
    assert api("POST", "wait", {"condition": "isr(orders-0).size == 9", "timeout": "1ms"}, 409)["now"]
    assert api("POST", "checks", {"checks": ["no-lost-acks"]}, 409)["verdict"] == "inconclusive"
    assert api("POST", "checks", {"checks": ["isr(orders-0).size == 9"]}, 409)["verdict"] == "different"
    assert "isr(orders-0).size == 9" in client.get("/api/v1/report").text


@pytest.mark.parametrize(
    ("path", "body", "cause"),
    [
        ("faults", [], "object"),
        ("faults", {"verb": "kil", "targets": "b1"}, "kill"),
        ("faults", {"verb": "kill"}, "targets"),
        ("faults", {"verb": "kill", "targets": [1]}, "1"),
        ("faults", {"verb": "kill", "targets": "$nobody"}, "$nobody"),
        ("faults", {"verb": "kill", "targets": "b1", "for": 10}, "for"),
        ("faults", {"verb": "slow", "targets": "b1 -> b2", "options": {"latency": {}}}, "latency"),
        ("wait", {"condition": "leader(order-0) == b1"}, "order"),
        ("wait", {"condition": "isr-full", "timeout": "soon"}, "soon"),
        ("checks", {"check": ["no-duplicates"]}, "check"),
        ("processed", {"topic": "order", "partition": 0, "offset": 0}, "order-0"),
        ("processed", {"topic": "orders", "partition": 0, "offset": "7"}, "offset"),
        ("processed", {"topic": "orders", "partition": 0, "offset": -1}, "offset"),
        ("checks", {"checks": []}, "checks"),
        ("checks", {"checks": ["no-lost-ack"]}, "no-lost-acks"),
        ("checks", {"checks": [{"id": "empty"}]}, "finally"),
    ],
)
def test_an_invalid_request_is_rejected(api, path: str, body: object, cause: str) -> None:
    assert cause in api("POST", path, body, 400)["cause"]
    assert api("GET", "faults") == []


@pytest.mark.parametrize(("reported", "status"), [((0, 1, 2), 200), ((0, 2), 409)])
def test_reported_processing_decides_the_check(api, environment, reported, status) -> None:
    servers, group = {"bootstrap.servers": environment["BOOTSTRAP_SERVERS"]}, f"billing-{status}"
    api("POST", "faults", {"verb": "create-topic", "targets": {"topic": group}})
    api("POST", "mark")
    producer = Producer(servers)
    for value in ("tea", "jam", "pie"):
        producer.produce(group, value)
    assert producer.flush(30) == 0
    consumer = Consumer({**servers, "group.id": group, "auto.offset.reset": "earliest"})
    consumer.subscribe([group])
    assert len(consumer.consume(3, 30)) == 3
    for offset in reported:
        api("POST", "processed", {"topic": group, "partition": 0, "offset": offset, "group": group})
    consumer.close()
    result = api("POST", "checks", {"checks": ["worked-at-least-once"]}, status)
    (row,) = (row for row in result["groups"] if row["group"] == group)
    assert (row["processed"], row["skipped"]) == (len(reported), 3 - len(reported))


@pytest.mark.extended
def test_curl_example_passes(environment) -> None:
    assert '"verdict":"as-expected"' in run(environment, "bash", "-ec", EXAMPLES["bash"])


@pytest.mark.extended
@pytest.mark.java
def test_junit_example_passes(environment, tmp_path: Path) -> None:
    artifacts = ("org.junit.platform:junit-platform-console-standalone:1.11.4", "kafka-clients")
    *java, jars = java_command("kafka-junit", artifacts, "4.2.0")
    shutil.copy(Path(__file__).with_name("examples") / "OrdersTest.java", tmp_path)
    run(environment, "javac", "-cp", jars, "OrdersTest.java", cwd=tmp_path)
    launcher = ["org.junit.platform.console.ConsoleLauncher", "execute", "-c", "OrdersTest"]
    assert "1 tests successful" in run(environment, *java, f"{jars}{os.pathsep}{tmp_path}", *launcher)


@pytest.mark.extended
def test_node_example_passes(environment, tmp_path: Path) -> None:
    shutil.copy(Path(__file__).with_name("examples") / "orders.test.mjs", tmp_path)
    run(environment, "npm", "install", "--prefix", str(tmp_path), "--prefer-offline", "--no-audit", "kafkajs@2.2.4")
    assert "pass 1" in run(environment, "node", "--test", "orders.test.mjs", cwd=tmp_path)


@pytest.mark.extended
@pytest.mark.skipif(shutil.which("go") is None, reason="Go is not installed")
def test_go_example_passes(environment, tmp_path: Path) -> None:
    shutil.copy(Path(__file__).with_name("examples") / "orders_test.go", tmp_path)
    for name in ("go.mod", "go.sum"):
        shutil.copy(Path(__file__).parents[1] / "real_clients" / "go" / name, tmp_path)
    assert "--- PASS" in run(environment, "go", "test", "-v", "-vet=off", cwd=tmp_path)


def test_goals_and_histories_are_validated_and_evaluated(api) -> None:
    reference = (Path(__file__).resolve().parents[2] / "docs/reference/http.md").read_text()
    history = json.loads(re.search(r"```json\n(.*?)```", reference, re.DOTALL)[1])
    api("POST", "mark")
    api("POST", "histories", history)
    assert "not in instances" in api("POST", "histories", history | {"instances": {}}, 400)["cause"]
    assert "input is missing" in api("POST", "verify", {"goal": {"group": "billing"}}, 400)["cause"]
    result = api("POST", "verify", {"goal": {"group": "billing", "input": "orders"}, "timeout": "1ms"}, 409)
    assert result["verdict"] == "inconclusive"
