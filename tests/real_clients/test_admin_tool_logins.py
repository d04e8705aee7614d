"""The admin tools log in with every form of client certificate, and with OAUTHBEARER tokens."""

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.serialization import pkcs12
from secure_cluster import TOPIC, SecureCluster

from fencepost.cli import _run as command_line

pytestmark = [pytest.mark.live, pytest.mark.thorough]

UNSIGNED = {"sasl.mechanism": "OAUTHBEARER", "enable.sasl.oauthbearer.unsecure.jwt": "true"}


@pytest.fixture(scope="module")
def secure(tmp_path_factory):
    """Clients need both a certificate and a token."""
    configs = ["sasl.enabled.mechanisms=OAUTHBEARER,SCRAM-SHA-256", "listener.name.sasl_ssl.ssl.client.auth=required"]
    options = [f"--config={each}" for each in (*configs, "sasl.oauthbearer.clock.skew.seconds=0")]
    cluster = SecureCluster(tmp_path_factory.mktemp("logins"), "--security", "both", *options)
    yield cluster
    cluster.close()


@pytest.fixture
def list_topics(secure, capsys):
    def run(properties):
        security = secure.data / "security"
        defaults = {"security.protocol": "SASL_SSL", "sasl.oauthbearer.config": "principal=alice", **UNSIGNED}
        defaults["ssl.ca.location"] = security / "ca.pem"
        given = [f"--command-property={name}={value}" for name, value in {**defaults, **properties}.items()]
        code = command_line(["topics", "--list", "--bootstrap-server", secure.bootstrap, *given])
        return code, "".join(capsys.readouterr())

    return run


@pytest.fixture
def pem(secure):
    """The file with the client's key and certificate."""
    return secure.data / "security" / "client.pem"


@pytest.fixture
def keystore(pem, tmp_path):
    key = serialization.load_pem_private_key(pem.read_bytes(), None)
    certificate = x509.load_pem_x509_certificate(pem.read_bytes())
    encryption = serialization.BestAvailableEncryption(b"changeit")
    (tmp_path / "client.p12").write_bytes(
        pkcs12.serialize_key_and_certificates(b"c", key, certificate, None, encryption)
    )
    return {"ssl.keystore.location": tmp_path / "client.p12", "ssl.keystore.password": "changeit"}


def test_pkcs12_keystore_is_accepted(list_topics, keystore):
    assert list_topics({**keystore, "ssl.keystore.type": "PKCS12"}) == (0, f"{TOPIC}\n")


def test_wrong_keystore_password_is_a_usage_error(list_topics, keystore):
    code, output = list_topics({**keystore, "ssl.keystore.password": "wrong"})
    assert code == 2 and "client.p12" in output and "ssl.keystore.password" in output


@pytest.mark.parametrize("key", ["pem", "location"])
@pytest.mark.parametrize("certificate", ["pem", "location"])
def test_certificate_and_key_may_each_be_text_or_a_file(list_topics, pem, certificate, key):
    values = {"pem": pem.read_text(), "location": pem}
    given = {f"ssl.certificate.{certificate}": values[certificate], f"ssl.key.{key}": values[key]}
    assert list_topics(given) == (0, f"{TOPIC}\n")


def test_client_without_a_certificate_is_rejected(list_topics):
    code, output = list_topics({})
    assert code == 1 and TOPIC not in output


def test_empty_ca_directory_does_not_verify_the_broker(list_topics, keystore, tmp_path):
    code, output = list_topics({**keystore, "ssl.ca.location": tmp_path})
    assert code == 1 and "Cannot verify the certificate" in output


def test_expired_token_is_rejected_with_the_reason(list_topics, keystore):
    code, output = list_topics({**keystore, "sasl.oauthbearer.config": "principal=alice lifeSeconds=0"})
    assert code == 1 and "The broker rejected the login" in output and "it has expired" in output
