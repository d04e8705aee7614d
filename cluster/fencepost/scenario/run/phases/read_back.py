"""The last phase of every run: wait for recovery, write once more to each partition, and read everything back.

Only the scenario's own topics are written and read through a client, because an external cluster has others.
"""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import Callable, Collection, Coroutine, Mapping, Sequence
from typing import Any

from fencepost.analysis.cluster.state import ClusterState
from fencepost.analysis.outcomes.evidence import BlockedRecords
from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.base.own_clients import PROBE, READER, probe_value
from fencepost.base.trace.events import (
    REFUSED,
    BatchAppended,
    ControllerActivated,
    HighWatermarkAdvanced,
    LogTruncated,
    NodeFaulted,
    NodeReady,
    NodeStarted,
    PartitionMetadataApplied,
    PartitionRoleChanged,
    StepEnded,
    TopicDeleted,
)
from fencepost.base.trace.selection import select
from fencepost.base.trace.transactions import TransactionEnded, TransactionStateChanged
from fencepost.base.units import US_PER_SECOND
from fencepost.client.consumer.records import ConsumerRecord
from fencepost.client.errors import ClientError
from fencepost.client.producer.producer import Producer
from fencepost.lab import LabError, StoredReplica, Target
from fencepost.lab.operations.routing import wait_for_forwarded_requests
from fencepost.lab.targets.interface import Attached
from fencepost.lab.targets.open_transactions import is_blocked_by_ongoing_transaction
from fencepost.lab.targets.producers import new_producer
from fencepost.lab.targets.reader import read_partitions
from fencepost.scenario.language.planning.keyed_records import consumed
from fencepost.scenario.run.checks.observer import Observer
from fencepost.server.broker.coordinator import INTERNAL_TOPICS

RECOVERY_US_MAX = {"kafka": 180 * US_PER_SECOND, "steady": 120 * US_PER_SECOND, "fast": 60 * US_PER_SECOND}
"""The recovery timeout by profile. It covers several session timeouts, elections and replica lag times in a row."""

PROGRESS_US_MAX = 60 * US_PER_SECOND
READ_BACK_US_MAX = 180 * US_PER_SECOND

_TIMED_OUT = f"{REFUSED}{ErrorCode.REQUEST_TIMED_OUT.name}"

_RECOVERY_KINDS = (
    ControllerActivated.kind,
    NodeFaulted.kind,
    NodeReady.kind,
    NodeStarted.kind,
    PartitionMetadataApplied.kind,
    PartitionRoleChanged.kind,
    BatchAppended.kind,
    LogTruncated.kind,
    TopicDeleted.kind,
    HighWatermarkAdvanced.kind,
)


