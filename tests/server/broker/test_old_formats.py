"""A broker that behaves as Kafka 3.9 converts the message formats of Kafka 0.10."""

from datetime import timedelta
from random import Random
from uuid import UUID

import pytest
from lone_broker import batch, error_of, on_broker, three_replicas
from test_other_api_versions import OLD, request

from fencepost.base.features import VERSION_CONFIG
from fencepost.base.retriable_errors import RETRIABLE
from fencepost.base.trace.clients import ProduceAppended, ProduceCompleted, RecordsFetched
from fencepost.base.trace.programs import TRACE_RECORDS, BatchReceived
from fencepost.protocol.records import Compression, EndMarker, build_batch
from fencepost.protocol.records.traced import received_records
from fencepost.protocol.wire import ApiKey
from fencepost.server.request_faults import RequestFaults, RequestRule
from old_messages import BYTES_MAX, CASES, LOG_APPEND_TIME, TIME_MS, message, wrapper


async def produce(broker, records, version=2):
    topics = [{"name": "orders", "partition_data": [{"index": 0, "records": records}]}]
    fields = {"acks": -1, "timeout": timedelta(seconds=5), "topic_data": topics}
    return (await request(broker, ApiKey.PRODUCE, version, fields)).responses[0].partition_responses[0]


async def fetch(broker, offset=0, version=3, max_bytes=1 << 20):
    topics = [{"topic": "orders", "partitions": [{"fetch_offset": offset, "partition_max_bytes": max_bytes}]}]
    fields = {"replica_id": -1, "max_bytes": 1 << 20, "topics": topics}
    return (await request(broker, ApiKey.FETCH, version, fields)).responses[0].partitions[0]


def on_old_broker(test, configs=None):
    async def run(broker):
        broker.add_topic("orders")
        await test(broker)

    on_broker(run, {VERSION_CONFIG: "3.9", **(configs or {})})


@pytest.mark.parametrize("name", CASES)
def test_message_set_gets_kafkas_response(name):
    async def run(broker):
        error = error_of(await produce(broker, CASES[name].message_set))
        assert (error, broker.partition("orders").log.log_end_offset) == CASES[name][1:]

    on_old_broker(run, {"message.max.bytes": str(BYTES_MAX)})


@pytest.mark.parametrize("name", ["format 1", "empty", "wrong checksum"])
def test_follower_rejects_a_message_set_before_validating_it(name):
    async def run(broker):
        broker.add_topic("orders", three_replicas(UUID(int=1), leader=2))
        assert error_of(await produce(broker, CASES[name].message_set)) == "NOT_LEADER_OR_FOLLOWER"

    on_broker(run, OLD)


@pytest.mark.parametrize(
    ("configs", "message_set", "error"),
    [
        ({"log.cleanup.policy": "compact"}, message(), "INVALID_RECORD"),
        ({"log.message.timestamp.before.max.ms": "5"}, message(timestamp=1), "INVALID_TIMESTAMP"),
        ({"log.message.timestamp.before.max.ms": "5"}, message(magic=0), "NONE"),
        ({"log.message.timestamp.type": "LogAppendTime"}, message(attributes=LOG_APPEND_TIME), "INVALID_TIMESTAMP"),
    ],
)
def test_topic_configs_apply_to_converted_messages(configs, message_set, error):
    async def run(broker):
        assert error_of(await produce(broker, message_set)) == error

    on_old_broker(run, configs)


@pytest.mark.parametrize(("version", "magic"), [(0, 0), (1, 0), (2, 1), (3, 1)])
def test_fetch_drops_headers_and_records_before_its_offset(version, magic):
    async def run(broker):
        records = [(b"k", value, [("trace", b"1")]) for value in (b"a", b"b")]
        await produce(broker, bytes(build_batch(records, timestamp_ms=TIME_MS)), 3)
        assert (await fetch(broker, 1, version)).records == message(b"b", b"k", magic=magic, offset=1)

    on_old_broker(run)


