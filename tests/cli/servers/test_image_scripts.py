"""The image's scripts, installed in a directory instead of an image, so that these tests need no engine."""

from __future__ import annotations

import os
import signal
import socket
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path
from unittest.mock import patch

import pytest
from tests.cli.command_line import ROOT
from tests.doubles.reserved_ports import reserved_port
from tests.doubles.waiting import SOON_S, eventually

from fencepost.base.errors import ErrorCode
from fencepost.cli.scripts.__main__ import run_script
from fencepost.cli.scripts.names import SCRIPTS
from fencepost.protocol.wire import ApiKey
from fencepost.tools.schemas.registry_file import running_registry
from scripted_broker import DISCONNECT, ScriptedBroker

ZOOKEEPER_USER = (
    "kafka-configs --zookeeper zk:2181 --alter --entity-type users --entity-name ann "
    "--add-config SCRAM-SHA-256=[password=short],SCRAM-SHA-512=[password=long]"
)
PROBES = [
    "kafka-topics --list --bootstrap-server {}",
    "kafka-broker-api-versions --bootstrap-server={}",
    "kafka-cluster cluster-id -b {}",
    "kafka-metadata-quorum --bootstrap-server {} describe --status",
    "cub kafka-ready -b {} 1 1",
]


@pytest.fixture(autouse=True)
def _own_container(tmp_path, monkeypatch):
    monkeypatch.setattr(sys, "argv", ["script"])
    with patch.dict(os.environ, FENCEPOST_READY_FILE=str(tmp_path / "ready"), FENCEPOST_HOME=str(tmp_path / "home")):
        yield


@pytest.fixture
def broker():
    with ScriptedBroker() as broker:
        yield broker


@pytest.fixture
def root(tmp_path):
    root = tmp_path / "root"
    os.environ["PATH"] = f"{root}/usr/bin:{Path(sys.executable).parent}:{os.environ['PATH']}"
    subprocess.run([ROOT / "cluster/image/install", root], check=True)
    return root


def script(line):
    return run_script(line.split())


def run(*words, **options):
    return subprocess.run(words, capture_output=True, text=True, check=False, timeout=SOON_S, **options)


def health():
    return run("fencepost-health").returncode


@contextmanager
def container(root, *words):
    """Run the entry point until it logs what Testcontainers waits for."""
    log = root / "log"
    with log.open("w") as file, subprocess.Popen(["fencepost", "container", *words], cwd=root, stderr=file) as process:
        try:
            eventually(lambda: process.poll() is not None or "from RECOVERY to RUNNING" in log.read_text())
            assert process.poll() is None, log.read_text()
            yield process
        finally:
            process.terminate()


def node_properties(root, port):
    return {
        "node.id": "7",
        "process.roles": "broker,controller",
        "controller.listener.names": "CONTROLLER",
        "controller.quorum.voters": f"7@127.0.0.1:{port + 1}",
        "listeners": f"PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{port + 1}",
        "advertised.listeners": f"PLAINTEXT://127.0.0.1:{port}",
        "log.dirs": f"{root}/data",
    }


def describe_node(root, prefix="KAFKA_"):
    port = reserved_port(2)
    for name, value in node_properties(root, port).items():
        os.environ[prefix + name.upper().replace(".", "_")] = value
    return f"127.0.0.1:{port}"


@pytest.mark.thorough
@pytest.mark.parametrize("name", SCRIPTS)
def test_every_script_has_a_command(name):
    assert script(f"{name} --help") == 0


@pytest.mark.thorough
@pytest.mark.live
@pytest.mark.parametrize("probe", PROBES)
def test_probe_fails_without_a_broker(probe, capsys):
    os.environ["FENCEPOST_BROKER_WAIT_MS"] = "1"
    assert script(probe.format(f"127.0.0.1:{reserved_port()}")) == 1
    assert "No response" in capsys.readouterr().err


@pytest.mark.thorough
@pytest.mark.live
def test_tool_waits_until_the_cluster_has_a_live_broker(broker, capsys):
    broker.script[ApiKey.METADATA] = [DISCONNECT, {"brokers": [], "topics": []}, broker.metadata(orders=[1])]
    assert script(f"kafka-topics --list --bootstrap-server {broker.address}") == 0
    assert capsys.readouterr().out == "orders\n"


@pytest.mark.thorough
@pytest.mark.live
@pytest.mark.parametrize(("wait_ms", "exit_code"), [("60000", 0), ("0", 1)])
def test_creation_waits_for_the_other_brokers(broker, wait_ms, exit_code):
    os.environ["FENCEPOST_BROKER_WAIT_MS"] = wait_ms
    errors = (ErrorCode.INVALID_REPLICATION_FACTOR, ErrorCode.NONE)
    broker.script[ApiKey.CREATE_TOPICS] = [{"topics": [{"name": "t", "error_code": error}]} for error in errors]
    assert script(f"kafka-topics --create --topic t --bootstrap-server {broker.address}") == exit_code