class ReadBack:
    """Waits for a healed cluster to recover, and reads its records back."""

    def __init__(self, target: Target, observer: Observer) -> None:
        self._target = target
        self._observer = observer
        self.stable_offsets: Mapping[TopicPartition, int] = {}
        """The partitions that were read back, each with its last stable offset."""
        self.blocked: dict[TopicPartition, BlockedRecords] = {}
        """The records behind the last stable offsets. They are read only if the brokers' trace may lack them."""
        self.interrupted_steps = 0
        """How many operator steps the end of the fault phase has interrupted."""
        self._removed: Collection[str] = ()
        self._awaited_steps = 0

    def exclude(self, removed: Collection[str]) -> None:
        """Stop waiting for the removed brokers, and let new clients bootstrap from the remaining ones."""
        self._removed = removed
        if removed:
            current = [
                address for name, address in self._target.broker_addresses.items() if self._target.is_running(name)
            ]
            self._target.bootstrap = ",".join(current) or self._target.bootstrap

    def stranded_replicas(self) -> str:
        """Describe the replicas that are still assigned to a removed broker, if any."""
        view = self._observer.view
        return "; ".join(
            f"{key} is under-replicated, because {name} was removed before its replica was reassigned"
            for key in self._checked()
            for name in view.replicas(key)
            if name in self._removed
        )

    def _existing(self) -> list[TopicPartition]:
        """Return the partitions that exist now, without internal ones. Steps may have added or deleted some."""
        view = self._observer.view
        planned = (topic for topic in self._target.spec.topics if topic.name not in view.incarnations.deleted)
        keys = [TopicPartition(topic.name, number) for topic in planned for number in range(topic.partitions)]
        keys += [key for key, partition in view.partitions.items() if partition.metadata]
        return [key for key in dict.fromkeys(keys) if key.topic not in INTERNAL_TOPICS]

    def _own(self) -> list[TopicPartition]:
        """Return the partitions of the topics that the scenario declares or its workloads wrote to."""
        topics = {topic.name for topic in self._target.spec.topics}
        view = self._observer.view
        topics.update(*(client.topics for client in (view.workloads | view.visitors).values()))
        return [key for key in self._existing() if key.topic in topics]

    def _checked(self) -> list[TopicPartition]:
        """Return the partitions that must recover: also those that a user's client created, if brokers are traced."""
        return self._existing() if self._target.sees_inside else self._own()

    async def wait_until_ready(self) -> None:
        """Wait until a new cluster is in the state that ends a recovery. Raises LabError on timeout.

        A topic is created before its leaders have taken over, and a check must not see that as an outage.
        """
        if problems := await self.recover():
            raise LabError(f"The cluster did not become ready: {problems}.", "See the run's trace.")

    async def recover(self) -> str:
        """Wait until the cluster has recovered. Return the remaining problems on timeout, or an empty string.

        A broker may still hold the request of an operator step that timed out or was interrupted. That must take effect
        before the read-back, and the cluster must then recover from it.
        """
        if problems := await self._recover():
            return problems
        timed_out = sum(traced.event.outcome == _TIMED_OUT for traced in select(self._observer.trace, StepEnded))
        unconfirmed = timed_out + self.interrupted_steps
        if unconfirmed == self._awaited_steps:
            return ""
        self._awaited_steps = unconfirmed
        await wait_for_forwarded_requests(self._target)
        await self._target.settle()
        return await self._recover()

    async def _recover(self) -> str:
        """Wait until nodes are ready and partitions are led, in sync and committed. On timeout, return the problems."""
        timeout_us = RECOVERY_US_MAX[self._target.spec.profile]
        view = self._observer.view
        topics = {key.topic for key in self._checked()}

        def partitions() -> list[TopicPartition]:
            return [key for key in self._existing() if key.topic in topics]

        def problems() -> list[str]:
            keys = partitions()
            return [*_node_problems(view, keys, self._removed), *filter(None, map(self._partition_problem, keys))]

        # What was unfinished at the last scan. Waiting for it first saves a scan of all partitions for each event.
        lagging: list[TopicPartition] = []
        unaware: list[tuple[str, TopicPartition]] = []

        def has_recovered() -> bool:
            while lagging and not (lagging[-1] in view.partitions and self._partition_problem(lagging[-1])):
                lagging.pop()
            while unaware and not view.is_behind(*unaware[-1]):
                unaware.pop()
            if lagging or unaware:
                return False
            lagging.extend(filter(self._partition_problem, partitions()))
            unaware.extend((name, key) for name in view.nodes for key in view.partitions if view.is_behind(name, key))
            return not (lagging or unaware or _node_problems(view, partitions(), self._removed))

        wait_us, is_whole = timeout_us, False
        while wait_us > 0 and not is_whole:
            is_whole = await self._observer.until_true(has_recovered, _RECOVERY_KINDS, wait_us)
            # The timeout counts from the end of the last stated start-up time or log recovery.
            delayed_until_us = max((node.delayed_until_us for node in view.nodes.values()), default=0)
            wait_us = delayed_until_us + timeout_us - self._target.now_us() if delayed_until_us else 0
        return "" if is_whole else "; ".join(problems())

    async def wait_for_internal_topics(self) -> None:
        """Give the coordinators' partitions time to recover too. They do not decide `recovered`, but `isr-full`."""
        view = self._observer.view
        keys = [
            key for key, partition in view.partitions.items() if partition.metadata and key.topic in INTERNAL_TOPICS
        ]
        timeout_us = RECOVERY_US_MAX[self._target.spec.profile]
        await self._observer.until_true(
            lambda: not any(map(self._partition_problem, keys)), _RECOVERY_KINDS, timeout_us
        )

    def _partition_problem(self, partition: TopicPartition) -> str:
        view = self._observer.view
        leader = view.acting_leader(partition)
        if leader is None:
            return f"{partition} has no leader"
        isr, replicas = view.isr(partition), view.replicas(partition)
        if set(isr) != set(replicas).difference(self._removed):
            return f"{partition} has ISR {','.join(isr)} of {','.join(replicas)}"
        if leader.high_watermark < leader.log_end_offset:
            return f"{partition} has committed {leader.high_watermark} of {leader.log_end_offset}"
        return ""

    def _is_led(self, partition: TopicPartition) -> bool:
        return self._observer.view.acting_leader(partition) is not None

    def _is_readable_to_end(self, partition: TopicPartition) -> bool:
        leader = self._observer.view.acting_leader(partition)
        return leader is not None and leader.high_watermark >= leader.log_end_offset

    async def progress(self) -> str:
        """Write one more record to each partition with acks=all. Return the errors, or an empty string."""
        failures: list[str] = []

        async def probe() -> None:
            producer = new_producer(self._target, PROBE, {"batch.size": "0"})
            try:
                failures.extend(
                    filter(None, await asyncio.gather(*(_probe(producer, partition) for partition in self._own())))
                )
            finally:
                producer.close_now()

        if not await self._run_client(PROBE, probe, PROGRESS_US_MAX):
            failures.append("no record was acknowledged in time")
        return "; ".join(failures)

    async def wait_for_markers(self) -> None:
        """Wait for the transactions that a coordinator is ending, because they hide records from the read-back.

        After an outage, the coordinator may still be waiting to retry. If this times out, the checks report the records
        that stay hidden.
        """
        view = self._observer.view

        def have_ended() -> bool:
            decided = {
                transaction.producer_id
                for transaction in view.transactions.values()
                if transaction.state in ("PrepareCommit", "PrepareAbort")
            }
            return not decided or not any(
                transaction.producer_id in decided
                for key in self._own()
                if key in view.partitions
                for transaction in view.partitions[key].transactions.unstable
            )

        kinds = (TransactionStateChanged.kind, TransactionEnded.kind, HighWatermarkAdvanced.kind)
        await self._observer.until_true(have_ended, kinds, RECOVERY_US_MAX[self._target.spec.profile])

    async def read_everything(self, *, has_recovered: bool) -> bool:
        """Read every partition that has a leader with a new consumer. Return whether that covered all records."""
        is_readable = has_recovered or all(map(self._is_readable_to_end, self._checked()))
        partitions = [partition for partition in self._own() if self._is_led(partition)]
        if not partitions:
            return is_readable

        def report(records: list[ConsumerRecord]) -> None:
            with self._observer.batching():
                for record in records:
                    self._target.emit(READER, consumed(record, final=True))

        async def read() -> None:
            stable_offsets = await read_partitions(self._target, READER, partitions, report)
            if not self._target.sees_inside or isinstance(self._target, Attached):
                await self._read_blocked(stable_offsets)
            self.stable_offsets = stable_offsets

        return await self._run_client(READER, read, READ_BACK_US_MAX) and bool(self.stable_offsets) and is_readable

    async def _read_blocked(self, stable_offsets: Mapping[TopicPartition, int]) -> None:
        """Read what an open transaction hides from read_committed consumers. Those records are not lost."""
        records: list[ConsumerRecord] = []
        partitions = list(stable_offsets)
        await read_partitions(self._target, READER, partitions, records.extend, uncommitted_from=stable_offsets)
        values: defaultdict[TopicPartition, set[str]] = defaultdict(set)
        for record in records:
            values[TopicPartition(record.topic, record.partition)].add(consumed(record).value)
        for partition, blocked in values.items():
            is_ongoing = await is_blocked_by_ongoing_transaction(self._target, partition)
            self.blocked[partition] = BlockedRecords(blocked, is_ongoing)

    async def replicas(self) -> Mapping[TopicPartition, Mapping[str, StoredReplica]]:
        """Read the in-sync replicas of every partition that has a leader from their nodes' disks."""
        by_partition: dict[TopicPartition, dict[str, StoredReplica]] = {}
        if isinstance(self._target, Attached):
            return by_partition
        for partition in filter(self._is_led, self._checked()):
            by_partition[partition] = {}
            for name in self._observer.view.isr(partition):
                replica = await self._target.read_replica(name, partition)
                # Replicas are usually identical to the byte, and one copy in memory is enough.
                by_partition[partition][name] = next(
                    (stored for stored in by_partition[partition].values() if stored == replica), replica
                )
        return by_partition

    def high_watermarks(self) -> Mapping[TopicPartition, int]:
        """Each partition's high watermark, as its leader last reported it."""
        view = self._observer.view
        return {partition: _watermark(view, partition) for partition in self._checked()}

    async def _run_client(self, name: str, main: Callable[[], Coroutine[Any, Any, None]], timeout_us: int) -> bool:
        handle = self._target.spawn_client(name, main)
        try:
            async with asyncio.timeout(timeout_us / US_PER_SECOND):
                await handle.wait()
        except TimeoutError:
            handle.kill()
            return False
        return True


async def _probe(producer: Producer, partition: TopicPartition) -> str:
    """Write a record and return the error, or an empty string. It has a key, because compacted topics require one."""
    value = probe_value(str(partition)).encode()
    try:
        await (await producer.send(partition.topic, value, PROBE.encode(), partition=partition.partition))
    except ClientError as error:
        return f"{partition} rejects writes: {error.root_cause.name}"
    return ""


def _node_problems(view: ClusterState, partitions: Sequence[TopicPartition], removed: Collection[str]) -> list[str]:
    problems = [f"{name} does not know the newest metadata" for name in view.behind()]
    if view.active_controller() is None:
        problems.append("there is no active controller")
    # Until its old session expires, a restarted broker is still in the ISR although it has not registered yet.
    serving = dict.fromkeys(name for partition in partitions for name in view.replicas(partition))
    problems += [f"{name} is not ready" for name in serving if name not in removed and not view.nodes[name].ready]
    return problems


def _watermark(view: ClusterState, partition: TopicPartition) -> int:
    leader = view.leader(partition)
    replica = None if leader is None else view.replica(leader, partition)
    return 0 if replica is None else replica.high_watermark
