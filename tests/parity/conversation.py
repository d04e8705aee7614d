"""Defines parity cases. Each runs against both clusters, and the responses are compared step by step:

@conversation
def topics_that_exist_already(probe):
    topic = probe.new_topic()
    probe("CreateTopics", topics=[{"name": topic, "num_partitions": 1, "replication_factor": 1}])
"""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from copy import copy
from dataclasses import dataclass, fields, is_dataclass, replace
from typing import Any, Protocol
from uuid import UUID

from broker_connection import BrokerConnection, NoReply, api_key

from fencepost.base.errors import ErrorCode
from fencepost.base.kafka_releases import newest_version
from fencepost.server.broker.registry import APIS

KAFKA = "4.2"
SOON_S = 15.0
_LOOK_AGAIN_S = 0.03
_DEBUGGER = -2
_CLIENT_METRICS = 16
_OURS = {api.name: (api.oldest, api.newest) for api in APIS}
_PASSING = {
    ErrorCode.CONCURRENT_TRANSACTIONS,
    ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
    ErrorCode.COORDINATOR_NOT_AVAILABLE,
    ErrorCode.NOT_COORDINATOR,
    ErrorCode.LEADER_NOT_AVAILABLE,
}
_COORDINATOR_REQUESTS = (("DescribeGroups", "groups"), ("DescribeTransactions", "transactional_ids"))
"""A read-only API and its key field, for each coordinator type."""


class Cluster(Protocol):
    """One of the two clusters that are compared."""

    kind: str
    brokers: Mapping[int, str]
    """The address of each broker by its id."""

    def kill(self, broker: int) -> None: ...
    def start(self, broker: int) -> None: ...


@dataclass(frozen=True)
class Conversation:
    """A parity case: a function that sends requests, and whether it is in the quick selection."""

    name: str
    hold: Callable[[Probe], None]
    is_quick: bool
    breaks: bool = False
    """Whether it kills brokers, which is allowed only on clusters that the tests started."""
    uses_acls: bool = False


CONVERSATIONS: dict[str, Conversation] = {}


def conversation(hold: Callable[[Probe], None]) -> Callable[[Probe], None]:
    """Register a function as a conversation."""
    enter(hold.__name__, hold)
    return hold


def long_conversation(hold: Callable[[Probe], None]) -> Callable[[Probe], None]:
    """Register a conversation that takes seconds. Only `make parity` runs it."""
    enter(hold.__name__, hold, is_quick=False)
    return hold


def breaking_conversation(hold: Callable[[Probe], None]) -> Callable[[Probe], None]:
    """Register a conversation that kills and restarts brokers."""
    enter(hold.__name__, hold, is_quick=False, breaks=True)
    return hold


def acl_conversation(hold: Callable[[Probe], None]) -> Callable[[Probe], None]:
    """Register a conversation that needs an authorizer. Only `make parity` starts that second pair of clusters."""
    CONVERSATIONS[hold.__name__] = Conversation(hold.__name__, hold, is_quick=False, uses_acls=True)
    return hold


def enter(name: str, hold: Callable[[Probe], None], *, is_quick: bool = True, breaks: bool = False) -> None:
    """Register a conversation by name, such as one generated from a table."""
    assert name not in CONVERSATIONS, f"two conversations are called {name}"
    CONVERSATIONS[name] = Conversation(name, hold, is_quick, breaks)


@dataclass(frozen=True)
class Step:
    """One request and its result: the response, or a string that says why there was none."""

    name: str
    api: str
    reply: Any


