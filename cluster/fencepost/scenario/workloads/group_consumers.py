"""The workload that is a member of a consumer group: it polls, processes and commits.

A record counts as consumed when it has been processed. At the end of its `lifetime`, or at a poison record, the member
exits as an application does on an exception: it abandons its batch, closes the client, and is restarted.

A member that exceeds `max.poll.interval.ms` leaves its group. aiokafka would still commit for it, as a non-member, and
an empty group accepts that. The Java client rejects such a commit, and so does this workload.
"""

from __future__ import annotations

import asyncio
import math
from contextlib import suppress
from typing import Any

from aiokafka import AIOKafkaConsumer, ConsumerRebalanceListener, TopicPartition
from aiokafka import errors as kafka_errors

from fencepost.base.units import US_PER_SECOND
from fencepost.scenario.language.client_schema import Client
from fencepost.scenario.workloads.consumers import Consumer
from fencepost.scenario.workloads.records import POISON

_RESTART_DELAY_S = 1.0


class GroupConsumer(Consumer):
    """One group member."""

    @classmethod
    def accepts(cls, client: Client) -> bool:
        """Accept consumers with a group."""
        return client.group is not None

    async def run(self) -> None:
        """Consume, and start a new client whenever the application exits."""
        while self.should_run:
            consumer = self.new_consumer(self.client)
            if await self.connect(consumer):
                await self._consume(consumer)
            with suppress(kafka_errors.KafkaError):  # closing repeats the error that ended the client
                await consumer.stop()

    async def _consume(self, consumer: AIOKafkaConsumer) -> None:
        loop, client = asyncio.get_running_loop(), self.client
        membership = _Membership(self)
        consumer.subscribe([client.topic], listener=membership)
        exit_s = math.inf if client.lifetime is None else loop.time() + client.lifetime / US_PER_SECOND
        poll_interval_s = int(client.config.get("max.poll.interval.ms", 300_000)) / 1000
        while self.should_run and loop.time() < exit_s:
            try:
                records = await self.poll(consumer)
            except kafka_errors.GroupAuthorizationFailedError:
                return  # fatal in aiokafka
            except kafka_errors.KafkaError:
                continue
            eviction_s = loop.time() + poll_interval_s
            if records and client.commit == "before":
                await self._commit(consumer, membership)
            if not await self._process(records, exit_s):
                return
            if client.commit == "after" and loop.time() >= eviction_s:
                self.problem = "a batch takes longer than max.poll.interval.ms"
                continue
            if records and client.commit == "after":
                await self._commit(consumer, membership)
            if membership.has_joined:
                await self.check_recovery(consumer)

    async def _process(self, records: list[Any], exit_s: float) -> bool:
        """Process a batch. Return False if the application exits in the middle of it."""
        work_s, clock = self.client.work / US_PER_SECOND, asyncio.get_running_loop().time
        await asyncio.sleep(0)
        for record in records:
            if self.client.on_poison == "crash" and (record.value or b"").startswith(POISON):
                self.problem = f"crashes on the poison record at {record.topic}-{record.partition}@{record.offset}"
                await asyncio.sleep(_RESTART_DELAY_S)
                return False
            if work_s:
                await asyncio.sleep(work_s)
            if clock() >= exit_s:
                return False
            self.report_processed(record)
        return True

    async def _commit(self, consumer: AIOKafkaConsumer, membership: _Membership) -> None:
        self._is_busy = False  # a commit that blocks forever is not progress
        if not self.client.is_enabled("enable.auto.commit"):
            with suppress(kafka_errors.KafkaError):  # the partition's next owner resumes at the previous commit
                if self.client.library == "librdkafka":
                    await consumer.commit()
                else:
                    await _commit_changes(consumer, membership.committed)


async def _commit_changes(consumer: AIOKafkaConsumer, committed: dict[TopicPartition, int]) -> None:
    """Commit only the positions that have moved, as librdkafka does, so that idle partitions cost no writes."""
    assignment = consumer._subscription.subscription.assignment  # `position()` would wait for unknown positions
    moved = {
        partition: state._position
        for partition, state in (assignment._tp_state.items() if assignment else ())
        if state._position is not None and state._position != committed.get(partition)
    }
    await consumer.commit(moved or None)
    committed.update(moved)


class _Membership(ConsumerRebalanceListener):  # type: ignore[misc]  # aiokafka is untyped
    def __init__(self, member: Consumer) -> None:
        self._member = member
        self.committed: dict[TopicPartition, int] = {}
        self.has_joined = False

    async def on_partitions_revoked(self, revoked: list[TopicPartition]) -> None:
        self.has_joined = False

    async def on_partitions_assigned(self, assigned: list[TopicPartition]) -> None:
        self.has_joined, self.committed = True, {}
        self._member.report_assignment(assigned)
