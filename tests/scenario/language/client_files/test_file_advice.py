"""Advice names the file, the section and the key, and following it gives the client the value."""

from dataclasses import astuple

import pytest

from fencepost.scenario.language.client_files.advice import file_edits

SPRING = "spring:\n  kafka:\n    properties: {retry.backoff.ms: 9}\n    producer: {batch-size: 1KB}"
DOTNET = '{"Kafka": {"Producer": {"socketTimeoutMs": 9000}, "Consumer": {"GroupId": "g"}}}'


def edits(planned, setting, value):
    path = "clients/app/acks" if setting == "acks" else f"clients/app/config/{setting}"
    return [" | ".join(filter(None, astuple(edit))) for edit in file_edits(planned.plan, path, value)]


@pytest.mark.parametrize(
    ("name", "text", "setting", "value", "expected"),
    [
        ("a.properties", "acks=1", "linger.ms", "5", "a.properties | linger.ms=5"),
        ("a.properties#kafka", "kafka.acks=1", "acks", "all", "a.properties | kafka | kafka.acks=all"),
        ("a.ini", "acks=1\n[producer]\nretries=1", "linger.ms", "5", "a.ini | producer | linger.ms=5"),
        ("a.yml#k", "k: {acks: '${A:1}'}", "acks", "all", "a.yml | k | acks: all | or set A"),
        ("a.json#Kafka/Producer", DOTNET, "socket.timeout.ms", "5", 'a.json | Kafka/Producer | "socketTimeoutMs": 5'),
        ("a.json#Kafka/Producer", DOTNET, "retries", "5", 'a.json | Kafka/Producer | "MessageSendMaxRetries": 5'),
        ("a.json#Kafka/Producer", DOTNET, "acks", "1", 'a.json | Kafka/Producer | "Acks": "Leader"'),
        ("a.yml", SPRING, "batch.size", "5", "a.yml | spring.kafka.producer | batch-size: 5"),
        ("a.yml", SPRING, "retries", "5", "a.yml | spring.kafka.producer | retries: 5"),
        ("a.yml", SPRING, "linger.ms", "5", "a.yml | spring.kafka.producer.properties | linger.ms: 5"),
    ],
)
def test_edit_has_the_spelling_of_the_file(app, *, name, text, setting, value, expected):
    assert edits(app("producer", {name: text}), setting, value) == [expected]


def test_edit_of_springs_properties_gives_the_client_the_value(app):
    text = "spring.kafka.properties.session.timeout.ms=30000"
    for setting, value in {
        "session.timeout.ms": "9000",
        "max.poll.interval.ms": "77000",
        "fetch.max.bytes": "9",
    }.items():
        (edit,) = file_edits(app("consumer", {"a.properties": text}).plan, f"clients/app/config/{setting}", value)
        text += f"\n{edit.line}"
        assert app("consumer", {"a.properties": text}).config[setting] == value


def test_copier_gets_an_edit_for_each_side_that_the_setting_is_for(app):
    planned = app("copier", {"a.yml": SPRING})
    assert edits(planned, "retry.backoff.ms", "5") == ["a.yml | spring.kafka.properties | retry.backoff.ms: 5"]
    assert edits(planned, "consumer.retry.backoff.ms", "5") == [
        "a.yml | spring.kafka.consumer.properties | retry.backoff.ms: 5"
    ]
    assert len(edits(planned, "request.timeout.ms", "5")) == 2


def test_edit_says_that_the_scenario_would_override_it(app):
    planned = app("producer", {"a": "linger.ms=1"}, {"config": {"linger.ms": 2}})
    assert edits(planned, "linger.ms", "5") == ["a | linger.ms=5 | and remove it from app in the scenario"]


def test_setting_of_the_cluster_has_no_edit(app):
    assert file_edits(app("producer", {"a": "acks=1"}).plan, "cluster/config/num.partitions", "5") == []