@pytest.mark.thorough
@pytest.mark.live
def test_cub_fails_with_too_few_brokers(broker, capsys):
    assert script(f"cub kafka-ready 2 1 -b {broker.address}") == 1
    assert "Live brokers: 1; expected: 2" in capsys.readouterr().err


@pytest.mark.thorough
@pytest.mark.live
def test_cub_waits_for_a_schema_registry(tmp_path):
    port = reserved_port()
    assert script(f"cub sr-ready 127.0.0.1 {port} 1") == 1
    with running_registry("127.0.0.1", port, tmp_path / "schemas"):
        assert script(f"cub sr-ready 127.0.0.1 {port} 60") == 0


def test_options_may_be_abbreviated_but_values_stay_as_they_are(broker):
    broker.script[ApiKey.CREATE_TOPICS] = [{"topics": [{"name": "-list"}]}]
    assert script(f"kafka-topics -create --topic -list --partition=4 --bootstrap :{broker.node['port']}") == 0
    [topic] = broker.requests(ApiKey.CREATE_TOPICS)[0].topics
    assert (topic.name, topic.num_partitions) == ("-list", 4)


@pytest.mark.thorough
@pytest.mark.live
def test_substitute_for_nc_only_tests_a_port():
    nc = ROOT / "cluster/image/nc"
    with socket.create_server(("127.0.0.1", 0)) as server:
        address = map(str, server.getsockname())
        assert run(nc, "-vz", *address, "-w", "60").returncode == 0
    assert run(nc, "-z", "127.0.0.1", str(reserved_port())).returncode == 1
    assert "supports only" in run(nc, "127.0.0.1", str(reserved_port())).stderr


def test_stray_word_is_ignored_with_a_warning(broker, capsys):
    assert script(f"kafka-topics --list stray --bootstrap-server {broker.address}") == 0
    assert "'stray' belongs to no option" in capsys.readouterr().err


def test_api_versions_reports_an_unreachable_broker_without_failing(broker, capsys):
    """A health check on localhost sees the other brokers' addresses on the host, which it cannot reach."""
    other = {"node_id": 2, "host": "127.0.0.1", "port": reserved_port()}
    broker.script = {ApiKey.METADATA: [{"brokers": [broker.node, other], "topics": []}], ApiKey.API_VERSIONS: []}
    assert script(f"kafka-broker-api-versions --bootstrap-server {broker.address}") == 0
    output = capsys.readouterr().out
    assert output.startswith(f"{broker.address} (id: 1 rack: null isFenced: false) -> (\n\tMetadata(3): 0 to ")
    assert "(id: 2 rack: null isFenced: false) -> ERROR" in output


@pytest.mark.parametrize(
    ("line", "remedy"),
    [
        ("kafka-topics --zookeeper zk:2181 --list", "--bootstrap-server"),
        (ZOOKEEPER_USER, "--bootstrap-server"),
        ("cub kafka-ready -z zk:2181 1 5", "-b kafka:9092"),
        ("kafka-storage format -t a -c missing.properties", "missing.properties"),
        ("kafka-storage format --cluster-id= -c /dev/null", "random-uuid"),
        ("kafka-storage format -t a -c /dev/null -S SCRAM-SHA-256=[name=a]", "password=secret"),
        ("zookeeper-server-start zookeeper.properties", "previous image"),
    ],
)
def test_unsupported_call_fails_with_a_remedy(line, remedy, capsys):
    assert script(line) != 0
    assert remedy in capsys.readouterr().err


def test_random_uuid_prints_a_new_cluster_id_each_time(capsys):
    assert [script("kafka-storage random-uuid") for _ in range(2)] == [0, 0]
    first, second = capsys.readouterr().out.split()
    assert first != second and len(first) == len(second) == 22