class Probe:
    """Sends requests to one broker and records the responses. `at` and `coordinator` select another broker."""

    unknown_id = UUID("0b5a6c1e-0000-4000-8000-00000000dead")

    def __init__(self, cluster: Cluster, own: str) -> None:
        self.cluster = cluster
        self.own = own
        self.broker = 1
        self.client_id = "parity"
        self.steps: list[Step] = []
        self.topic_ids: dict[str, UUID] = {}
        self._note = [""]
        self._changes = [0]
        self._by_broker = {1: self}
        self._connection: BrokerConnection | None = None

    # --- sending requests --------------------------------------------------------------------------

    def __call__(self, api: str, version: int | None = None, **values: Any) -> Any:
        """Send a request, then record and return its response, or None. The default is the newest common version."""
        chosen = newest(api) if version is None else version
        return self.write_down(api, chosen, self._reply(api, chosen, values))

    def each_version(self, api: str, **values: Any) -> None:
        """Send the same request in every version."""
        for version in range(_OURS[api][0], newest(api) + 1):
            self(api, version, **values)

    def of_all(self, api: str, version: int | None = None, **values: Any) -> None:
        """Send a list request to every broker, and record this conversation's entries as one response."""
        chosen = newest(api) if version is None else version
        replies = [self.at(broker).quietly(api, chosen, **values) for broker in self.cluster.brokers]
        listed = next(each.name for each in fields(replies[0]) if each.name in ("groups", "transaction_states"))
        found = [each for reply in replies for each in getattr(reply, listed) if self.own in str(each)]
        self.write_down(api, chosen, replace(replies[0], **{listed: tuple(found)}))

    def of_own(self, api: str, version: int | None = None, **values: Any) -> None:
        """List config resources, and record only those of this conversation and of the brokers."""
        chosen = newest(api) if version is None else version
        reply = self.quietly(api, chosen, **values)
        found = [each for each in reply.config_resources if self.own in str(each) or each.resource_name.isdigit()]
        self.write_down(api, chosen, replace(reply, config_resources=tuple(found)))

    def quietly(self, api: str, version: int | None = None, **values: Any) -> Any:
        """Send a request without recording its response for comparison."""
        reply = self._reply(api, newest(api) if version is None else version, values)
        assert not isinstance(reply, str), f"{self.cluster.kind} is {reply} for {api}"
        return reply

    def send(self, api: str, version: int | None = None, **values: Any) -> None:
        """Send a request that has no response."""
        self._open().send(api, newest(api) if version is None else version, values)

    def until(self, claim: Callable[[Any], Any], api: str, version: int | None = None, **values: Any) -> Any:
        """Retry until `claim` accepts the response, and record it. On a timeout, record the last response."""
        deadline_s = time.monotonic() + SOON_S
        chosen = newest(api) if version is None else version
        while True:
            reply = self._reply(api, chosen, values)
            if (not isinstance(reply, str) and claim(reply)) or time.monotonic() > deadline_s:
                return self.write_down(api, chosen, reply)
            time.sleep(_LOOK_AGAIN_S)

    def settled(self, api: str, version: int | None = None, **values: Any) -> Any:
        """Retry, as clients do, while the coordinator is unavailable, loading, or busy with the previous request."""
        return self.until(_is_settled, api, version, **values)

    def about(self, note: str) -> Probe:
        """Label the following steps, to distinguish them in a report."""
        self._note[0] = f" ({note})"
        return self

    # --- selecting a broker ------------------------------------------------------------------------

    def at(self, broker: int) -> Probe:
        """Return the `Probe` for a broker, which has its own connection."""
        if broker not in self._by_broker:
            other = copy(self)
            other.broker, other._connection = broker, None
            self._by_broker[broker] = other
        return self._by_broker[broker]

    def coordinator(self, key: str, kind: int = 0) -> Probe:
        """Return the `Probe` for the coordinator of a group (0) or transactional ID (1), once it has loaded its log.

        FindCoordinator can return a broker that is still loading, whose responses then depend on timing.
        """
        found = self._until(_is_settled, "FindCoordinator", key_type=kind, coordinator_keys=[key]).coordinators[0]
        assert found.error_code is ErrorCode.NONE, f"no coordinator for {key}: {found.error_code.name}"
        api, requested = _COORDINATOR_REQUESTS[kind]
        there = self.at(found.node_id)
        there._until(_is_settled, api, **{requested: [key]})
        return there

    # --- creating resources ------------------------------------------------------------------------

    def name(self, word: str) -> str:
        """Return a name that no other conversation uses."""
        return f"{word}{self.own}"

    def new_topic(self, word: str = "topic", partitions: int = 1, **configs: str) -> str:
        """Create a topic of three replicas that broker 1 leads, and return its name once every broker serves it."""
        name = self.name(word)
        made = self.quietly(
            "CreateTopics",
            topics=[
                {
                    "name": name,
                    "num_partitions": -1,
                    "replication_factor": -1,
                    "assignments": [{"partition_index": at, "broker_ids": (1, 2, 3)} for at in range(partitions)],
                    "configs": [{"name": key.replace("_", "."), "value": value} for key, value in configs.items()],
                }
            ],
        ).topics[0]
        assert made.error_code is ErrorCode.NONE, f"{self.cluster.kind}: {name}: {made.error_code.name}"
        self.topic_ids[name] = made.topic_id
        for broker in self.cluster.brokers:
            self.at(broker).until_known(name)
            self.at(broker)._until_served(name, partitions)
        return name

    def _until_served(self, topic: str, partitions: int) -> None:
        """Wait until this broker hosts its replicas. Kafka lists a topic in its metadata before that."""
        requested = [{"partition_index": at, "timestamp": -1, "current_leader_epoch": -1} for at in range(partitions)]
        self._until(
            lambda reply: _errors(reply) == {ErrorCode.NONE},
            "ListOffsets",
            replica_id=_DEBUGGER,
            topics=[{"name": topic, "partitions": requested}],
        )

    def until_configured(self) -> None:
        """Wait until this broker has applied all earlier config changes. Kafka responds before it applies them."""
        name, self._changes[0] = self.name("changes"), self._changes[0] + 1
        config = {"name": "interval.ms", "value": str(100 + self._changes[0])}
        resource = {"resource_type": _CLIENT_METRICS, "resource_name": name}
        self.quietly("IncrementalAlterConfigs", resources=[{**resource, "configs": [config]}])
        self._until(
            lambda reply: any(each.value == config["value"] for each in reply.results[0].configs),
            "DescribeConfigs",
            resources=[{**resource, "configuration_keys": ["interval.ms"]}],
        )

    def until_known(self, topic: str) -> None:
        """Wait until this broker's metadata has a leader for each partition of the topic."""
        self._until(
            lambda reply: (
                reply.topics[0].partitions and all(each.leader_id >= 0 for each in reply.topics[0].partitions)
            ),
            "Metadata",
            topics=[{"name": topic, "topic_id": None}],
            allow_auto_topic_creation=False,
        )

    # --- internals ---------------------------------------------------------------------------------

    def _until(self, claim: Callable[[Any], Any], api: str, **values: Any) -> Any:
        """Retry until `claim` accepts the response, and return it without recording it."""
        deadline_s = time.monotonic() + SOON_S
        while not claim(reply := self.quietly(api, **values)):
            assert time.monotonic() < deadline_s, f"{self.cluster.kind}: broker {self.broker} keeps returning {reply}"
            time.sleep(_LOOK_AGAIN_S)
        return reply

    def write_down(self, api: str, version: int, reply: Any) -> Any:
        self.steps.append(Step(f"{len(self.steps) + 1} {api} {version}{self._note[0]}", api, reply))
        return None if isinstance(reply, str) else reply

    def _reply(self, api: str, version: int, values: Mapping[str, Any]) -> Any:
        try:
            return self._open().request(api, version, values)
        except (NoReply, ConnectionRefusedError) as error:
            self.close()
            return str(error) if isinstance(error, NoReply) else "refused"

    def _open(self) -> BrokerConnection:
        if self._connection is None:
            self._connection = BrokerConnection(self.cluster.brokers[self.broker], self.client_id)
        return self._connection

    def close_all(self) -> None:
        """Close the connections to all brokers."""
        for each in self._by_broker.values():
            each.close()

    def close(self) -> None:
        """Close the connection. The next request opens a new one."""
        if self._connection is not None:
            with suppress(OSError):
                self._connection.close()
            self._connection = None


def _is_settled(reply: Any) -> bool:
    """Whether a response is free of transient coordinator and leader errors."""
    return not _errors(reply) & _PASSING


def _errors(reply: Any) -> set[ErrorCode]:
    """Return every error code in a response."""
    if isinstance(reply, ErrorCode):
        return {reply}
    if isinstance(reply, tuple):
        return set().union(*map(_errors, reply))
    if is_dataclass(reply):
        return set().union(*(_errors(getattr(reply, each.name)) for each in fields(reply)))
    return set()


def newest(api: str) -> int:
    """Return the newest version that both clusters support."""
    theirs = newest_version(api_key(api), KAFKA)
    assert theirs is not None, f"Kafka {KAFKA} has no {api}"
    return min(_OURS[api][1], theirs)