def test_compressed_batch_is_fetched_whole_with_the_append_time():
    async def run(broker):
        await produce(broker, message(), 0)
        appended = await produce(broker, wrapper(message(b"a") + message(b"b")))
        time = {"timestamp": appended.log_append_time}
        inner = [message(value, attributes=LOG_APPEND_TIME, offset=n, **time) for n, value in enumerate((b"a", b"b"))]
        assert (await fetch(broker, 2)).records == wrapper(b"".join(inner), flags=LOG_APPEND_TIME, offset=2, **time)

    on_old_broker(run, {"log.message.timestamp.type": "LogAppendTime"})


def test_aborted_records_are_fetched_without_their_marker():
    async def run(broker):
        partition = broker.partition("orders")
        aborted = batch(b"a", producer_id=7, producer_epoch=0, base_sequence=0, transactional=True)
        producers = partition.log.producers
        producers.complete_verification(7, producers.begin_verification(7, 0, 0, bumps_epoch=False))
        partition.append(memoryview(bytearray(aborted)), 1, 0, TIME_MS)
        partition.append_marker(EndMarker(7, 0, False, 0), False, 0, TIME_MS)
        assert (await fetch(broker)).records == message(b"a")
        assert (await fetch(broker, 1)).records.hex() == "ff" * 8 + "0000003d"  # the start of a message, as in Kafka
        await produce(broker, message(b"b"))
        assert (await fetch(broker, 1)).records == message(b"b", offset=2)

    on_old_broker(run)


def test_fetch_stops_before_zstd_and_the_trace_has_only_what_was_sent():
    async def run(broker):
        for records in (batch(b"a"), batch(b"b", compression=Compression.ZSTD)):
            await produce(broker, records, 7)
        assert (await fetch(broker)).records == message(b"a")
        assert error_of(await fetch(broker, 1)) == "UNSUPPORTED_COMPRESSION_TYPE"
        assert [event.count for event in broker.runtime.tracer.of(RecordsFetched)] == [1]

    on_old_broker(run)


@pytest.mark.parametrize(
    ("configs", "error"),
    [
        ({"log.message.downconversion.enable": "false"}, "UNSUPPORTED_VERSION"),
        ({"compression.type": "zstd"}, "UNSUPPORTED_COMPRESSION_TYPE"),
    ],
)
def test_topic_config_rejects_only_old_fetches(configs, error):
    async def run(broker):
        assert [error_of(await fetch(broker, version=version)) for version in (3, 10)] == [error, "NONE"]

    on_old_broker(run, configs)


@pytest.mark.parametrize(("version", "records"), [(2, b""), (3, message(b"a"))])
def test_first_batch_exceeds_the_limit_only_from_version_3(version, records):
    async def run(broker):
        await produce(broker, message(b"a"))
        assert (await fetch(broker, version=version, max_bytes=20)).records == records

    on_old_broker(run)


@pytest.mark.parametrize("version", [0, 1, 2])
@pytest.mark.parametrize(("error", "topics"), [(RETRIABLE, ()), ("NOT_LEADER_OR_FOLLOWER", ("orders",))])
def test_injected_error_fails_an_old_request(error, topics, version):
    async def run(broker):
        broker.context.request_faults = RequestFaults(Random(1))
        broker.context.request_faults.replace([RequestRule("b1", error=error, topics=topics)])
        assert error_of(await produce(broker, message() * 2, version)) != "NONE"
        assert error_of(await fetch(broker, version=version)) != "NONE"
        assert broker.partition("orders").log.log_end_offset == 0
        assert [event.count for event in broker.runtime.tracer.of(ProduceCompleted)] == [2]

    on_old_broker(run)


def test_trace_has_the_converted_batch():
    async def run(broker):
        await produce(broker, wrapper(message(b"a") + message(b"b")))
        tracer = broker.runtime.tracer
        (received,), (appended,), (completed,) = map(tracer.of, (BatchReceived, ProduceAppended, ProduceCompleted))
        assert [record.value for record in received_records(received)] == [b"a", b"b"]
        assert (appended.count, completed.count, completed.error) == (2, 2, "NONE")
        assert received.checksum == appended.checksum == completed.checksum

    on_old_broker(run, {TRACE_RECORDS: "true"})
