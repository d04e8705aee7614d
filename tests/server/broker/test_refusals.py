"""An injected error looks as if the broker had meant it, for every API and version."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator
from dataclasses import fields, is_dataclass
from pathlib import Path
from typing import Any
from uuid import UUID

import pytest
from kio.index import load_response_schema
from kio.serial import entity_reader
from lone_broker import LoneBroker, encoded_request, on_broker
from named_requests import named_body, named_request

from fencepost.base.errors import ErrorCode
from fencepost.lab.errors import LabError
from fencepost.lab.targets.kafka.distribution import find_distribution
from fencepost.server.broker import APIS
from fencepost.server.broker.error_responses import error_response
from fencepost.server.broker.request import Request

PRODUCE, FETCH, METADATA, API_VERSIONS = 0, 1, 3, 18
VERSIONS = [(api, version) for api in APIS for version in range(api.oldest, api.newest + 1)]
WHOLE, TOPIC, MEMBER = ErrorCode.INVALID_REQUEST, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.UNKNOWN_MEMBER_ID


def refused(broker: LoneBroker, api_key: int, version: int, error: ErrorCode, **values: Any) -> Any:
    """Refuse a request in which everything has a name, and read the answer as a client does."""
    body = named_body(api_key, version, **values)
    answer = error_response(broker.context, Request(api_key, version, "me", memoryview(body)), error)
    assert answer is not None
    data = b"".join(answer)
    message, size = entity_reader(load_response_schema(api_key, version))(data, 0)
    assert size == len(data), "bytes left over"
    return message


def leaves(message: Any) -> Iterator[tuple[str, Any]]:
    """Every plain value of a message with the name of its field."""
    for field in fields(message):
        value = getattr(message, field.name)
        for each in value if isinstance(value, tuple) else [value]:
            if is_dataclass(each):
                yield from leaves(each)
            else:
                yield field.name, each


def errors_in(message: Any) -> list[str]:
    codes = [getattr(value, "value", value) for name, value in leaves(message) if name.endswith("error_code")]
    return [ErrorCode(code).name for code in codes if code]


@pytest.mark.parametrize("error", [WHOLE, TOPIC, MEMBER], ids=lambda error: error.name)
def test_every_answer_has_the_error_and_no_other(error: ErrorCode) -> None:
    async def run(broker: LoneBroker) -> None:
        for api, version in VERSIONS:
            answer = refused(broker, api.key, version, error, session_epoch=0, share_session_epoch=0)
            assert set(errors_in(answer)) == {error.name}, f"{api.name} {version}"

    on_broker(run)


SEVERAL_GROUPS = ("DescribeGroups", "ConsumerGroupDescribe", "ShareGroupDescribe", "DescribeShareGroupOffsets")


@pytest.mark.parametrize("error", [ErrorCode.GROUP_AUTHORIZATION_FAILED, TOPIC], ids=lambda error: error.name)
def test_an_answer_about_several_groups_names_them(error: ErrorCode) -> None:
    async def run(broker: LoneBroker) -> None:
        for api, version in VERSIONS:
            if api.name in SEVERAL_GROUPS:
                asked = [value for name, value in leaves(named_request(api.key, version)) if name.startswith("group")]
                answer = refused(broker, api.key, version, error)
                assert [group.group_id for group in answer.groups] == asked, f"{api.name} {version}"

    on_broker(run)


PARTLY = [
    ("OffsetFetch", 10, TOPIC, 8),  # two groups, each with two topics of two partitions
    ("OffsetFetch", 7, TOPIC, 4),
    ("OffsetDelete", 0, ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC, 4),
    ("AddPartitionsToTxn", 5, TOPIC, 8),
    ("AddPartitionsToTxn", 5, ErrorCode.INVALID_TXN_STATE, 8),
    ("ElectLeaders", 2, ErrorCode.ELECTION_NOT_NEEDED, 4),
    ("AlterPartitionReassignments", 1, ErrorCode.NO_REASSIGNMENT_IN_PROGRESS, 4),
    ("DescribeQuorum", 2, TOPIC, 4),
    ("ShareAcknowledge", 2, ErrorCode.INVALID_RECORD_STATE, 4),
    ("AlterShareGroupOffsets", 0, TOPIC, 4),
    ("DeleteShareGroupOffsets", 0, TOPIC, 2),
    ("LeaveGroup", 5, MEMBER, 2),
]


@pytest.mark.parametrize(("name", "version", "error", "count"), PARTLY)
def test_an_error_about_a_part_stands_beside_that_part(name: str, version: int, error: ErrorCode, count: int) -> None:
    """A client that was told that its whole request is wrong would not look for another leader."""

    async def run(broker: LoneBroker) -> None:
        (api,) = [api for api in APIS if api.name == name]
        answer = refused(broker, api.key, version, error)
        assert errors_in(answer) == [error.name] * count
        assert not getattr(answer, "error_code", 0)

    on_broker(run)


def test_metadata_name_the_brokers_and_every_topic_that_was_meant() -> None:
    async def run(broker: LoneBroker) -> None:
        topic_id = broker.add_topic("orders")
        broker.add_topic("payments")
        for version in range(14):
            everything = refused(broker, METADATA, version, TOPIC, topics=None if version else ())
            assert [topic.name for topic in everything.topics] == ["orders", "payments"]
            assert errors_in(everything) == [TOPIC.name] * 2
            assert len(everything.brokers) == 3
        asked = type(named_request(METADATA, 12).topics[0])(topic_id=topic_id, name=None)
        assert [topic.name for topic in refused(broker, METADATA, 12, TOPIC, topics=(asked,)).topics] == ["orders"]
        assert not broker.calls, "nothing is created by a request that is not carried out"

    on_broker(run)


def test_a_fetch_within_a_session_is_refused_for_all_partitions_of_the_session() -> None:
    async def run(broker: LoneBroker) -> None:
        topic_id = broker.add_topic("orders")
        client = broker.client()
        first = await client.ask(FETCH, 13, fetch(topic_id, 0, 0))
        assert first.session_id
        body = encoded_request(FETCH, 13, fetch(None, first.session_id, 1))
        answer = error_response(
            broker.context, Request(FETCH, 13, "me", memoryview(body)), ErrorCode.NOT_LEADER_OR_FOLLOWER
        )
        told, _ = entity_reader(load_response_schema(FETCH, 13))(b"".join(answer or ()), 0)
        assert (told.session_id, errors_in(told)) == (first.session_id, ["NOT_LEADER_OR_FOLLOWER"])
        later = await client.ask(FETCH, 13, fetch(None, first.session_id, 2))
        assert later.session_id == first.session_id and len(later.responses) == 1, "the session went on"

    on_broker(run)


def fetch(topic_id: UUID | None, session_id: int, epoch: int) -> dict[str, Any]:
    partition = {"partition": 0, "fetch_offset": 0, "partition_max_bytes": 1000}
    topics = [{"topic_id": topic_id, "partitions": [partition]}] if topic_id else []
    return {"max_bytes": 1000, "session_id": session_id, "session_epoch": epoch, "topics": topics}


def test_a_produce_that_wants_no_answer_gets_none() -> None:
    async def run(broker: LoneBroker) -> None:
        body = memoryview(named_body(PRODUCE, 9, acks=0))
        assert error_response(broker.context, Request(PRODUCE, 9, "me", body), WHOLE) is None

    on_broker(run)


def test_api_versions_of_an_unsupported_version_say_how_to_ask_again() -> None:
    async def run(broker: LoneBroker) -> None:
        body = memoryview(named_body(API_VERSIONS, 4))
        answer = error_response(broker.context, Request(API_VERSIONS, 4, "me", body), ErrorCode.UNSUPPORTED_VERSION)
        told, _ = entity_reader(load_response_schema(API_VERSIONS, 0))(b"".join(answer or ()), 0)
        assert [(each.api_key, each.min_version, each.max_version) for each in told.api_keys] == [(18, 0, 4)]

    on_broker(run)


# --- beside Apache Kafka ----------------------------------------------------------------------------

OURS = {
    "Fetch": "its errors stand beside partitions: no broker refuses a whole fetch but for its session",
    "Metadata": "a client that is told of no broker has none left to ask",
    "DescribeUserScramCredentials": "Kafka leaves the users' names empty",
}
"""Where an answer differs from Kafka's on purpose."""


