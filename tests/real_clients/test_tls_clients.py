"""Clients use TLS with the certificates from `fencepost up --security`, and brokers log protocol mismatches."""

from __future__ import annotations

import asyncio
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest
from aiokafka.helpers import create_ssl_context
from java_tools import JavaTools
from secure_cluster import (
    TOPIC,
    SecureCluster,
    produce_with_aiokafka,
    produce_with_kafka_python,
    produce_with_librdkafka,
)

from fencepost.cli import _run as command_line
from fencepost.lab.targets.local.rpc import NodeCalls
from fencepost.lab.targets.node_layout import NodeAddress

pytestmark = [pytest.mark.live, pytest.mark.thorough]


@pytest.fixture(scope="module")
def certified(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SecureCluster]:
    """Clients authenticate with certificates."""
    cluster = SecureCluster(tmp_path_factory.mktemp("tls"), "--security", "tls")
    yield cluster
    cluster.close()


@pytest.fixture(scope="module")
def both(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SecureCluster]:
    cluster = SecureCluster(
        tmp_path_factory.mktemp("both"), "--security", "both", "--config", "ssl.client.auth=required"
    )
    yield cluster
    cluster.close()


def node_log(cluster: SecureCluster) -> str:
    return (cluster.data / "b1" / "node.log").read_text()


def for_aiokafka(properties: dict[str, str]) -> dict[str, object]:
    files = {name: properties.pop(f"ssl_{name}", None) for name in ("cafile", "certfile", "keyfile")}
    return {**properties, "ssl_context": create_ssl_context(**files)}


def test_every_client_connects_with_tls(certified: SecureCluster, both: SecureCluster) -> None:
    for cluster in (certified, both):
        assert produce_with_librdkafka(cluster.bootstrap, cluster.properties("librdkafka")) == ""
        assert produce_with_kafka_python(cluster.bootstrap, cluster.properties("python")) >= 0
        assert produce_with_aiokafka(cluster.bootstrap, for_aiokafka(cluster.properties("python"))) >= 0


def test_client_without_certificate_is_rejected(certified: SecureCluster) -> None:
    given = certified.properties("librdkafka")
    del given["ssl.certificate.location"], given["ssl.key.location"]
    assert produce_with_librdkafka(certified.bootstrap, given)
    assert "it has no certificate, and this listener requires one (ssl.client.auth)" in node_log(certified)


def test_plaintext_client_on_tls_listener_is_logged(both: SecureCluster) -> None:
    assert produce_with_librdkafka(both.bootstrap, {})
    assert "it does not use TLS, but this listener does" in node_log(both)


def test_tls_client_on_plaintext_listener_is_logged(tmp_path: Path, both: SecureCluster) -> None:
    plain = SecureCluster(tmp_path)
    try:
        assert produce_with_librdkafka(plain.bootstrap, both.properties("librdkafka"))
        assert "it uses TLS, but this listener does not" in node_log(plain)
    finally:
        plain.close()


def test_node_rpc_requires_the_node_certificate(both: SecureCluster) -> None:
    nodes = {node["name"]: node["rpc"].rpartition(":") for node in both.ready["nodes"]}
    addresses = {name: NodeAddress(host, int(port)) for name, (host, _, port) in nodes.items()}
    folder = both.data / "security"

    async def responding_nodes(identity: str) -> list[str]:
        calls = NodeCalls(addresses, {}, identity)
        try:
            return list(await calls.describe_all([*addresses]))
        finally:
            await calls.close()

    assert asyncio.run(responding_nodes(str(folder / "nodes.pem"))) == [*addresses]
    assert asyncio.run(responding_nodes(str(folder / "client.pem"))) == []
    assert asyncio.run(responding_nodes("")) == []


@pytest.mark.java
def test_java_reads_the_properties_file(both: SecureCluster) -> None:
    java = JavaTools("4.2.0")
    file = str(both.data / "security" / "client.properties")
    java.run(
        "console-producer", "--bootstrap-server", both.bootstrap, "--command-config", file, "--topic", TOPIC,
        lines="from java\n",
    )  # fmt: skip


