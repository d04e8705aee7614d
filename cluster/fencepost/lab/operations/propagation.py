"""Waits until an operator step is in effect, so that the next line of a test can rely on it.

As in Kafka, a broker responds to an admin request before it has applied the change, and a follower starts on a new
partition only after its fetch in flight. Scenario steps do not wait for either, because they also run on Apache Kafka.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import suppress
from itertools import combinations

from fencepost.base.config.configs import SAFEGUARDS, Configs
from fencepost.lab.faults.injector import FaultInjector
from fencepost.lab.spec import ClusterSpec
from fencepost.rpc.inspect_pb2 import DescribeReply

DescribeNodes = Callable[[], Awaitable[Mapping[str, DescribeReply]]]
"""Returns the state of each node that responds, by name."""

_ADDS_PARTITIONS = ("create-topic", "add-partitions")
_CHANGES_ACCESS = ("revoke", "grant", "password", "quota")
_CHANGES_METADATA = (*_ADDS_PARTITIONS, *_CHANGES_ACCESS, "config", "delete-topic", "feature", "reassign")

_TIMEOUT_S = 5.0
_POLL_S = 0.015


async def wait_until_in_effect(verb: str, spec: ClusterSpec, faults: FaultInjector, describe: DescribeNodes) -> None:
    """Wait for the brokers that no fault holds back. A timeout is no error, because the change is committed."""
    if verb not in _CHANGES_METADATA or Configs.of(spec.properties).flag(SAFEGUARDS):
        return
    with suppress(TimeoutError):
        async with asyncio.timeout(_TIMEOUT_S):
            nodes = await describe()
            offset = max((node.metadata_offset for node in nodes.values()), default=0)
            while True:
                brokers = {name: nodes[name] for name in _least_impaired(spec, faults, nodes)}
                is_applied = all(broker.metadata_offset >= offset for broker in brokers.values())
                if is_applied and not (verb in _ADDS_PARTITIONS and _awaits_follower(faults, brokers)):
                    return
                await asyncio.sleep(_POLL_S)
                nodes = await describe()


def _least_impaired(spec: ClusterSpec, faults: FaultInjector, nodes: Mapping[str, DescribeReply]) -> Sequence[str]:
    """Return the serving brokers with the best links to the controllers. Operator steps go through one of them."""
    impairments = {
        name: sorted((faults.impairment(name, voter) for voter in spec.controllers), reverse=True)
        for name, node in nodes.items()
        if "broker" in node.roles and not node.fenced
    }
    return [name for name, impairment in impairments.items() if impairment == min(impairments.values())]


def _awaits_follower(faults: FaultInjector, brokers: Mapping[str, DescribeReply]) -> bool:
    """Whether a leader has had no fetch from a follower yet, although no fault is between its replicas."""
    names = {broker.node_id: name for name, broker in brokers.items()}

    def is_intact(node_id: int, other: int) -> bool:
        return node_id in names and other in names and faults.impairment(names[node_id], names[other]) == (False, 0)

    waiting = (replica for broker in brokers.values() for replica in broker.partitions if replica.awaits_follower)
    return any(all(is_intact(*link) for link in combinations(replica.replicas, 2)) for replica in waiting)
