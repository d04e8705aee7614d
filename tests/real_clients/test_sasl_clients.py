"""Clients log in with the properties from `fencepost up --security sasl`, but not with a wrong password."""

from __future__ import annotations

import asyncio
import stat
from collections.abc import Iterator
from contextlib import suppress

import pytest
from secure_cluster import (
    SecureCluster,
    produce_with_aiokafka,
    produce_with_kafka_python,
    produce_with_librdkafka,
)
from tests.runtime.live.rpc_methods import METHODS, admitted

from fencepost.cli import _run as command_line

pytestmark = pytest.mark.live


@pytest.fixture(scope="module")
def secure(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SecureCluster]:
    folder = tmp_path_factory.mktemp("sasl")
    users = folder / "people.txt"
    users.write_text('# odd on purpose\nadmin=top"sec\\ret\nclient = Größe\\=1\n', encoding="utf-8-sig")
    cluster = SecureCluster(folder, "--security", "sasl", "--users", str(users))
    yield cluster
    cluster.close()


@pytest.mark.thorough
def test_every_client_logs_in_with_the_generated_properties(secure: SecureCluster) -> None:
    assert produce_with_librdkafka(secure.bootstrap, secure.properties("librdkafka")) == ""
    assert (
        produce_with_librdkafka(secure.bootstrap, secure.properties("librdkafka", **{"sasl.mechanism": "PLAIN"})) == ""
    )
    assert produce_with_kafka_python(secure.bootstrap, secure.properties("python")) >= 0
    strong = secure.properties("python", sasl_mechanism="SCRAM-SHA-512")
    assert produce_with_aiokafka(secure.bootstrap, strong) >= 0


@pytest.mark.thorough
def test_wrong_password_reports_authentication_failure(secure: SecureCluster) -> None:
    wrong = secure.properties("librdkafka", **{"sasl.password": "wrong"})
    assert "Authentication failed" in produce_with_librdkafka(secure.bootstrap, wrong)


@pytest.mark.thorough
@pytest.mark.parametrize("user", ["client", "admin"])
def test_tools_log_in_with_the_generated_files(secure: SecureCluster, user: str) -> None:
    given = [
        "--bootstrap-server",
        secure.bootstrap,
        "--command-config",
        str(secure.data / f"security/{user}.properties"),
    ]
    assert command_line(["topics", "--list", *given]) == 0


@pytest.mark.thorough
def test_tool_reports_rejected_login_immediately(secure: SecureCluster, capsys: pytest.CaptureFixture[str]) -> None:
    file = secure.data / "security/client.properties"
    wrong = 'sasl.jaas.config=x.ScramLoginModule required username="client" password="wrong";'
    given = ["--bootstrap-server", secure.bootstrap, "--command-config", str(file), "--command-property", wrong]
    assert command_line(["consumer-groups", "--list", *given]) == 1
    assert "The broker rejected the login" in capsys.readouterr().err


def test_passwords_are_stored_only_in_private_files(secure: SecureCluster) -> None:
    password = secure.properties("librdkafka")["sasl.password"]
    folder = secure.data / "security"
    assert stat.S_IMODE(folder.stat().st_mode) == 0o700
    assert {stat.S_IMODE(file.stat().st_mode) for file in folder.iterdir()} == {0o600}
    others = [file for file in secure.data.rglob("*") if file.is_file() and folder not in file.parents]
    assert others
    for file in others:
        with suppress(FileNotFoundError):  # the running broker renames the temporary files of its checkpoints
            assert password.encode() not in file.read_bytes(), file


@pytest.mark.thorough
def test_no_grpc_method_is_served_without_credentials(secure: SecureCluster) -> None:
    ports = [int(node["rpc"].rpartition(":")[2]) for node in secure.ready["nodes"]]
    assert ports
    for port in ports:
        assert asyncio.run(admitted(port, "", METHODS)) == set()
