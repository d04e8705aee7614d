"""Injected error responses look like real ones, for every API and version."""

from __future__ import annotations

import os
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
from tests.doubles.apache_kafka import kafka_distribution

from fencepost.base.errors import ErrorCode
from fencepost.lab.errors import LabError
from fencepost.server.broker.registry import APIS
from fencepost.server.broker.requests.error_responses import error_response
from fencepost.server.broker.requests.request import Request

PRODUCE, FETCH, METADATA, API_VERSIONS = 0, 1, 3, 18
VERSIONS = [(api, version) for api in APIS for version in range(api.oldest, api.newest + 1)]
REQUEST_ERROR, TOPIC_ERROR, MEMBER_ERROR = (
    ErrorCode.INVALID_REQUEST,
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    ErrorCode.UNKNOWN_MEMBER_ID,
)


def build_error_response(broker: LoneBroker, api_key: int, version: int, error: ErrorCode, **values: Any) -> Any:
    """Build the error response to a generated request, and decode it as a client does."""
    body = named_body(api_key, version, **values)
    result = error_response(broker.context, Request(api_key, version, "me", memoryview(body)), error)
    assert result is not None
    data = b"".join(result)
    message, size = entity_reader(load_response_schema(api_key, version))(data, 0)
    assert size == len(data), "bytes left over"
    return message


def leaves(message: Any) -> Iterator[tuple[str, Any]]:
    """Yield the field name and value of every scalar in a message."""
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


@pytest.mark.thorough
@pytest.mark.parametrize("error", [REQUEST_ERROR, TOPIC_ERROR, MEMBER_ERROR], ids=lambda error: error.name)
def test_every_error_response_has_only_the_given_error(error: ErrorCode) -> None:
    async def run(broker: LoneBroker) -> None:
        for api, version in VERSIONS:
            result = build_error_response(broker, api.key, version, error, session_epoch=0, share_session_epoch=0)
            assert set(errors_in(result)) == {error.name}, f"{api.name} {version}"

    on_broker(run)


SEVERAL_GROUPS = ("DescribeGroups", "ConsumerGroupDescribe", "ShareGroupDescribe", "DescribeShareGroupOffsets")


@pytest.mark.parametrize("error", [ErrorCode.GROUP_AUTHORIZATION_FAILED, TOPIC_ERROR], ids=lambda error: error.name)
def test_error_response_lists_every_requested_group(error: ErrorCode) -> None:
    async def run(broker: LoneBroker) -> None:
        for api, version in VERSIONS:
            if api.name in SEVERAL_GROUPS:
                request_fields = [
                    value for name, value in leaves(named_request(api.key, version)) if name.startswith("group")
                ]
                result = build_error_response(broker, api.key, version, error)
                assert [group.group_id for group in result.groups] == request_fields, f"{api.name} {version}"

    on_broker(run)


ELEMENT_ERRORS = [
    ("OffsetFetch", 10, TOPIC_ERROR, 8),  # two groups, each with two topics of two partitions
    ("OffsetFetch", 7, TOPIC_ERROR, 4),
    ("OffsetDelete", 0, ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC, 4),
    ("AddPartitionsToTxn", 5, TOPIC_ERROR, 8),
    ("AddPartitionsToTxn", 5, ErrorCode.INVALID_TXN_STATE, 8),
    ("ElectLeaders", 2, ErrorCode.ELECTION_NOT_NEEDED, 4),
    ("AlterPartitionReassignments", 1, ErrorCode.NO_REASSIGNMENT_IN_PROGRESS, 4),
    ("DescribeQuorum", 2, TOPIC_ERROR, 4),
    ("ShareAcknowledge", 2, ErrorCode.INVALID_RECORD_STATE, 4),
    ("AlterShareGroupOffsets", 0, TOPIC_ERROR, 4),
    ("DeleteShareGroupOffsets", 0, TOPIC_ERROR, 2),
    ("LeaveGroup", 5, MEMBER_ERROR, 2),
]


@pytest.mark.parametrize(("name", "version", "error", "count"), ELEMENT_ERRORS)
def test_element_error_is_set_on_elements_not_at_top_level(
    name: str, version: int, error: ErrorCode, count: int
) -> None:
    """A client that got a top-level error instead would not look for another leader."""

    async def run(broker: LoneBroker) -> None:
        (api,) = [api for api in APIS if api.name == name]
        result = build_error_response(broker, api.key, version, error)
        assert errors_in(result) == [error.name] * count
        assert not getattr(result, "error_code", 0)

    on_broker(run)


