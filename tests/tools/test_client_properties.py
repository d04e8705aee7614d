"""Java client properties are translated for librdkafka, and unsupported ones are rejected with a remedy."""

from __future__ import annotations

from pathlib import Path

import pytest

from dead_port import DEAD_ADDRESS
from fencepost.cli.tools.kafka_options import client_properties, expand_arguments, only_action, with_servers
from fencepost.lab import LabError
from fencepost.lab.security.credentials import java_properties_text
from fencepost.tools.client.client_properties import Role, translate
from fencepost.tools.client.clients import make_consumer, make_producer
from fencepost.tools.property_files import load_properties, parse_pairs, parse_properties

SERVER = {"bootstrap.servers": DEAD_ADDRESS}


@pytest.mark.parametrize(
    ("role", "given", "expected"),
    [
        (Role.ADMIN, {"client.id": "x"}, {"client.id": "x"}),
        (Role.ADMIN, {"linger.ms": " 5 "}, {"linger.ms": "5"}),
        (
            Role.ADMIN,
            {"sasl.jaas.config": r'x.ScramLoginModule required username="a" password="b\"c\\d";'},
            {"sasl.username": "a", "sasl.password": r'b"c\d'},
        ),
        (Role.ADMIN, {"request.timeout.ms": "5"}, {"socket.timeout.ms": "5"}),
        (Role.CONSUMER, {"fetch.max.wait.ms": "5"}, {"fetch.wait.max.ms": "5"}),
        (Role.CONSUMER, {"auto.offset.reset": "none"}, {"auto.offset.reset": "error"}),
        (Role.CONSUMER, {"receive.buffer.bytes": "9"}, {"socket.receive.buffer.bytes": "9"}),
        (
            Role.CONSUMER,
            {"partition.assignment.strategy": "org.apache.kafka.clients.consumer.CooperativeStickyAssignor, range"},
            {"partition.assignment.strategy": "cooperative-sticky,range"},
        ),
        (Role.CONSUMER, {"group.protocol": "CONSUMER"}, {"group.protocol": "consumer"}),
        (Role.CONSUMER, {"isolation.level": "read_committed"}, {"isolation.level": "read_committed"}),
        (Role.CONSUMER, {"metadata.max.age.ms": "1000"}, {"topic.metadata.refresh.interval.ms": "1000"}),
        (Role.ADMIN, {"buffer.memory": "33554432"}, {"queue.buffering.max.kbytes": "32768"}),
        (Role.ADMIN, {"batch.size": "0"}, {"batch.num.messages": "1"}),
        (Role.ADMIN, {"batch.size": "16384"}, {"batch.size": "16384"}),
    ],
)  # fmt: skip
def test_names_and_units_are_translated(role: Role, given: dict[str, str], expected: dict[str, str]) -> None:
    as_java_does = {"allow.auto.create.topics": "true", "isolation.level": "read_uncommitted"}
    assert translate(given, role).properties == {**(as_java_does if role is Role.CONSUMER else {}), **expected}


@pytest.mark.parametrize(
    ("given", "is_idempotent"),
    [
        ({}, True),
        ({"acks": "all"}, True),
        ({"acks": "-1", "linger.ms": "5"}, True),
        ({"acks": "1"}, False),
        ({"retries": "0"}, False),
        ({"max.in.flight.requests.per.connection": "6"}, False),
    ],
)
def test_producer_idempotence_default_matches_java(given: dict[str, str], is_idempotent: bool) -> None:
    translated = translate(given, Role.PRODUCER).properties
    assert translated.get("enable.idempotence") == ("true" if is_idempotent else None)
    assert translated["partitioner"] == "murmur2_random"


def test_properties_without_effect_are_dropped_with_a_note() -> None:
    translated = translate({"max.block.ms": "1", "key.serializer": "x.StringSerializer"}, Role.ADMIN)
    assert translated.properties == {}
    assert [note.partition(" ")[0] for note in translated.notes] == ["max.block.ms", "key.serializer"]


@pytest.mark.parametrize(
    ("given", "cause", "remedy"),
    [
        ({"linger.mss": "5"}, 'No such configuration property: "linger.mss"', "Did you mean linger.ms?"),
        ({"linger.ms": "30s"}, "Invalid value 30s for configuration linger.ms: Not a number", "milliseconds"),
        ({"batch.size": "-1"}, "Value must be at least 0", "bytes"),
        ({"sasl.jaas.config": "x"}, "Java client supports the property sasl.jaas.config", "sasl.username"),
        (
            {"ssl.truststore.location": "x"},
            "Java client supports the property ssl.truststore.location",
            "ssl.ca.location",
        ),
        ({"buffer.memory": "lots"}, "configuration buffer.memory: Not a number", "bytes"),
        ({"acks": "ALL"}, "String must be one of: all, -1, 0, 1", "Correct"),
        ({"partitioner.class": "com.acme.Mine"}, "Unknown partitioner com.acme.Mine", "murmur2_random"),
    ],
)
def test_rejected_property_has_cause_and_remedy(given: dict[str, str], cause: str, remedy: str) -> None:
    with pytest.raises(LabError) as error:
        make_producer({**SERVER, **given}, lambda _: None)
    assert cause in error.value.cause
    assert remedy in error.value.remedy
    assert error.value.exit_code == 2


