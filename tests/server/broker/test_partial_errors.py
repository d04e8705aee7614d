"""A fault fails one part of a request in every version of each API, in a broker and in Apache Kafka's proxy."""

from dataclasses import replace
from random import Random

import pytest
from lone_broker import encoded, on_broker
from named_requests import named_request
from test_fetch import append
from test_fetch_sessions import SessionClient

from fencepost.base.errors import ErrorCode
from fencepost.lab.targets.kafka.frames import RequestFrame
from fencepost.lab.targets.kafka.injected_errors import with_failed_parts, without_failed_parts
from fencepost.lab.targets.kafka.request_parts import RequestParts
from fencepost.protocol.wire import INT32, ApiKey, encode_request, encode_response, version_range
from fencepost.protocol.wire.partial_errors import TOPIC_APIS, named_parts
from fencepost.protocol.wire.response_errors import errors_in
from fencepost.server.request_faults import RequestFaults, RequestRule

ERROR = ErrorCode.POLICY_VIOLATION
VERSIONS = [(key, version) for key in TOPIC_APIS for version in version_range(key)]


def request_frame(api_key, version, fields):
    payload = encode_request(api_key, version, 7, "test", fields)
    return RequestFrame(INT32.pack(len(payload)) + payload)


def body_of(api_key, version):
    message = named_request(api_key, version)
    if api_key == ApiKey.FETCH and version >= 7:
        message = replace(message, session_id=0, session_epoch=-1)
    return encoded(replace(message, isolation_level=0) if hasattr(message, "isolation_level") else message)


@pytest.mark.parametrize(("api_key", "version"), VERSIONS)
def test_broker_responds_with_the_error_for_one_topic(api_key, version):
    async def run(broker):
        body = body_of(api_key, version)
        parts = named_parts(api_key, version, body)
        topic = parts[0][0]
        faults = broker.context.request_faults = RequestFaults(Random(1))
        faults.replace([RequestRule("b1", error=ERROR.name, topics=(str(topic),))])
        client = broker.client()
        client.send_bytes(client.frame(api_key, version, body))
        errors = list(errors_in(await client.next_response()))
        assert 0 < errors.count(ERROR) == sum(key == topic for key, _ in parts) < len(parts)

    on_broker(run)


@pytest.mark.parametrize(("api_key", "version"), VERSIONS)
def test_proxy_forwards_the_rest_and_adds_the_error(api_key, version):
    request = RequestFrame(request_frame(api_key, version, {}).with_body(body_of(api_key, version)))
    failed, *rest = named_parts(api_key, version, request.body)
    forwarded = RequestFrame(without_failed_parts(request, {failed: ERROR}))
    is_served_whole = api_key in (ApiKey.FETCH, ApiKey.METADATA)
    assert named_parts(api_key, version, forwarded.body) == ([failed, *rest] if is_served_whole else rest)
    served = request.response_frame([encode_response(api_key, version, {})])
    assert list(errors_in(request.decode_response(with_failed_parts(request, served, {failed: ERROR})))) == [ERROR]


def test_partition_that_only_the_fetch_session_has_fails_and_recovers():
    def contents(response):
        return {
            topic.topic: (topic.partitions[0].error_code.value, bool(topic.partitions[0].records))
            for topic in response.responses
        }

    async def run(broker):
        for topic in ("a", "b"):
            broker.add_topic(topic)
        reader = SessionClient(broker.client())
        await reader.request(("a", 0), ("b", 0))
        faults = broker.context.request_faults = RequestFaults(Random(1))
        faults.replace([RequestRule("b1", error=ERROR.name, topics=("a",))])
        assert contents(await reader.request()) == {"a": (ERROR, False)}
        for topic in ("a", "b"):
            append(broker, topic, b"1")
        assert contents(await reader.request()) == {"a": (ERROR, False), "b": (0, True)}
        faults.replace([])
        assert contents(await reader.request(("b", 1))) == {"a": (0, True)}

    on_broker(run)


def test_proxy_follows_a_fetch_session_and_names_its_topics():
    first, second = (topic.topic_id for topic in named_request(ApiKey.METADATA, 12).topics)
    parts = RequestParts({})
    metadata = request_frame(ApiKey.METADATA, 12, {})
    topics = [{"name": "a", "topic_id": first}, {"name": "b", "topic_id": second}]
    parts.on_response(metadata, metadata.response_frame([encode_response(ApiKey.METADATA, 12, {"topics": topics})]))

    def fetch(epoch, *topic_ids, forgotten=()):
        fields = {
            "session_epoch": epoch,
            "topics": [{"topic_id": topic_id, "partitions": [{"partition": 0}]} for topic_id in topic_ids],
            "forgotten_topics_data": [{"topic_id": topic_id, "partitions": [0]} for topic_id in forgotten],
        }
        request = request_frame(ApiKey.FETCH, 13, fields)
        parts.on_request(request)
        return list(parts.topics_of_parts(request).values())

    assert fetch(0, first) == ["a"]
    assert fetch(1, second) == ["a", "b"]
    assert fetch(2, forgotten=[first]) == ["b"]
    assert fetch(0, first) == ["a"]
