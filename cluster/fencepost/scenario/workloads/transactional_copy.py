"""The consume-transform-produce workload: it copies a topic and commits its offsets in the same transactions.

By default, every seventh transaction is aborted on purpose. After an error, a new producer with the same transactional
ID ends the open transaction, and the copy resumes at the committed offsets.

It does its `work` on each record before it sends the copy. The coordinator learns of a transaction with its first send,
so the work on the first record does not count against `transaction.timeout.ms`.

aiokafka 0.14 ignores the group-level error in an OffsetFetch response, so a coordinator that has moved or is loading
looks like one without offsets. The workload therefore remembers which partitions have commits, and rewinds by itself
after an abort.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import Any

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.base.own_clients import PROBE
from fencepost.base.trace.waits import TransactionWritten
from fencepost.base.units import US_PER_SECOND
from fencepost.client.consumer.config import ConsumerConfig
from fencepost.client.consumer.consumer import Consumer
from fencepost.client.errors import ClientError
from fencepost.lab import Target
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.language.keys.library_configs import value_in_effect
from fencepost.scenario.language.planning.keyed_records import consumed
from fencepost.scenario.workloads.base import Workload
from fencepost.scenario.workloads.consumers import partitions_to_read
from fencepost.scenario.workloads.libraries import error_name
from fencepost.scenario.workloads.libraries.java_consumer import connection_of
from fencepost.scenario.workloads.records import Outgoing, copy_of
from fencepost.scenario.workloads.transaction_log import TransactionLog

ABORTS_EVERY = 7
POLL_MS = 200
CALL_TIMEOUT_S = 20.0
"""The limit for aiokafka's calls, some of which it retries forever. The other libraries have their own timeouts."""

RETRY_S = 0.2
IDLE_POLLS = 10
"""How many empty polls at the end of a run suggest that everything is copied."""

MARKER_TIMEOUT_US = 20 * US_PER_SECOND
"""How long to wait for the input's last transactions to end. One that hangs is not the copier's stall."""

FINAL_ATTEMPTS_MAX = 3
"""At the end of a run, how many transactions in a row get time for their work although none of them commits."""

Polled = Mapping[Any, Sequence[Any]]
"""The records of one poll, by partition."""


