"""Producer and consumer properties apply as written, or a note says why not."""

import pytest

from fencepost.scenario import make_plan, run_in_simulation

TOPICS = "".join(
    f"Topic: {name} PartitionCount: 1 ReplicationFactor: 3 Configs: min.insync.replicas=2\n"
    f"Topic: {name} Partition: 0 Leader: 1 Replicas: 1,2,3 Isr: 1,2,3\n"
    for name in ("orders", "audit")
)


@pytest.mark.parametrize(
    ("text", "client"),
    [
        ("compression.type=lz4\nmax.in.flight.requests.per.connection=1", "write-orders"),
        ("delivery.timeout.ms=6000\nrequest.timeout.ms=2000", "write-orders"),
        ("max.poll.records=7\nfetch.max.bytes=1000", "read-orders"),
    ],
)
def test_file_with_only_less_common_configs_is_a_client(imported, text, client):
    document, _ = imported(TOPICS, text)
    assert document["clients"][client]["config"] == dict(line.split("=") for line in text.split())


def test_broker_file_with_a_stray_client_config_stays_a_broker(imported):
    document, notes = imported("min.insync.replicas=2\nmax.request.size=5000", TOPICS)
    assert "config" not in document["clients"]["write-orders"]
    assert "(not a Kafka 4.2 config): max.request.size" in notes


def test_file_for_both_clients_reports_no_applied_config_as_left_out(imported):
    document, notes = imported(TOPICS, "acks=1\ncompression.type=lz4\ngroup.id=g\nmax.poll.records=7")
    configs = [document["clients"][name]["config"] for name in ("write-orders", "read-orders")]
    assert configs == [{"compression.type": "lz4"}, {"max.poll.records": "7"}]
    assert "built-in clients" not in notes


def test_conflicting_config_is_not_reported_as_unsupported(imported):
    _, notes = imported(TOPICS, "acks=1\nenable.idempotence=true\npartitioner.class=com.example.Mine")
    assert "does not fit the other configs): enable.idempotence" in notes
    assert "(it names a class): partitioner.class" in notes


@pytest.mark.extended
def test_transactional_producers_get_an_id_each_and_survive_a_crash(imported):
    document, _ = imported(TOPICS, "transactional.id=billing\ntransaction.timeout.ms=20000")
    assert [client["transactional-id"] for client in document["clients"].values()] == list(document["clients"])
    result = run_in_simulation(make_plan(document, "broker-crash-b1"), 1, "").result
    assert (result.verdict, result.lost) == ("as-expected", 0)
    assert all(topic.acked and not topic.unwritable_until_healed for topic in result.topics)


def test_transactional_id_without_idempotence_is_reported(imported):
    document, notes = imported(TOPICS, "acks=1\ntransactional.id=billing")
    assert "transactional-id" not in document["clients"]["write-orders"]
    assert "transactional.id" in notes


def test_producer_without_idempotence_keeps_more_than_five_requests_in_flight(imported):
    document, _ = imported(TOPICS, "acks=1\nmax.in.flight.requests.per.connection=9")
    expected = {"max.in.flight.requests.per.connection": "9", "enable.idempotence": "false"}
    assert document["clients"]["write-orders"]["config"] == expected


@pytest.mark.parametrize(
    ("text", "client"),
    [
        ("queue.buffering.max.ms=20\nmessage.max.bytes=2000000\nsocket.timeout.ms=9000", "write-orders"),
        ("linger.ms=9\npartitioner=murmur2\nenable.idempotence=true", "write-orders"),
        ("fetch.wait.max.ms=100\nauto.offset.reset=smallest", "read-orders"),
    ],
)
def test_librdkafka_properties_keep_their_names_and_need_the_option(imported, text, client):
    document, notes = imported(TOPICS, text, library="librdkafka")
    assert document["clients"][client]["config"] == dict(line.split("=") for line in text.split())
    assert {each["library"] for each in document["clients"].values()} == {"librdkafka"}
    assert "Java" not in notes and "--library" not in notes
    document, notes = imported(TOPICS, text)
    assert "library" not in document["clients"][client]
    assert "add --library librdkafka" in document["imported"]["not-understood"][-1] and "--library" in notes


