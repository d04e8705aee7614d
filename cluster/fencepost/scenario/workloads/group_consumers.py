"""The workload that is a member of a consumer group: it polls, processes and commits.

A record counts as consumed when it has been processed. At the end of its `lifetime`, or at a poison record, the member
exits as an application does on an exception: it abandons its batch, closes the client, and is restarted.

A member that exceeds `max.poll.interval.ms` leaves its group. aiokafka would still commit for it, as a non-member, and
an empty group accepts that. Java's classic consumer rejects such a commit, so the workload skips it elsewhere.
"""

from __future__ import annotations

import asyncio
import math
from collections import deque
from collections.abc import Iterable, Sequence
from contextlib import suppress
from functools import partial
from typing import Any

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.base.own_clients import POISON
from fencepost.base.trace.waits import COMMIT, BatchRevoked, WorkloadFailed
from fencepost.base.units import US_PER_SECOND
from fencepost.client.consumer.config import ConsumerConfig
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.workloads.base import WIND_DOWN_S, Workload
from fencepost.scenario.workloads.consumers import ConsumerWorkload

RESTART_DELAY_S = 1.0


class GroupConsumer(ConsumerWorkload):
    """One group member."""

    @classmethod
    def accepts(cls, client: Client) -> bool:
        """Accept consumers with a group that write nothing."""
        return client.consume is not None and client.group is not None and client.to is None

    async def run(self) -> None:
        """Consume, and start a new client whenever the application exits."""
        while self.should_run:
            client, started_us = self.client, self.target.now_us()
            consumer = self.new_consumer(client)
            if await self.connect(consumer):
                self.trace_leave(await self._consume(consumer, client))
            with suppress(self.library.error):  # closing repeats the error that ended the client
                await consumer.stop()
            if _commit_mode(self.client) == _commit_mode(client):
                await self.back_off(started_us)

    async def _consume(self, consumer: Any, client: Client) -> str:
        """Poll until the application exits, and return its problem if it has failed.

        A Kafka consumer's commit mode is fixed, so changing it also exits.
        """
        loop = asyncio.get_running_loop()
        membership = _Membership(self)
        unprocessed: deque[Any] = deque()
        if client.on_revoke == "commit":
            on_revoke = partial(self._commit_on_revoke, consumer, unprocessed)
            consumer.subscribe(list(client.read_topics), listener=membership, on_revoke=on_revoke)
        else:
            consumer.subscribe(list(client.read_topics), listener=membership)
        await self.wait_for_time_zero(consumer)
        exit_s = math.inf if client.lifetime is None else loop.time() + client.lifetime / US_PER_SECOND
        poll_interval_s = _poll_interval_s(client)
        while self.should_run and loop.time() < exit_s:
            if self.client is not client and _commit_mode(self.client) != _commit_mode(client):
                break
            try:
                records = await self.poll(consumer)
            except self.library.error as error:
                if self._is_fatal(error):
                    return self.problem
                continue
            except asyncio.CancelledError:
                if (task := asyncio.current_task()) and task.cancelling():
                    raise
                # aiokafka raises this from every poll once it has cancelled its own LeaveGroup request.
                self.fail(f"cannot read {', '.join(client.read_topics)}: CancelledError")
                await asyncio.sleep(RESTART_DELAY_S)
                return self.problem
            eviction_s = loop.time() + poll_interval_s
            if records and client.commit == "before":
                await self._commit(consumer, client)
            unprocessed.extend(records)
            membership.batch = () if client.commit == "before" else records
            is_complete = await self._process(consumer, unprocessed, exit_s)
            membership.batch = ()
            if not is_complete:
                is_lifetime_over = loop.time() >= exit_s
                return "" if is_lifetime_over else self.problem
            if records and client.stores_after_work and client.commits_automatically:
                consumer.store_offset()
            if loop.time() >= eviction_s:
                self.emit(
                    WorkloadFailed(f"takes longer for a batch than max.poll.interval.ms={poll_interval_s * 1000:.0f}")
                )
            if client.commit != "before" and loop.time() >= eviction_s:
                self.problem = "a batch takes longer than max.poll.interval.ms"
                if client.library == "java" or client.has_member_epochs:  # librdkafka has not left such a group yet
                    await self._commit(consumer, client)
                continue
            if records and client.commit != "before":
                await self._commit(consumer, client)
            if membership.has_joined:
                await self.check_recovery(consumer)
        return ""

    def _is_fatal(self, error: Exception) -> bool:
        """Java's `poll` retries whatever can be retried, so any exception ends the application."""
        return self.client.library == "java" or self.library.code_of(error) is ErrorCode.GROUP_AUTHORIZATION_FAILED

    async def _process(self, consumer: Any, records: deque[Any], exit_s: float) -> bool:
        """Process and remove the records of a batch. Return False if the application exits in the middle of it."""
        clock = asyncio.get_running_loop().time
        await asyncio.sleep(0)
        while records:
            record = records[0]
            if self.client.on_poison == "crash" and (record.value or b"").startswith(POISON):
                self.fail(f"crashes on the poison record at {record.topic}-{record.partition}@{record.offset}")
                await asyncio.sleep(RESTART_DELAY_S)
                return False
            if self.client.work:
                await asyncio.sleep(self.client.work / US_PER_SECOND)
            if clock() >= exit_s:
                return False
            if not await self._finish_record(records.popleft()):
                return False
            if records and self.client.commit_each == "record" and self.client.commit != "before":
                await self._commit(consumer, self.client, records)
        return True

    async def _finish_record(self, record: Any) -> bool:
        """End the work on a record. Return False if the application exits."""
        self.report_processed(record)
        return True

    async def _commit(self, consumer: Any, client: Client, unprocessed: Sequence[Any] = ()) -> None:
        self._is_busy = False  # a commit that blocks forever is not progress
        if not client.commits_automatically:
            with suppress(self.library.error):  # the partition's next owner resumes at the previous commit
                await self.calls.watch(COMMIT, consumer.commit(unprocessed) if unprocessed else consumer.commit())

    async def _commit_on_revoke(self, consumer: Any, unprocessed: Sequence[Any]) -> None:
        """Commit what has been processed. Closing the consumer also revokes, and may follow an abandoned batch."""
        with suppress(self.library.error):  # the partition's next owner resumes at the previous commit
            await self.calls.watch(COMMIT, consumer.commit(unprocessed))


