"""The requests of one connection take effect in order, whatever their APIs."""

from __future__ import annotations

import asyncio
from datetime import timedelta
from itertools import product
from typing import Any
from uuid import UUID

import pytest
from lone_broker import SAFEGUARDED, Client, LoneBroker, batch, encoded_request, on_broker, run_ready, three_replicas
from msgspec.structs import replace
from test_fetch import FETCH, fetch, part_of, values
from test_produce import PRODUCE, produce, result_of
from test_transaction_apis import END_TXN, PROPERTIES, TransactionalClient

from fencepost.server.broker.network import router
from fencepost.server.broker.registry import APIS
from fencepost.server.broker.requests.request import ResponseSlot

LIST_OFFSETS, DELETE_RECORDS = 2, 21


def send_together(client: Client, *requests: tuple[int, int, Any]) -> None:
    client.send_bytes(b"".join(client.frame(*request[:2], encoded_request(*request)) for request in requests))


def offset_at(timestamp: int) -> tuple[int, int, Any]:
    topics = [{"name": "orders", "partitions": [{"partition_index": 0, "timestamp": timestamp}]}]
    return LIST_OFFSETS, 7, {"replica_id": -1, "topics": topics}


@pytest.mark.thorough
def test_no_request_begins_before_the_previous_one_has_finished(monkeypatch: pytest.MonkeyPatch) -> None:
    begun: list[ResponseSlot] = []
    stalling = {api.key: replace(api, serve=lambda _context, _request, slot: begun.append(slot)) for api in APIS}
    monkeypatch.setattr(router, "API_BY_KEY", stalling)

    async def run(broker: LoneBroker) -> None:
        client = broker.client()
        for pair in product(APIS, APIS):
            client.send_bytes(b"".join(client.frame(api.key, api.oldest, b"") for api in pair))
            for _ in pair:
                await run_ready(2)
                assert len(begun) == 1, [api.name for api in pair]
                begun.pop().skip_response()
            await run_ready(1)

    on_broker(run)


def test_list_offsets_sees_preceding_delete_records() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        client = broker.client()
        await client.request(PRODUCE, 9, produce("orders", batch(b"a", b"b", b"c")))
        topics = [{"name": "orders", "partitions": [{"partition_index": 0, "offset": 2}]}]
        send_together(client, (DELETE_RECORDS, 2, {"topics": topics, "timeout": timedelta(seconds=1)}), offset_at(-2))
        await run_ready()
        assert client.responses()[1].topics[0].partitions[0].offset == 2

    on_broker(run)


@pytest.mark.parametrize(("configs", "appended"), [({}, 1), (SAFEGUARDED, 3)])
def test_only_safeguarded_produce_requests_overlap_and_list_offsets_waits(configs, appended) -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders", three_replicas(UUID(int=1)))
        client, write = broker.client(), (PRODUCE, 9, produce("orders", batch(b"a")))
        send_together(client, write, write, write, offset_at(-1), write)
        await run_ready()
        assert (broker.partition("orders").log_end_offset, client.responses()) == (appended, [])
        broker.change_partition("orders", 0, isr=(1,), replicas=(1,))
        await run_ready()
        *_, latest, last = client.responses()
        assert (latest.topics[0].partitions[0].offset, result_of(last).base_offset) == (3, 3)

    on_broker(run, configs)


def test_long_poll_does_not_see_a_later_produce() -> None:
    async def run(broker: LoneBroker) -> None:
        broker.add_topic("orders")
        client = broker.client()
        send_together(client, (FETCH, 12, fetch(("orders", 0))), (PRODUCE, 9, produce("orders", batch(b"a"))))
        await asyncio.sleep(1)
        fetched, produced = client.responses()
        assert (values(part_of(fetched)), result_of(produced).base_offset) == ([], 0)

    on_broker(run)


def test_end_txn_waits_for_produce_under_verification() -> None:
    async def run(broker: LoneBroker) -> None:
        producer = TransactionalClient(broker)
        await producer.prepare()
        end = END_TXN, 5, {**producer.identity, "committed": True}
        send_together(producer.client, (PRODUCE, 12, producer.produce(b"a")), end)
        await asyncio.sleep(1)
        assert producer.client.responses()[1].error_code.value == 0
        assert values(await producer.fetched()) == [b"a"]

    on_broker(run, PROPERTIES)
