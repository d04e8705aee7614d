"""The lab's calls to a node that is starting or slow."""

import asyncio
from contextlib import nullcontext
from types import SimpleNamespace
from unittest.mock import AsyncMock

import grpc.aio
import pytest

from fencepost.base.errors import ErrorCode
from fencepost.lab.errors import LabError
from fencepost.lab.spec import TopicSpec
from fencepost.lab.targets.local import rpc
from fencepost.lab.targets.node_layout import NodeAddress
from fencepost.rpc.controller_pb2 import CreateTopicsReply, DeleteTopicsReply, TopicResult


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


@pytest.mark.parametrize("existed", [False, True])
def test_retry_of_a_topic_change_succeeds_only_if_the_change_was_needed(existed):
    def response(kind, error):
        return kind(topics=[TopicResult(name="orders", error_code=error)])

    timeout = grpc.aio.AioRpcError(grpc.StatusCode.DEADLINE_EXCEEDED, grpc.aio.Metadata(), grpc.aio.Metadata())
    exists = response(CreateTopicsReply, ErrorCode.TOPIC_ALREADY_EXISTS)
    lookup = exists if existed else response(CreateTopicsReply, ErrorCode.NONE)
    controller = AsyncMock()
    controller.CreateTopics.side_effect = [lookup, timeout, exists, lookup]
    controller.DeleteTopics.side_effect = [timeout, response(DeleteTopicsReply, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)]
    calls = rpc.NodeCalls({}, {})
    calls._controller_candidates = AsyncMock(return_value=[controller])
    with pytest.raises(LabError, match="TOPIC_ALREADY_EXISTS") if existed else nullcontext():
        asyncio.run(calls.create_topics([], [TopicSpec("orders")], 60))
    with nullcontext() if existed else pytest.raises(LabError, match="UNKNOWN_TOPIC"):
        asyncio.run(calls.delete_topics([], ["orders"], 60))
