"""The producers and consumers of a generated run. Each writes what it does into the run's facts."""

import asyncio
import itertools
import time
from contextlib import asynccontextmanager, suppress

from tests.oracle.designs import ConsumerDesign, ProducerDesign
from tests.oracle.facts import Send, Work, key_of
from tests.oracle.libraries import CONSUMERS, ERRORS, GROUP, OUTPUT, PRODUCERS, AiokafkaConsumer

_SEND_INTERVAL_S = 0.1
_WORK_S = 0.03
_LANE_S = 0.2
_RESTART_S = 0.3
_CLOSE_S = 3.0
_TRANSACTION_RECORDS = 3
_ABORT_EVERY = 4
_SEEK_AFTER = 7


@asynccontextmanager
async def opened(client):
    try:
        async with asyncio.timeout(5):
            await client.start()
        yield client
    except GeneratorExit:  # its process was killed
        client = None
        raise
    finally:
        if client is not None:
            with suppress(*ERRORS):
                async with asyncio.timeout(_CLOSE_S):
                    await client.close()


class Shop:
    """Sends numbered orders until `limit`. It replaces a producer that fails, and survives restarts."""

    _sessions = itertools.count()

    def __init__(self, sim, facts, name, client_id, design):
        self.name, self.limit = name, float("inf")
        self._sim, self._facts, self._client_id, self._design = sim, facts, client_id, design
        self._count = self._transactions = self._session = 0
        self._failed, self._event_times = [], {}
        self._is_broken = False
        self.on_response = None

    async def run(self):
        design = self._design
        while self._count < self.limit:
            self._session, self._is_broken = next(self._sessions), False
            transactional_id = self.name if design.transactional else None
            client = PRODUCERS[design.library](self._sim.bootstrap, self._client_id, design, transactional_id)
            try:
                async with opened(client):
                    while self._count < self.limit and not self._is_broken:
                        await (self._transact if design.transactional else self._send_burst)(client)
            except ERRORS:
                await asyncio.sleep(_RESTART_S)

    async def _transact(self, client):
        self._transactions += 1
        async with asyncio.timeout(5):
            await client.begin()
            sends = [await self._send(client) for _ in range(_TRANSACTION_RECORDS)]
            await asyncio.sleep(_TRANSACTION_RECORDS * _SEND_INTERVAL_S)
            if self._transactions % _ABORT_EVERY == 0:
                await client.abort()
                return
            for send in sends:
                send.was_commit_called = True
            await client.commit()
        for send in sends:
            send.is_acknowledged = send.offset is not None

    async def _send_burst(self, client):
        """Send two records so close together that both can be in flight."""
        for pause_s in (0.007, 2 * _SEND_INTERVAL_S):
            await self._send(client)
            await asyncio.sleep(pause_s)

    async def _send(self, client):
        design = self._design
        if self._failed:
            partition, value = self._failed.pop(0)
        else:
            partition, value = self._count // 2 % await client.partition_count(), f"{self.name}-{self._count}".encode()
            self._count += 1
        key = key_of(partition, value) if design.keyed else None
        send = Send(len(self._facts.sends), self._session, design.acks, partition, value, design.transactional, key)
        send.time_s, send.is_idempotent = asyncio.get_running_loop().time(), design.idempotent
        self._facts.sends.append(send)
        event_ms = self._event_times.setdefault(value, int(time.time() * 1000)) if design.sets_event_time else None
        outcome = await client.send(partition, key, value, [("serial", b"%d" % send.serial)], timestamp_ms=event_ms)
        outcome.add_done_callback(lambda _: self._on_outcome(send, outcome))
        if design.waits:
            await asyncio.wait([outcome], timeout=5)
        return send

    def _on_outcome(self, send, outcome):
        design = self._design
        if outcome.cancelled() or outcome.exception():
            self._is_broken |= design.idempotent and design.library == "aiokafka"  # its sequence may have a gap
            if design.resends and not design.transactional:
                self._failed.append((send.partition, send.value))
        else:
            send.offset = -1 if outcome.result() is None else outcome.result().offset
            send.is_acknowledged = not design.transactional
            if self.on_response is not None:
                self.on_response()


