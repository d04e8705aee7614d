"""On Apache Kafka, the proxy injects errors, and a service's activity follows from the frames that pass it."""

from datetime import timedelta
from itertools import count
from uuid import UUID

import pytest

from fencepost.base.errors import NO_ERROR, ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.clients import RecordsFetched, RequestFailed
from fencepost.base.trace.events import LogTruncated, PartitionRoleChanged, Traced
from fencepost.lab.targets.kafka.client_observer import ClientObserver
from fencepost.lab.targets.kafka.frames import RequestFrame
from fencepost.lab.targets.kafka.injected_errors import error_frame, substitute
from fencepost.lab.targets.kafka.observed_logs import ObservedLogs
from fencepost.protocol.records import EndMarker, build_batch, build_marker
from fencepost.protocol.wire import (
    INT32,
    ApiKey,
    FetchResult,
    ProduceResult,
    encode_fetch_response,
    encode_produce_response,
    encode_request,
    encode_response,
    version_range,
)
from fencepost.protocol.wire.error_fields import error_fields
from fencepost.service.recording.activity import Identity
from fencepost.service.recording.proxied_activity import ProxiedActivity

OUT, TOPIC_ID, SECOND = TopicPartition("out", 0), UUID(int=7), timedelta(seconds=1)
OFFSETS = {"group_id": "g", "topics": [{"name": "out", "partitions": [{"partition_index": 0, "committed_offset": 3}]}]}
PRODUCER = {"transactional_id": "t", "producer_id": 7, "producer_epoch": 0}


def request(api, version, fields):
    frame = encode_request(api, version, 1, "app", fields)
    return RequestFrame(INT32.pack(len(frame)) + frame)


def batch(value, offset=0, **keys):
    return bytes(build_batch([(None, value, ())], timestamp_ms=1, base_offset=offset, **keys))


def produce(records, acks=-1, transactional_id=None):
    topics = [{"name": "out", "partition_data": [{"index": 0, "records": records}]}]
    fields = {"acks": acks, "timeout": SECOND, "topic_data": topics, "transactional_id": transactional_id}
    return request(ApiKey.PRODUCE, 9, fields)


class Cluster:
    def __init__(self):
        self.activity = ProxiedActivity("service", lambda _: True, None)
        times = count(1)
        self.logs = ObservedLogs(lambda node, event: self.activity.on_event(Traced(next(times), node, event)))

    def exchange(self, sent, body=None, node="b1", error="", is_delivered=True):
        observer, response = ClientObserver(self.logs, node, "app", ("host", 1)), None
        observer.on_request(sent, error)
        if body is not None:
            frame = sent.response_frame(body)
            frame = observer.on_response(sent, error_frame(sent, frame, ErrorCode[error]) if error else frame)
            response = sent.decode_response(frame)
            if is_delivered:
                observer.on_delivery(sent)
        observer.on_close()
        return response

    def accept(self, api, version, fields, **keys):
        sent = request(api, version, fields)
        success = encode_response(api, version, error_fields(api, version, sent.message, NO_ERROR))
        return self.exchange(sent, [success], **keys)

    def store(self, sent, offset, **keys):
        return self.exchange(
            sent, [encode_produce_response(9, [("out", [ProduceResult(0, NO_ERROR, offset)])])], **keys
        )

    def metadata(self, **keys):
        fields = {
            "brokers": [{"node_id": 1, "host": "h", "port": 1}],
            "topics": [{"name": "out", "topic_id": TOPIC_ID}],
        }
        sent = request(ApiKey.METADATA, 12, {"topics": None})
        return self.exchange(sent, [encode_response(ApiKey.METADATA, 12, fields)], **keys)

    def fetch(self, records, version=11, **keys):
        self.metadata()
        topics = [{"topic": "out", "topic_id": TOPIC_ID, "partitions": [{"partition": 0, "fetch_offset": 0}]}]
        results = [("out" if version < 13 else TOPIC_ID, [FetchResult(0, NO_ERROR, records=records)])]
        sent = request(ApiKey.FETCH, version, {"max_wait": SECOND, "topics": topics})
        return self.exchange(sent, encode_fetch_response(version, NO_ERROR, 5, results), **keys)


@pytest.fixture
def cluster():
    return Cluster()


def test_rejected_write_never_reaches_the_broker(cluster):
    sent = produce(batch(b"a"))
    assert RequestFrame(substitute(sent)).header.api_key == ApiKey.API_VERSIONS
    assert substitute(produce(batch(b"a"), acks=0)) is None
    cluster.exchange(sent, [], error="NOT_ENOUGH_REPLICAS")
    assert [event.error for _, event in cluster.activity.rejections()] == ["NOT_ENOUGH_REPLICAS"]
    assert cluster.activity.batches == []


@pytest.mark.parametrize("version", [11, 16])
def test_failed_fetch_delivers_nothing_and_keeps_its_session(cluster, version):
    assert cluster.fetch(batch(b"a"), version, error="NOT_LEADER_OR_FOLLOWER").session_id == 5
    assert [(one.api, one.injected) for one in cluster.activity.events(RequestFailed)] == [("Fetch", True)]
    assert cluster.activity.events(RecordsFetched) == []
    cluster.fetch(batch(b"a"), version)
    assert len(cluster.activity.deliveries(OUT, 0)) == 1


