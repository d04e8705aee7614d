"""`appsettings.json` is read as .NET binds it to Confluent.Kafka's configs."""

import json

import pytest

from fencepost.scenario import ScenarioError


def settings(**keys):
    return {"appsettings.json#Kafka": json.dumps({"Kafka": {"BootstrapServers": "hunter2", **keys}})}


@pytest.mark.parametrize(
    ("job", "key", "value", "expected"),
    [
        ("producer", "socketTimeoutMS", "4000", {"socket.timeout.ms": "4000"}),
        ("producer", "MessageSendMaxRetries", 3, {"message.send.max.retries": "3"}),
        ("producer", "MaxInFlight", 1, {"max.in.flight": "1"}),
        ("producer", "LingerMs", 0.5, {"linger.ms": "0.5"}),
        ("producer", "LingerMs", "", {}),
        ("producer", "LingerMs", None, {}),
        ("producer", "EnableIdempotence", "True", {"enable.idempotence": "true"}),
        ("producer", "Partitioner", "Murmur2Random", {"partitioner": "murmur2_random"}),
        ("producer", "message.timeout.ms", 9000, {"message.timeout.ms": "9000"}),
        ("consumer", "AutoOffsetReset", 1, {"auto.offset.reset": "earliest"}),
        ("consumer", "IsolationLevel", "readUncommitted", {"isolation.level": "read_uncommitted"}),
        ("consumer", "PartitionAssignmentStrategy", 2, {"partition.assignment.strategy": "cooperative-sticky"}),
    ],
)
def test_property_becomes_a_config_of_librdkafka(app, job, key, value, expected):
    planned = app(job, settings(**{key: value}))
    assert (planned.client.library, planned.config) == ("librdkafka", expected)


@pytest.mark.parametrize(("value", "acks"), [("None", 0), ("leader", 1), ("All", "all"), (-1, "all"), (1, 1), (0, 0)])
def test_acks_takes_a_name_or_a_number(app, value, acks):
    assert app("producer", settings(Acks=value)).client.acks == acks


def test_comments_and_trailing_commas_are_allowed_and_a_later_null_unsets(app):
    base = '// ours\n{"Kafka": {"LingerMs": 9, /* x */ "BatchSize": 99, "SaslPassword": "http://hunter2",},}'
    files = {"appsettings.json#kafka": base, "appsettings.Production.json#Kafka": '{"Kafka:LingerMs": null}'}
    assert app("producer", files).config == {"batch.size": "99"}


def test_keys_of_the_application_and_other_sections_are_listed(app):
    planned = app("producer", settings(Topic="hunter2", Slow={"LingerMs": 9}, Consumer={"SocketTimeoutMs": 99}))
    assert planned.config == {}
    for listed in ("Topic (no setting", "appsettings.json#Kafka/Slow", "SocketTimeoutMs (for a consumer)"):
        assert listed in planned.warnings


def test_key_that_only_resembles_a_property_is_not_guessed(app):
    with pytest.raises(ScenarioError, match=r"Retries in appsettings\.json is not the library's name"):
        app("producer", settings(Retries=3))
    assert app("producer", settings(Retries=3), {"config": {"retries": 3}}).config == {"retries": "3"}
    assert app("consumer", settings(Retries=3)).config == {}
