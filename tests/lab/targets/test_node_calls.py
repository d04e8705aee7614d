"""The lab's calls to a node that is starting or slow."""

import asyncio
from contextlib import nullcontext
from dataclasses import replace
from random import Random
from types import SimpleNamespace
from unittest.mock import AsyncMock, Mock

import grpc.aio
import pytest

from fencepost.base.config.configs import Configs
from fencepost.base.errors import ErrorCode
from fencepost.lab.errors import LabError
from fencepost.lab.spec import TopicSpec
from fencepost.lab.targets.local import rpc
from fencepost.lab.targets.node_layout import NodeAddress
from fencepost.lab.targets.topic_calls import create_topics_request
from fencepost.rpc import metadata_pb2
from fencepost.rpc.controller_pb2 import DeleteTopicsReply, MetadataEntry, MetadataUpdate
from fencepost.server.controller.topics import create_topics, delete_topics
from fencepost.server.metadata import MetadataImage, apply_batch, write_snapshot


class ChannelInBackoff:
    """Its first attempt to connect was refused, and its next one will succeed."""

    def __init__(self, on_connected):
        self.state = grpc.ChannelConnectivity.TRANSIENT_FAILURE
        self.on_connected = on_connected

    def get_state(self, **_options):
        return self.state

    def unary_unary(self, _method, **_options):
        async def call(_request, wait_for_ready=False, **_options):
            if wait_for_ready:
                self.state = grpc.ChannelConnectivity.READY
                await self.on_connected()
            if self.state != grpc.ChannelConnectivity.READY:
                raise grpc.aio.AioRpcError(grpc.StatusCode.UNAVAILABLE, grpc.aio.Metadata(), grpc.aio.Metadata())
            return SimpleNamespace(has_expired=True)

        return call

    async def close(self):
        self.state = grpc.ChannelConnectivity.SHUTDOWN


def test_rules_reach_a_node_whose_connection_is_replaced_meanwhile(monkeypatch):
    monkeypatch.setattr(rpc, "open_lab_channel", lambda *_address: ChannelInBackoff(lambda: calls.reconnect("b1")))
    calls = rpc.NodeCalls({"b1": NodeAddress("127.0.0.1", 0)}, {"b1": 1})
    assert asyncio.run(calls.set_rules("b1", ()))


def test_election_timer_is_expired_once_a_controller_listens(monkeypatch):
    monkeypatch.setattr(rpc, "open_lab_channel", lambda *_address: ChannelInBackoff(AsyncMock()))
    calls = rpc.NodeCalls({"c1": NodeAddress("127.0.0.1", 0)}, {"c1": 101})
    assert asyncio.run(calls.expire_election_timer("c1"))


ORDERS = TopicSpec("orders", 2, 1, {"retention.ms": "1000"}, (("b1",), ("b2",)))
NODE_IDS = {"b1": 1, "b2": 2}


class SlowController:
    """The first change times out. Another client creates the topics `before` and `after` it takes effect."""

    def __init__(self, existing=(), before=(), after=()):
        brokers = [
            metadata_pb2.MetadataRecord(register_broker={"broker_id": each, "incarnation_id": bytes(16)})
            for each in NODE_IDS.values()
        ]
        self.image, _ = apply_batch(MetadataImage.empty("id"), brokers, 1, 1)
        self.updates = [MetadataUpdate(snapshot=write_snapshot(self.image), snapshot_offset=1, snapshot_epoch=1)]
        self.race = before, after
        self.rng = Random(1)
        self.create(create_topics_request(existing, NODE_IDS))
        stub = AsyncMock()
        stub.CreateTopics.side_effect = lambda request, **_: self.change(self.create, request)
        stub.DeleteTopics.side_effect = lambda request, **_: self.change(self.delete, request)
        stub.FollowMetadata.side_effect = self.follow
        self.calls = rpc.NodeCalls({}, NODE_IDS)
        self.calls._controller_candidates = AsyncMock(return_value=[stub])

    def change(self, handler, request):
        if self.race is None or getattr(request, "validate_only", False):
            return handler(request)
        (before, after), self.race = self.race, None
        self.create(create_topics_request(before, NODE_IDS))
        handler(request)
        self.create(create_topics_request(after, NODE_IDS))
        raise grpc.aio.AioRpcError(grpc.StatusCode.DEADLINE_EXCEEDED, grpc.aio.Metadata(), grpc.aio.Metadata())

    def create(self, request):
        return self.commit(create_topics(self.image, Configs.of({}), request, self.rng))

    def delete(self, request):
        return self.commit(delete_topics(self.image, request))

    def commit(self, result):
        self.image, _ = apply_batch(self.image, result.records, self.image.offset + 1, 1)
        batch = metadata_pb2.MetadataBatch(records=result.records).SerializeToString()
        self.updates.append(MetadataUpdate(entries=[MetadataEntry(offset=self.image.offset, epoch=1, batch=batch)]))
        return result.reply

    def follow(self, request, **_options):
        update = self.updates[request.next_offset - 1]
        update.high_watermark = self.image.offset
        return update


@pytest.mark.parametrize("existing", [[], [ORDERS]])
def test_retry_of_a_topic_change_succeeds_only_if_the_change_was_needed(existing):
    with pytest.raises(LabError, match="TOPIC_ALREADY_EXISTS") if existing else nullcontext():
        asyncio.run(SlowController(existing).calls.create_topics([], [ORDERS], 60))
    unknown = r"orders: There is no topic 'orders'. \(UNKNOWN_TOPIC_OR_PARTITION\)"
    with nullcontext() if existing else pytest.raises(LabError, match=unknown):
        asyncio.run(SlowController(existing).calls.delete_topics([], ["orders"], 60))


@pytest.mark.parametrize(
    "stated",
    [
        TopicSpec("orders", 3, 1),
        TopicSpec("orders", 2, 2),
        replace(ORDERS, configs={"retention.ms": "2000"}),
        replace(ORDERS, placement=(("b2",), ("b1",))),
    ],
)
def test_retried_creation_does_not_take_a_different_topic_for_its_own(stated):
    with pytest.raises(LabError, match="TOPIC_ALREADY_EXISTS"):
        asyncio.run(SlowController(before=[ORDERS]).calls.create_topics([], [stated], 60))


def test_retried_deletion_spares_a_recreated_topic():
    controller = SlowController([ORDERS], after=[TopicSpec("orders", 3)])
    asyncio.run(controller.calls.delete_topics([], ["orders"], 60))
    assert len(controller.image.topics["orders"].partitions) == 3


def test_rejected_deletion_reports_the_error_of_the_controller():
    controller = SlowController([ORDERS])
    controller.delete = lambda _request: DeleteTopicsReply(topics=[{"error_code": ErrorCode.INVALID_REQUEST}])
    with pytest.raises(LabError, match="orders: INVALID_REQUEST"):
        asyncio.run(controller.calls.delete_topics([], ["orders"], 60))


def test_metadata_stream_that_ends_without_an_update_is_retried():
    lease, calls = Mock(), rpc.NodeCalls({}, NODE_IDS)
    lease.stub().FollowMetadata().read = AsyncMock(side_effect=[grpc.aio.EOF, MetadataUpdate()])
    link = SimpleNamespace(lease=lambda: nullcontext(lease))
    calls._controller_candidates = AsyncMock(return_value=[rpc._ControllerCalls(link)])
    with pytest.raises(LabError, match="There is no topic"):
        asyncio.run(calls.delete_topics([], ["orders"], 60))
