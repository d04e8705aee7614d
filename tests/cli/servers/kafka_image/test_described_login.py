"""The credentials that protect the gRPC port of a node with the settings of a Kafka image."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from tests.cli.servers.kafka_image.container_variables import COMBINED, MAP, MODULE, planned

from fencepost.base.security.rpc_login import NO_LOGIN, RpcLogin, password_token
from fencepost.lab.errors import LabError
from fencepost.lab.security.certificates import make_authority, make_keystore
from fencepost.runtime.live.peers.certificate_token import is_trusted_token
from fencepost.runtime.live.processes.launch_spec import LaunchSpec
from fencepost.runtime.live.processes.node_record import RECORD_VARIABLE, write_record

pytestmark = pytest.mark.usefixtures("container")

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
SEVERAL = {"CONTROLLER_QUORUM_VOTERS": "7@localhost:7003,2@localhost:7013"}
OAUTH = SASL | {"SASL_ENABLED_MECHANISMS": "OAUTHBEARER"}
SIGNED = OAUTH | {"SASL_OAUTHBEARER_JWKS_ENDPOINT_URL": "file:///keys.json"}
OPEN_INSIDE = PLAIN | {MAP: "OUT:SASL_PLAINTEXT,IN:PLAINTEXT"}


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
    assert "It requires a login" in capsys.readouterr().err


@pytest.mark.parametrize("variables", [SCRAM, SCRAM | {"OPTS": "-Djava.security.auth.login.config=/missing"}, SIGNED])
def test_broker_without_a_shared_secret_starts_only_alone(variables):
    with pytest.raises(LabError, match="no password or valid certificate") as raised:
        planned(variables | SEVERAL)
    assert "FENCEPOST_RPC_PASSWORD" in raised.value.remedy
    login = planned(variables).login
    assert login.password_hashes == (login.token,) and not login.admits_nodes


@pytest.mark.parametrize("variables", [SIGNED | SEVERAL, COMBINED, CONTROLLER])
def test_stated_password_protects_any_node(variables):
    login = planned(variables, FENCEPOST_RPC_PASSWORD="teapot").login
    assert login == RpcLogin.of_users({"admin": "teapot"})


@pytest.mark.parametrize("variables", [OAUTH, OPEN_INSIDE, SIGNED | {MAP: "OUT:PLAINTEXT,IN:SASL_PLAINTEXT"}])
def test_broker_that_serves_records_to_anyone_still_protects_faults(variables):
    login = planned(variables | SEVERAL).login
    assert login.is_required and login.admits_nodes and not login.follows_brokers


@pytest.mark.parametrize(
    ("acls", "is_accepted"), [({}, True), (ACLS, False), (ACLS | {"SUPER_USERS": "User:guest"}, True)]
)
def test_user_of_another_listener_may_watch_unless_acls_restrict_it(acls, is_accepted):
    assert (password_token({"guest": "pw"}) in planned(OPEN_INSIDE | acls).login.password_hashes) == is_accepted


def test_broker_without_logins_requires_none():
    assert planned(COMBINED | {MAP: "OUT:PLAINTEXT,IN:PLAINTEXT"}).login == NO_LOGIN


def test_generated_token_is_random_and_outlasts_a_restart(tmp_path, monkeypatch):
    monkeypatch.setenv(RECORD_VARIABLE, str(tmp_path / "record"))
    first = planned(SIGNED)
    assert planned(SIGNED).login != first.login
    write_record(first)
    assert planned(SIGNED).login == first.login


@pytest.mark.parametrize(
    "difference",
    [{"INTER_BROKER_LISTENER_NAME": ""}, {MAP: "OUT:PLAINTEXT,IN:SASL_PLAINTEXT"}, {"SASL_ENABLED_MECHANISMS": ""}],
)
def test_controller_that_is_unsure_of_the_brokers_login_follows_the_brokers(difference):
    login = planned(CONTROLLER | difference).login
    assert login.is_required and login.admits_nodes and login.follows_brokers


@pytest.mark.parametrize(("mechanism", "is_ignored"), [("PLAIN", False), ("GSSAPI", True)])
def test_inter_broker_mechanism_has_an_effect_if_it_selects_a_password(capsys, mechanism, is_ignored):
    planned(PLAIN | {"SASL_MECHANISM_INTER_BROKER_PROTOCOL": mechanism})
    assert ("KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL" in capsys.readouterr().err) == is_ignored


def test_open_client_listener_does_not_open_the_port():
    login = planned(PLAIN | {MAP: "OUT:PLAINTEXT,IN:SASL_PLAINTEXT"}).login
    assert login == RpcLogin.of_users({"b": "own", "app": "pw"})


def test_port_accepts_other_certificates_of_the_ca_if_listeners_require_one(tmp_path):
    def login(keystore, client_auth="required", days=1):
        make_keystore(tmp_path / keystore, ["localhost"], days=days)
        stores = {"SSL_KEYSTORE_LOCATION": f"{tmp_path}/{keystore}", "SSL_TRUSTSTORE_LOCATION": f"{tmp_path}/ca.pem"}
        return planned(COMBINED | stores | {MAP: "OUT:SSL,IN:SSL", "SSL_CLIENT_AUTH": client_auth}).login

    make_authority(tmp_path, [])
    assert is_trusted_token(login("first").token, Path(login("second").truststore).read_bytes())
    assert not login("first", "requested").is_required
    expired = login("expired", days=-1)
    assert expired.is_required and not expired.truststore


def test_token_is_recorded_privately_for_attach(tmp_path, monkeypatch):
    monkeypatch.setenv(RECORD_VARIABLE, str(record := tmp_path / "record"))
    spec = planned(PLAIN)
    write_record(spec)
    assert json.loads(record.read_text())["token"] == spec.login.token
    assert record.stat().st_mode & 0o077 == 0
    assert spec.login.token not in repr(spec)
    assert LaunchSpec.from_json(json.loads(json.dumps(spec.to_json()))).login == spec.login
