"""Compares the hand-written codecs and the schema reader with kio, for every message and version.

kio's decoder checks what we encode, and its encoder produces what we decode.
"""

from __future__ import annotations

import contextlib
import io
from collections.abc import Iterator
from dataclasses import asdict, fields, is_dataclass
from datetime import UTC, datetime, timedelta
from itertools import cycle
from typing import Any, get_args, get_origin
from uuid import UUID

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st
from kio.index import load_request_schema, load_response_schema
from kio.schema.errors import ErrorCode as KioErrorCode
from kio.schema.metadata.v12.request import MetadataRequest, MetadataRequestTopic
from kio.serial import entity_reader, entity_writer
from kio.static.primitive import Records

from fencepost.base.errors import ErrorCode
from fencepost.base.limits import STRING_BYTES_MAX
from fencepost.protocol.wire import (
    FetchResult,
    MalformedMessage,
    NodeEndpoint,
    ProduceResult,
    decode_fetch_request,
    decode_produce_request,
    decode_request,
    decode_response,
    encode_fetch_response,
    encode_produce_response,
    encode_response,
)
from fencepost.protocol.wire.fetch import empty_result
from fencepost.protocol.wire.schema import without_none
from fencepost.server.broker.registry import APIS

PRODUCE, FETCH, METADATA = 0, 1, 3
st.register_type_strategy(Records, st.binary(max_size=300))
FEW = settings(max_examples=20, deadline=None, suppress_health_check=list(HealthCheck))


def encoded(message: Any) -> bytes:
    buffer = io.BytesIO()
    entity_writer(type(message))(buffer, message)
    return buffer.getvalue()


def decoded(message_class: Any, data: bytes) -> Any:
    message, size = entity_reader(message_class)(data, 0)
    assert size == len(data), "kio did not consume every byte"
    return message


def key_of(topic: Any) -> Any:
    for name in ("topic_id", "topic", "name"):
        if hasattr(topic, name):
            value = getattr(topic, name)
            return UUID(int=0) if value is None else value
    raise AssertionError(topic)


@pytest.mark.extended_except(r"\[(3|8|9|12|13)\]")  # both sides of each change of the format
@pytest.mark.thorough_except(r"\[13\]")
@pytest.mark.parametrize("version", range(3, 14))
def test_produce_request_encoded_by_kio_is_decoded(version: int) -> None:
    message_class = load_request_schema(PRODUCE, version)

    @FEW
    @given(st.from_type(message_class))
    def check(message: Any) -> None:
        data = bytearray(encoded(message))
        request = decode_produce_request(version, memoryview(data))
        assert request.transactional_id == message.transactional_id
        assert request.acks == message.acks
        assert request.timeout_ms == round(message.timeout.total_seconds() * 1000)
        ours = [
            (key, [(index, None if view is None else bytes(view)) for index, view in parts])
            for key, parts in request.topics
        ]
        theirs = [(key_of(topic), [(p.index, p.records) for p in topic.partition_data]) for topic in message.topic_data]
        assert ours == theirs
        for _, parts in request.topics:
            assert all(view is None or (not view.readonly and view.obj is data) for _, view in parts), "copied"

    check()


@pytest.mark.thorough_except(r"\[13\]")
@pytest.mark.extended_except(r"\[(?!(6|8|10|14|16)\])")
@pytest.mark.parametrize("version", range(4, 19))
def test_fetch_request_encoded_by_kio_is_decoded(version: int) -> None:
    message_class = load_request_schema(FETCH, version)

    @FEW
    @given(st.from_type(message_class))
    def check(message: Any) -> None:
        request = decode_fetch_request(version, memoryview(encoded(message)))
        if version >= 15:
            assert request.replica_id == message.replica_state.replica_id
        else:
            assert request.replica_id == message.replica_id
        assert request.max_wait_ms == round(message.max_wait.total_seconds() * 1000)
        for name in ("min_bytes", "max_bytes", "isolation_level", "session_id", "session_epoch", "rack_id"):
            if hasattr(message, name):
                assert getattr(request, name) == getattr(message, name)
        assert len(request.topics) == len(message.topics)
        for (key, partitions), topic in zip(request.topics, message.topics, strict=True):
            assert key == key_of(topic)
            for ours, theirs in zip(partitions, topic.partitions, strict=True):
                assert ours.max_bytes == theirs.partition_max_bytes
                for name in ours.__struct_fields__:
                    if hasattr(theirs, name):
                        assert getattr(ours, name) == getattr(theirs, name), name
        theirs_forgotten = getattr(message, "forgotten_topics_data", ())
        assert request.forgotten == [(key_of(topic), list(topic.partitions)) for topic in theirs_forgotten]

    check()


