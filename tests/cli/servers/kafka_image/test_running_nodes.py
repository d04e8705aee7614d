"""Entry points that have only the variables of a Kafka image, as processes on loopback."""

from __future__ import annotations

import shutil
import subprocess

import pytest
from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from tests.cli.servers.kafka_image.zookeeper_server import zookeeper
from tests.doubles.waiting import SOON_S, eventually

from fencepost.cli.servers.container_health import READY_VARIABLE, check_health
from fencepost.cli.servers.kafka_image.zookeeper import _CONNECT_S
from fencepost.lab.security.certificates import make_authority, make_keystore

pytestmark = [pytest.mark.thorough, pytest.mark.live]


def login(user, password, mechanism="PLAIN"):
    settings = {"sasl.mechanism": mechanism, "sasl.username": user, "sasl.password": password}
    return settings | {"security.protocol": "SASL_PLAINTEXT"}


def test_every_acknowledged_record_survives_the_kill_of_its_leader(project):
    nodes = range(3)
    voters = ",".join(f"{node}@{project.rpc(node)}" for node in nodes)
    replication = {"DEFAULT_REPLICATION_FACTOR": 3, "MIN_INSYNC_REPLICAS": 2}
    session = {"BROKER_SESSION_TIMEOUT_MS": 4000, "BROKER_HEARTBEAT_INTERVAL_MS": 200}  # as in the profile `steady`
    for node in nodes:
        project.start(node, "broker,controller", CONTROLLER_QUORUM_VOTERS=voters, **replication, **session)
    admin = project.wait_for_brokers(*nodes)
    admin.create_topics([NewTopic("orders", 1)])["orders"].result(SOON_S)
    errors, values = [], [b"%d" % number for number in range(600)]
    producer = Producer(project.client(*nodes) | {"acks": "all", "enable.idempotence": True, "batch.num.messages": 5})

    def send(some):
        for value in some:
            producer.produce("orders", value, on_delivery=lambda error, _: errors.append(error))

    send(values[:200])
    assert producer.flush(SOON_S) == 0
    leader = producer.list_topics("orders", SOON_S).topics["orders"].partitions[0].leader
    send(values[200:400])
    project.kill(leader)
    send(values[400:])
    producer.flush()
    assert errors == [None] * len(values)
    consumer = Consumer(project.client(*nodes) | {"group.id": "audit", "enable.auto.commit": False})
    consumer.assign([TopicPartition("orders", 0, 0)])
    received = [message.value() for message in consumer.consume(len(values), SOON_S)]
    consumer.close()
    assert received == values


def test_nodes_find_separate_controllers_by_address_and_restart_without_one(project):
    quorum = {"CONTROLLER_QUORUM_BOOTSTRAP_SERVERS": ",".join(map(project.rpc, range(3)))}
    project.start(3, "broker", CONTROLLER_QUORUM_BOOTSTRAP_SERVERS=project.rpc(1))
    for node in range(3):
        project.start(node, "controller", **quorum)
    admin = project.wait_for_brokers(3)
    for node in range(3):
        project.kill(node)
    for node in (0, 2):
        project.start(node, "controller", **quorum)
    admin.create_topics([NewTopic("orders", 1)])["orders"].result(SOON_S)
    eventually(lambda: "orders" in admin.list_topics(timeout=SOON_S).topics)


def test_each_broker_that_names_zookeeper_can_lose_its_disk(project):
    nodes = range(3)
    variables = {"ZOOKEEPER_CONNECT": project.kafka(3), "NODE_ID": -1, "BROKER_SESSION_TIMEOUT_MS": 4000}
    with zookeeper(project.addresses[3].kafka_port):
        for node in nodes:
            project.start(node, **variables)
        eventually(lambda: all("Kafka Server started" in project.log(node) for node in nodes))
        admin = AdminClient(project.client(*nodes))
        admin.create_topics([NewTopic("orders", 1, 3)])["orders"].result(SOON_S)
        for node in nodes:
            project.kill(node)
            shutil.rmtree(project.folder / f"data{node}")
            project.start(node, **variables)
            eventually(lambda node=node: "Kafka Server started" in project.log(node))
            before_serving, _, after = project.log(node).partition("listens on port")
            assert "the voters in the log are [1001, 1002, 1003]" in before_serving
            assert "the voters in the log" not in after
    project.kill(0)
    admin = AdminClient(project.client(1, 2))
    eventually(lambda: len(admin.list_topics(timeout=SOON_S).brokers) == 2)
    assert sorted(admin.list_topics(timeout=SOON_S).topics["orders"].partitions[0].replicas) == [1001, 1002, 1003]