@pytest.mark.parametrize(
    "text",
    [
        "acks=all\nlinger.ms=5\nclient.dns.lookup=use_all_dns_ips\nenable.metrics.push=false\nmessage.max.bytes=9",
        "min.insync.replicas=2\nsocket.timeout.ms=5\nsocket.send.buffer.bytes=9",
    ],
)
def test_java_client_or_broker_is_not_pointed_to_librdkafka(imported, text):
    assert "--library" not in imported(TOPICS, text)[1]


def test_librdkafka_client_keeps_a_short_boolean(imported):
    document, _ = imported(TOPICS, "enable.idempotence=1\nsocket.keepalive.enable=0", library="librdkafka")
    producer = document["clients"]["write-orders"]
    assert (producer["library"], producer["config"]) == ("librdkafka", {"enable.idempotence": "1"})


def test_librdkafka_client_leaves_out_javas_names_and_earlier_aliases(imported):
    text = "linger.ms=1\nqueue.buffering.max.ms=2\nbuffer.memory=9\ndebug=hunter2\nsasl.password=hunter2"
    document, notes = imported(TOPICS, text, library="librdkafka")
    assert document["clients"]["write-orders"]["config"] == {"queue.buffering.max.ms": "2"}
    assert "buffer.memory (librdkafka has queue.buffering.max.kbytes)" in notes


def test_transactional_librdkafka_producer_stays_java_with_its_own_timeout(imported):
    document, notes = imported(TOPICS, "request.timeout.ms=1000\ntransactional.id=x", library="librdkafka")
    client = make_plan(document).clients["write-orders"]
    assert (client.library, client.is_idempotent, client.config["request.timeout.ms"]) == ("java", True, "59900")
    assert "Kept library: java" in notes and "has no transactions" in notes


@pytest.mark.parametrize(
    "text", ["acks=all\nsocket.max.fails=3", "queuing.strategy=lifo", "group.id=g\ncoordinator.query.interval.ms=100"]
)
def test_config_that_the_model_lacks_is_not_understood_and_keeps_librdkafka(imported, text):
    document, _ = imported(TOPICS, text, library="librdkafka")
    assert {client["library"] for client in document["clients"].values()} == {"librdkafka"}
    name = text.split()[-1].partition("=")[0]
    assert document["imported"]["not-understood"] == [
        f"Not understood (the simulator's model of librdkafka lacks it): {name}"
    ]


@pytest.mark.parametrize("library", ["java", "librdkafka"])
def test_compacted_topic_gets_a_key_for_each_partition(imported, library):
    topic = "Topic: t PartitionCount: 7 ReplicationFactor: 1 Configs: cleanup.policy=compact\n"
    topic += "".join(f"Topic: t Partition: {index} Leader: 1 Replicas: 1 Isr: 1\n" for index in range(7))
    client = make_plan(imported(topic, library=library)[0]).clients["write-t"]
    assert {client.key_hash(key.encode()) % 7 for key in client.keys} == set(range(7))


@pytest.mark.parametrize(
    ("stated", "delivery_ms", "request_ms"),
    [(20_000, 20_000, 19_995), (90_000, 90_000, 60_000), (0, 2**31 - 1, 60_000)],
)
def test_producer_that_stays_java_keeps_its_message_timeout(imported, stated, delivery_ms, request_ms):
    text = f"transactional.id=x\ntransaction.timeout.ms=90000\nsocket.timeout.ms=60000\nmessage.timeout.ms={stated}"
    document, _ = imported(TOPICS, text, library="librdkafka")
    config = next(each for each in document["clients"].values() if "produce" in each)["config"]
    assert (int(config["delivery.timeout.ms"]), int(config["request.timeout.ms"])) == (delivery_ms, request_ms)