@pytest.mark.live
@pytest.mark.thorough
class TestInstalled:
    def test_shell_gets_its_arguments_and_is_healthy_unless_a_node_is_expected(self, root):
        assert health() == 1
        done = run("fencepost", "container", "sh", "-c", 'yes -- "$*" | head -1; exit 5', "sh", "--port", "x", "--")
        assert (done.returncode, done.stdout, done.stderr) == (5, "--port x --\n", "")
        assert health() == 0
        describe_node(root)
        assert health() == 1

    def test_tools_have_the_paths_of_all_three_images(self, root):
        for path in ("usr/bin/kafka-topics", "opt/kafka/bin/kafka-topics.sh", "opt/bitnami/kafka/bin/kafka-topics.sh"):
            assert run(f"./{path}", "--version", cwd=root / "opt/fencepost").stdout == "4.2.0\n"

    @pytest.mark.parametrize("folder", ["opt/fencepost", "kafka"])
    def test_tools_and_properties_have_the_paths_of_strimzi_and_debezium(self, root, folder):
        done = run("./bin/kafka-storage.sh", "format", "-t", "a", "-c", "./config/server.properties", cwd=root / folder)
        assert done.returncode == 0, done.stderr

    def test_probes_pass_on_a_node_whose_ready_file_does_not_outlive_it(self, root):
        address = describe_node(root)
        with container(root, "etc/kafka/docker/run") as node:
            assert [probe for probe in PROBES if script(probe.format(address)) != 0] == []
            assert health() == 0
            node.send_signal(signal.SIGKILL)
        assert health() == 1

    def test_added_format_step_names_a_new_cluster_and_its_users(self, root, capsys):
        address = describe_node(root)
        step = "kafka-storage format -g -t $ID -c etc/kafka/kafka.properties -S 'SCRAM-SHA-256=[name=ann,password=x]'"
        (root / "etc/confluent/docker/ensure").write_text(step)
        for cluster_id in ("first", "second"):
            os.environ["ID"] = cluster_id
            with container(root, "bash", "-c", "etc/confluent/docker/run"):
                assert script(f"kafka-cluster cluster-id -b {address}") == 0
                assert script(f"kafka-configs --bootstrap-server {address} --describe --entity-type users") == 0
            output = capsys.readouterr().out
            assert "Cluster ID: first" in output
            assert "'ann'" in output

    def test_user_that_a_start_script_adds_to_zookeeper_has_a_password_for_each_mechanism(self, root):
        address = describe_node(root)
        os.environ["KAFKA_LISTENER_SECURITY_PROTOCOL_MAP"] = "PLAINTEXT:SASL_PLAINTEXT"
        os.environ["KAFKA_SASL_ENABLED_MECHANISMS"] = "SCRAM-SHA-256,SCRAM-SHA-512"

        def logs_in(bits, password):
            login = f"sasl.mechanism=SCRAM-SHA-{bits}\nsasl.username=ann\nsasl.password={password}"
            (root / "login").write_text(f"security.protocol=SASL_PLAINTEXT\n{login}")
            return script(f"kafka-cluster cluster-id -b {address} -c {root}/login") == 0

        assert script(ZOOKEEPER_USER) == 0
        with container(root, "./run.sh"):
            assert [logs_in(512, "long"), logs_in(256, "short"), logs_in(256, "long")] == [True, True, False]
            assert script(ZOOKEEPER_USER) != 0  # the running broker would not get it

    def test_bootstrap_controller_says_what_to_use_instead(self, root, capsys):
        describe_node(root)
        controller = os.environ["KAFKA_CONTROLLER_QUORUM_VOTERS"].partition("@")[2]
        with container(root):
            assert script(f"kafka-metadata-quorum --bootstrap-controller {controller} describe --status") != 0
        assert "serves only gRPC" in capsys.readouterr().err

    def test_server_start_reads_its_file_and_overrides_but_no_variables(self, root, capsys):
        port = reserved_port(2)
        properties = node_properties(root, port) | {"broker.rack": "file"}
        (root / "own.properties").write_text("".join(f"{name}={value}\n" for name, value in properties.items()))
        os.environ["KAFKA_NODE_ID"] = "8"
        with container(root, "kafka-server-start.sh", "own.properties", "--override", "broker.rack=flag"):
            assert script(f"kafka-broker-api-versions --bootstrap-server 127.0.0.1:{port}") == 0
        assert "(id: 7 rack: flag " in capsys.readouterr().out
        assert "KAFKA_NODE_ID" in (root / "log").read_text()

    def test_bitnami_init_script_runs_once_and_can_wait_for_the_broker(self, root):
        address = describe_node(root, "KAFKA_CFG_")
        init = root / "docker-entrypoint-initdb.d/topics.sh"
        init.parent.mkdir()
        init.write_text("exit 3")
        assert run("./entrypoint.sh", "./run.sh", cwd=root).returncode == 3
        init.write_text(f"touch created; kafka-topics.sh --bootstrap-server {address} --create --topic a >created &")
        with container(root, "./entrypoint.sh", "./run.sh"):
            eventually(lambda: (root / "created").read_text() == "Created topic a.\n")
        init.write_text("exit 3")
        assert run(root / "opt/bitnami/scripts/kafka/setup.sh").returncode == 0

    def test_whole_cluster_is_healthy_while_a_broker_accepts_clients(self, root):
        port = str(reserved_port())
        options = "--port", port, "--profile=steady", f"--until-exit-of={os.getpid()}"
        up = run("fencepost", "container", "up", "-d", "-n1", "-c1", *options)
        assert (up.returncode, health()) == (0, 0), up.stderr
        run("fencepost", "break", "kill", "b1")
        assert health() == run("fencepost", "container", "health").returncode == 1
        run("fencepost", "heal", "all")
        eventually(lambda: health() == 0)
        assert script(f"kafka-broker-api-versions --bootstrap-server 127.0.0.1:{port}") == 0
        assert run("fencepost", "down", "--purge").returncode == 0