@pytest.mark.skipif(shutil.which("kcat") is None, reason="kcat is not installed")
def test_kcat_lists_the_topics(both: SecureCluster) -> None:
    options = [word for name, value in both.properties("librdkafka").items() for word in ("-X", f"{name}={value}")]
    run = subprocess.run(["kcat", "-b", both.bootstrap, "-L", *options], capture_output=True, text=True, check=True)
    assert f'topic "{TOPIC}"' in run.stdout


@pytest.mark.parametrize(
    "words",
    [
        "configs --describe --user alice",
        "features describe",
        "leader-election --election-type preferred --all-topic-partitions",
        "log-dirs --describe",
        "metadata-quorum describe --status",
        "reassign-partitions --list",
        "share-groups --list",
        "transactions list",
    ],
)
def test_every_tool_authenticates_with_command_config(
    certified: SecureCluster, both: SecureCluster, words: str, capsys: pytest.CaptureFixture[str]
) -> None:
    def run(cluster: SecureCluster, *options: str) -> int:
        own = ["--command-config", str(cluster.data / "security" / "admin.properties")]
        return command_line([*words.split(), "--bootstrap-server", cluster.bootstrap, *own, *options])

    assert [run(certified), run(both), run(both, "--command-property", "sasl.mechanism=PLAIN")] == [0, 0, 0]
    wrong = 'ScramLoginModule required username="admin" password="wrong";'
    assert run(both, "--command-property", f"sasl.jaas.config={wrong}") == 1
    assert "The broker rejected the login: Authentication failed" in capsys.readouterr().err


def test_scram_credentials_are_set_described_and_deleted(
    both: SecureCluster, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    def run(*words: str) -> tuple[int, str]:
        own = ["--command-config", str(both.data / "security" / "admin.properties")]
        code = command_line(["configs", "--user", "eve", "--bootstrap-server", both.bootstrap, *own, *words])
        reported = capsys.readouterr()
        assert "se=c,ret" not in reported.out + reported.err
        return code, reported.out + reported.err

    given = "SCRAM-SHA-256=[iterations=8192,password=se=c,ret],SCRAM-SHA-512=[password=se=c,ret]"
    assert run("--alter", "--add-config", given) == (0, "Completed updating config for user eve.\n")
    known = "SCRAM credential configs for user-principal 'eve' are SCRAM-SHA-256=iterations=8192, SCRAM-SHA-512="
    assert run("--describe") == (0, f"{known}iterations=4096\n")
    login = {"sasl.username": "eve", "sasl.password": "se=c,ret"}
    for mechanism in ("SCRAM-SHA-256", "SCRAM-SHA-512"):
        properties = both.properties("librdkafka", **login, **{"sasl.mechanism": mechanism})
        assert produce_with_librdkafka(both.bootstrap, properties) == ""
    (tmp_path / "eve.properties").write_text("SCRAM-SHA-256=[password=se=c,ret]")
    assert run("--alter", "--add-config-file", str(tmp_path / "eve.properties"))[0] == 0
    assert run("--alter", "--delete-config", "SCRAM-SHA-512")[0] == 0
    assert run("--alter", "--delete-config", "SCRAM-SHA-512")[0] == 1
    for wrong in ("SCRAM-SHA-1=[password=se=c,ret]", "SCRAM-SHA-256=[iterations=1,password=se=c,ret]"):
        assert run("--alter", "--add-config", wrong)[0] == 2


def test_a_certificate_that_matches_no_mapping_rule_is_rejected(tmp_path: Path) -> None:
    rules = "--config=ssl.principal.mapping.rules=RULE:^CN=(admin)$/$1/"
    with closing(SecureCluster(tmp_path, "--security", "tls", rules)) as cluster:
        command = ["features", "describe", "--bootstrap-server", cluster.bootstrap, "--command-config"]
        files = [str(cluster.data / "security" / f"{user}.properties") for user in ("admin", "client")]
        assert [command_line([*command, file]) for file in files] == [0, 1]
        assert "matches CN=client" in node_log(cluster)


def test_the_tools_accept_javas_tls_properties(both: SecureCluster) -> None:
    command = ["topics", "--list", "--bootstrap-server", both.bootstrap]
    java = ["--command-property=ssl.endpoint.identification.algorithm=", "--command-property=ssl.protocol=TLSv1.3"]
    assert command_line([*command, *java, "--command-config", str(both.data / "security" / "client.properties")]) == 0