int32 = st.integers(-(2**31), 2**31 - 1)
int64 = st.integers(-(2**63), 2**63 - 1)
errors = st.sampled_from([code for code in ErrorCode if code.value in {item.value for item in KioErrorCode}])
keys = {False: st.text(max_size=40), True: st.uuids()}
leaders = st.none() | st.tuples(int32, int32)
endpoints = st.lists(st.builds(NodeEndpoint, int32, st.text(max_size=20), int32, st.none() | st.text(max_size=9)))


@pytest.mark.extended_except(r"\[(4|5|7|8|9|10|12|13)\]")  # both sides of each change of the format
@pytest.mark.thorough_except(r"\[13\]")
@pytest.mark.parametrize("version", range(3, 14))
def test_kio_reads_our_produce_response(version: int) -> None:
    message_class = load_response_schema(PRODUCE, version)
    times = st.just(-1) | st.integers(0, 2**31).map(lambda seconds: seconds * 1000)
    texts = st.none() | st.text(max_size=20)
    record_errors = st.lists(st.tuples(int32, texts), max_size=3)
    results = st.builds(ProduceResult, int32, errors, int64, times, int64, record_errors, texts, leaders)

    @FEW
    @given(st.lists(st.tuples(keys[version >= 13], st.lists(results))), endpoints)
    def check(topics: Any, nodes: Any) -> None:
        message = decoded(message_class, encode_produce_response(version, topics, nodes))
        assert [key_of(topic) for topic in message.responses] == [key for key, _ in topics]
        for topic, (_, ours) in zip(message.responses, topics, strict=True):
            for theirs, result in zip(topic.partition_responses, ours, strict=True):
                assert theirs.index == result.partition
                assert theirs.error_code.value == result.error
                assert theirs.base_offset == result.base_offset
                time_ms = -1 if theirs.log_append_time is None else round(theirs.log_append_time.timestamp() * 1000)
                assert time_ms == result.log_append_time_ms
                assert version < 5 or theirs.log_start_offset == result.log_start_offset
                if version >= 8:
                    assert theirs.error_message == result.error_message
                    decoded_errors = [(e.batch_index, e.batch_index_error_message) for e in theirs.record_errors]
                    assert decoded_errors == result.record_errors
                if version >= 10:
                    leader = (theirs.current_leader.leader_id, theirs.current_leader.leader_epoch)
                    assert leader == (result.current_leader or (-1, -1))
        if version >= 10:
            assert [NodeEndpoint(n.node_id, n.host, n.port, n.rack) for n in message.node_endpoints] == nodes

    check()


@pytest.mark.extended_except(r"\[(4|5|6|7|10|11|12|13|15|16)\]")  # both sides of each change of the format
@pytest.mark.thorough_except(r"\[13\]")
@pytest.mark.parametrize("version", range(4, 19))
def test_kio_reads_our_fetch_response(version: int) -> None:
    message_class = load_response_schema(FETCH, version)
    aborted = st.none() | st.lists(st.tuples(int64, int64), max_size=3)
    epoch_end = st.none() | st.tuples(int32, int64)
    records = st.binary(max_size=300)
    results = st.builds(FetchResult, int32, errors, int64, int64, int64, records, epoch_end, leaders, aborted)

    @FEW
    @given(errors, int32, st.lists(st.tuples(keys[version >= 13], st.lists(results))), endpoints)
    def check(error: Any, session_id: int, topics: Any, nodes: Any) -> None:
        chunks = encode_fetch_response(version, error, session_id, topics, nodes)
        for _, ours in topics:
            assert all(not r.records or any(chunk is r.records for chunk in chunks) for r in ours), "copied"
        message = decoded(message_class, b"".join(chunks))
        if version >= 7:
            assert (message.error_code.value, message.session_id) == (error, session_id)
        for topic, (key, ours) in zip(message.responses, topics, strict=True):
            assert key_of(topic) == key
            for theirs, result in zip(topic.partitions, ours, strict=True):
                assert_same_fetch_result(version, theirs, result)
        if version >= 16:
            assert [NodeEndpoint(n.node_id, n.host, n.port, n.rack) for n in message.node_endpoints] == nodes

    check()


