"""Writes the records for one topic in the phases of `base/input_shape.py`, at times that the seed chooses.

The first part of the traffic comes in random bursts. Those would rarely meet a commit timer, because work takes
milliseconds and the timer seconds. So if the application has one, the other part arrives just before it fires.

The pace depends only on the seed and on what the application does, so a list of a seed's faults repeats its run.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager
from random import Random

from fencepost.base.ids import TopicPartition
from fencepost.base.input_shape import shape_of
from fencepost.base.own_clients import FEED
from fencepost.base.units import US_PER_SECOND
from fencepost.client.errors import ClientError
from fencepost.client.producer.murmur2 import key_hash
from fencepost.client.producer.producer import Producer
from fencepost.lab.targets.producers import new_producer
from fencepost.scenario import Lab
from fencepost.scenario.explore.steps import log_uniform
from fencepost.testing.expectations import Inconclusive
from fencepost.testing.feeding.records import InputRecord
from fencepost.testing.work.tracker import TIMER_LEAD_US_MAX, WorkTracker

_PROPERTIES = {"linger.ms": "0", "request.timeout.ms": "5000", "delivery.timeout.ms": "600000"}
"""The producer is idempotent, so its retries store no record twice."""

_CHECK_S = 0.1
_FIRST_POLL_S = 30
"""A consumer that starts at the latest offset never gets the backlog, so the traffic begins anyway after this long."""

_FIRST_COMMIT_S = 65
_BURST_MAX = 4
_BURSTS_MAX = 20
"""With more records, the bursts grow instead of the run."""

_GAP_S = 0.01, 1.0
_TRANSACTIONS_MAX = 6
_TIMER_ROUNDS = 4
_LEAD_US = 3_000, TIMER_LEAD_US_MAX
"""How long before a timer's commit a record is sent. The time that the application needs for it is not known."""


