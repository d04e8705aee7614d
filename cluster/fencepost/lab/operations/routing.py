"""Send an operator's request to a broker that can serve it, and retry while the cluster is changing.

Trying brokers in turn is not enough. A broker that is cut off from the controllers accepts a request, stays silent, and
may forward it after the link heals. So brokers are ranked by the active faults first.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Awaitable, Callable, Iterator
from dataclasses import fields, is_dataclass
from typing import Any

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.lab.client.kafka_client import KafkaClient, NoResponse
from fencepost.lab.errors import USAGE, LabError, sentence
from fencepost.lab.faults.injector import FaultInjector
from fencepost.lab.targets.admin_client import ExternalCluster
from fencepost.lab.targets.interface import Target
from fencepost.protocol.wire import ApiKey, Fields, Message

RETRY_FOR_S = 15.0
RESPONSE_S = 5.0
BACKOFF_S = 0.25

_AMBIGUOUS = (ErrorCode.NOT_CONTROLLER, ErrorCode.REQUEST_TIMED_OUT, ErrorCode.NETWORK_EXCEPTION)
"""Errors after which a request may still have taken effect."""

_RETRIABLE = (
    *_AMBIGUOUS,
    ErrorCode.BROKER_NOT_AVAILABLE,
    ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
    ErrorCode.COORDINATOR_NOT_AVAILABLE,
    ErrorCode.LEADER_NOT_AVAILABLE,
    ErrorCode.NOT_COORDINATOR,
    ErrorCode.NOT_LEADER_OR_FOLLOWER,
    ErrorCode.OFFSET_NOT_AVAILABLE,
)

Route = Callable[[], Awaitable[str]]
"""Finds the address for one attempt. Raises Rejected."""


class Rejected(Exception):
    """The cluster did not carry out an operation. `reason` is short, usually the name of `code`."""

    def __init__(self, code: ErrorCode, detail: str = "", reason: str = "") -> None:
        super().__init__(code, detail, reason)
        self.code = code
        self.detail = detail
        self.reason = reason or code.name

    def as_error(self, verb: str) -> LabError:
        """Return the error to show to the user."""
        cause = sentence(f"{verb} failed: {self.reason}{f' ({self.detail})' if self.detail else ''}")
        if self.code in _RETRIABLE:
            return LabError(cause, "Heal the faults that keep the cluster from serving it, and try again.")
        return LabError(cause, "The cluster rejected the request: check its arguments.", USAGE)


class Router:
    """Routes the requests of one operation."""

    def __init__(self, target: Target, faults: FaultInjector, client: KafkaClient) -> None:
        self._target = target
        self._faults = faults
        self._client = client
        self._timeouts: Counter[str] = Counter()
        names = {address: name for name, address in target.broker_addresses.items()}
        self._addresses = list(names)
        self._names = {} if isinstance(target, ExternalCluster) else names

    async def request(
        self,
        api: ApiKey,
        request: Fields,
        route: Route | None = None,
        *,
        version: int | None = None,
        if_repeated: ErrorCode | None = None,
    ) -> Message:
        """Return a successful response. Raises Rejected.

        `if_repeated` is the error that a retry gets when an earlier attempt took effect without a response.
        """
        loop = asyncio.get_running_loop()
        deadline_s = loop.time() + RETRY_FOR_S
        accepted = None
        while True:
            try:
                return await self._send(await (route or self._best_broker)(), api, request, version, accepted)
            except Rejected as rejected:
                if rejected.code not in _RETRIABLE or loop.time() >= deadline_s:
                    raise
                if rejected.code in _AMBIGUOUS:
                    accepted = if_repeated
            await asyncio.sleep(BACKOFF_S)

    async def partitions(self, topic: str) -> dict[int, Message]:
        """Return the metadata of a topic's partitions by index, with or without leaders. Raises Rejected."""
        deadline_s = asyncio.get_running_loop().time() + RESPONSE_S  # a new topic takes a moment to reach each broker
        while True:
            (found,) = (await self.request(ApiKey.METADATA, _about(topic))).topics
            if not found.error_code:
                return {each.partition_index: each for each in found.partitions}
            if asyncio.get_running_loop().time() >= deadline_s:
                raise Rejected(ErrorCode(found.error_code))
            await asyncio.sleep(BACKOFF_S)

    def to_broker(self, name: str) -> Route:
        """Route to one broker."""
        return lambda: self._address_of(self._target.node_ids[name])

    def to_leader(self, partition: TopicPartition) -> Route:
        """Route to a partition's leader."""

        async def find() -> str:
            found = (await self.partitions(partition.topic)).get(partition.partition)
            if found is None or found.leader_id < 0:
                raise Rejected(ErrorCode.LEADER_NOT_AVAILABLE)
            return await self._address_of(found.leader_id)

        return find

    def to_coordinator(self, group: str) -> Route:
        """Route to a group's coordinator."""

        async def find() -> str:
            found = await self.request(ApiKey.FIND_COORDINATOR, {"key": group, "key_type": 0}, version=2)
            return await self._address_of(found.node_id)

        return find

    async def _address_of(self, node_id: int) -> str:
        for address, name in self._names.items():
            if self._target.node_ids[name] == node_id:
                if not self._faults.is_responsive(name):
                    raise Rejected(ErrorCode.BROKER_NOT_AVAILABLE, f"{name} is down or paused")
                return address
        for broker in (await self.request(ApiKey.METADATA, _about())).brokers:
            if broker.node_id == node_id:
                return f"{broker.host}:{broker.port}"
        raise Rejected(ErrorCode.BROKER_NOT_AVAILABLE)

    async def _best_broker(self) -> str:
        names = self._names
        usable = [each for each in self._addresses if each not in names or self._faults.is_responsive(names[each])]
        if not usable:
            raise Rejected(ErrorCode.BROKER_NOT_AVAILABLE, "every broker is down or paused")
        return min(usable, key=self._rank)

    def _rank(self, address: str) -> tuple[bool, int, int, int]:
        name, voters = self._names.get(address), self._target.spec.controllers
        links = [] if name is None else [self._faults.impairment(name, voter) for voter in voters]
        blocked = sum(is_blocked for is_blocked, _ in links)
        return 2 * blocked > len(voters), self._timeouts[address], blocked, sum(rules for _, rules in links)

    async def _send(
        self, address: str, api: ApiKey, request: Fields, version: int | None, accepted: ErrorCode | None
    ) -> Message:
        try:
            response = await self._client.request(address, api, request, version=version, timeout_s=RESPONSE_S)
        except NoResponse as error:
            self._timeouts[address] += 1
            raise Rejected(ErrorCode.REQUEST_TIMED_OUT, error.cause) from error
        for rejected in () if api is ApiKey.METADATA else _errors(response):
            if rejected.code not in (accepted, ErrorCode.ELECTION_NOT_NEEDED):
                self._timeouts[address] += rejected.code in _AMBIGUOUS
                raise rejected
        return response


def _about(*topics: str) -> Fields:
    return {"topics": [{"name": topic} for topic in topics], "allow_auto_topic_creation": False}


def _errors(part: Any) -> Iterator[Rejected]:
    """Yield the errors at every level of a response."""
    if isinstance(part, tuple):
        for each in part:
            yield from _errors(each)
    elif is_dataclass(part):
        if code := getattr(part, "error_code", 0):
            yield Rejected(ErrorCode(code), getattr(part, "error_message", None) or "")
        for field in fields(part):
            yield from _errors(getattr(part, field.name))