def test_metadata_error_response_lists_brokers_and_requested_topics() -> None:
    async def run(broker: LoneBroker) -> None:
        topic_id = broker.add_topic("orders")
        broker.add_topic("payments")
        for version in range(14):
            everything = build_error_response(broker, METADATA, version, TOPIC_ERROR, topics=None if version else ())
            assert [topic.name for topic in everything.topics] == ["orders", "payments"]
            assert errors_in(everything) == [TOPIC_ERROR.name] * 2
            assert len(everything.brokers) == 3
        request_fields = type(named_request(METADATA, 12).topics[0])(topic_id=topic_id, name=None)
        assert [
            topic.name
            for topic in build_error_response(broker, METADATA, 12, TOPIC_ERROR, topics=(request_fields,)).topics
        ] == ["orders"]
        assert not broker.calls, "a rejected request creates no topic"

    on_broker(run)


def test_fetch_error_response_covers_all_session_partitions() -> None:
    async def run(broker: LoneBroker) -> None:
        topic_id = broker.add_topic("orders")
        client = broker.client()
        first = await client.request(FETCH, 13, fetch(topic_id, 0, 0))
        assert first.session_id
        body = encoded_request(FETCH, 13, fetch(None, first.session_id, 1))
        result = error_response(
            broker.context, Request(FETCH, 13, "me", memoryview(body)), ErrorCode.NOT_LEADER_OR_FOLLOWER
        )
        reported, _ = entity_reader(load_response_schema(FETCH, 13))(b"".join(result or ()), 0)
        assert (reported.session_id, errors_in(reported)) == (first.session_id, ["NOT_LEADER_OR_FOLLOWER"])
        later = await client.request(FETCH, 13, fetch(None, first.session_id, 2))
        assert later.session_id == first.session_id and len(later.responses) == 1, "the session is still valid"

    on_broker(run)


def fetch(topic_id: UUID | None, session_id: int, epoch: int) -> dict[str, Any]:
    partition = {"partition": 0, "fetch_offset": 0, "partition_max_bytes": 1000}
    topics = [{"topic_id": topic_id, "partitions": [partition]}] if topic_id else []
    return {"max_bytes": 1000, "session_id": session_id, "session_epoch": epoch, "topics": topics}


def test_produce_with_acks_0_has_no_error_response() -> None:
    async def run(broker: LoneBroker) -> None:
        body = memoryview(named_body(PRODUCE, 9, acks=0))
        assert error_response(broker.context, Request(PRODUCE, 9, "me", body), REQUEST_ERROR) is None

    on_broker(run)


def test_api_versions_error_response_lists_supported_versions() -> None:
    async def run(broker: LoneBroker) -> None:
        body = memoryview(named_body(API_VERSIONS, 4))
        result = error_response(broker.context, Request(API_VERSIONS, 4, "me", body), ErrorCode.UNSUPPORTED_VERSION)
        reported, _ = entity_reader(load_response_schema(API_VERSIONS, 0))(b"".join(result or ()), 0)
        assert [(each.api_key, each.min_version, each.max_version) for each in reported.api_keys] == [(18, 0, 4)]

    on_broker(run)


# --- comparison with Apache Kafka -------------------------------------------------------------------

INTENTIONAL_DIFFERENCES = {
    "Fetch": "errors are set per partition, because real brokers use the top level only for session errors",
    "Metadata": "an empty broker list would leave the client without any address",
    "DescribeUserScramCredentials": "Kafka leaves the users' names empty",
}
"""APIs whose error responses intentionally differ from Kafka's, with the reason."""


@pytest.mark.thorough
@pytest.mark.live
@pytest.mark.java
def test_error_responses_match_those_of_kafka() -> None:
    try:
        distribution = kafka_distribution(fetch=os.environ.get("FENCEPOST_JAVA_TESTS", "") not in ("", "0"))
    except LabError as error:
        pytest.skip(error.cause)
    compared = [
        (api, version)
        for api, version in VERSIONS
        # Skip versions that 4.2.0 lacks, and those in which Kafka's response has no field for the error.
        if api.name not in INTENTIONAL_DIFFERENCES
        and (api.name, version) not in {("DescribeLogDirs", each) for each in (1, 2, 5)}
    ]
    request_fields = [
        f"{api.key} {version} {REQUEST_ERROR.name} {named_body(api.key, version).hex()}" for api, version in compared
    ]
    program = str(Path(__file__).with_name("ErrorResponses.java"))
    done = subprocess.run(
        distribution.command(program),
        input="\n".join(request_fields),
        capture_output=True,
        text=True,
        check=True,
        timeout=120,
    )

    async def run(broker: LoneBroker) -> None:
        for (api, version), line in zip(compared, done.stdout.splitlines(), strict=True):
            expected, _ = entity_reader(load_response_schema(api.key, version))(bytes.fromhex(line), 0)
            assert normalized(build_error_response(broker, api.key, version, REQUEST_ERROR)) == normalized(expected), (
                f"{api.name} {version}"
            )

    on_broker(run)


def normalized(message: Any) -> Any:
    """Return a response's contents without error messages, and with arrays sorted."""
    if isinstance(message, tuple):
        return sorted(map(normalized, message), key=repr)
    if not is_dataclass(message):
        return message
    return {
        field.name: normalized(getattr(message, field.name))
        for field in fields(message)
        if field.name != "error_message"
    }
