"""The workload that writes one transaction after another, each open for a fixed time (KIP-98).

A producer that is fenced by a successor exits, as an application should. One that fails otherwise is replaced.

aiokafka retries the records of a transaction forever. With `delivery.timeout.ms`, this workload enforces the timeout:
it aborts the transaction and writes nothing more.
"""

from __future__ import annotations

import asyncio
from typing import Any

from fencepost.base.errors import ErrorCode
from fencepost.base.trace.waits import METADATA, TRANSACTIONS, TransactionWritten
from fencepost.base.units import US_PER_SECOND
from fencepost.lab import Target
from fencepost.scenario.language.keys.client_configs import DELIVERY_TIMEOUT
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.workloads.base import Workload
from fencepost.scenario.workloads.libraries import RETRY_S, error_name
from fencepost.scenario.workloads.records import RecordSource
from fencepost.scenario.workloads.transaction_log import TransactionLog

_DEFAULT_TRANSACTION_TIMEOUT_MS = 60_000


class TransactionalProducer(Workload):
    """A producer with a transactional ID."""

    def __init__(self, target: Target, name: str, client: Client, seed: int) -> None:
        super().__init__(target, name, client, seed)
        self._records = RecordSource(name, client, seed)
        # Two clients may share a transactional ID, so the identity includes the client's name.
        self._log = TransactionLog(f"{client.transactional_id}/{name}", self.emit, self.limits_of)
        self._is_aiokafka = client.library == "aiokafka"
        timeout_ms = client.config.get(DELIVERY_TIMEOUT)
        self._delivery_timeout_s = int(timeout_ms) / 1000 if timeout_ms and self._is_aiokafka else None
        self._has_given_up = False
        self._next_record_s = 0.0  # in loop time
        self._written: set[int] = set()  # the partitions of the open transaction
        self._unserved: set[int] = set()  # those whose last transaction failed

    @classmethod
    def accepts(cls, client: Client) -> bool:
        """Accept producers with a transactional ID."""
        return client.transactional_id is not None

    @property
    def extra_recovery_s(self) -> float:
        """A transaction may be stuck until the coordinator aborts it. A timeout above the default is not awaited."""
        timeout_ms = int(self.client.config.get("transaction.timeout.ms", _DEFAULT_TRANSACTION_TIMEOUT_MS))
        return min(timeout_ms, _DEFAULT_TRANSACTION_TIMEOUT_MS) / 1000

    async def run(self) -> None:
        """Write until the workload stops or is fenced. A new producer aborts its predecessor's open transaction."""
        self._has_given_up = is_fenced = False
        while self.should_run and not is_fenced:
            producer = self.new_producer(self.client)
            try:
                await self._use(producer)
            except self.library.error as error:
                if not self.is_fenced(error):
                    raise
                # A commit that is retried after it took effect can be fenced too.
                self._log.resolve("unknown" if self._log.may_commit else "aborted", error)
                is_fenced, self.problem = True, ""
            await self.close_quietly(producer)

    def abandon_pending(self, reason: str) -> None:
        """Report the open transaction. The next process must end it, or it would block the final read."""
        if self._log.deliveries:
            self.problem = self.problem or "its last transaction is still open"
        self._log.resolve("unknown", reason)

    async def _use(self, producer: Any) -> None:
        connecting = self.connect(producer)
        has_work = self._records.remaining > 0 and not self._has_given_up
        is_usable = await (self.calls.watch(TRANSACTIONS, connecting) if has_work else connecting)
        await self.wait_for_first_tick()
        while is_usable and self.should_run:
            is_done = self._records.remaining <= 0 or (self.is_load_over and not (self.problem or self._unserved))
            if self._has_given_up or is_done:
                self.problem = ""
                await asyncio.sleep(RETRY_S)  # stay connected, like an application that waits for an operator
            else:
                is_usable = await self._transaction(producer)
                await self._wait_for_next_record()

    async def _wait_for_next_record(self) -> None:
        """Keep the rate between transactions, because the next one begins with a record."""
        if (left_s := self._next_record_s - asyncio.get_running_loop().time()) > 0:
            await self.idle(left_s)

    async def _transaction(self, producer: Any) -> bool:
        """Run one transaction. Return whether the producer can begin another."""
        every, self._written = self.client.abort_every, set()
        try:
            await self._log.begin(producer)
            await self._write(producer)
            self.emit(TransactionWritten())
            await self._wait_for_deliveries(producer)
            await self._log.end(producer, commit=not every or self._log.attempt % every != 0)
        except self.library.error as error:
            if self.is_fenced(error):
                raise
            self.problem = f"its transactions fail: {error_name(error)}"
            self._unserved |= self._written
            is_aborted = await self._abort(producer, error)
            await asyncio.sleep(RETRY_S)
            return is_aborted or self._has_given_up
        self.problem = ""
        self._unserved = set() if self.is_load_over else self._unserved - self._written
        return True

    async def _write(self, producer: Any) -> None:
        loop = asyncio.get_running_loop()
        assert self.client.transaction is not None, "required by the scenario schema"
        end_s = loop.time() + self.client.transaction / US_PER_SECOND
        while True:
            is_probe = self.is_duration_over  # the next call may block beyond the duration
            partitions = len(await self.calls.watch(METADATA, producer.partitions_for(self.client.topic)))
            if partitions <= (self.client.partition or 0):
                raise self.library.error_for(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
            for partition in self._next_partitions():
                if self._records.remaining > 0:
                    sticky = self.sticky_partition(producer) if partition is None else None
                    record = self._records.next(partitions, self._log.suffix, partition, sticky, is_probe=is_probe)
                    self._written.add(record.event.partition)
                    await self._log.send(producer, record)
            client, interval_s, left_s = self.client, 1.0 / self.client.rate, max(0.0, end_s - loop.time())
            self._next_record_s = loop.time() + interval_s
            await self.idle(min(interval_s, left_s))
            if self.client is not client:  # new settings end the wait early, and the old rate no longer applies
                self._next_record_s = loop.time()
            elif left_s <= interval_s:
                return
            if loop.time() >= end_s or self.is_run_ending or not self.should_run:
                return

    def _next_partitions(self) -> list[int | None]:
        """Return where to send now; None is any partition. Without load, only a success in each ends its outage."""
        if not self.is_load_over:
            return [None]
        untried: list[int | None] = [*sorted(self._unserved - self._written)]
        self._written |= self._unserved  # once each, even if no key belongs to one
        return untried or ([] if self._log.deliveries else [None])

    async def _wait_for_deliveries(self, producer: Any) -> None:
        _, late = await asyncio.wait(self._log.deliveries, timeout=self._delivery_timeout_s)
        if late:  # only aiokafka gets here
            from fencepost.scenario.workloads.libraries.aiokafka_internals import expire_deliveries  # noqa: PLC0415

            self._has_given_up = True
            raise expire_deliveries(producer)
        await asyncio.gather(*self._log.deliveries)

    async def _abort(self, producer: Any, reason: BaseException) -> bool:
        """Abort a failed transaction. Return whether that succeeded."""
        try:
            if not (self._is_aiokafka and _has_fatal_error(producer)):
                await self._log.end(producer, commit=False, reason=reason)
                return True
        except self.library.error as error:
            if self.is_fenced(error):
                raise
            reason = error
        self._log.resolve("unknown", reason)
        return False


def _has_fatal_error(producer: Any) -> bool:
    from fencepost.scenario.workloads.libraries.aiokafka_internals import has_fatal_error  # noqa: PLC0415

    return has_fatal_error(producer)