@pytest.mark.java
def test_every_answer_is_the_one_that_kafka_has_for_the_error() -> None:
    try:
        distribution = find_distribution()
    except LabError as error:
        pytest.skip(error.cause)
    compared = [
        (api, version)
        for api, version in VERSIONS
        # Versions that 4.2.0 does not have, and those in which an error has no place in Kafka's answer.
        if api.name not in OURS and (api.name, version) not in {("DescribeLogDirs", each) for each in (1, 2, 5)}
    ]
    asked = [f"{api.key} {version} {WHOLE.name} {named_body(api.key, version).hex()}" for api, version in compared]
    program = str(Path(__file__).with_name("Refusals.java"))
    done = subprocess.run(
        distribution.command(program), input="\n".join(asked), capture_output=True, text=True, check=True, timeout=120
    )

    async def run(broker: LoneBroker) -> None:
        for (api, version), line in zip(compared, done.stdout.splitlines(), strict=True):
            kafkas, _ = entity_reader(load_response_schema(api.key, version))(bytes.fromhex(line), 0)
            assert plain(refused(broker, api.key, version, WHOLE)) == plain(kafkas), f"{api.name} {version}"

    on_broker(run)


def plain(message: Any) -> Any:
    """Return what an answer says, without the texts of errors and in any order."""
    if isinstance(message, tuple):
        return sorted(map(plain, message), key=repr)
    if not is_dataclass(message):
        return message
    return {
        field.name: plain(getattr(message, field.name)) for field in fields(message) if field.name != "error_message"
    }