def test_failed_metadata_request_still_lists_the_brokers(cluster):
    response = cluster.metadata(error="LEADER_NOT_AVAILABLE")
    assert (len(response.brokers), response.topics[0].error_code) == (1, ErrorCode.LEADER_NOT_AVAILABLE)


@pytest.mark.parametrize("version", [2, 9])
def test_commit_counts_if_the_broker_accepted_it_even_without_a_response(cluster, version):
    cluster.accept(ApiKey.OFFSET_COMMIT, version, OFFSETS, error="COORDINATOR_LOAD_IN_PROGRESS")
    assert cluster.activity.commit_past(OUT, 2) is None
    cluster.accept(ApiKey.OFFSET_COMMIT, version, OFFSETS, is_delivered=False)
    assert cluster.activity.commit_past(OUT, 2).offset == 3


def test_writes_from_a_reused_offset_on_are_lost(cluster):
    for offset in range(3):
        cluster.store(produce(batch(b"%d" % offset), acks=1), offset)
    cluster.store(produce(batch(b"new"), acks=1), 1, node="b2")
    lost = [(one.write.offsets.start, one.is_due_to_acks, one.new_leader) for one in cluster.activity.lost_batches()]
    assert lost == [(1, True, "b2"), (2, True, "b2")]


ELECTED = "b2", PartitionRoleChanged(*OUT, "leader", 1, 1, 1)
FOLLOWS_TRUNCATED = "b1", PartitionRoleChanged(*OUT, "follower", 1, 1, 1)
FOLLOWS_WHOLE = "b1", PartitionRoleChanged(*OUT, "follower", 1, 3, 1)


@pytest.mark.parametrize(
    ("events", "offsets"),
    [
        ([ELECTED, FOLLOWS_TRUNCATED], [1, 2]),
        ([FOLLOWS_TRUNCATED, ELECTED], [1, 2]),
        ([ELECTED, FOLLOWS_WHOLE, ("b1", LogTruncated(*OUT, 3, 1, 1))], [1, 2]),
        ([ELECTED, FOLLOWS_WHOLE], []),
        ([("b2", PartitionRoleChanged(*OUT, "leader", 1, 3, 1)), FOLLOWS_TRUNCATED], []),
    ],
)
def test_writes_that_both_leaders_lack_are_lost_without_a_reused_offset(cluster, events, offsets):
    for offset in range(3):
        cluster.store(produce(batch(b"%d" % offset), acks=1), offset)
    for time_us, (node, event) in enumerate(events, 100):
        cluster.activity.on_event(Traced(time_us, node, event))
    lost = [(one.write.offsets.start, one.is_due_to_acks, one.new_leader) for one in cluster.activity.lost_batches()]
    assert lost == [(offset, True, "b2") for offset in offsets]


def test_retry_is_a_second_write_only_if_it_gets_another_offset(cluster):
    for offset in (0, 0, 1):
        cluster.store(produce(batch(b"a")), offset, is_delivered=offset == 1)
    original, copy = cluster.activity.batches
    assert cluster.activity.repeat(original, 0, copy, 1).kind == "retry"


def test_write_without_a_response_is_found_in_a_fetch(cluster):
    cluster.exchange(produce(batch(b"a"), acks=0))
    cluster.fetch(batch(b"a", 4))
    assert cluster.activity.batch_at(OUT, 4).event.acks == 0


@pytest.mark.parametrize("ending", ["commit", "abort", "timeout"])
def test_transaction_decides_its_writes_and_offsets(cluster, ending):
    cluster.store(produce(batch(b"a", producer_id=7, transactional=True), transactional_id="t"), 0)
    cluster.accept(ApiKey.TXN_OFFSET_COMMIT, 3, OFFSETS | PRODUCER)
    activity = cluster.activity
    assert activity.has_open_transaction(99, 99)
    if ending == "timeout":
        cluster.fetch((1).to_bytes(8) + build_marker(EndMarker(7, 1, False, 0), 1)[8:])
    else:
        cluster.accept(ApiKey.END_TXN, 3, PRODUCER | {"committed": ending == "commit"})
    assert not activity.has_open_transaction(99, 99)
    assert activity.outcome(activity.batches[0]).may_be_visible == bool(activity.commits) == (ending == "commit")


def test_client_is_offered_only_versions_that_can_be_observed(cluster):
    apis = [{"api_key": key, "min_version": 0, "max_version": 99} for key in (ApiKey.PRODUCE, 999)]
    body = encode_response(ApiKey.API_VERSIONS, 3, {"api_keys": apis})
    response = cluster.exchange(request(ApiKey.API_VERSIONS, 3, {}), [body])
    assert [api.max_version for api in response.api_keys] == [version_range(ApiKey.PRODUCE)[1], 99]


def test_only_a_partition_that_delivered_records_counts_as_read(cluster):
    cluster.store(produce(batch(b"a")), 0)
    assert cluster.activity.partitions_read() == []
    cluster.fetch(batch(b"a"))
    assert cluster.activity.partitions_read() == [OUT]


def test_copy_is_a_record_with_the_content_of_an_earlier_one(cluster):
    values = [b"a", b"b", b"a"]
    for offset, value in enumerate(values):
        cluster.store(produce(batch(value)), offset)
    stored = {write: [Identity(at, 1, b"", values[at])] for at, write in enumerate(cluster.activity.batches)}
    (copy,) = cluster.activity.copies(stored)
    assert (copy.description, copy.repeat.kind) == ("the record at out-0@0 is stored again at out-0@2", "resend")