def test_broker_with_scram_users_becomes_ready_after_its_controller_has_moved(project):
    variables = {"SASL_ENABLED_MECHANISMS": "SCRAM-SHA-256", "CLIENT_USERS": "ann", "CLIENT_PASSWORDS": "hush"}

    def start_brokers():
        for node in (0, 1):
            project.start(node, protocol="SASL_PLAINTEXT", ZOOKEEPER_CONNECT=project.kafka(3), **variables)
            eventually(lambda node=node: "Kafka Server started" in project.log(node))

    with zookeeper(project.addresses[3].kafka_port):
        start_brokers()
        for node in (1, 0):
            project.processes[node].terminate()
            assert project.processes[node].wait(SOON_S) == 0
        project.addresses[0] = project.addresses[2]
        start_brokers()
        project.wait_for_brokers(0, 1, login=login("ann", "hush", "SCRAM-SHA-256"))


def test_brokers_that_name_zookeeper_restart_each_after_the_previous_is_healthy(project, monkeypatch):
    nodes = range(3)

    def start_until_healthy(node):
        project.start(node, ZOOKEEPER_CONNECT=project.kafka(3), BROKER_SESSION_TIMEOUT_MS=4000)
        eventually(lambda: "Kafka Server started" in project.log(node))
        monkeypatch.setenv(READY_VARIABLE, str(project.folder / f"ready{node}"))
        check_health()

    with zookeeper(project.addresses[3].kafka_port):
        for node in nodes:
            start_until_healthy(node)
        admin = project.wait_for_brokers(*nodes)
        admin.create_topics([NewTopic("orders", 1, 3)])["orders"].result(SOON_S)
        producer = Producer(project.client(0) | {"enable.idempotence": True})
        producer.produce("orders", b"before")
        assert producer.flush(SOON_S) == 0
        for node in nodes:
            project.processes[node].terminate()
            assert project.processes[node].wait(SOON_S) == 0

        start_until_healthy(0)
        admin = project.wait_for_brokers(0)
        assert admin.list_topics(timeout=SOON_S).topics["orders"].partitions[0].leader == -1
        assert admin.list_consumer_groups(request_timeout=1).result().errors
        assert "Start the other brokers" in project.log(0)
        producer.produce("orders", b"meanwhile")
        for node in (1, 2):
            start_until_healthy(node)
        project.wait_for_brokers(*nodes)
    assert producer.flush(SOON_S) == 0
    consumer = Consumer(project.client(*nodes) | {"group.id": "audit", "enable.auto.commit": False})
    consumer.assign([TopicPartition("orders", 0, 0)])
    received = [message.value() for message in consumer.consume(2, SOON_S)]
    consumer.close()
    assert received == [b"before", b"meanwhile"]


def test_last_broker_serves_alone_and_the_others_survive_the_loss_of_its_disk(project, monkeypatch):
    nodes = range(3)
    variables = {"SASL_ENABLED_MECHANISMS": "SCRAM-SHA-256", "CLIENT_USERS": "ann", "CLIENT_PASSWORDS": "hush"}
    variables |= {"ZOOKEEPER_CONNECT": project.kafka(3), "BROKER_SESSION_TIMEOUT_MS": 4000}
    ann = login("ann", "hush", "SCRAM-SHA-256")

    def start_until_healthy(*started):
        for node in started:
            project.start(node, protocol="SASL_PLAINTEXT", **variables)
        eventually(lambda: all("Kafka Server started" in project.log(node) for node in started))

    with zookeeper(project.addresses[3].kafka_port):
        start_until_healthy(*nodes)
        admin = project.wait_for_brokers(*nodes, login=ann)
        admin.create_topics([NewTopic("orders", 1, 3)])["orders"].result(SOON_S)
        producer = Producer(project.client(*nodes) | ann | {"enable.idempotence": True})
        producer.produce("orders", b"before")
        assert producer.flush(SOON_S) == 0
        for node in (2, 1):
            project.processes[node].terminate()
            assert project.processes[node].wait(SOON_S) == 0
        admin.create_topics([NewTopic("alone", 1, 1)])["alone"].result(SOON_S)

        project.kill(0)
        shutil.rmtree(project.folder / "data0")
        start_until_healthy(0)
        monkeypatch.setenv(READY_VARIABLE, str(project.folder / "ready0"))
        check_health()
        admin = project.wait_for_brokers(0, login=ann)
        assert admin.list_topics("orders", SOON_S).topics["orders"].error.code() == KafkaError.LEADER_NOT_AVAILABLE
        producer.produce("orders", b"meanwhile")
        start_until_healthy(1, 2)
        project.wait_for_brokers(*nodes, login=ann)
    assert producer.flush(SOON_S) == 0
    consumer = Consumer(project.client(*nodes) | ann | {"group.id": "audit", "enable.auto.commit": False})
    consumer.assign([TopicPartition("orders", 0, 0)])
    received = [message.value() for message in consumer.consume(2, SOON_S)]
    consumer.close()
    assert received == [b"before", b"meanwhile"]