class Billing:
    """One member of the group. While it is idle, `positions` has the positions of its partitions."""

    def __init__(self, sim, facts, name, client_id, design):
        self.name, self.positions = name, None
        self._sim, self._facts, self._client_id, self._design = sim, facts, client_id, design
        self._polled = self._transactions = 0
        self._jumps = {}
        self._queue = None
        self._queued = 0

    async def run(self):
        design, bootstrap = self._design, self._sim.bootstrap
        self.positions, self._queue, self._queued = None, asyncio.Queue(), 0
        worker = asyncio.create_task(self._work_off_queue())
        try:
            while True:
                if self._polled:
                    self._facts.happened.add("reassignment")
                with suppress(*ERRORS):
                    async with opened(
                        CONSUMERS[design.library](bootstrap, self._client_id, design, self.name)
                    ) as client:
                        if design.commit != "transaction":
                            await self._consume(client, None)
                        else:
                            settings = ProducerDesign(design.library)
                            producer = PRODUCERS[design.library](bootstrap, self._client_id, settings, self.name)
                            async with opened(producer):
                                await self._consume(client, producer)
                self.positions = None
                await asyncio.sleep(_RESTART_S)
        except asyncio.CancelledError:
            worker.cancel()
            raise

    async def _consume(self, client, producer):
        design = self._design
        while True:
            records = await client.poll()
            if not records:
                self.positions = None
                with suppress(*ERRORS):
                    async with asyncio.timeout(0.2):
                        self.positions = None if self._queued else await client.positions()
                continue
            self.positions = None
            polled = [(one.partition, one.offset, one.value) for one in records]
            self._facts.delivered.update(polled)
            self._facts.last_polled_s |= dict.fromkeys(polled, asyncio.get_running_loop().time())
            for partition in dict.fromkeys(one.partition for one in records):
                self._facts.polls_s[partition].append(asyncio.get_running_loop().time())
            self._jumps |= {id(one): self._facts.latest_jumps[self.name, one.partition] for one in records}
            await self._seek_once(client, records)
            if design.copies:
                await self._copy(client, producer, records)
                continue
            if design.commit == "before":
                await client.commit()
            if design.queues:
                self._queued += len(records)
                for record in records:
                    self._queue.put_nowait(record)
            elif design.parallel:
                await self._process_in_parallel(records)
            else:
                await self._process_in_order(records)
            if design.commit == "after":
                with suppress(*ERRORS):
                    await client.commit()
            elif design.commit == "transaction":
                async with asyncio.timeout(5):
                    await producer.begin()
                    await producer.send_offsets({one.partition: one.offset + 1 for one in records}, client)
                    await producer.commit()

    async def _copy(self, client, producer, records):
        self._transactions += 1
        async with asyncio.timeout(5):
            await producer.begin()
            for record in records:
                invoice = f"{self.name}/{self._transactions}/{record.partition}/{record.offset}".encode()
                await (await producer.send(0, None, invoice, [], topic=OUTPUT))
                await self._process(record, invoice)
            if self._transactions % _ABORT_EVERY:
                await producer.send_offsets({one.partition: one.offset + 1 for one in records}, client)
                await producer.commit()
                return
            await producer.abort()
        if self._design.copies == "rewinds":
            for partition, offset in {one.partition: one.offset for one in reversed(records)}.items():
                client.seek(partition, offset)

    async def _seek_once(self, client, records):
        before, self._polled = self._polled, self._polled + len(records)
        if self._design.seek and before < _SEEK_AFTER <= self._polled:
            last = records[-1]
            if self._design.seek in ("beginning", "end"):
                await asyncio.sleep(_RESTART_S)  # so that the log grows
                await client.seek_to(last.partition, self._design.seek)
            else:
                client.seek(
                    last.partition, last.offset + 2 if self._design.seek == "forward" else max(0, last.offset - 2)
                )
            self._facts.happened.add("seek")
            target = self._facts.latest_jumps[self.name, last.partition].offset
            self._facts.prefetched.update((last.partition, one) for one in range(last.offset + 1, target))

    async def _work_off_queue(self):
        while True:
            await self._process(await self._queue.get())
            self._queued -= 1

    async def _process_in_order(self, records, delay_s=0.0):
        if delay_s:
            await asyncio.sleep(delay_s)
        for record in records:
            await self._process(record)

    async def _process_in_parallel(self, records):
        """Later lanes finish first. The first takes so long that the next poll has several records again."""
        lanes = {}
        for number, record in enumerate(records):
            lanes.setdefault(record.key if self._design.parallel == "by-key" else number, []).append(record)
        await asyncio.gather(
            *(self._process_in_order(lane, _LANE_S / number) for number, lane in enumerate(lanes.values(), 1))
        )

    async def _process(self, record, invoice=None):
        await asyncio.sleep(_WORK_S * (2 if self._design.queues else 1))
        identity = record.partition, record.offset, record.value
        self._facts.processed[identity] += 1
        self._facts.work.append(Work(asyncio.get_running_loop().time(), identity, self._jumps[id(record)], invoice))
        if self._design.reports:
            self._sim.processed(record, group=GROUP)


async def read_without_group(sim, client_id):
    """A bystander, whose fetches must not count for the group."""
    while True:
        with suppress(*ERRORS):
            async with opened(AiokafkaConsumer(sim.bootstrap, client_id, ConsumerDesign(), None)) as client:
                while True:
                    await client.poll()
        await asyncio.sleep(_RESTART_S)