def assert_same_fetch_result(version: int, theirs: Any, ours: FetchResult) -> None:
    assert theirs.partition_index == ours.partition
    assert theirs.error_code.value == ours.error
    assert (theirs.high_watermark, theirs.last_stable_offset) == (ours.high_watermark, ours.last_stable_offset)
    assert version < 5 or theirs.log_start_offset == ours.log_start_offset
    assert theirs.records == ours.records
    aborted = theirs.aborted_transactions
    assert (None if aborted is None else [(a.producer_id, a.first_offset) for a in aborted]) == ours.aborted
    if version >= 12:
        diverging = (theirs.diverging_epoch.epoch, theirs.diverging_epoch.end_offset)
        assert diverging == (ours.diverging or (-1, -1))
        leader = (theirs.current_leader.leader_id, theirs.current_leader.leader_epoch)
        assert leader == (ours.current_leader or (-1, -1))


MIN_AND_MAX: dict[str, tuple[Any, Any]] = {
    "bool": (False, True),
    "int8": (-(2**7), 2**7 - 1),
    "int16": (-(2**15), 2**15 - 1),
    "uint16": (0, 2**16 - 1),
    "int32": (-(2**31), 2**31 - 1),
    "int64": (-(2**63), 2**63 - 1),
    "float64": (-0.5, 1e300),
    "string": ("", "größer" * 30),
    "bytes": (b"", bytes(range(256))),
    "records": (b"", bytes(range(256))),
    "uuid": (UUID(int=1), UUID(int=2**128 - 1)),
    "error_code": (KioErrorCode.none, KioErrorCode.unknown_server_error),
    "timedelta_i32": (timedelta(0), timedelta(milliseconds=2**31 - 1)),
    "timedelta_i64": (timedelta(0), timedelta(days=365 * 1000)),
    "datetime_i64": (datetime(1970, 1, 1, 0, 0, 1, tzinfo=UTC), datetime(2500, 1, 1, tzinfo=UTC)),
}


def examples_of(message_class: Any) -> Iterator[Any]:
    """Yield messages with every nullable field null, with minimum values, with maximum values, and with a mix."""
    for null, sizes in ((True, (0,)), (False, (0,)), (False, (1,)), (False, (0, 1))):
        yield example(message_class, null, cycle(sizes))


def example(message_class: Any, null: bool, sizes: Iterator[int]) -> Any:
    values = {}
    for field in fields(message_class):
        kind, optional = without_none(field.type)
        is_array = get_origin(kind) is tuple
        kind, element_optional = without_none(get_args(kind)[0]) if is_array else (kind, False)
        count = next(sizes) * 2 if is_array else 1
        if null and (optional or (element_optional and not is_dataclass(kind))):
            values[field.name] = None
            continue
        parts = tuple(
            example(kind, null, sizes) if is_dataclass(kind) else MIN_AND_MAX[field.metadata["kafka_type"]][next(sizes)]
            for _ in range(count)
        )
        values[field.name] = parts if is_array else parts[0]
    return message_class(**values)


EVERY_VERSION = [
    pytest.param(api.key, version, id=f"{api.name}-{version}")
    for api in APIS
    for version in range(api.oldest, api.newest + 1)
]


@pytest.mark.parametrize(("api_key", "version"), EVERY_VERSION)
def test_every_request_encoded_by_kio_is_decoded(api_key: int, version: int) -> None:
    for message in examples_of(load_request_schema(api_key, version)):
        assert decode_request(api_key, version, encoded(message)) == message


@pytest.mark.parametrize(("api_key", "version"), EVERY_VERSION)
def test_every_response_is_encoded_like_kio(api_key: int, version: int) -> None:
    for message in examples_of(load_response_schema(api_key, version)):
        assert encode_response(api_key, version, asdict(message)) == encoded(message)


