"""A cluster of containers accepts faults through the Docker engine, and is removed however its supervisor ends."""

from __future__ import annotations

import json
import os
import signal
from collections.abc import Iterator
from pathlib import Path

import pytest
from confluent_kafka import Producer
from tests.cli.command_line import Shell, assert_no_loss_under_leader_faults, produce
from tests.doubles.waiting import eventually
from tests.lab.targets.docker.engine import engine_with_image

from fencepost.base.ids import NodeId
from fencepost.base.security.listeners import Listener
from fencepost.lab.targets.docker.engine import CLUSTER_LABEL
from fencepost.lab.targets.docker.launcher import container_launch_spec, mounts
from fencepost.runtime.live.processes.launch_spec import LaunchSpec
from fencepost.server.node.config import NodeConfig, Voter

UP = ("up", "-d", "--on", "docker", "--port", "0", "--profile", "fast", "--combined", "--topic", "orders:1:3")


def test_containers_use_the_same_ports_and_their_node_names_as_hosts() -> None:
    voters = (Voter(NodeId(101), "127.0.0.1", 20001),)
    config = NodeConfig("id", NodeId(1), "b1", True, False, "127.0.0.1", 20002, voters, kafka_port=9093)
    inside = container_launch_spec(LaunchSpec(config, "/data/b1", {NodeId(1): "b1", NodeId(101): "c1"}))
    assert inside.config.voters == (Voter(NodeId(101), "c1", 19092),)
    assert (inside.config.host, inside.config.rpc_port, inside.bind_host) == ("b1", 19092, "0.0.0.0")
    assert inside.config.listeners == (
        Listener("PLAINTEXT", 29092, advertised_host="127.0.0.1", advertised_port=9093),
        Listener("NETWORK", 9092),
    )


@pytest.mark.live
@pytest.mark.thorough
def test_unreachable_engine_is_reported_and_leaves_no_files(tmp_path: Path) -> None:
    shell = Shell(tmp_path)
    shell.environment["DOCKER_HOST"] = f"unix://{tmp_path}/nobody.sock"
    run = shell.run(*UP)
    assert run.returncode == 4
    assert run.stderr.startswith("fencepost: Cannot connect to the Docker engine: ")
    assert "`docker info` must work" in run.stderr
    assert list(tmp_path.iterdir()) == []


def test_container_mounts_cluster_data_and_config_files(tmp_path: Path) -> None:
    keys, given = str(tmp_path / "keys.json"), str(tmp_path / "broker.pem")
    properties = {
        "ssl.keystore.location": given,
        "sasl.oauthbearer.jwks.endpoint.url": f"file://{keys}",
        "log.dirs": "/elsewhere",
    }
    config = NodeConfig("id", NodeId(1), "b1", True, False, "127.0.0.1", 20002, (), properties=properties)
    mounted = mounts(LaunchSpec(config, "/data/b1", {NodeId(1): "b1"}))
    assert {path: each["mode"] for path, each in mounted.items()} == {keys: "ro", given: "ro", "/data": "rw"}


@pytest.fixture(scope="module")
def shell(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shell]:
    engine_with_image()
    shell = Shell(tmp_path_factory.mktemp("fencepost"))
    started = shell.run(*UP)
    assert started.returncode == 0, started.stderr
    yield shell
    shell.run("down", "--purge")


def left() -> list[str]:
    engine = engine_with_image()
    mine = {"label": CLUSTER_LABEL, "name": "fencepost-default"}
    containers = engine.containers.list(all=True, filters=mine, ignore_removed=True)
    return [each.name for each in (*containers, *engine.networks.list(names=["fencepost-default"]))]


@pytest.mark.live
def test_kill_pause_and_disconnect_lose_no_records(shell: Shell) -> None:
    assert_no_loss_under_leader_faults(shell, "orders", ("kill", "pause", "disconnect"))


@pytest.mark.live
def test_tls_client_connects_and_plaintext_client_is_rejected(shell: Shell) -> None:
    up = ("up", "-d", "--on", "docker", "--port", "0", "--name", "tls", "-n", "1", "--security", "tls", "--json")
    run = shell.run(*up)
    try:
        assert run.returncode == 0, run.stderr
        started = json.loads(run.stdout)
        clients = ({"bootstrap.servers": started["bootstrap"], **started["client_properties"]["librdkafka"]},
                   {"bootstrap.servers": started["bootstrap"]})  # fmt: skip
        left = []
        for client in clients:
            producer = Producer({**client, "message.timeout.ms": 5_000})
            producer.produce("orders", b"tea", on_delivery=lambda error, _: left.append(error is None))
            producer.flush(20)
        assert left == [True, False]
    finally:
        shell.run("down", "--purge", "--name", "tls")


@pytest.mark.live
def test_reconnected_broker_is_resolved_by_name_when_it_leads(shell: Shell) -> None:
    victim = shell.partition("orders")["replicas"][0]["node"]
    shell.run_json("break", "disconnect", victim)
    eventually(lambda: victim not in shell.partition("orders")["isr"])
    shell.run_json("heal", "all")
    eventually(lambda: len(shell.partition("orders")["isr"]) == 3)
    run = shell.run("leader-election", "--all-topic-partitions", "--election-type", "PREFERRED",
                    "--bootstrap-server", shell.run_json("ps")["bootstrap"])  # fmt: skip
    assert run.returncode == 0, run.stderr
    eventually(lambda: shell.partition("orders")["leader"] == victim)
    produce(shell, "orders", ["again"])
    eventually(lambda: len({each["high_watermark"] for each in shell.partition("orders")["replicas"]}) == 1)
    assert len(shell.partition("orders")["isr"]) == 3


@pytest.mark.live
def test_containers_are_removed_when_supervisor_is_killed(shell: Shell) -> None:
    assert len(left()) == 4
    os.kill(shell.run_json("ps")["supervisor_pid"], signal.SIGKILL)
    eventually(lambda: left() == [])