def test_empty_broker_starts_no_cluster_beside_a_survivor_while_zookeeper_is_down(project):
    with zookeeper(project.addresses[3].kafka_port):
        for node in (0, 1):
            project.start(node, ZOOKEEPER_CONNECT=project.kafka(3))
            project.wait_for_brokers(*range(node + 1))
    project.kill(0)
    shutil.rmtree(project.folder / "data0")
    project.start(0, ZOOKEEPER_CONNECT=project.kafka(3))
    assert project.processes[0].wait(_CONNECT_S + SOON_S) == 4
    assert "cannot rejoin its running cluster" in project.log(0)


def test_one_of_two_separate_controllers_exits_when_zookeeper_appears(project):
    for node, node_id in enumerate((-1, 1)):  # with these IDs, neither waits for ZooKeeper
        project.start(node, NODE_ID=node_id, ZOOKEEPER_CONNECT=project.kafka(3), OFFSETS_TOPIC_REPLICATION_FACTOR=1)
        eventually(lambda node=node: "Kafka Server started" in project.log(node))
        assert "Warning: ZooKeeper does not respond" in project.log(node)
        assert "KAFKA_CONTROLLER_QUORUM_VOTERS" in project.log(node)
    with zookeeper(project.addresses[3].kafka_port):
        eventually(lambda: {process.poll() for process in project.processes.values()} == {None, 4})
    assert "the controller of a separate cluster" in project.log(0) + project.log(1)


def test_listener_has_tls_and_only_the_current_jaas_password(project, tmp_path):
    make_authority(tmp_path, [])
    make_keystore(tmp_path / "broker.pem", ["127.0.0.1"])
    tls = {"security.protocol": "SASL_SSL", "ssl.ca.location": str(tmp_path / "ca.pem")}
    for password, wrong in (("hush1", "hush2"), ("hush2", "hush1")):
        jaas = f'org.apache.kafka.common.security.plain.PlainLoginModule required user_app="{password}";'
        variables = {"SASL_ENABLED_MECHANISMS": "PLAIN", "LISTENER_NAME_SASL__SSL_PLAIN_SASL_JAAS_CONFIG": jaas}
        project.start(0, protocol="SASL_SSL", SSL_KEYSTORE_LOCATION=tmp_path / "broker.pem", **variables)
        project.wait_for_brokers(0, login=login("app", password) | tls)
        project.wait_for_rejection(0, login("app", wrong) | tls)
        project.processes[0].terminate()
        assert project.processes[0].wait(SOON_S) == 0
        assert "hush" not in project.log(0)


def test_listener_serves_a_certificate_that_only_java_accepts_by_default(project, tmp_path):
    command = ["openssl", "req", "-x509", "-sha1", "-newkey", "rsa:1024", "-nodes", "-subj", "/CN=old", "-keyout", "-"]
    (tmp_path / "old.pem").write_bytes(subprocess.run(command, capture_output=True, check=True).stdout)
    project.start(0, protocol="SSL", SSL_KEYSTORE_LOCATION=tmp_path / "old.pem")
    project.wait_for_brokers(0, login={"security.protocol": "SSL", "enable.ssl.certificate.verification": False})
    assert "has a weak certificate" in project.log(0)


def test_bitnami_users_log_in_and_acls_apply(project):
    variables = {
        "CLIENT_USERS": "app",
        "CLIENT_PASSWORDS": "hush",
        "CFG_AUTHORIZER_CLASS_NAME": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "CFG_LISTENER_SECURITY_PROTOCOL_MAP": "CONTROLLER:SASL_PLAINTEXT",
    }
    project.start(0, "broker,controller", "SASL_PLAINTEXT", **variables)
    for mechanism in ("PLAIN", "SCRAM-SHA-512"):
        admin = project.wait_for_brokers(0, login=login("app", "hush", mechanism))
        project.wait_for_rejection(0, login("user", "bitnami", mechanism))
    with pytest.raises(KafkaException, match="AUTHORIZATION_FAILED"):
        admin.create_topics([NewTopic("orders", 1)])["orders"].result(SOON_S)
