"""The broker's Kafka API: listeners, request routing, and one handler module per API."""

from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.network.listener import KafkaListener
from fencepost.server.broker.share.lag import serve_latest_offset
from fencepost.server.broker.share.states import (
    serve_begin_state,
    serve_delete_state,
    serve_read_state,
    serve_write_state,
)
from fencepost.server.broker.transactions.requests import serve_add_partitions, serve_write_markers

__all__ = [
    "BrokerContext",
    "KafkaListener",
    "serve_add_partitions",
    "serve_begin_state",
    "serve_delete_state",
    "serve_latest_offset",
    "serve_read_state",
    "serve_write_markers",
    "serve_write_state",
]