def longest_hold_up_s(member: Workload) -> float:
    """Return how long a killed or slow member can delay its group's recovery on a healthy cluster.

    A crash loop takes two sessions, because a process that was killed while joining is part of the next generation.
    An eviction takes three batches: the member finishes one, repeats it after rejoining, and then gets new records.
    """
    client, batch_s = member.client, _full_batch_s(member.client)
    session_s = int(client.merged_config.get("session.timeout.ms", ConsumerConfig.session_timeout_ms)) / 1000
    is_slow = batch_s > WIND_DOWN_S and not batch_exceeds_poll_interval(client)
    return (2 * session_s if member.was_killed else 0) + (3 * batch_s if is_slow else 0)


def batch_exceeds_poll_interval(client: Client) -> bool:
    """Return whether the work on a full batch makes a member leave its group."""
    return _full_batch_s(client) >= _poll_interval_s(client)


def _full_batch_s(client: Client) -> float:
    records = int(client.merged_config.get("max.poll.records", ConsumerConfig.max_poll_records))
    return client.work * (1 if client.library == "librdkafka" else records) / US_PER_SECOND


def _poll_interval_s(client: Client) -> float:
    return int(client.merged_config.get("max.poll.interval.ms", ConsumerConfig.max_poll_interval_ms)) / 1000


def _commit_mode(client: Client) -> str:
    return "auto" if client.commits_automatically else client.commit


class _Membership:
    """Observes the member's assignment, as each library's adapter reports it."""

    def __init__(self, member: ConsumerWorkload) -> None:
        self._member = member
        self.has_joined = False
        self.batch: Sequence[Any] = ()
        """The records that the member is working on, and will commit afterwards."""

    def on_revoked(self, revoked: Iterable[TopicPartition] = ()) -> None:
        """`revoked` has the partitions that the member gave up in a rebalance, and not those that it lost."""
        self.has_joined = False
        for partition in revoked:
            if offsets := [record.offset for record in self.batch if (record.topic, record.partition) == partition]:
                self._member.emit(BatchRevoked(*partition, offsets[0], offsets[-1]))

    def on_assigned(self, assignment: list[Any]) -> None:
        self.has_joined = True
        self._member.report_assignment(assignment)
