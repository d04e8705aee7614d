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
    assert "(not supported by the built-in clients): partitioner.class" in notes


@pytest.mark.extended
def test_transactional_producers_get_an_id_each_and_survive_a_crash(imported):
    document, _ = imported(TOPICS, "transactional.id=billing\ntransaction.timeout.ms=20000")
    assert [client["transactional-id"] for client in document["clients"].values()] == list(document["clients"])
    result = run_in_simulation(make_plan(document, "lose-b1"), 1, "").result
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
