"""Chooses the broker for an operator's request.

Trying brokers in turn is not enough. A broker that is cut off from the controllers accepts a request, stays silent, and
may forward it after the link heals. So brokers are ranked by the active faults first.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from contextlib import suppress
from datetime import timedelta

from fencepost.base.errors import ErrorCode
from fencepost.base.own_clients import OPERATOR
from fencepost.client.connection import NEWEST
from fencepost.lab.client.kafka_client import AuthenticationFailed, KafkaClient, NoResponse
from fencepost.lab.client.router import Rejected, Route, Router
from fencepost.lab.faults.injector import FaultInjector
from fencepost.lab.targets.admin_client import ExternalCluster, admin_client
from fencepost.lab.targets.interface import Target
from fencepost.protocol.wire import ApiKey, Fields, Message
from fencepost.server.broker.forwarding.timeouts import FORWARDING_TIMEOUT_MS

RESPONSE_S = 5.0
RETRY_FOR_S = 15.0


async def wait_for_forwarded_requests(target: Target) -> None:
    """Wait until no broker holds an earlier request for the controller.

    Each broker gets one more request to forward, which queues behind the others. If there is no response within a
    minute, those have expired.
    """
    if isinstance(target, ExternalCluster):
        return
    timeout_s = FORWARDING_TIMEOUT_MS / 1000
    request = {"topics": [], "timeout": timedelta(seconds=timeout_s)}

    async def wait_for(address: str) -> None:
        with suppress(NoResponse):
            await client.request(address, ApiKey.LIST_PARTITION_REASSIGNMENTS, request, timeout_s=timeout_s)

    with admin_client(target, OPERATOR) as client:
        running = [address for name, address in target.broker_addresses.items() if target.is_running(name)]
        await asyncio.gather(*map(wait_for, running))


class FaultAwareRouter(Router):
    """Routes the requests of one operation."""

    def __init__(self, target: Target, faults: FaultInjector, client: KafkaClient) -> None:
        super().__init__(client, response_s=RESPONSE_S, retry_for_s=RETRY_FOR_S)
        self._target = target
        self._faults = faults
        self._timeouts: Counter[str] = Counter()
        names = {address: name for name, address in target.broker_addresses.items()}
        self._addresses = list(names)
        self._names = {} if isinstance(target, ExternalCluster) else names

    async def any_broker(self) -> str:
        """Return the responsive broker that faults affect least. Raises Rejected if there is none."""
        names = self._names
        usable = [
            address for address in self._addresses if address not in names or self._faults.is_responsive(names[address])
        ]
        if not usable:
            raise Rejected(ErrorCode.BROKER_NOT_AVAILABLE, "every broker is down or paused")
        return min(usable, key=self._rank)

    def to_broker(self, name: str) -> Route:
        """Route to one broker."""
        return lambda: self._address_of(self._target.node_ids[name])

    def _is_faulted(self) -> bool:
        return bool(self._faults.active)

    def _on_unresponsive(self, address: str) -> None:
        self._timeouts[address] += 1

    async def _send(
        self, address: str, api: ApiKey, request: Fields, *, version: int | None = None, max_version: int = NEWEST
    ) -> Message:
        """Treat a broker whose certificate a fault has expired like one that is unreachable."""
        was_expired = self._has_expired_certificate()  # the fault may begin or end during the handshake
        try:
            return await super()._send(address, api, request, version=version, max_version=max_version)
        except AuthenticationFailed as error:
            if not (was_expired or self._has_expired_certificate()):
                raise
            self._on_unresponsive(address)
            raise Rejected(ErrorCode.NETWORK_EXCEPTION, error.cause) from error

    def _has_expired_certificate(self) -> bool:
        return any(fault.verb == "expire-certificate" for fault in self._faults.active)

    async def _address_of(self, node_id: int) -> str:
        for address, name in self._names.items():
            if self._target.node_ids[name] == node_id:
                if not self._faults.is_responsive(name):
                    raise Rejected(ErrorCode.BROKER_NOT_AVAILABLE, f"{name} is down or paused")
                return address
        return await super()._address_of(node_id)

    def _rank(self, address: str) -> tuple[bool, int, int, int]:
        name, voters = self._names.get(address), self._target.spec.controllers
        links = [] if name is None else [self._faults.impairment(name, voter) for voter in voters]
        blocked = sum(is_blocked for is_blocked, _ in links)
        return 2 * blocked > len(voters), self._timeouts[address], blocked, sum(rules for _, rules in links)