@pytest.mark.parametrize(
    ("given", "expected_text"),
    [
        ({"send.buffer.bytes": "-1", "connections.max.idle.ms": "-1"}, []),
        ({"linger.ms": "5", "max.in.flight.requests.per.connection": "5"}, []),
        (
            {"request.timeout.ms": str(2**31 - 1), "max.partition.fetch.bytes": "0", "max.request.size": "7"},
            [
                "max.request.size=7 is clamped to 1000",
                "max.partition.fetch.bytes=0 is clamped to 1",
                "request.timeout.ms=2147483647 is clamped to 300000",
            ],
        ),
    ],
)
def test_value_outside_librdkafka_range_is_clamped(given: dict[str, str], expected_text: list[str]) -> None:
    notes: list[str] = []
    make_consumer({**SERVER, "group.id": "g", **given}, notes.append).close()
    assert sorted(note.partition(":")[0] for note in notes if " is clamped to " in note) == sorted(expected_text)


def test_librdkafka_accepts_translated_names() -> None:
    producer = {
        "buffer.memory": "1048576",
        "max.request.size": "1000000",
        "send.buffer.bytes": "1000",
        "batch.size": "0",
    }
    make_producer({**SERVER, **producer, "partitioner.class": "x.RoundRobinPartitioner"}, lambda _: None)
    consumer = {
        "fetch.max.wait.ms": "100",
        "fetch.max.bytes": "500",
        "metadata.max.age.ms": "1000",
        "receive.buffer.bytes": "1000",
        "request.timeout.ms": "1000",
        "group.id": "g",
        "auto.offset.reset": "none",
        "isolation.level": "read_committed",
        "partition.assignment.strategy": "x.RangeAssignor",
    }
    make_consumer({**SERVER, **consumer}, lambda _: None).close()


def test_properties_file_follows_java_syntax(tmp_path: Path) -> None:
    text = "# comment\n! too\n\na=1\n b : 2\nc 3\nd=x\\\n    y\ne=\\u0041\\t\\\\\nf\n g\\=h = i=j \n"
    path = tmp_path / "client.properties"
    path.write_text(text)
    assert load_properties(path) == {
        "a": "1", "b": "2", "c": "3", "d": "xy", "e": "A\t\\", "f": "", "g=h": "i=j ",
    }  # fmt: skip
    path.write_text("acks=1\nlinger.ms=7\n")
    assert client_properties([path, None], {"--producer-property": ["acks=all"]}) == {"acks": "all", "linger.ms": "7"}
    with pytest.raises(LabError, match="cannot be read"):
        load_properties(tmp_path / "none")


def test_invalid_value_is_reported_with_its_origin(tmp_path: Path) -> None:
    path = tmp_path / "client.properties"
    path.write_text("# Größe \x85 und so\nacks=all\nlinger.ms=30s\n")  # U+0085 ends a line only in Unicode
    with pytest.raises(LabError) as raised:
        client_properties([path], {})
    assert raised.value.cause.startswith(f"{path}, line 3: Invalid value 30s for configuration linger.ms")
    assert "milliseconds" in raised.value.remedy
    assert client_properties([path], {"--producer-property": ["linger.ms=30"]}) == {"acks": "all", "linger.ms": "30"}
    with pytest.raises(LabError, match="--producer-property: Invalid value soon"):
        client_properties([path], {"--producer-property": ["linger.ms=soon"]})


def test_java_properties_text_round_trips() -> None:
    properties = {"sasl.jaas.config": 'x password="a\\\\b Größe 😀";', "client.id": "x"}
    written = java_properties_text(properties)
    assert written.isascii()
    assert parse_properties(written, "client.properties") == properties


def test_malformed_unicode_escape_is_rejected_as_in_java() -> None:
    with pytest.raises(LabError, match=r"server\.properties, line 3, has a \\u that"):
        parse_properties("a=1\\\n  2\nlog.dirs=C:\\users\n", "server.properties")


def test_property_value_may_be_empty_or_contain_an_equals_sign() -> None:
    assert parse_pairs(["key.separator==", "null.literal=", "parse.key"], "--property") == {
        "key.separator": "=",
        "null.literal": "",
        "parse.key": "",
    }
    with pytest.raises(LabError, match="has no name"):
        parse_pairs(["=x"], "--property")


@pytest.mark.parametrize(
    ("typed", "spelled"),
    [
        (["--codec", "--sync"], ["--codec=gzip", "--sync"]),
        ([], []),
        (["--codec"], ["--codec=gzip"]),
        (["--codec", "zstd", "--sync"], ["--codec", "zstd", "--sync"]),
        (["--props", "a=1", "b=2", "--topic", "t"], ["--props", "a=1", "--props", "b=2", "--topic", "t"]),
        (["--topic", "t", "extra"], ["--topic", "t", "extra"]),
        (["--shift-by", "-3"], ["--shift-by", "-3"]),
    ],
)
def test_optional_and_multiple_option_values_are_expanded(typed: list[str], spelled: list[str]) -> None:
    assert expand_arguments(typed, {"--codec": "gzip"}, ["--props"]) == spelled


def bootstrap(server: str | None, broker_list: str | None = None) -> str:
    return with_servers({}, server, broker_list)["bootstrap.servers"]


def test_bootstrap_and_action_errors_use_kafkas_messages(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("FENCEPOST_HOME", str(tmp_path))
    assert bootstrap("a:1,b:2") == "a:1,b:2"
    assert bootstrap(":9092") == "localhost:9092"
    assert bootstrap("environment:1", "typed:2") == "typed:2"
    with pytest.raises(LabError, match=r'Missing required argument "\[bootstrap-server\]"'):
        bootstrap(None)
    for wrong in ("localhost", "localhost:", ":", "localhost:65536", "localhost:²"):
        with pytest.raises(LabError, match=f"'{wrong}' is not a broker address"):
            bootstrap(wrong)
    assert only_action({"--list": False, "--create": True}) == "--create"
    for chosen in (False, True):
        with pytest.raises(LabError, match="must include exactly one action: --list or --create"):
            only_action({"--list": chosen, "--create": chosen})
