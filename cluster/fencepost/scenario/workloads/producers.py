"""The workload that produces records at a fixed rate or as fast as it can, without transactions."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from typing import Any

from fencepost.base.errors import ErrorCode
from fencepost.base.trace.events import RecordSent
from fencepost.base.trace.waits import METADATA
from fencepost.lab import Target
from fencepost.lab.targets.producers import REJECTIONS
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.workloads.base import Workload
from fencepost.scenario.workloads.libraries import RETRY_S, error_name
from fencepost.scenario.workloads.records import Outgoing, RecordSource
from fencepost.scenario.workloads.send_log import SendLog

_TICK_S = 0.002
"""At high rates, the records of one tick are sent together: a timer for each would cost more than the record."""

_BURST_RECORDS = 100
"""With `rate: max`, the producer's sender gets a turn after this many records."""

UNPACED_RECORDS_MAX = 200_000
"""A run keeps every record in memory, and `rate: max` does not tell in advance how many there will be."""

_REPLACE_TIMEOUT_S = 1.0
"""How long a producer with outdated `acks` may take to deliver its last records."""


class ProducerWorkload(Workload):
    """Sends until the run ends, and after that to each partition whose last record was not delivered."""

    def __init__(self, target: Target, name: str, client: Client, seed: int) -> None:
        super().__init__(target, name, client, seed)
        self._records = RecordSource(name, client, seed)
        self._log = SendLog(self, self._on_outcome)
        self._errors: dict[int, BaseException] = {}  # by partition, until a later record is delivered
        self._unserved: set[int] = set()  # the same, and also after a rejection
        self._untried: set[int] = set()
        self._last_sent_us: dict[int, int] = {}  # by partition
        self._unpaced_count = 0
        self.uses_current_acks = asyncio.Event()
        """Clear from a change of `acks` until the new producer's first send."""
        self.uses_current_acks.set()

    @classmethod
    def accepts(cls, client: Client) -> bool:
        """Accept producers without a transactional ID."""
        return client.produce is not None and not client.is_transactional

    def reconfigure(self, client: Client) -> None:
        """Use new settings. A Kafka producer's `acks` is fixed, so changing it replaces the producer."""
        if client.acks != self.client.acks:
            self.uses_current_acks.clear()
        super().reconfigure(client)
        self._records.reconfigure(client)

    def try_fault(self, fault_us: int) -> float:
        """Send one more record to each partition that has had none since a fault, when the next record is due."""
        self._untried = {partition for partition, sent_us in self._last_sent_us.items() if sent_us <= fault_us}
        return 1 / self.client.rate if self._untried and self._may_send() else 0.0

    async def run(self) -> None:
        """Produce, and wait for the outcome of every record."""
        acks, producer = self.client.acks, self.new_producer(self.client)
        while await self._connect(producer):
            if self.is_run_ending and self.client.library == "java":
                await self._check_metadata(producer)
            await self._produce(producer, acks)
            if self.client.acks != acks:
                with suppress(TimeoutError):  # the records that are left have an unknown outcome
                    await asyncio.wait_for(producer.stop(), _REPLACE_TIMEOUT_S)
                acks, producer = self.client.acks, self.new_producer(self.client)
                continue
            await self._log.flush(producer)
            while self.should_run and self.problem:
                is_cluster_healthy = self._recovery_deadline_us is not None
                if not is_cluster_healthy:  # a probe could expire
                    await asyncio.sleep(RETRY_S)
                elif not await self._probe(producer):
                    break
            break
        await producer.stop()

    async def finish(self, timeout_s: float) -> None:
        """Wait for the client to exit. Raises ScenarioError if it had to stop early, which falsifies the result."""
        if self._unpaced_count >= UNPACED_RECORDS_MAX:
            cause = f"rate: max reached the limit of {UNPACED_RECORDS_MAX:,} records"
            remedy = "state a higher latency or a lower capacity, or shorten the duration"
            raise ScenarioError([f"clients/{self.name}: {cause}: {remedy}"])
        await super().finish(timeout_s)

    async def _connect(self, producer: Any) -> bool:
        """Start a producer. If that blocks beyond the duration, the record that was due then is still sent."""
        connecting, is_due = self.connect(producer), self._may_send() and not self.is_duration_over
        is_connected = await (self.calls.watch(METADATA, connecting) if self._may_send() else connecting)
        if is_connected and is_due and self.is_duration_over and self.calls.has_blocked and self._may_send():
            await self._send_next(producer, is_overdue=True)
        return is_connected

    async def _check_metadata(self, producer: Any) -> None:
        """Java's producer starts even if no broker responds. The first record would show that, but none is due."""
        try:
            await producer.partitions_for(self.client.topic)
        except self.library.error as error:
            if self.library.code_of(error) not in REJECTIONS:
                self.problem = f"cannot find {self.client.topic}: {error_name(error)}"

    async def _produce(self, producer: Any, acks: int | str) -> None:
        loop = asyncio.get_running_loop()
        if not self.is_load_over:
            await self.wait_for_first_tick()
        due_s = loop.time()
        while self._may_send() and self.client.acks == acks:
            if self.is_load_over:
                await self._try_unserved(producer)
                continue
            client = self.client
            is_unpaced = client.has_max_rate
            per_tick = _BURST_RECORDS if is_unpaced else max(1, int(client.rate * _TICK_S))
            for index in range(per_tick):
                if index and (self.client is not client or self.is_load_over or not self._may_send()):
                    break
                is_queued = await self._send_next(producer)
                self._unpaced_count += is_unpaced
                if is_unpaced and not is_queued:  # a send that fails at once would be repeated without any time passing
                    await asyncio.sleep(RETRY_S)
            if self.client.acks == acks:
                self.uses_current_acks.set()
            # The rate is a ceiling: a producer that was blocked does not catch up in a burst.
            now_s = loop.time()
            due_s = now_s if is_unpaced else max(due_s + per_tick / self.client.rate, now_s)
            await self.idle(due_s - now_s)
            if self.client is not client:
                due_s = loop.time()

    async def _try_unserved(self, producer: Any) -> None:
        """Send one record to each partition that is untried or whose last one failed. Only a success ends an outage."""
        busy = {sent.partition for sent in self._log.pending.values()}
        partitions = sorted((self._unserved - busy) | self._untried)
        self._untried.clear()
        for partition in partitions:
            if self._may_send():
                self._unserved.discard(partition)
                await self._send_next(producer, partition)
        await self.idle(max(RETRY_S, len(partitions) / self.client.rate))

    def _may_send(self) -> bool:
        has_records = self._records.remaining > 0 and self._unpaced_count < UNPACED_RECORDS_MAX
        return has_records and not (self.is_run_ending or self._is_stop_requested)

    async def _probe(self, producer: Any) -> bool:
        """Send to the partitions that failed. Return False if another attempt is pointless."""
        for partition in list(self._errors) or [0]:
            await self._send_next(producer, partition)
        await producer.flush()
        await asyncio.sleep(RETRY_S)
        # aiokafka never resets its sequence numbers, so every later record would be rejected too.
        codes = set(map(self.library.code_of, self._errors.values()))
        is_permanent = self.client.library == "aiokafka" and codes == {ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER}
        return not is_permanent

    async def _send_next(self, producer: Any, partition: int | None = None, *, is_overdue: bool = False) -> bool:
        """Send a record, and return whether the producer has queued it."""
        is_probe = self.is_duration_over and not is_overdue  # the send may block beyond the duration

        def next_record(has_metadata: bool) -> Outgoing:
            sticky = self.sticky_partition(producer) if has_metadata and partition is None else None
            return self._next_record(partition, sticky, is_probe=is_probe)

        sent, error = await self._log.send(producer, next_record)
        is_too_large = error is not None and self.library.code_of(error) == ErrorCode.MESSAGE_TOO_LARGE
        if is_too_large and self.client.size:  # a probe has the same size, so it would not leave the client either
            self._unserved.discard(sent.partition)
        return error is None

    def _next_record(self, partition: int | None, sticky: int | None, *, is_probe: bool) -> Outgoing:
        record = self._records.next(self._log.partitions, prefer=partition, sticky=sticky, is_probe=is_probe)
        if partition not in (None, record.event.partition):
            # The partition count changed, so this partition gets no more records.
            self._errors.pop(partition or 0, None)
        self._last_sent_us[record.event.partition] = self.target.now_us()
        return record

    def _on_outcome(self, sent: RecordSent, error: BaseException | None) -> None:
        if error is None:
            self._unserved.discard(sent.partition)
        else:
            self._unserved.add(sent.partition)
        if error is None or self.library.code_of(error) in REJECTIONS:  # a rejection shows that the client works
            self._errors.pop(sent.partition, None)
        else:
            self._errors[sent.partition] = error
        self.problem = ""
        if self._errors:
            partition, cause = next(iter(self._errors.items()))
            self.problem = f"cannot write to {sent.topic}-{partition}: {error_name(cause)}"

    def abandon_pending(self, reason: str) -> None:
        """Report the records that were still in flight."""
        self._log.abandon(reason)
