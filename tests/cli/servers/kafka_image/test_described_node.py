"""The node that the settings of a Kafka image describe, and the settings that prevent a start."""

from __future__ import annotations

import os
import shutil
import socket
import subprocess
from pathlib import Path

import pytest
from tests.cli.servers.kafka_image.container_variables import COMBINED, MAP, MODULE, VOTERS, planned

from fencepost.cli.servers.kafka_image import settings, storage, tls
from fencepost.cli.servers.kafka_image.keystores import to_pem
from fencepost.cli.servers.kafka_image.listeners import take_listeners
from fencepost.importer.images import APACHE, BITNAMI
from fencepost.lab.errors import LabError
from fencepost.lab.security.certificates import make_authority

pytestmark = pytest.mark.usefixtures("container")

SASL = {MAP: "OUT:SASL_PLAINTEXT,IN:PLAINTEXT", "SASL_ENABLED_MECHANISMS": "PLAIN"}
TLS = {MAP: "OUT:SSL,IN:PLAINTEXT"}
TWO_VOTERS = {VOTERS: "7@127.0.0.1:7003,8@127.0.0.1:8003"}
SECURED_CONTROLLER = {MAP: "OUT:PLAINTEXT,IN:PLAINTEXT,CONTROLLER:SSL"}


@pytest.mark.parametrize(
    ("prefix", "id_variable"), [("KAFKA_", "CLUSTER_ID"), ("KAFKA_CFG_", "KAFKA_KRAFT_CLUSTER_ID")]
)
def test_variables_describe_the_node(tmp_path, capsys, prefix, id_variable):
    more = {"BROKER_RACK": "east", "LOG_DIRS": str(tmp_path / "logs"), "DELETE_TOPIC_ENABLE": "False"}
    spec = planned(COMBINED | more, prefix, **{id_variable: "shop"})
    node = spec.config
    assert (node.node_id, node.roles, node.cluster_id, node.rack) == (7, ("broker", "controller"), "shop", "east")
    assert (spec.bind_host, node.rpc_port, spec.directory) == ("127.0.0.1", 7003, more["LOG_DIRS"])
    configs = node.configs()
    assert configs.text("listeners") == "IN://127.0.0.1:7002,OUT://0.0.0.0:7001"
    assert configs.text("advertised.listeners") == "IN://127.0.0.1:7002,OUT://localhost:17001"
    assert not configs.flag("delete.topic.enable")
    assert configs.integer("transaction.state.log.min.isr") == (1 if "CFG" in prefix else 2)
    assert "Warning" not in capsys.readouterr().err


@pytest.mark.parametrize(
    ("roles", "stated", "release"), [("", "", "3.9-4.2"), ("", "4.0", "4.0"), ("broker,controller", "", "4.2")]
)
def test_zookeeper_broker_also_has_the_configs_of_3_9(roles, stated, release):
    variables = {"PROCESS_ROLES": roles, "ZOOKEEPER_CONNECT": "unused", "LOG_MESSAGE_TIMESTAMP_DIFFERENCE_MAX_MS": "5"}
    configs = planned(COMBINED | variables, FENCEPOST_KAFKA_VERSION=stated).config.configs()
    assert configs.release == release
    assert ("log.message.timestamp.difference.max.ms" in configs.values) == ("3.9" in release)


@pytest.mark.parametrize(("prefix", "port"), [("KAFKA_", 7001), ("KAFKA_CFG_", 9092)])
def test_default_listener_depends_on_the_image(prefix, port):
    (listener,) = planned({"ADVERTISED_LISTENERS": "PLAINTEXT://localhost:7001"}, prefix).config.listeners
    assert (listener.port, listener.advertised_port) == (port, 7001)


def test_log_names_each_variable_without_effect_but_not_its_value(capsys):
    names = ["HEAP_OPTS", "NUM_IO_THREADS", "SSL_KEY_PASSWORD", "METRIC_REPORTERS", "CFG_NODE_ID", "ZOOKEEPER_CONNECT"]
    others = dict.fromkeys(["JMX_PORT", "CONFLUENT_LICENSE", "FENCEPOST_VOTERS"], "hush")
    planned(COMBINED | dict.fromkeys(names, "hush"), **others)
    log = capsys.readouterr().err
    named = [name for line in log.splitlines() if "no effect" in line for name in line.split("): ")[1].split(", ")]
    assert sorted(named) == sorted([*others, *(f"KAFKA_{name}" for name in names)])
    assert "hush" not in log


