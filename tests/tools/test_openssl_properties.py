"""The admin tools apply the TLS properties that Python's `ssl` module has no call for."""

import shutil
import ssl
import subprocess
import sys
from pathlib import Path

import pytest

from fencepost.lab import LabError
from fencepost.lab.security.certificates import make_identity
from fencepost.tools.client.openssl_config import openssl_config
from scripted_broker import ScriptedBroker

pytestmark = [pytest.mark.live, pytest.mark.thorough]


@pytest.fixture
def broker(tmp_path):
    """A TLS broker that accepts only the curve P-256, and signs with an ECDSA key."""
    make_identity(tmp_path / "broker.pem")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(tmp_path / "broker.pem")
    context.set_ecdh_curve("prime256v1")
    broker = ScriptedBroker()
    broker.socket = context.wrap_socket(broker.socket, server_side=True)
    with broker:
        yield broker


def list_topics(broker, extra):
    """Run the tool with its properties on standard input, which can be read only once."""
    properties = f"security.protocol=SSL\nenable.ssl.certificate.verification=false\n{extra}\n"
    command = ["topics", "--list", "--bootstrap-server", broker.address, "--command-config", "/dev/stdin"]
    return subprocess.run(
        [sys.executable, "-m", "fencepost", *command], input=properties, capture_output=True, text=True, check=False
    )


@pytest.mark.parametrize(
    ("extra", "exit_code"),
    [
        ("ssl.curves.list=X25519:P-256", 0),
        ("ssl.curves.list=X25519", 1),
        ("ssl.curves.list=no-such-curve", 2),
        ("ssl.sigalgs.list=ECDSA+SHA256", 0),
        ("ssl.sigalgs.list=RSA-PSS+SHA256", 1),
        ("ssl.providers=default,base", 0),
        ("ssl.providers=base", 2),
        ("ssl.engine.location=/no/such/engine.so", 2),
    ],
)
def test_property_decides_whether_the_handshake_succeeds(broker, extra, exit_code):
    done = list_topics(broker, extra)
    assert done.returncode == exit_code, done.stderr
    assert "Traceback" not in done.stderr
    assert bool(broker.received) == (exit_code == 0)


@pytest.mark.skipif(
    not shutil.which("cc") or not Path("/usr/include/openssl/engine.h").exists(), reason="needs libssl-dev"
)
def test_client_certificate_comes_from_the_engine(broker, tmp_path):
    identity, engine = tmp_path / "client.pem", tmp_path / "engine.so"
    make_identity(identity)
    source = Path(__file__).with_name("file_engine.c")
    subprocess.run(["cc", "-shared", "-fPIC", f'-DIDENTITY="{identity}"', source, "-o", engine, "-lcrypto"], check=True)
    broker.socket.context.load_verify_locations(identity)
    broker.socket.context.verify_mode = ssl.CERT_REQUIRED
    assert list_topics(broker, "").returncode == 1
    assert not broker.received
    done = list_topics(broker, f"ssl.engine.location={engine}\nssl.engine.id=file")
    assert done.returncode == 0, done.stderr
    assert broker.received


def test_value_cannot_add_a_line_to_the_configuration():
    with pytest.raises(LabError, match="control character"):
        openssl_config({"ssl.providers": "default\n[init]"})