def test_omitted_response_fields_get_defaults() -> None:
    body = encode_response(METADATA, 12, {"topics": [{"error_code": ErrorCode.LEADER_NOT_AVAILABLE, "name": "t"}]})
    response = decoded(load_response_schema(METADATA, 12), body)
    assert (response.brokers, response.cluster_id, response.controller_id) == ((), None, -1)
    assert (response.topics[0].error_code, response.topics[0].partitions) == (KioErrorCode.leader_not_available, ())


def test_newer_fields_are_dropped_and_unknown_fields_fail() -> None:
    newest = load_response_schema(METADATA, 13)
    assert "error_code" in {field.name for field in fields(newest)}
    response = decoded(
        load_response_schema(METADATA, 12), encode_response(METADATA, 12, {"error_code": ErrorCode.NONE})
    )
    assert response.topics == ()
    with pytest.raises(AssertionError, match="topcis"):
        encode_response(METADATA, 13, {"topcis": ()})


def test_null_in_non_nullable_field_raises() -> None:
    with pytest.raises(TypeError, match="host must not be null"):
        encode_response(METADATA, 12, {"brokers": [{"node_id": 1, "host": None, "port": 9092}]})


def test_unknown_tagged_fields_are_skipped_at_every_depth() -> None:
    topic = MetadataRequestTopic(topic_id=None, name="orders")
    message = MetadataRequest(topics=(topic,), include_topic_authorized_operations=False)
    data = encoded(message)
    unknown = b"\x02\x63\x02hi\x64\x00"
    inner = data.index(b"orders\x00") + len("orders")
    data = data[:inner] + unknown + data[inner + 1 : -1] + unknown
    with pytest.raises(KeyError):
        entity_reader(MetadataRequest)(data, 0)  # why kio's decoder is not used
    assert decode_request(3, 12, data) == message


def test_array_length_beyond_message_is_malformed() -> None:
    for body in (b"\xff\xff\xff\xff\x0f", b"\xff\xff\xff\xff\x07" + bytes(100)):
        with pytest.raises(MalformedMessage):
            decode_request(3, 12, body)
    with pytest.raises(MalformedMessage):
        decode_request(3, 1, b"\x7f\xff\xff\xff")


def test_string_longer_than_int16_limit_is_malformed() -> None:
    def request_for(name: str) -> bytes:
        topic = MetadataRequestTopic(topic_id=None, name=name)
        return encoded(MetadataRequest(topics=(topic,), include_topic_authorized_operations=False))

    assert decode_request(3, 12, request_for("a" * STRING_BYTES_MAX)).topics[0].name == "a" * STRING_BYTES_MAX
    with pytest.raises(MalformedMessage):
        decode_request(3, 12, request_for("a" * (STRING_BYTES_MAX + 1)))


@FEW
@given(st.sampled_from([item.values for item in EVERY_VERSION]), st.binary(max_size=80))
def test_random_bytes_raise_only_malformed_message(api: Any, body: bytes) -> None:
    api_key, version = api
    decode = {
        PRODUCE: lambda: decode_produce_request(version, memoryview(body)),
        FETCH: lambda: decode_fetch_request(version, memoryview(body)),
    }.get(api_key, lambda: decode_request(api_key, version, body))
    with contextlib.suppress(MalformedMessage):
        decode()


@pytest.mark.parametrize("version", [4, 11, 12])
def test_shared_empty_result_is_encoded_like_any_other(version: int) -> None:
    shared = empty_result(version, 3, 10, 2, read_committed=True)
    fresh = FetchResult(3, ErrorCode.NONE, 10, 10, 2, aborted=())
    responses = [encode_fetch_response(version, ErrorCode.NONE, 0, [("t", [one])]) for one in (shared, shared, fresh)]
    assert responses[0] == responses[1] == responses[2]
    assert shared.encoded and not fresh.encoded


def test_equal_metadata_responses_are_decoded_once() -> None:
    def decoded(correlation_id: int, controller_id: int) -> Any:
        body = encode_response(3, 12, {"brokers": [], "cluster_id": "c", "controller_id": controller_id, "topics": []})
        return decode_response(3, 12, correlation_id.to_bytes(4, "big") + b"\0" + body)

    assert decoded(1, controller_id=5) is decoded(2, controller_id=5)
    assert decoded(1, controller_id=6).controller_id == 6
