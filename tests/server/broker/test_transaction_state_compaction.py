"""A coordinator recovers its full state from a compacted `__transaction_state`."""

from __future__ import annotations

import asyncio

from lone_broker import LoneBroker, on_broker
from msgspec.structs import replace
from test_transaction_apis import PROPERTIES, TransactionalClient

from fencepost.base.ids import NO_EPOCH
from fencepost.server.broker.coordinator import TRANSACTION_STATE, HostedShard
from fencepost.server.broker.transactions.coordinator import settings_of
from fencepost.server.storage import compact, dirty_range
from fencepost.server.transactions import TransactionShard

ROUNDS = 40
COMPACTING = {
    **PROPERTIES,
    "transaction.state.log.num.partitions": "1",
    "transaction.state.log.segment.bytes": "2048",
    "log.cleaner.delete.retention.ms": "0",
}


def test_coordinator_recovers_transactions_from_compacted_log() -> None:
    async def run(broker: LoneBroker) -> None:
        producer = TransactionalClient(broker)
        await producer.prepare()
        for number in range(ROUNDS):
            assert await producer.send(b"%d" % number, version=12) == "NONE"
            assert await producer.end(number % 2 == 0, version=5) == "NONE"
            await producer.wait_until_complete()
        assert await producer.send(b"open", version=12) == "NONE"
        before = await producer.listed()
        partition = broker.partition(TRANSACTION_STATE.name)
        log = partition.log
        size_bytes = log.size_bytes
        for path in log.begin_flush().paths:
            await broker.disk.sync(path)
        log.finish_flush(log.begin_flush(), 0)
        for path in compact(log, dirty_range(log, partition.last_stable_offset, 0), 0):
            if path is not None:
                await broker.disk.sync(path)
            await asyncio.sleep(0)
        assert log.size_bytes < size_bytes / 2, "compaction shrinks the log"
        shard = TransactionShard(settings_of(broker.configs), broker.runtime.tracer)
        await HostedShard(broker.context, partition, shard).load()
        known = broker.context.transactions.look_up("t", lambda shard: shard.get("t"))
        assert known is not None
        assert shard.get("t") == replace(known, last_epoch=NO_EPOCH), "as in Kafka, the last epoch is not stored"
        assert [row.transaction_state for row in before] == ["Ongoing"]

    on_broker(run, COMPACTING)
