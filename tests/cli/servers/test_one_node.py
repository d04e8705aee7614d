"""`fencepost node` as a container runs it: one process, configured by environment variables."""

from __future__ import annotations

import asyncio
import os
import signal
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
import yaml
from confluent_kafka import KafkaException
from confluent_kafka.admin import AdminClient
from tests.cli.command_line import COMMAND, ROOT, QuickShell
from tests.doubles.waiting import SOON_S, eventually

from fencepost.base.ids import NodeId
from fencepost.base.security.listeners import parse_listeners
from fencepost.cli import _run as command_line
from fencepost.cli.servers.node import _quorum
from fencepost.lab.spec import numbered_cluster
from fencepost.lab.targets.local.rpc import NodeCalls
from reserved_ports import reserved_addresses


@contextmanager
def running_node(arguments: list[str], **options) -> Iterator[subprocess.Popen]:
    """Kill the node if the test fails. `Popen` alone would wait for it until the test's timeout."""
    with subprocess.Popen([*COMMAND, "node", *arguments], **options) as node:
        try:
            yield node
        finally:
            node.kill()


@pytest.mark.thorough_except("SIGTERM")
@pytest.mark.live
@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT], ids=["SIGTERM", "Ctrl-C"])
def test_node_advertises_its_host_and_shuts_down_gracefully(tmp_path: Path, number: signal.Signals) -> None:
    address = reserved_addresses(numbered_cluster(1, 1, combined=True))["b1"]
    settings = {
        "NODE_ID": "1",
        "CLUSTER_ID": "ZmVuY2Vwb3N0LXRlc3RpbmcK",
        "ROLES": "broker,controller",
        "HOST": "127.0.0.1",
        "BIND_HOST": "0.0.0.0",
        "ADVERTISED_HOST": "localhost",
        "VOTERS": f"1@127.0.0.1:{address.rpc_port}",
        "PORT": str(address.kafka_port),
        "RPC_PORT": str(address.rpc_port),
        "DATA_DIR": str(tmp_path / "data"),
        "CONFIG": "default.replication.factor=1",
    }
    environment = {**os.environ, "PYTHONPATH": str(ROOT / "cluster")} | {
        f"FENCEPOST_{key}": text for key, text in settings.items()
    }
    with running_node([], env=environment, stderr=subprocess.PIPE, text=True) as node:
        client = AdminClient({"bootstrap.servers": f"127.0.0.1:{address.kafka_port}", "log_level": 0})

        def advertised() -> list[tuple[str, int]]:
            assert node.poll() is None
            try:
                return [(broker.host, broker.port) for broker in client.list_topics(timeout=1).brokers.values()]
            except KafkaException:  # the node is not listening yet
                return []

        eventually(lambda: advertised() == [("localhost", address.kafka_port)])
        node.send_signal(number)
        _, stderr = node.communicate(timeout=SOON_S)
    assert node.returncode == 0, stderr
    warning, *others = (line for line in stderr.splitlines() if " INFO fencepost." not in line)
    assert f"0.0.0.0:{address.rpc_port} is unauthenticated" in warning
    assert others == [], "gRPC logged a warning about its settings"
    assert (tmp_path / "data" / ".kafka_cleanshutdown").exists()


def watch_and_break(shell: QuickShell, address: str, security: Path) -> None:
    """Attach by one node's address twice. Ctrl-C heals, and neither it nor `down` stops the nodes."""
    attach = "attach", address, "--security-dir", str(security)
    log = shell.home.with_name("attach.log")
    with (
        log.open("w") as output,
        subprocess.Popen([*COMMAND, *attach], env=shell.environment, stderr=output) as watcher,
    ):
        try:
            eventually(lambda: "Ctrl-C heals" in log.read_text(), log.read_text)
            greeting = log.read_text()
            assert "Attached to default: c1, b1 (1 broker and 1 controller)" in greeting
            assert "Break it: fencepost break isolate b1" in greeting
            assert "needs access to the node's process" in shell.run("break", "kill", "b1").stderr
            shell.run_json("break", "isolate", "b1")
            assert len(shell.run_json("faults")) == 1
            watcher.send_signal(signal.SIGINT)
            assert watcher.wait(SOON_S) == 0
            assert "Detached from default, which is still running." in log.read_text()
        finally:
            watcher.kill()

    detached = shell.run(*attach, "--detach")
    try:
        assert "Heal and detach: fencepost down" in detached.stderr
        assert shell.run_json("faults") == [], "Ctrl-C has left a fault"
    finally:
        down = shell.run("down")
    assert down.returncode == 0, down.stderr
    assert "It is healed and still running" in down.stderr


