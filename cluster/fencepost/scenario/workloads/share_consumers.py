"""The workload that is a member of a share group: it polls, processes, and accepts, releases or rejects each record.

A record counts as consumed when the member has processed and accepted it. When the application exits, at the end of its
`lifetime` or at a poison record, closing the client releases the records that it has not acknowledged.
"""

from __future__ import annotations

import asyncio
import math
from contextlib import suppress
from random import Random

from fencepost.base.ids import TopicPartition
from fencepost.base.own_clients import POISON, PROBE
from fencepost.base.trace.events import ConsumerPlaced
from fencepost.base.trace.shares import ShareRecordProcessed
from fencepost.base.units import US_PER_SECOND
from fencepost.client.consumer.config import ConsumerConfig, ShareConsumerConfig
from fencepost.client.consumer.consumer import Consumer
from fencepost.client.consumer.records import ConsumerRecord
from fencepost.client.consumer.share_consumer import ShareConsumer
from fencepost.client.consumer.share_session import AcknowledgeType
from fencepost.client.errors import ClientError
from fencepost.lab import Target
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.language.planning.keyed_records import name_of
from fencepost.scenario.workloads.base import Workload
from fencepost.scenario.workloads.consumers import OFFSET_TIMEOUT_S, POLL_MS
from fencepost.scenario.workloads.group_consumers import RESTART_DELAY_S
from fencepost.scenario.workloads.libraries import RETRY_S, error_name
from fencepost.scenario.workloads.libraries.java_consumer import connection_of


