"""The base class of consuming workloads, and the consumer that assigns partitions to itself."""

from __future__ import annotations

import asyncio
from collections import defaultdict
from typing import Any

from fencepost.base.trace.events import ConsumerPlaced
from fencepost.lab import Target
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.language.planning.keyed_records import consumed
from fencepost.scenario.workloads.base import Workload
from fencepost.scenario.workloads.libraries import RETRY_S, error_name

POLL_MS = 500
OFFSET_TIMEOUT_S = 5.0


class ConsumerWorkload(Workload):
    """A consumer has recovered when, on each of its partitions, it has processed a new record or is at the end."""

    def __init__(self, target: Target, name: str, client: Client, seed: int) -> None:
        super().__init__(target, name, client, seed)
        self._seen: dict[tuple[str, int], dict[int, str]] = defaultdict(dict)  # record names by partition and offset
        self._reads_committed = client.isolation == "read_committed"
        self._advanced: set[tuple[str, int]] = set()  # partitions with new records since the faults were healed
        self._is_busy = False

    def stop_sending(self) -> None:
        """Keep polling until there is evidence that the consumer works."""
        super().stop_sending()
        self.problem = "it is stuck joining, fetching or committing"

    async def finish(self, timeout_s: float) -> None:
        """Wait for the exit, and release memory before the checks need it."""
        await super().finish(timeout_s)
        self._seen.clear()

    def on_finish_timeout(self) -> None:
        """Accept a slow consumer that is still working through new records."""
        if self._is_busy:
            self.problem = ""

    def report_assignment(self, partitions: list[Any]) -> None:
        """Trace the partitions that the consumer now owns."""
        names = tuple(f"{partition.topic}-{partition.partition}" for partition in sorted(partitions))
        self.emit(ConsumerPlaced(names, by_group=self.client.group is not None))

    def report_processed(self, record: Any) -> None:
        """Trace a record that the consumer has finished."""
        event = consumed(record, committed_only=self._reads_committed)
        self.emit(event)
        seen = self._seen[event.topic, event.partition]
        self._is_busy = self.is_run_ending and seen.get(event.offset) != event.value
        if self._is_busy:
            self._advanced.add((event.topic, event.partition))
        seen[event.offset] = event.value

    async def poll(self, consumer: Any) -> list[Any]:
        """Return the next records, ordered by partition. Raises the library's error, after a back-off."""
        self._is_busy = False
        try:
            polled = await consumer.getmany(timeout_ms=POLL_MS)
        except self.library.error as error:
            self.fail(f"cannot read {', '.join(self.client.read_topics)}: {error_name(error)}")
            await asyncio.sleep(RETRY_S)
            raise
        return [record for partition in sorted(polled) for record in polled[partition]]

    async def check_recovery(self, consumer: Any) -> None:
        """Update `problem` at the end of a run. Call it only when all polled records are processed."""
        if not self.is_run_ending:
            return
        waiting = sorted(
            partition
            for partition in consumer.assignment()
            if (partition.topic, partition.partition) not in self._advanced
        )
        try:
            async with asyncio.timeout(OFFSET_TIMEOUT_S):
                if self.client.group is not None and self.client.library == "aiokafka":
                    await _skip_to_committed(consumer, waiting)
                ends = await consumer.end_offsets(waiting) if waiting else {}
                behind = [partition for partition in waiting if await consumer.position(partition) < ends[partition]]
        except (self.library.error, TimeoutError) as error:
            self.problem = f"cannot find its position in {', '.join(self.client.read_topics)}: {error_name(error)}"
        else:
            self.problem = f"makes no progress on {behind[0].topic}-{behind[0].partition}" if behind else ""


async def _skip_to_committed(consumer: Any, partitions: list[Any]) -> None:
    """Move a member that its group has left behind to the group's position.

    aiokafka keeps fetching until it learns of its eviction. Proving its recovery with those old records would hide
    that the group skipped them, or count them as processed twice.
    """
    for partition in partitions:
        committed = await consumer.committed(partition)
        if committed is not None and committed > await consumer.position(partition):
            consumer.seek(partition, committed)


class StandaloneConsumer(ConsumerWorkload):
    """Reads a fixed set of partitions and commits nothing."""

    @classmethod
    def accepts(cls, client: Client) -> bool:
        """Accept consumers without a group."""
        return client.consume is not None and client.group is None and client.share_group is None

    async def run(self) -> None:
        """Read from the offset that `auto.offset.reset` selects."""
        consumer = self.new_consumer(self.client)
        if await self.connect(consumer):
            partitions = await partitions_to_read(self, consumer)
            consumer.assign(partitions)
            self.report_assignment(partitions)
            while self.should_run:
                try:
                    records = await self.poll(consumer)
                except self.library.error:
                    continue
                for record in records:
                    self.report_processed(record)
                await self.check_recovery(consumer)
        await consumer.stop()


async def partitions_to_read(workload: Workload, consumer: Any) -> list[Any]:
    """Return the partitions of the workload's topics. If a step creates a topic, wait for it."""
    client = workload.client
    if client.partition is not None and client.consume is not None:
        return [workload.library.partition(topic, client.partition) for topic in client.read_topics]
    counts = {topic: await _partition_count(workload, consumer, topic) for topic in client.read_topics}
    return [workload.library.partition(topic, number) for topic, count in counts.items() for number in range(count)]


async def _partition_count(workload: Workload, consumer: Any, topic: str) -> int:
    declared = () if workload.was_deleted(topic) else workload.target.spec.topics
    count = next((spec.partitions for spec in declared if spec.name == topic), 0)
    while not count and workload.should_run:
        await asyncio.sleep(RETRY_S)
        try:
            count = len(await consumer.partitions_for(topic))
        except workload.library.error as error:
            workload.problem = f"cannot find {topic}: {error_name(error)}"
    return count
