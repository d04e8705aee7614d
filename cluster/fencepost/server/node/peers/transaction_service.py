"""The gRPC service for transaction requests between brokers."""

from __future__ import annotations

from typing import Any

from fencepost.rpc import transactions_pb2 as rpc
from fencepost.rpc.transactions_pb2_grpc import TransactionsServicer
from fencepost.server.broker import BrokerContext, serve_add_partitions, serve_write_markers

_Context = Any  # the RPC context is unused


class TransactionService(TransactionsServicer):
    """Serves requests from other brokers and from this one."""

    def __init__(self, broker: BrokerContext) -> None:
        self._broker = broker

    async def WriteMarkers(self, request: rpc.WriteMarkersRequest, context: _Context) -> rpc.PartitionErrors:
        """Write the commit or abort markers of a transaction."""
        return await serve_write_markers(self._broker, request)

    async def AddPartitions(self, request: rpc.AddPartitionsRequest, context: _Context) -> rpc.PartitionErrors:
        """Add partitions to a transaction, or verify that they are part of it."""
        return await serve_add_partitions(self._broker, request)