@pytest.mark.parametrize(
    ("image", "partitions", "unused"), [(APACHE, "5", "num.partitions"), (BITNAMI, "2", "KAFKA_NUM")]
)
def test_variables_override_a_mounted_file_except_on_bitnami(
    tmp_path, monkeypatch, capsys, *, image, partitions, unused
):
    file = tmp_path / "server.properties"
    file.write_text("node.id=4\nnum.partitions = 2\n")
    monkeypatch.setattr(settings, "_MOUNTED_FILES", [(str(file), image)])
    node = planned({"NUM_PARTITIONS": "5"}).config
    assert (node.node_id, node.properties["num.partitions"]) == (4, partitions)
    assert f"): {unused}" in capsys.readouterr().err


@pytest.mark.parametrize("config", [VOTERS, "INITIAL_CONTROLLERS"])
@pytest.mark.parametrize(("node_id", "roles"), [("1", ("broker", "controller")), ("2", ("broker",))])
def test_voters_replace_zookeeper(config, node_id, roles):
    voter = "1@127.0.0.1:7003" + ("" if config == VOTERS else ":" + "A" * 22)
    node = planned({"BROKER_ID": node_id, "ZOOKEEPER_CONNECT": "127.0.0.1", config: voter}).config
    assert (node.roles, [*map(str, node.voters)]) == (roles, ["1@127.0.0.1:7003"])
    assert (node.rpc_port == 7003) == node.is_controller


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"NODE_ID": "seven"}, "KAFKA_NODE_ID is missing or is not a node ID"),
        ({"NODE_ID": "8"}, "not among the voters"),
        ({"NODE_ID_COMMAND": "echo 7"}, "Replace it with KAFKA_NODE_ID"),
        ({"PROCESS_ROLES": "leader"}, "KAFKA_PROCESS_ROLES has an unknown role"),
        ({"PROCESS_ROLES": "broker", VOTERS: ""}, f"KAFKA_{VOTERS}"),
        ({VOTERS: "127.0.0.1:7003"}, "not a voter"),
        ({"LISTENERS": "7001"}, "KAFKA_LISTENERS has invalid"),
        ({"ADVERTISED_LISTENERS": "OTHER://localhost:1"}, "OTHER, which is not a listener"),
        ({"NUM_PARTITIONS": "many"}, "KAFKA_NUM_PARTITIONS cannot be applied"),
        ({MAP: "IN:PLAINTEXT"}, "no valid protocol for the listener OUT"),
        (TLS, "set KAFKA_SSL_KEYSTORE_LOCATION"),
        (TLS | {"SSL_KEYSTORE_LOCATION": f"{__file__}.absent"}, "cannot be read"),
        (TLS | {"SSL_KEYSTORE_LOCATION": __file__}, "cannot be used for TLS"),
        (SASL, "Set KAFKA_LISTENER_NAME_OUT_PLAIN_SASL_JAAS_CONFIG"),
        (SASL | {"SASL_ENABLED_MECHANISMS": "GSSAPI"}, "no supported mechanism"),
        (SASL | {"LISTENER_NAME_OUT_PLAIN_SASL_SERVER_CALLBACK_HANDLER_CLASS": "a.Ldap"}, "decides who can log in"),
        ({"AUTHORIZER_CLASS_NAME": "a.Roles"}, "KAFKA_AUTHORIZER_CLASS_NAME cannot be applied"),
        ({"PRINCIPAL_BUILDER_CLASS": "a.B", "AUTHORIZER_CLASS_NAME": "a.Roles"}, "decides which ACLs apply"),
        (SECURED_CONTROLLER | TWO_VOTERS, "FENCEPOST_SECURITY_DIR"),
    ],
)
def test_setting_that_cannot_be_honored_prevents_the_start(change, message):
    with pytest.raises(LabError, match=message):
        planned(COMBINED | change)


def test_internal_topics_of_several_nodes_wait_for_three_brokers():
    assert planned(COMBINED | TWO_VOTERS).config.properties["offsets.topic.replication.factor"] == "3"


