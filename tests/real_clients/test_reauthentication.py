"""Sessions expire after `connections.max.reauth.ms`. Clients re-authenticate (KIP-368) or reconnect."""

from __future__ import annotations

import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from confluent_kafka import Producer
from java_tools import JavaTools
from kafka import KafkaProducer
from secure_cluster import TOPIC, SecureCluster, produce_with_librdkafka

# A client uses a session for up to 95% of its lifetime. So a request that waits 50 ms for a core is rightly rejected.
pytestmark = [pytest.mark.live, pytest.mark.thorough, pytest.mark.exclusive]

LOGIN_MS = 1000
WORK_S = 3.5
NOT_RENEWED = "its authentication has expired, and it has not renewed it"


@pytest.fixture(scope="module")
def secure(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SecureCluster]:
    mechanisms = "sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512,PLAIN,OAUTHBEARER"
    cluster = SecureCluster(
        tmp_path_factory.mktemp("renewed"),
        *("--security", "both", "--config", f"connections.max.reauth.ms={LOGIN_MS}", "--config", mechanisms),
    )
    yield cluster
    cluster.close()


@pytest.fixture(autouse=True)
def _no_session_expired(secure: SecureCluster) -> Iterator[None]:
    yield
    assert NOT_RENEWED not in (secure.data / "b1" / "node.log").read_text()


def test_librdkafka_reauthenticates(secure: SecureCluster) -> None:
    errors: list[str] = []
    config = {"bootstrap.servers": secure.bootstrap, "error_cb": lambda error: errors.append(str(error))}
    producer = Producer({**config, **secure.properties("librdkafka")})
    end_s = time.monotonic() + WORK_S
    while time.monotonic() < end_s:
        producer.produce(TOPIC, b"a", on_delivery=lambda error, _: errors.append(str(error)) if error else None)
        assert producer.flush(30) == 0
    assert errors == []


def test_kafka_python_reauthenticates(secure: SecureCluster) -> None:
    producer = KafkaProducer(bootstrap_servers=secure.bootstrap, **secure.properties("python"))
    end_s = time.monotonic() + WORK_S
    while time.monotonic() < end_s:
        assert producer.send(TOPIC, b"a").get(30).offset >= 0
    producer.close()


@pytest.fixture(scope="module")
def trust(secure: SecureCluster, tmp_path_factory: pytest.TempPathFactory) -> str:
    """A typical Java production setup: a password-protected truststore and hostname verification."""
    store = tmp_path_factory.mktemp("java") / "truststore.jks"
    authority = secure.data / "security" / "ca.pem"
    command = ["keytool", "-importcert", "-noprompt", "-alias", "ca", "-storetype", "JKS", "-storepass", "changeit"]
    subprocess.run([*command, "-file", authority, "-keystore", store], check=True, capture_output=True)
    return (
        f"security.protocol=SASL_SSL\nssl.truststore.location={store}\nssl.truststore.password=changeit\n"
        "ssl.endpoint.identification.algorithm=https\n"
    )


def _module(name: str, *options: str) -> str:
    return f"sasl.jaas.config=org.apache.kafka.common.security.{name} required {' '.join(options)};\n"


@pytest.mark.java
@pytest.mark.extended_except("OAUTHBEARER")
@pytest.mark.parametrize("mechanism", ["SCRAM-SHA-512", "PLAIN", "OAUTHBEARER"])
def test_java_client_reauthenticates(secure: SecureCluster, trust: str, mechanism: str, tmp_path: Path) -> None:
    java = JavaTools("4.2.0")
    known = secure.properties("librdkafka")
    password = (f'username="{known["sasl.username"]}"', f'password="{known["sasl.password"]}"')
    modules = {
        "SCRAM-SHA-512": _module("scram.ScramLoginModule", *password),
        "PLAIN": _module("plain.PlainLoginModule", *password),
        "OAUTHBEARER": _module("oauthbearer.OAuthBearerLoginModule", 'unsecuredLoginStringClaim_sub="alice"'),
    }
    file = tmp_path / "client.properties"
    file.write_text(f"{trust}sasl.mechanism={mechanism}\n{modules[mechanism]}")
    count, per_s = 140, 40
    output = java.run(
        "producer-perf-test", "--bootstrap-server", secure.bootstrap, "--command-config", str(file), "--topic", TOPIC,
        "--num-records", str(count), "--throughput", str(per_s), "--record-size", "10",
    )  # fmt: skip
    assert f"{count} records sent" in output and "Exception" not in output


@pytest.mark.java
def test_scram_user_from_kafka_configs_logs_in_only_with_the_current_password(secure: SecureCluster) -> None:
    java = JavaTools("4.2.0")
    admin = str(secure.data / "security" / "admin.properties")
    for password, other in (("first", "second"), ("second", "first")):
        java.run(
            "configs", "--bootstrap-server", secure.bootstrap, "--command-config", admin, "--alter",
            "--entity-type", "users", "--entity-name", "bob", "--add-config", f"SCRAM-SHA-256=[password={password}]",
        )  # fmt: skip
        bob = secure.properties("librdkafka", **{"sasl.username": "bob", "sasl.password": password})
        assert produce_with_librdkafka(secure.bootstrap, bob) == ""
        assert "Authentication failed" in produce_with_librdkafka(secure.bootstrap, {**bob, "sasl.password": other})
