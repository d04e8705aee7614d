"""The members of a generated run's share group. Each writes what it does into the run's facts."""

import asyncio
from contextlib import suppress
from random import Random

from tests.oracle.libraries import ERRORS, SHARE_GROUP, share_consumer

from fencepost.base.errors import ErrorCode
from fencepost.client.consumer.share_session import AcknowledgeType

DELIVERY_LIMIT = 3
LOCK_S = 1.0
_WORK_S = 0.02
_RESTART_S = 0.3


class Worker:
    """One member. It does no work on a record that it releases or rejects."""

    def __init__(self, sim, facts, name, client_id, design):
        self.name, self.is_busy, self.is_assigned = name, False, False
        self._sim, self._facts, self._client_id, self._design = sim, facts.share, client_id, design.share
        self._rng = Random(f"{design.seed}/{name}")
        self._decided = {}
        self._polled_s = 0.0
        self._has_old_records = False

    async def run(self):
        mode = "implicit" if self._design.acknowledges == "implicit" else "explicit"
        while True:
            client = share_consumer(self._sim.bootstrap, self._client_id, mode, self._on_acknowledged)
            try:
                with suppress(*ERRORS):
                    await self._consume(client)
            except asyncio.CancelledError:
                await client.close(1000)
                raise
            await client.close(1000)
            await asyncio.sleep(_RESTART_S)

    async def _consume(self, client):
        acknowledges = self._design.acknowledges
        while True:
            self.is_busy = False
            records = await client.poll(200)
            self.is_assigned = bool(client.assignment())
            now_s = asyncio.get_running_loop().time()
            # The client fetches ahead, so records may have waited in its buffer while the member stalled.
            self._has_old_records = now_s - self._polled_s > LOCK_S / 2 or (self._has_old_records and bool(records))
            self.is_busy, self._polled_s = bool(records), now_s
            self._facts.delivered.update(map(_identity, records))
            self._facts.exhausted.difference_update(map(_identity, records))  # a data loss can undo the archiving
            if acknowledges == "before" and records:
                for record in records:
                    self._decide(client, record, AcknowledgeType.ACCEPT)
                await client.commit()
            for record in records:
                decision = await self._work(record)
                if acknowledges == "after":
                    self._decide(client, record, decision)
            if acknowledges == "implicit":  # the next poll accepts them
                self._facts.accepted.update(map(_identity, records))
            elif records:
                await client.commit()

    async def _work(self, record):
        design = self._design
        await asyncio.sleep(1.2 * LOCK_S if self._rng.random() < design.stalls else _WORK_S)
        chance = self._rng.random()
        if chance < design.releases + design.rejects:
            return AcknowledgeType.RELEASE if chance < design.releases else AcknowledgeType.REJECT
        self._facts.processed[_identity(record)] += 1
        if design.reports:
            if self._facts.processed[_identity(record)] == 2:
                self._facts.repeated_s[record.partition, record.offset] = asyncio.get_running_loop().time()
            self._sim.processed(record, group=SHARE_GROUP)
        return AcknowledgeType.ACCEPT

    def _decide(self, client, record, decision):
        client.acknowledge(record, decision)
        self._decided[record.partition, record.offset] = record, -LOCK_S if self._has_old_records else self._polled_s
        if decision is not AcknowledgeType.RELEASE:
            decisions = self._facts.accepted if decision is AcknowledgeType.ACCEPT else self._facts.rejected
            decisions[_identity(record)] += 1

    def _on_acknowledged(self, partition, acknowledgements, error):
        if error != ErrorCode.NONE:
            return
        for offset, decision in acknowledgements.items():
            record, polled_s = self._decided.pop((partition.partition, offset), (None, 0.0))
            # If the lock has expired and the record is archived, the broker ignores the decision without an error.
            if record is None or asyncio.get_running_loop().time() - polled_s > LOCK_S / 2:
                continue
            if decision is not AcknowledgeType.RELEASE:
                self._facts.confirmed.add(_identity(record))
            elif record.delivery_count >= DELIVERY_LIMIT:
                self._facts.exhausted.add(_identity(record))


def _identity(record):
    return record.partition, record.offset, record.value