@pytest.mark.parametrize(("protocol", "bound"), [("PLAINTEXT", "0.0.0.0"), ("SSL", "kafka")])
def test_name_binds_everywhere_unless_a_listener_is_secured(monkeypatch, protocol, bound):
    addresses = {"kafka": "192.0.2.1", "localhost": "127.0.0.1"}
    monkeypatch.setattr(socket, "getaddrinfo", lambda host, *_, **__: [((addresses[host], 0),)])
    variables = {"KAFKA_LISTENERS": "A://kafka:1,B://localhost:2", f"KAFKA_{MAP}": f"A:PLAINTEXT,B:{protocol}"}
    found = take_listeners(settings.of_container(variables | {"FENCEPOST_BIND_HOST": "0.0.0.0"}), is_broker=True)
    assert [(each.host, each.advertised_host) for each in found.clients] == [(bound, "kafka"), ("localhost",) * 2]


def test_secured_controller_listener_gets_a_key(tmp_path):
    assert Path(planned(COMBINED | SECURED_CONTROLLER).identity).exists()
    second = COMBINED | SECURED_CONTROLLER | TWO_VOTERS | {"NODE_ID": "8"}
    assert planned(second, FENCEPOST_SECURITY_DIR=str(tmp_path)).identity == str(tmp_path / "nodes.pem")


def test_open_rpc_port_beside_an_authorizer_is_reported(capsys):
    node = planned({"AUTHORIZER_CLASS_NAME": "kafka.security.authorizer.AclAuthorizer"}).config
    assert node.properties["authorizer.class.name"].endswith("StandardAuthorizer")
    assert "Anyone who reaches that port can read records" in capsys.readouterr().err


def test_each_listener_has_the_users_of_its_jaas_section(tmp_path):
    (tmp_path / "jaas").write_text(
        f'Client {{ {MODULE} user_zk="z"; }};\n'
        f'KafkaServer {{ {MODULE} username="b" password="b"\n // user_old="x"\n user_app = "a//}};\\"" ; }};\n'
        f'in.KafkaServer{{ {MODULE} /* user_old="x" */ user_ops=plain; }};'
    )
    jaas = {MAP: "OUT:SASL_PLAINTEXT,IN:SASL_PLAINTEXT", "OPTS": f"-Djava.security.auth.login.config={tmp_path}/jaas"}
    listeners = planned(COMBINED | SASL | jaas).config.listeners
    assert [each.plain_users for each in listeners] == [{"ops": "plain"}, {"app": 'a//};"'}]


def test_bitnami_passwords_can_be_in_a_file(tmp_path):
    (tmp_path / "secret").write_text("1,2\n")
    users = {"KAFKA_CLIENT_USERS": "app;ops", "KAFKA_CLIENT_PASSWORDS_FILE": str(tmp_path / "secret")}
    assert planned(COMBINED | SASL, "KAFKA_CFG_", **users).config.listeners[1].plain_users == {"app": "1", "ops": "2"}


def test_bitnami_requires_client_certificates_by_default(tmp_path):
    make_authority(tmp_path, ["broker"])
    with pytest.raises(LabError, match="The truststore of the listener OUT is missing"):
        planned(COMBINED | TLS | {"SSL_KEYSTORE_LOCATION": str(tmp_path / "broker.pem")}, "KAFKA_CFG_")


@pytest.mark.thorough
@pytest.mark.java
@pytest.mark.skipif(not shutil.which("keytool"), reason="needs a JDK")
@pytest.mark.parametrize("kind", ["JKS", "PKCS12"])
def test_stores_of_keytool_are_converted(tmp_path, monkeypatch, kind):
    def keytool(arguments):
        quick_start = "-J-XX:TieredStopAtLevel=1 -J-XX:+UseSerialGC"
        command = f"keytool {quick_start} {arguments} -storetype {kind} -storepass secret -noprompt"
        subprocess.run(command.split(), cwd=tmp_path, check=True, capture_output=True)

    keytool("-genkeypair -keystore keys -keyalg RSA -keysize 2048 -dname CN=broker -keypass secret")
    keytool("-exportcert -keystore keys -rfc -file certificate")
    keytool("-importcert -keystore trust -file certificate")
    (tmp_path / "password").write_text("secret\n")
    monkeypatch.setattr(tls, "_SECRETS", tmp_path)
    stores = {"SSL_KEYSTORE_FILENAME": "keys", "SSL_TRUSTSTORE_FILENAME": "trust", "SSL_CLIENT_AUTH": "required"}
    passwords = {f"SSL_{subject}_CREDENTIALS": "password" for subject in ("KEY", "KEYSTORE", "TRUSTSTORE")}
    configs = planned(COMBINED | TLS | stores | passwords).config.configs().for_listener("OUT")
    certificate = (tmp_path / "certificate").read_text()
    assert Path(configs.text("ssl.truststore.location")).read_text() == certificate
    assert Path(configs.text("ssl.keystore.location")).read_text().endswith(f"PRIVATE KEY-----\n{certificate}")
    with pytest.raises(ValueError, match="password"):
        to_pem((tmp_path / "keys").read_bytes(), "wrong", "", with_key=True)


