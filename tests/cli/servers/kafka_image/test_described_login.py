"""The credentials that protect the gRPC port of a node with the settings of a Kafka image."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from tests.cli.servers.kafka_image.test_described_node import COMBINED, MAP, MODULE, container, planned  # noqa: F401

from fencepost.base.security.rpc_login import NO_LOGIN, RpcLogin, password_token
from fencepost.lab.security.certificates import make_authority, make_keystore
from fencepost.runtime.live.peers.certificate_token import is_trusted_token
from fencepost.runtime.live.processes.launch_spec import LaunchSpec
from fencepost.runtime.live.processes.node_record import RECORD_VARIABLE, write_record

SASL = COMBINED | {
    MAP: "OUT:SASL_PLAINTEXT,IN:SASL_PLAINTEXT",
    "LISTENERS": "OUT://:7001,IN://:7002,CONTROLLER://:7003",
}
OWN = 'username="b" password="own"'
PLAIN = SASL | {
    "SASL_ENABLED_MECHANISMS": "PLAIN",
    "LISTENER_NAME_IN_PLAIN_SASL_JAAS_CONFIG": f'{MODULE} {OWN} user_app="pw" user_b="own";',
    "LISTENER_NAME_OUT_PLAIN_SASL_JAAS_CONFIG": f'{MODULE} user_guest="pw";',
}
SCRAM = SASL | {"SASL_ENABLED_MECHANISMS": "SCRAM-SHA-256"}
CONTROLLER = PLAIN | {"PROCESS_ROLES": "controller", "LISTENERS": "CONTROLLER://:7003", "ADVERTISED_LISTENERS": ""}
ACLS = {"AUTHORIZER_CLASS_NAME": "kafka.security.authorizer.AclAuthorizer"}
WARNING = "Anyone who reaches that port can read records"


@pytest.mark.parametrize(
    ("variables", "users"),
    [
        (CONTROLLER, {"b": "own", "app": "pw"}),
        (PLAIN, {"b": "own", "app": "pw"}),
        (PLAIN | ACLS | {"SUPER_USERS": "User:b"}, {"b": "own"}),
        (PLAIN | ACLS | {"SUPER_USERS": "User:app"}, {"b": "own", "app": "pw"}),
        (SCRAM | {"LISTENER_NAME_IN_SCRAM-SHA-256_SASL_JAAS_CONFIG": f"ScramLoginModule {OWN};"}, {"b": "own"}),
        (SCRAM | {"LISTENER_NAME_IN_SCRAM_SHA_256_SASL_JAAS_CONFIG": f"ScramLoginModule {OWN};"}, {"b": "own"}),
        (SCRAM | {"CLIENT_USERS": "app", "CLIENT_PASSWORDS": "pw"}, {"app": "pw"}),
    ],
)
def test_port_accepts_the_users_of_the_inter_broker_listener(capsys, variables, users):
    assert planned(variables).login == RpcLogin.of_users(users)
    assert "It requires credentials of the inter-broker listener" in capsys.readouterr().err


@pytest.mark.parametrize(
    "variables",
    [
        SCRAM,
        SCRAM | {"OPTS": "-Djava.security.auth.login.config=/missing/jaas.conf"},
        SASL | {"SASL_ENABLED_MECHANISMS": "OAUTHBEARER"},
    ],
)
def test_broker_without_a_shared_secret_warns(capsys, variables):
    assert planned(variables).login == NO_LOGIN
    assert WARNING in capsys.readouterr().err


@pytest.mark.parametrize(
    "difference",
    [{"INTER_BROKER_LISTENER_NAME": ""}, {MAP: "OUT:PLAINTEXT,IN:SASL_PLAINTEXT"}, {"SASL_ENABLED_MECHANISMS": ""}],
)
def test_controller_that_is_unsure_of_the_brokers_login_stays_open(capsys, difference):
    assert planned(CONTROLLER | difference).login == NO_LOGIN
    assert "does not protect this controller. For mutual TLS" in capsys.readouterr().err


@pytest.mark.parametrize(("mechanism", "is_ignored"), [("PLAIN", False), ("GSSAPI", True)])
def test_inter_broker_mechanism_has_an_effect_if_it_selects_a_password(capsys, mechanism, is_ignored):
    planned(PLAIN | {"SASL_MECHANISM_INTER_BROKER_PROTOCOL": mechanism})
    assert ("KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL" in capsys.readouterr().err) == is_ignored


def test_broker_with_an_open_listener_only_sends_its_token(capsys):
    login = planned(PLAIN | {MAP: "OUT:PLAINTEXT,IN:SASL_PLAINTEXT"}).login
    assert login == RpcLogin(password_token({"b": "own", "app": "pw"}))
    assert WARNING in capsys.readouterr().err


def test_port_accepts_other_certificates_of_the_ca_if_listeners_require_one(tmp_path):
    def login(keystore, client_auth="required", days=1):
        make_keystore(tmp_path / keystore, ["localhost"], days=days)
        stores = {"SSL_KEYSTORE_LOCATION": f"{tmp_path}/{keystore}", "SSL_TRUSTSTORE_LOCATION": f"{tmp_path}/ca.pem"}
        return planned(COMBINED | stores | {MAP: "OUT:SSL,IN:SSL", "SSL_CLIENT_AUTH": client_auth}).login

    make_authority(tmp_path, [])
    assert is_trusted_token(login("first").token, Path(login("second").truststore).read_bytes())
    assert not login("first", "requested").is_required
    assert not login("expired", days=-1).is_required


def test_token_is_recorded_privately_for_attach(tmp_path, monkeypatch):
    monkeypatch.setenv(RECORD_VARIABLE, str(record := tmp_path / "record"))
    spec = planned(PLAIN)
    write_record(spec)
    assert json.loads(record.read_text())["token"] == spec.login.token
    assert record.stat().st_mode & 0o077 == 0
    assert spec.login.token not in repr(spec)
    assert LaunchSpec.from_json(json.loads(json.dumps(spec.to_json()))).login == spec.login
