"""With several listeners, clients receive the advertised addresses of the listener that they connect to."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from confluent_kafka.admin import AdminClient, ConfigResource, ResourceType
from tests.cli.command_line import Shell

from fencepost.lab.security.credentials import prepare_access
from fencepost.lab.targets.node_layout import NodeAddress
from reserved_ports import reserved_port


@pytest.mark.thorough
@pytest.mark.live
def test_clients_of_each_listener_receive_its_advertised_addresses(tmp_path: Path) -> None:
    first, second = sorted((reserved_port(), reserved_port()))
    shell = Shell(tmp_path)
    listeners = f"HOST://:{first},NETWORK://0.0.0.0:{second}"
    started = shell.run(
        "up", "-d", "--rm", "-n1", "-c1",
        "--listeners", listeners, "--advertised-listeners", f"NETWORK://localhost:{second}",
    )  # fmt: skip
    try:
        assert started.returncode == 0, started.stderr
        for host, port in (("127.0.0.1", first), ("localhost", second)):
            client = AdminClient({"bootstrap.servers": f"127.0.0.1:{port}"})
            [broker] = client.list_topics(timeout=10).brokers.values()
            assert (broker.host, broker.port) == (host, port)
        [future] = client.describe_configs([ConfigResource(ResourceType.BROKER, "1")]).values()
        assert future.result()["listeners"].value == f"HOST://127.0.0.1:{first},NETWORK://0.0.0.0:{second}"
    finally:
        shell.run("down")


@pytest.mark.thorough
@pytest.mark.live
def test_advertised_address_defaults_to_the_listener_host(tmp_path: Path) -> None:
    port = reserved_port(host="127.0.0.2")
    shell = Shell(tmp_path)
    try:
        started = shell.run("up", "-d", "--rm", "-n1", "-c1", "--listeners", f"SSL://127.0.0.2:{port}")
        assert f"BOOTSTRAP_SERVERS=127.0.0.2:{port}\n" in started.stdout, started.stderr
        [broker] = [node for node in json.loads(shell.run("ps", "--json").stdout)["nodes"] if "broker" in node["roles"]]
        assert broker["kafka"] == f"127.0.0.2:{port}"
        authority = next(tmp_path.rglob("ca.pem"))
        client = {
            "bootstrap.servers": f"127.0.0.2:{port}",
            "security.protocol": "SSL",
            "ssl.ca.location": str(authority),
            "ssl.certificate.location": str(authority.with_name("client.pem")),
            "ssl.key.location": str(authority.with_name("client.pem")),
        }
        [advertised] = AdminClient(client).list_topics(timeout=10).brokers.values()
        assert (advertised.host, advertised.port) == ("127.0.0.2", port)
    finally:
        shell.run("down")


def test_ipv6_address_is_bracketed() -> None:
    assert NodeAddress("127.0.0.1", 1, 2).kafka == "127.0.0.1:2"
    assert NodeAddress("127.0.0.1", 1, 2, "::1").kafka == "[::1]:2"


def test_client_files_have_sasl_settings_when_first_listener_is_plaintext(tmp_path: Path) -> None:
    access = prepare_access(tmp_path / "security", ["PLAINTEXT", "SASL_PLAINTEXT"], users_file=None, given={})
    assert access.client_properties() == {}
    for file in ("librdkafka.properties", "client.properties"):
        assert "security.protocol=SASL_PLAINTEXT" in (tmp_path / "security" / file).read_text()


@pytest.mark.thorough
@pytest.mark.live
@pytest.mark.parametrize(
    ("options", "expected_error", "code"),
    [
        (["--listeners", "9092"], "listeners: '9092' is not written as NAME://host:port.", 2),
        (["--listeners", "A://192.0.2.1:1234"], "b1 cannot listen on 192.0.2.1:1234: ", 4),
        (["--advertised-listeners", "A://here:1"], "--advertised-listeners needs --listeners.", 2),
    ],
    ids=("listeners", "address", "advertised"),
)
def test_invalid_listeners_are_rejected_before_startup(
    tmp_path: Path, options: list[str], expected_error: str, code: int
) -> None:
    run = Shell(tmp_path).run("up", *options)
    assert run.returncode == code
    assert expected_error in run.stderr
    assert list(tmp_path.iterdir()) == []
