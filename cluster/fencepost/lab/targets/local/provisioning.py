"""Creates the users and topics of a local cluster, and waits until its brokers are ready to serve them."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress

from fencepost.base.config.configs import SAFEGUARDS, Configs
from fencepost.lab.errors import LabError
from fencepost.lab.spec import ClusterSpec, TopicSpec
from fencepost.lab.targets.active_controller import ClusterStateError
from fencepost.lab.targets.local.node_status import (
    Observation,
    OfflinePartition,
    leaderless_partitions,
    offline_partitions,
    unready_brokers,
    unready_partitions,
)
from fencepost.lab.targets.local.processes import NodeProcesses
from fencepost.lab.targets.local.rpc import NodeCalls

CONTROLLER_S = 15.0  # longer than any election takes: without a controller by then there is no quorum
_DESCRIBE_S = 5.0  # so that a slow response on a busy machine is not mistaken for an unready node
_ELECTION_S = 5.0  # for a busy controller to commit an election, or for another to take over
_FIRST_FETCH_S = 3.0  # two fetches and a backoff. A fault may keep a follower away for longer
_POLL_S = 0.015


class Provisioner:
    """All methods raise LabError, also if a node crashes while they wait.

    `awake` returns the responsive nodes, and `left_out` the brokers whose exit is not an error.
    """

    def __init__(
        self,
        spec: ClusterSpec,
        calls: NodeCalls,
        processes: NodeProcesses,
        awake: Callable[[], Sequence[str]],
        left_out: Callable[[], Sequence[str]] = tuple,
    ) -> None:
        self._spec = spec
        self._calls = calls
        self._processes = processes
        self._awake = awake
        self._left_out = left_out

    async def wait_for_brokers(self) -> None:
        """Wait until every broker is unfenced."""
        await self._wait_until_empty(_starting_brokers)

    async def set_users(self, users: Mapping[str, str], *, keep_existing: bool) -> None:
        """Set the users' passwords."""
        await self._calls.set_users(self._spec.node_names, users, keep_existing, CONTROLLER_S)

    async def create_topics(self, topics: Sequence[TopicSpec]) -> None:
        """Create topics, and wait until every broker knows them and every ISR is full."""
        await self._calls.create_topics(self._spec.node_names, topics, CONTROLLER_S)
        await self._wait_for_full_isr(topics)

    async def create_initial_topics(self, retry_for_s: float) -> None:
        """Create the spec's missing topics."""
        existing = await self._partition_counts()
        missing = [topic for topic in self._spec.topics if topic.name not in existing]
        await self._create_with_retries(missing, retry_for_s)
        await self._wait_for_full_isr(missing)

    async def wait_for_leaders(self, timeout_s: float) -> list[OfflinePartition]:
        """Wait as long as the elections of stored partitions can take, and return the partitions that stay offline.

        Brokers report their logs in heartbeats, and the controller decides as soon as it has all reports. It waits two
        sessions for a replica that does not report (`server.controller.recovery`).
        """
        configs = Configs.of(self._spec.properties, self._spec.profile)
        report_s = configs.integer("broker.heartbeat.interval.ms") / 1000 + _ELECTION_S
        absence_s = 2 * configs.integer("broker.session.timeout.ms") / 1000
        with suppress(TimeoutError):
            async with asyncio.timeout(timeout_s):
                if await self._leaders_are_elected(report_s):
                    return []
                offline = await self._offline_partitions()
                if any(partition.absent and not partition.awaited for partition in offline):
                    await self._leaders_are_elected(absence_s)
        return await self._offline_partitions()

    async def _leaders_are_elected(self, quiet_s: float) -> bool:
        """Wait until every partition has a leader. Return False once ready brokers see no election for `quiet_s`."""
        loop = asyncio.get_running_loop()
        previous: list[str] = []
        changed_s = loop.time()
        while True:
            observation = await self._observe_brokers(brief=True)
            leaderless = leaderless_partitions(observation)
            if not leaderless:
                return True
            if leaderless != previous or unready_brokers(observation):
                previous, changed_s = leaderless, loop.time()
            if loop.time() - changed_s >= quiet_s:
                return False
            self._processes.raise_if_crashed(tolerated=self._left_out())
            await asyncio.sleep(_POLL_S)

    async def _offline_partitions(self) -> list[OfflinePartition]:
        return offline_partitions(await self._observe_brokers(brief=False))

    async def _observe_brokers(self, *, brief: bool) -> Observation:
        brokers = [broker.name for broker in self._spec.brokers if broker.name in self._awake()]
        replies = await self._calls.describe_all(brokers, _DESCRIBE_S, brief=brief)
        return Observation(self._spec, replies, left_out=self._left_out())

    async def _create_with_retries(self, topics: Sequence[TopicSpec], retry_for_s: float) -> None:
        """Request the missing topics until there are none. A busy machine fences brokers and deposes controllers."""
        deadline_s = asyncio.get_running_loop().time() + retry_for_s
        while topics:
            try:
                await self._calls.create_topics(self._spec.node_names, topics, CONTROLLER_S)
                return
            except ClusterStateError:
                if asyncio.get_running_loop().time() > deadline_s:
                    raise
            self._processes.raise_if_crashed(tolerated=self._left_out())
            await asyncio.sleep(_POLL_S)
            existing = await self._partition_counts()
            topics = [topic for topic in topics if topic.name not in existing]

    async def _partition_counts(self) -> Mapping[str, int]:
        """Wait for every node's response, so that the topics of an earlier start never count as new.

        This also keeps a run from beginning before a controller that starts slowly.
        """
        while True:
            replies = await self._calls.describe_all(self._awake(), _DESCRIBE_S)
            if all(name in replies for name in self._awake()):
                return Observation(self._spec, replies).topics()
            self._processes.raise_if_crashed(tolerated=self._left_out())
            await asyncio.sleep(_POLL_S)

    async def _wait_for_full_isr(self, topics: Sequence[TopicSpec]) -> None:
        names = [topic.name for topic in topics]
        await self._wait_until_empty(lambda observation: unready_partitions(observation, names))
        if names and not Configs.of(self._spec.properties).flag(SAFEGUARDS):
            await self._wait_for_followers(names)

    async def _wait_for_followers(self, topics: Sequence[str]) -> None:
        """Wait until new topics are being replicated, so that a fault on that traffic has something to hit.

        As in Kafka, a follower starts on a new topic only after its fetch in flight.
        """
        loop = asyncio.get_running_loop()
        deadline_s = loop.time() + _FIRST_FETCH_S
        while loop.time() < deadline_s:
            replies = await self._calls.describe_all(self._awake(), _DESCRIBE_S)
            replicas = (replica for reply in replies.values() for replica in reply.partitions)
            if not any(replica.awaits_follower and replica.topic in topics for replica in replicas):
                return
            await asyncio.sleep(_POLL_S)

    async def _wait_until_empty(self, unready: Callable[[Observation], list[str]]) -> None:
        while unready(await self._observe_brokers(brief=True)):
            self._processes.raise_if_crashed(tolerated=self._left_out())
            await asyncio.sleep(_POLL_S)


def _starting_brokers(observation: Observation) -> list[str]:
    """Return the brokers that are not ready yet. Raises LabError for one that is too old for the stored cluster."""
    for name, reply in observation.replies.items():
        if reply.rejection:
            raise LabError(
                f"{name} cannot join the stored cluster: its {reply.rejection}.",
                "Use a newer --kafka-version. For a new cluster, choose another --name, "
                "or remove the data with `fencepost down --purge --name NAME`.",
            )
    return unready_brokers(observation)
