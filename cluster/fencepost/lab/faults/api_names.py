"""The names of Kafka's APIs and errors, and of the RPCs between nodes. `Fetch` is both an API and an RPC."""

from __future__ import annotations

from collections.abc import Sequence
from functools import lru_cache

from fencepost.base.errors import ErrorCode
from fencepost.base.retriable_errors import ERROR_SETS
from fencepost.lab.faults.topic_scope import TopicScope
from fencepost.lab.selectors import did_you_mean
from fencepost.runtime.links import RAFT_MESSAGES

_RAFT_MESSAGE_OF_KAFKA_API = {
    "Vote": "RequestVote",
    "BeginQuorumEpoch": "AppendEntries",
    "EndQuorumEpoch": "TimeoutNow",
    "FetchSnapshot": "InstallSnapshot",
}
"""The closest counterparts of the requests between Kafka's controllers."""


@lru_cache(maxsize=1)
def rpc_names() -> tuple[str, ...]:
    """Return the methods of all services between nodes, and Raft's messages. The lab's own calls are exempt."""
    from fencepost.rpc import controller_pb2, raft_pb2, replication_pb2, sharing_pb2, transactions_pb2

    services = [
        service
        for file in (controller_pb2, raft_pb2, replication_pb2, sharing_pb2, transactions_pb2)
        for service in file.DESCRIPTOR.services_by_name.values()
    ]
    methods = [method.name for service in services for method in service.methods]
    return (*methods, *RAFT_MESSAGES)


@lru_cache(maxsize=1)
def kafka_names() -> tuple[str, ...]:
    """Return the Kafka APIs that brokers serve."""
    from fencepost.server.broker.registry import APIS

    return tuple(api.name for api in APIS)


def check_apis(names: Sequence[str], *, requests_only: bool = False) -> None:
    """Raise ValueError for an unknown API name. `requests_only` excludes the RPCs between nodes."""
    if not names:  # the list of APIs loads the whole broker
        return
    api_names = kafka_names() if requests_only else (*rpc_names(), *kafka_names())
    for name in names:
        if name in api_names:
            continue
        if requests_only and name in RAFT_MESSAGES:
            raise ValueError(f"only controllers send {name}: use drop, hold or slow on controllers -> controllers")
        if ours := _RAFT_MESSAGE_OF_KAFKA_API.get(name):
            raise ValueError(
                f"unknown API {name!r}; did you mean {ours!r}? Controllers use the names of the Raft paper"
            )
        raise ValueError(f"unknown API {name!r}{did_you_mean(name, api_names)}")


def check_apis_in_scope(names: Sequence[str], scope: TopicScope) -> None:
    """Raise ValueError for an API in which the topics or partitions of a fault cannot fail on their own."""
    from fencepost.protocol.wire import api_name
    from fencepost.protocol.wire.partial_errors import PARTITION_APIS, TOPIC_APIS

    what, keys = ("topic", TOPIC_APIS) if scope.topics else ("partition", PARTITION_APIS)
    api_names = list(map(api_name, keys))
    for name in names:
        if name not in api_names:
            raise ValueError(f"a single {what} cannot fail in {name}, only in {', '.join(api_names)}")


def check_error(name: str | None) -> None:
    """Raise ValueError for an unknown Kafka error name."""
    error_names = [*(code.name for code in ErrorCode), *ERROR_SETS]
    if name is not None and name not in error_names:
        raise ValueError(f"unknown error {name!r}{did_you_mean(name, error_names)}")