class ShareGroupConsumer(Workload):
    """A member has recovered when each of its partitions has delivered a record to it, or has none left."""

    def __init__(self, target: Target, name: str, client: Client, seed: int) -> None:
        super().__init__(target, name, client, seed)
        self._rng = Random(f"{seed}/{name}/acknowledgements")
        self._assignment: list[TopicPartition] = []
        self._advanced: set[TopicPartition] = set()  # partitions with deliveries since the faults were healed
        self._is_busy = False

    @classmethod
    def accepts(cls, client: Client) -> bool:
        """Accept consumers with a share group."""
        return client.share_group is not None

    def stop_sending(self) -> None:
        """Keep polling until there is evidence that the member works."""
        super().stop_sending()
        self.problem = "it is stuck joining, fetching or acknowledging"

    def on_finish_timeout(self) -> None:
        """Accept a slow member that is still working through a batch."""
        if self._is_busy:
            self.problem = ""

    async def run(self) -> None:
        """Consume, and start a new client whenever the application exits."""
        while self.should_run:
            properties, started_us = self.client.consumer_properties, self.target.now_us()
            config, bootstrap, security = connection_of(ShareConsumerConfig, self.target, self.name, properties)
            consumer = ShareConsumer(config, list(self.client.read_topics), bootstrap, security)
            try:
                problem = await self._consume(consumer, is_explicit=config.share_acknowledgement_mode == "explicit")
            except ClientError as error:
                self.fail(f"cannot read {', '.join(self.client.read_topics)}: {error.name}")
                problem = self.problem
                await asyncio.sleep(RETRY_S)
            self._is_busy = False
            self.trace_leave(problem)
            await consumer.close()
            await self.back_off(started_us)

    async def _consume(self, consumer: ShareConsumer, *, is_explicit: bool) -> str:
        """Poll until the application exits, and return its problem if it has crashed."""
        clock, client = asyncio.get_running_loop().time, self.client
        exit_s = math.inf if client.lifetime is None else clock() + client.lifetime / US_PER_SECOND
        while self.should_run and clock() < exit_s:
            records = await consumer.poll(POLL_MS)
            self._report_assignment(consumer.assignment())
            for record in records:
                decision = await self._process(record)
                if decision is None:
                    return self.problem
                if clock() >= exit_s:
                    return ""
                self._report_processed(record, decision)
                if is_explicit:
                    consumer.acknowledge(record, decision)
            self._is_busy = False
            if records and "commit" in client.model_fields_set:
                await consumer.commit()  # the broker redelivers what it could not acknowledge
            if self.is_run_ending and consumer.is_stable:
                await self._check_recovery(consumer)
        await consumer.commit()
        return ""

    async def _process(self, record: ConsumerRecord) -> AcknowledgeType | None:
        """Return the decision about a record, or None if the application crashes."""
        client = self.client
        is_poison = (record.value or b"").startswith(POISON)
        if is_poison and client.on_poison == "crash":
            self.fail(f"crashes on the poison record at {record.topic}-{record.partition}@{record.offset}")
            await asyncio.sleep(RESTART_DELAY_S)
            return None
        if client.work:
            await asyncio.sleep(client.work / US_PER_SECOND)
        if is_poison:
            return AcknowledgeType.ACCEPT if client.on_poison == "skip" else AcknowledgeType[client.on_poison.upper()]
        draw = self._rng.random()
        if draw < client.release:
            return AcknowledgeType.RELEASE
        return AcknowledgeType.REJECT if draw < client.release + client.reject else AcknowledgeType.ACCEPT

    def _report_assignment(self, partitions: list[TopicPartition]) -> None:
        if partitions != self._assignment:
            self._assignment = partitions
            self.emit(ConsumerPlaced(tuple(map(str, partitions)), by_group=False))

    def _report_processed(self, record: ConsumerRecord, decision: AcknowledgeType) -> None:
        assert self.client.share_group is not None
        place = self.client.share_group, record.topic, record.partition, record.offset
        self.emit(ShareRecordProcessed(*place, name_of(record), record.delivery_count, decision.name.lower()))
        self._is_busy = self.is_run_ending
        if self.is_run_ending:
            self._advanced.add(TopicPartition(record.topic, record.partition))

    async def _check_recovery(self, consumer: ShareConsumer) -> None:
        if not consumer.assignment():
            # Members share partitions, so each gets one as soon as the group has initialized its state.
            topic = await self._existing_topic()
            self.problem = f"its group has assigned it no partition of {topic}" if topic else ""
            return
        waiting = [partition for partition in consumer.assignment() if partition not in self._advanced]
        try:
            async with asyncio.timeout(OFFSET_TIMEOUT_S):
                starts = await consumer.start_offsets(waiting) if waiting else {}
                # Apache Kafka stores its start offset one acknowledgement late, but its lag is current.
                lagging = {partition: start for partition, (start, lag) in starts.items() if lag != 0}
                unstored = [partition for partition, start in lagging.items() if start < 0]
                if unstored and await consumer.offset_reset() == "earliest":
                    lagging |= dict.fromkeys(unstored, 0)
                else:  # the leader has chosen a start offset that no API reveals, and may have passed every record
                    lagging = {partition: start for partition, start in lagging.items() if start >= 0}
                behind = [partition for partition in waiting if partition not in starts] or await self._with_records(
                    lagging
                )
        except (ClientError, TimeoutError) as error:
            self.problem = (
                f"cannot find its group's position in {', '.join(self.client.read_topics)}: {error_name(error)}"
            )
        else:
            self.problem = f"makes no progress on {behind[0]}" if behind else ""

    async def _existing_topic(self) -> str | None:
        """Return a topic of the subscription, unless all have been deleted."""
        properties = {"allow.auto.create.topics": "false"}
        probe = Consumer(*connection_of(ConsumerConfig, self.target, PROBE, properties))
        try:
            for topic in self.client.read_topics:
                with suppress(TimeoutError):  # the call waits for a missing topic
                    async with asyncio.timeout(OFFSET_TIMEOUT_S):
                        await probe.partitions_for(topic)
                        return topic
            return None
        finally:
            await probe.close(0)

    async def _with_records(self, starts: dict[TopicPartition, int]) -> list[TopicPartition]:
        """Return a partition with records from its start offset on. Transaction markers alone are not lag."""
        if not starts:
            return []
        properties = {"isolation.level": "read_committed", "auto.offset.reset": "earliest"}
        probe = Consumer(*connection_of(ConsumerConfig, self.target, PROBE, properties))
        try:
            ends = await probe.end_offsets(starts)
            unread = [partition for partition, start in starts.items() if start < ends[partition]]
            probe.assign(unread)
            for partition in unread:
                probe.seek(partition, starts[partition])
            for partition in unread:
                while await probe.position(partition) < ends[partition]:
                    if records := await probe.poll(POLL_MS):
                        return [TopicPartition(records[0].topic, records[0].partition)]
            return []
        finally:
            await probe.close(0)