class Feed:
    """Create it on the lab's machine. The tasks `backlog` and `traffic` send those phases."""

    def __init__(
        self, lab: Lab, work: WorkTracker, topic: str, records: Sequence[InputRecord], rng: Random, *, has_faults: bool
    ) -> None:
        self.topic = topic
        self.unsent = deque(records)
        self._lab, self._work, self._rng = lab, work, rng
        self._shape = shape_of(len(records))
        self._reserved = self._shape.recovery
        self._producer = new_producer(lab.target, FEED, _PROPERTIES)
        self._in_order = asyncio.Lock()
        self._end_offsets: dict[TopicPartition, int] = {}
        self._before_final_gaps: list[InputRecord] = []
        self.own_pace = asyncio.Event()
        """Cleared while a schedule decides when the traffic is sent."""
        self.own_pace.set()
        self.supplies: list[asyncio.Task[None]] = []
        self._has_started = not has_faults  # only the faults of `faults=` wait for a group's first commits
        self.backlog = asyncio.create_task(self._write(self._take(self._shape.backlog)))
        self.traffic = asyncio.create_task(self._send_traffic())

    @property
    def is_starting(self) -> bool:
        """Whether a restart could still make the application skip records, only because its group is new."""
        if self._has_started or not self._work.groups_at_latest:
            return False
        return not self._work.has_polled(self.topic) or bool(self._uncommitted())

    def _uncommitted(self) -> list[TopicPartition]:
        """Return the partitions that get input, and in which a group that starts at the latest offset has none."""
        partitions = [partition for partition in self._lab.partitions if partition.topic == self.topic]
        numbers = {partition.partition for partition in self._end_offsets}
        for record in self.unsent:
            may_go_anywhere = record.key is None and record.partition is None
            numbers.update(range(len(partitions)) if may_go_anywhere else [self._partition_of(record, len(partitions))])
        return [
            partition for partition in partitions if partition.partition in numbers and self._work.could_skip(partition)
        ]

    async def finish(self) -> None:
        """Send the records that follow the faults."""
        await asyncio.gather(*self.supplies)
        self._reserved = 0
        await self._send_bursts(len(self.unsent))
        if self._before_final_gaps:
            async with self._transactional_producer() as producer:
                await self._write_transaction(self._before_final_gaps, producer)
        self.close()

    def supply(self, share: float, at_least: int) -> bool:
        """Send a share of the remaining traffic now, and return whether that is any record."""
        if records := self._take(max(at_least, int(share * self._traffic_left))):
            self.supplies.append(asyncio.create_task(self._write(records)))
        return bool(records)

    async def spread_over(self, duration_s: float) -> bool:
        """Send the remaining traffic at even intervals, and return whether there was any."""
        count = self._traffic_left
        for _ in range(count):
            await asyncio.sleep(duration_s / count)
            await self._write(self._take(1))
        return count > 0

    async def leave_gaps(self) -> bool:
        """Send some traffic in transactions, whose markers take an offset each. Return whether there was any.

        A partition must not end with a marker, because a correct consumer would then keep a lag of one.
        """
        self._choose_partitions()
        transactions = 0
        async with self._transactional_producer() as producer:
            while transactions < _TRANSACTIONS_MAX and (records := self._take(1)):
                if any(later.partition == records[0].partition for later in self.unsent):
                    await self._write_transaction(records, producer)
                    transactions += 1
                else:
                    await self._write(records)
        return transactions > 0

    def end_with_gaps(self) -> None:
        """Keep each partition's last record for a final transaction. Only the end offsets then grow."""
        self._choose_partitions()
        last = {record.partition: index for index, record in enumerate(self.unsent)}
        self._before_final_gaps = [self.unsent[index] for index in last.values()]
        self.unsent = deque(record for index, record in enumerate(self.unsent) if index != last[record.partition])
        self._reserved = min(self._reserved, len(self.unsent))

    @asynccontextmanager
    async def _transactional_producer(self) -> AsyncIterator[Producer]:
        producer = new_producer(self._lab.target, FEED, _PROPERTIES | {"transactional.id": f"{FEED}-{self.topic}"})
        try:
            await producer.init_transactions()
            yield producer
        except ClientError as error:
            raise Inconclusive(f"sim.feed could not write a transaction to {self.topic}: {error}.") from None
        finally:
            producer.close_now()

    async def _write_transaction(self, records: Sequence[InputRecord], producer: Producer) -> None:
        producer.begin_transaction()
        await self._write(records, producer)
        await producer.commit_transaction()
        await asyncio.sleep(_CHECK_S)  # the marker is written after the response

    def _choose_partitions(self) -> None:
        count = sum(partition.topic == self.topic for partition in self._lab.partitions)
        self.unsent = deque(
            record.model_copy(update={"partition": self._partition_of(record, count)}) for record in self.unsent
        )

    def _partition_of(self, record: InputRecord, count: int) -> int:
        if record.partition is not None:
            return record.partition
        return self._rng.randrange(count) if record.key is None else key_hash(record.key) % count

    def close(self) -> None:
        """Send nothing more."""
        for task in (self.traffic, *self.supplies):
            task.cancel()
        self._producer.close_now()

    @property
    def _traffic_left(self) -> int:
        return len(self.unsent) - self._reserved

    async def _send_traffic(self) -> None:
        await self.backlog
        await self._wait_while(lambda: not self._work.has_polled(self.topic), _FIRST_POLL_S)
        await self._establish()
        await self.own_pace.wait()
        await self._send_bursts(round(self._traffic_left * self._rng.uniform(0.3, 0.7)))
        for _ in range(_TIMER_ROUNDS):
            if not self._traffic_left or not await self._work.await_commits(self._end_offsets):
                break
            if not self._work.has_commit_timer(self.topic):
                break
            await self._send_for_timer()
        await self._send_bursts(self._traffic_left)

    async def _establish(self) -> None:
        """Send single records until a new group has committed each partition. Half the traffic stays for the faults."""
        backlog_ends, has_skipped_backlog = dict(self._end_offsets), not self._work.has_polled(self.topic)
        for _ in range(self._traffic_left // 2):
            await self._wait_while(lambda: self.is_starting, limit_s=1)
            if not self.is_starting:
                break
            unfed = [key for key in self._uncommitted() if self._end_offsets.get(key) == backlog_ends.get(key)]
            await self._write(self._take_one_for([key.partition for key in unfed], may_overtake=has_skipped_backlog))
        await self._wait_while(lambda: self.is_starting, _FIRST_COMMIT_S)
        self._has_started = True

    def _take_one_for(self, partitions: Sequence[int], *, may_overtake: bool) -> list[InputRecord]:
        """Take the first record for one of some partitions, or else the next one. A partition keeps its order."""
        count = sum(partition.topic == self.topic for partition in self._lab.partitions)
        reach = self._traffic_left if may_overtake else min(1, self._traffic_left)
        for index in range(reach if partitions else 0):
            record = self.unsent[index]
            if record.key is None and record.partition is None:
                record = record.model_copy(update={"partition": partitions[0]})
            if self._partition_of(record, count) in partitions:
                del self.unsent[index]
                return [record]
        return self._take(1)

    async def _wait_while(self, is_pending: Callable[[], bool], limit_s: int) -> None:
        deadline_us = self._lab.now_us() + limit_s * US_PER_SECOND
        while is_pending() and self._lab.now_us() < deadline_us:  # noqa: ASYNC110
            await asyncio.sleep(_CHECK_S)

    async def _send_for_timer(self) -> None:
        """Send one record now, because a timer may commit only what has changed, and more just before it fires."""
        commit_us = self._work.next_timer_commit_us(self.topic)
        if commit_us is None or self._traffic_left > 1:
            await self._send(1)
        if commit_us is None:
            return
        leads_us = [int(log_uniform(self._rng, *_LEAD_US)) for _ in range(min(self._traffic_left, _BURST_MAX))]
        for lead_us in sorted(leads_us, reverse=True):
            await self._lab.pass_us(commit_us - lead_us - self._lab.target.now_us())
            await self._send(1)

    async def _send_bursts(self, count: int) -> None:
        largest = max(_BURST_MAX, 2 * count // _BURSTS_MAX)
        while count > 0:
            size = min(count, self._rng.randint(1, largest))
            await asyncio.sleep(log_uniform(self._rng, *_GAP_S))
            await self._send(size)
            count -= size

    async def _send(self, count: int) -> None:
        await self.own_pace.wait()
        await self._write(self._take(count))

    def _take(self, count: int) -> list[InputRecord]:
        return [self.unsent.popleft() for _ in range(min(count, self._traffic_left))]

    async def _write(self, records: Sequence[InputRecord], producer: Producer | None = None) -> None:
        producer = producer or self._producer
        try:
            async with self._in_order:
                outcomes = [await producer.send(self.topic, **dict(record)) for record in records]
            for stored in await asyncio.gather(*outcomes):
                self._end_offsets[TopicPartition(self.topic, stored.partition)] = stored.offset + 1
        except ClientError as error:
            raise Inconclusive(
                f"sim.feed could not write to {self.topic}: {error}. Heal the faults that block the topic, and send "
                "only records that it accepts."
            ) from None
