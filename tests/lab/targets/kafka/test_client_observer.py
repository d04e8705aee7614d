"""The proxy of Apache Kafka derives the events about groups and producers from requests and their responses."""

import struct
from datetime import timedelta
from uuid import UUID

from fencepost.base.trace.clients import OffsetListed
from fencepost.base.trace.groups import ConsumerAssigned, GroupAssigned, OffsetFetched
from fencepost.base.trace.transactions import TransactionStateChanged
from fencepost.lab.targets.kafka.client_observer import ClientObserver
from fencepost.lab.targets.kafka.frames import RequestFrame
from fencepost.lab.targets.kafka.observed_logs import ObservedLogs
from fencepost.protocol.wire import INT32, ApiKey, encode_request, encode_response

TOPIC_ID = UUID(int=7)


def observed(api, version, request_fields, response_fields):
    """Return the number of a new connection, and the events of its first exchange."""
    events = []
    logs = ObservedLogs(lambda _node, event: events.append(event))
    logs.topic_names[TOPIC_ID] = "orders"
    frame = encode_request(api, version, 1, "app", request_fields)
    request = RequestFrame(INT32.pack(len(frame)) + frame)
    observer = ClientObserver(logs, "b1", "app", ("host", 1))
    observer.on_request(request, "")
    observer.on_response(request, request.response_frame([encode_response(api, version, response_fields)]))
    observer.on_delivery(request)
    connected, *others = events
    return connected.connection, others


def orders_0(**fields):
    return [{"name": "orders", "partitions": [{"partition_index": 0, **fields}]}]


def test_listed_offset_is_reported_with_the_requested_timestamp():
    request = {"replica_id": -1, "isolation_level": 0, "topics": orders_0(timestamp=-2)}
    connection, events = observed(ApiKey.LIST_OFFSETS, 7, request, {"topics": orders_0(offset=5)})
    assert events == [OffsetListed("app", "orders", 0, -2, 5, connection)]


def test_assignment_of_a_classic_member_is_reported():
    assignment = struct.pack(">hih6siii", 0, 1, 6, b"orders", 1, 2, -1)
    request = {"group_id": "g", "generation_id": 3, "member_id": "m", "assignments": []}
    connection, events = observed(ApiKey.SYNC_GROUP, 3, request, {"assignment": assignment})
    assert events == [GroupAssigned("g", 3, "m", ("orders-2",), "app", connection)]


def test_assignment_in_a_heartbeat_is_reported_with_the_name_of_its_topic():
    request = {"group_id": "g", "member_id": "m", "member_epoch": 0}
    assignment = {"topic_partitions": [{"topic_id": TOPIC_ID, "partitions": [0, 1]}]}
    response = {"member_id": "m", "member_epoch": 4, "assignment": assignment}
    connection, events = observed(ApiKey.CONSUMER_GROUP_HEARTBEAT, 1, request, response)
    assert events == [ConsumerAssigned("g", "m", 4, ("orders-0", "orders-1"), "app", connection)]


def test_fetched_offset_is_reported_for_one_group_and_for_a_batch_of_groups():
    request, topics = {"group_id": "g", "topics": None}, orders_0(committed_offset=9)
    _, single = observed(ApiKey.OFFSET_FETCH, 7, request, {"topics": topics})
    _, batched = observed(ApiKey.OFFSET_FETCH, 8, {"groups": [request]}, {"groups": [{**request, "topics": topics}]})
    assert single == batched == [OffsetFetched("g", "orders", 0, 9, -1, "app")]


def test_initialized_transactional_producer_is_reported():
    request = {"transactional_id": "t", "transaction_timeout": timedelta(seconds=1)}
    _, events = observed(ApiKey.INIT_PRODUCER_ID, 4, request, {"producer_id": 7, "producer_epoch": 2})
    assert events == [TransactionStateChanged("t", "Empty", 7, 2)]