@pytest.mark.parametrize("name", ["meta.properties", "orders-0/00000000000000000000.log"])
@pytest.mark.parametrize("is_stated", [True, False])
def test_data_of_apache_kafka_is_left_untouched(tmp_path, monkeypatch, name, is_stated):
    volume = tmp_path / "volume"
    (volume / name).parent.mkdir(parents=True)
    (volume / name).write_text("version=1\n")
    before = sorted(tmp_path.rglob("*"))
    monkeypatch.setattr(storage, "LOG_DIRS", (str(tmp_path / "unmounted"), str(volume)))
    monkeypatch.setattr(os.path, "ismount", lambda path: path == volume)
    with pytest.raises(LabError, match=r"holds Apache Kafka's data.*\n.*KAFKA_LOG_DIRS"):
        planned(COMBINED | ({"LOG_DIRS": f"{tmp_path}/empty,{volume}"} if is_stated else {}))
    assert (sorted(tmp_path.rglob("*")), (volume / name).read_text()) == (before, "version=1\n")


def test_restart_takes_new_configs_but_stays_in_its_cluster():
    planned(COMBINED | {"LOG_RETENTION_MS": "60000"}, CLUSTER_ID="shop")
    node = planned(COMBINED).config
    assert (node.cluster_id, node.properties.get("log.retention.ms")) == ("shop", None)
    with pytest.raises(LabError, match="cluster ID shop, but this node has bank"):
        planned(COMBINED, CLUSTER_ID="bank")
    with pytest.raises(LabError, match=r"\[7\], but this node has \[7, 8\]"):
        planned(COMBINED | TWO_VOTERS)


@pytest.mark.thorough
@pytest.mark.filterwarnings("ignore:DSA is deprecated")
def test_dsa_key_is_rejected_with_a_remedy(tmp_path):
    script = "openssl dsaparam -out dsa 1024 && openssl req -x509 -newkey dsa:dsa -nodes -subj /CN=old -keyout -"
    store = subprocess.run(["sh", "-c", script], cwd=tmp_path, capture_output=True, check=True).stdout
    with pytest.raises(ValueError, match="-keyalg RSA"):
        to_pem(store, "", "", with_key=True)


def test_listener_may_be_named_sasl():
    variables = COMBINED | {
        "LISTENERS": "SASL://:7001,CONTROLLER://127.0.0.1:7003",
        "ADVERTISED_LISTENERS": "",
        MAP: "SASL:SASL_PLAINTEXT",
        "SASL_ENABLED_MECHANISMS": "OAUTHBEARER",
        "LISTENER_NAME_SASL_OAUTHBEARER_SASL_JAAS_CONFIG": "OAuthBearerLoginModule required;",
    }
    assert planned(variables).config.protocol == "SASL_PLAINTEXT"
    with pytest.raises(LabError, match="decides who can log in"):
        planned(variables | {"LISTENER_NAME_SASL_SASL_OAUTHBEARER_EXPECTED_ISSUER": "shop"})


def test_release_variable_reaches_the_node(capsys):
    assert planned(COMBINED, FENCEPOST_KAFKA_VERSION="3.9").config.properties["fencepost.broker.version"] == "3.9"
    assert "Warning" not in capsys.readouterr().err
    with pytest.raises(LabError, match="FENCEPOST_KAFKA_VERSION: 'latest'"):
        planned(COMBINED, FENCEPOST_KAFKA_VERSION="latest")