@pytest.mark.thorough
@pytest.mark.live
def test_nodes_that_share_a_security_dir_use_sasl_and_tls(tmp_path: Path) -> None:
    addresses = reserved_addresses(numbered_cluster(1, 1))
    common = ["--cluster-id", "x", "--voters", f"101@127.0.0.1:{addresses['c1'].rpc_port}", "--host", "127.0.0.1"]
    common += ["--security", "both", "--security-dir", str(tmp_path / "shared"), "--profile", "fast"]
    common += ["--names", "1=b1,101=c1"]
    environment = {**os.environ, "PYTHONPATH": str(ROOT / "cluster")}

    def start(number: int, name: str, role: str):
        own = ["--node-id", str(number), "--name", name, "--roles", role, "--data-dir", str(tmp_path / name)]
        ports = ["--rpc-port", str(addresses[name].rpc_port), "--port", str(addresses[name].kafka_port or 1)]
        return running_node([*common, *own, *ports], env=environment)

    async def responding_nodes(identity: str) -> list[str]:
        calls = NodeCalls(addresses, {"c1": NodeId(101), "b1": NodeId(1)}, identity)
        replies = await calls.describe_all(["c1", "b1"])
        await calls.close()
        return sorted(replies)

    with start(101, "c1", "controller") as controller, start(1, "b1", "broker") as broker:
        bootstrap = {"bootstrap.servers": f"127.0.0.1:{addresses['b1'].kafka_port}", "log_level": "0"}

        def knows_user() -> bool:
            assert (controller.poll(), broker.poll()) == (None, None)
            try:
                lines = (tmp_path / "shared" / "librdkafka.properties").read_text().splitlines()
                properties = dict(line.partition("=")[::2] for line in lines)
                assert properties["security.protocol"] == "SASL_SSL"
                return len(AdminClient({**bootstrap, **properties}).list_topics(timeout=1).brokers) == 1
            except (KafkaException, FileNotFoundError):  # the nodes are still starting
                return False

        eventually(knows_user)
        assert asyncio.run(responding_nodes(str(tmp_path / "shared" / "nodes.pem"))) == ["b1", "c1"]
        assert asyncio.run(responding_nodes("")) == [], "a caller without the nodes' key gets no response"
        watch_and_break(QuickShell(tmp_path / "home"), f"127.0.0.1:{addresses['c1'].rpc_port}", tmp_path / "shared")
        broker.terminate()
        assert broker.wait(SOON_S) == 0
        controller.terminate()
        assert controller.wait(SOON_S) == 0


@pytest.mark.parametrize(
    "wrong",
    [
        ("--voters", "one@h:1"),
        ("--voters", "1@h"),
        ("--voters", ""),
        ("--voters", "101@fd00::1"),
        ("--host", "h:9092"),
        ("--bind-host", "[::"),
        ("--voters", "101@h:1,101@h:2"),
        ("--node-id", "101"),
        ("--roles", "controller"),
        ("--names", "b1=1"),
        ("--roles", "king"),
        ("--profile", "slow"),
        ("--config", "no.such.config=1"),
    ],
)
def test_invalid_setting_is_a_usage_error(wrong: tuple[str, str]) -> None:
    settings = {"--node-id": "1", "--cluster-id": "x", "--voters": "101@h:1", "--host": "h"} | dict([wrong])
    assert command_line(["node", *(word for setting in settings.items() for word in setting)]) == 2


def test_controllers_may_be_named_in_any_order() -> None:
    assert _quorum("103@[::1]:1,101@c1:1", 101, True) == [(101, "c1", 1), (103, "::1", 1)]


def test_compose_file_uses_only_supported_settings() -> None:
    services = yaml.safe_load((ROOT / "docker-compose.yml").read_text())["services"]
    ui = services.pop("ui")
    assert (ui["profiles"], ui["ports"]) == (["ui"], ["127.0.0.1:8080:8080"])
    assert "volumes" not in ui, "the web UI must not get the Docker socket"
    assert sorted(services) == ["b1", "b2", "b3", "c1", "c2", "c3"]
    assert len([each for each in services.values() if "build" in each]) == 1, "concurrent builds of one image conflict"
    source = (ROOT / "cluster" / "fencepost" / "cli" / "servers" / "node.py").read_text()
    for name, service in services.items():
        settings = service["environment"]
        assert [each for each in settings if f'envvar="{each}"' not in source] == []
        assert settings["FENCEPOST_NAME"] == settings["FENCEPOST_HOST"] == name
        if name.startswith("c"):
            assert "ports" not in service
            continue
        [published] = service["ports"]
        _, outside, inside = published.rsplit(":", 2)
        advertised = settings["FENCEPOST_ADVERTISED_LISTENERS"].replace(
            "${FENCEPOST_ADVERTISED_HOST:-127.0.0.1}", "here"
        )
        network, host = parse_listeners(settings["FENCEPOST_LISTENERS"], advertised)
        assert (host.port, host.advertised_port) == (int(inside), int(outside))
        assert network.advertised_host == "", "other containers should reach a broker by its service name"


@pytest.mark.parametrize(
    ("words", "is_served"),
    [
        ("--listeners SASL_PLAINTEXT://:9092", False),
        ("--listeners SSL://:9092 --config ssl.client.auth=required", False),
        ("--listeners SSL://:9092 --config ssl.client.auth=none", True),
        ("--listeners PLAINTEXT://:9092 --config ssl.client.auth=required", True),
        ("--listeners SASL_PLAINTEXT://:9092 --security sasl --security-dir keys", True),
    ],
)
def test_listener_with_a_login_needs_a_protected_rpc_port(words, is_served, tmp_path, monkeypatch) -> None:
    served = []
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("fencepost.runtime.live.processes.process.prepare_for_nodes", lambda: None)
    monkeypatch.setattr("fencepost.cli.servers.node.serve", lambda spec, _users: served.append(spec))
    code = command_line(f"node --node-id 1 --cluster-id x --voters 101@h:1 --host h {words}".split())
    assert (code, len(served)) == ((0, 1) if is_served else (2, 0))
