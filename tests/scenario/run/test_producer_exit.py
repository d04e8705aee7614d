"""A producer that exits at the end of a run reports the outcomes that it already has."""

import asyncio

import pytest
from tests.scenario.run.result_runs import run

from fencepost.scenario.workloads.producers import ProducerWorkload


class LastMomentProducer:
    """Completes its last record just before flush is called, so that flush returns without yielding."""

    def __init__(self, producer):
        self._producer, self._last, self._stored = producer, None, None

    def __getattr__(self, name):
        return getattr(self._producer, name)

    async def send(self, topic, **record):
        self._stored = await (await self._producer.send(topic, **record))
        self._last = asyncio.get_running_loop().create_future()
        return self._last

    async def flush(self):
        self._last.set_result(self._stored)

    async def stop(self):
        self._producer._producer.close_now()


@pytest.fixture
def last_moment_producer(monkeypatch):
    new_producer = ProducerWorkload.new_producer
    monkeypatch.setattr(ProducerWorkload, "new_producer", lambda *given: LastMomentProducer(new_producer(*given)))


@pytest.mark.thorough
@pytest.mark.usefixtures("last_moment_producer")
def test_record_that_is_acknowledged_as_flush_returns_is_not_cancelled():
    result = run("clients: {shop: {produce: orders, count: 1}}", "duration=1s")
    assert (result.acked, result.unknown) == (1, 0)