class TransactionalCopy(Workload):
    """Copies all partitions, each to the one with the same number. Its name is its transactional ID and its group."""

    def __init__(self, target: Target, name: str, client: Client, seed: int) -> None:
        super().__init__(target, name, client, seed)
        self._committed: set[tuple[str, int]] = set()
        self._markers_due_us: int | None = None  # set once the writers of the input have exited
        self._attempts_since_commit = 0
        self._work_ends_us = 0
        config = {"isolation.level": client.isolation, **client.config}
        self._settings = client.model_copy(
            update={"transactional_id": name, "group": client.group or name, "acks": "all", "config": config}
        )
        self._log = TransactionLog(name, self.emit, partial(self.library.limits_of, target, self._settings.as_producer))
        self.problem = f"has not copied all of {client.topic}"

    @classmethod
    def accepts(cls, client: Client) -> bool:
        """Accept clients with `transact` and without a group."""
        return client.transact is not None and client.group is None

    async def run(self) -> None:
        """Copy until the run ends and nothing is left."""
        while self.should_run:
            started_us, problem = self.target.now_us(), ""
            producer, consumer = self.new_producer(self._settings), self.new_consumer(self._settings)
            try:
                async with self._call_timeout():
                    await producer.start()
                    await consumer.start()
                    await self._open_input(consumer)
                await self.wait_for_time_zero(consumer)
                await self._copy_all(producer, consumer)
            except (self.library.error, TimeoutError) as error:
                self.abandon_early_join()
                self._log.resolve("unknown", error)
                problem = f"cannot copy: {error_name(error)}"
                await asyncio.sleep(RETRY_S)
            await self.close_quietly(producer)
            self.trace_leave(problem)
            await self.close_quietly(consumer)
            await self.back_off(started_us)

    async def finish(self, timeout_s: float) -> None:
        """Copy the rest, now that the writers of the input have exited."""
        self._markers_due_us = self.target.now_us() + MARKER_TIMEOUT_US
        self._attempts_since_commit = 0
        remaining_work_us = max(0, self._work_ends_us - self.target.now_us())
        await super().finish(timeout_s + remaining_work_us / US_PER_SECOND)

    def abandon_pending(self, reason: str) -> None:
        """Report the open transaction."""
        self._log.resolve("unknown", reason)

    def _call_timeout(self, work_s: float = 0.0) -> asyncio.Timeout:
        return asyncio.timeout(CALL_TIMEOUT_S + work_s if self.client.library == "aiokafka" else None)

    async def _open_input(self, consumer: Any) -> None:
        consumer.assign(await partitions_to_read(self, consumer))
        committed = await consumer.seek_to_committed()
        lacks_offsets = any(committed.get(partition) is None for partition in self._committed)
        if lacks_offsets and self.client.library == "aiokafka":
            raise self.library.error_for(ErrorCode.COORDINATOR_NOT_AVAILABLE)

    async def _copy_all(self, producer: Any, consumer: Any) -> None:
        await self.wait_for_first_tick()
        idle_polls = 0
        while self.should_run:
            idle_polls = 0 if await self._copy_batch(producer, consumer) else idle_polls + 1
            if idle_polls >= IDLE_POLLS and await self._is_at_the_end(consumer):
                self.problem = ""
                return
            await self.idle(1.0 / self.client.rate)

    async def _copy_batch(self, producer: Any, consumer: Any) -> bool:
        """Copy the available records in one transaction. Return whether there were any."""
        limit = value_in_effect(self.client, "max.poll.records")
        polled = await consumer.getmany(timeout_ms=POLL_MS, max_records=None if limit is None else int(limit))
        if not any(polled.values()):
            return False
        work_s = sum(map(len, polled.values())) * self.client.work / US_PER_SECOND
        self._attempts_since_commit += 1
        async with self._call_timeout(work_s):
            has_committed = await self._transact(producer, consumer, polled)
        if has_committed:
            self._attempts_since_commit = 0
            self._committed.update(polled)
        else:
            for partition in polled:
                consumer.seek(partition, polled[partition][0].offset)
        return True

    async def _transact(self, producer: Any, consumer: Any, polled: Polled) -> bool:
        """Write the copies and the offsets, and end the transaction. Return whether it was committed."""
        await self._log.begin(producer)
        for copy in self._copies([record for partition in sorted(polled) for record in polled[partition]]):
            if self.client.work:
                await self._work()
            await self._log.send(producer, copy)
        self.emit(TransactionWritten())
        await asyncio.gather(*self._log.deliveries)
        ends = {partition: polled[partition][-1].offset + 1 for partition in polled}
        await producer.send_offsets_to_transaction(ends, self._committer(consumer))
        every = ABORTS_EVERY if self.client.abort_every is None else self.client.abort_every
        commit = not every or self._log.attempt % every != 0
        await self._log.end(producer, commit=commit)
        return commit

    async def _work(self) -> None:
        """Work on one record. That does not use up the time to finish the run, unless the copier keeps failing."""
        self._work_ends_us = self.target.now_us() + self.client.work
        if self._attempts_since_commit <= FINAL_ATTEMPTS_MAX:
            self.extend_recovery(self.client.work)
        await asyncio.sleep(self.client.work / US_PER_SECOND)

    def _committer(self, consumer: Any) -> object:
        """Return on whose behalf the offsets are committed: a group, or a member of one."""
        return self.name

    def _copies(self, records: Sequence[Any]) -> Iterator[Outgoing]:
        """Yield copies with the same keys and sizes. The name of a duplicate in the input includes its offset."""
        assert self.client.to is not None, "required by the scenario schema"
        seen: set[tuple[int, str]] = set()
        for record in records:
            original = consumed(record)
            identity = (original.partition, original.value)
            name = original.value + (f"@{original.offset}" if identity in seen else "") + self._log.suffix
            seen.add(identity)
            yield copy_of(record, self.client.to, original.partition, name)

    async def _is_at_the_end(self, consumer: Any) -> bool:
        """Return whether the input is final and all read. A disconnected consumer is idle too, so ask the leaders."""
        if self._markers_due_us is None:
            return False
        async with asyncio.timeout(CALL_TIMEOUT_S):
            partitions = sorted(consumer.assignment())
            ends = await consumer.end_offsets(partitions)
            if not all([await consumer.position(partition) >= ends[partition] for partition in partitions]):
                return False
            return self.target.now_us() >= self._markers_due_us or not await self._has_records_beyond(ends)

    async def _has_records_beyond(self, ends: Mapping[Any, int]) -> bool:
        """Compare with the high watermarks, because a commit is acknowledged before its markers make it visible."""
        offsets = {TopicPartition(partition.topic, partition.partition): end for partition, end in ends.items()}
        probe = Consumer(*connection_of(ConsumerConfig, self.target, PROBE, {}))
        try:
            return any(end > offsets[partition] for partition, end in (await probe.end_offsets(offsets)).items())
        except ClientError as error:
            self.problem = f"cannot get the end offsets of {self.client.topic}: {error}"
            return True
        finally:
            await probe.close(0)
