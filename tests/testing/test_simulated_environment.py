"""Every clock is virtual inside a simulated test, and real in the rest of the process."""

from __future__ import annotations

import asyncio
import queue
import threading
import time
from dataclasses import dataclass, field
from datetime import UTC, date, datetime, timedelta
from time import monotonic
from time import time as wall_time
from types import BuiltinFunctionType

import anyio
import pytest
from aiokafka import AIOKafkaConsumer, TopicPartition
from starlette.concurrency import run_in_threadpool

from fencepost import Sim, simulated
from fencepost.runtime.sim.patches import EPOCH_S

once = simulated(brokers=1, topics={"orders": 1}, seeds=1)
NAMES = {TopicPartition("orders", 0): "first"}


@dataclass
class Order:
    created: datetime = field(default_factory=datetime.now)  # noqa: TID251
    clock = time.perf_counter

    def age(self, timer=time.monotonic, *, wall=time.time) -> list[float]:
        return [timer(), wall(), self.clock(), self.created.timestamp()]


@pytest.mark.thorough
def test_every_clock_is_virtual_and_is_restored() -> None:
    def read() -> list[float]:
        return [monotonic(), wall_time(), datetime.now(UTC).timestamp(), *Order().age()]  # noqa: TID251

    @simulated(brokers=1, seeds=2)
    async def test(sim: Sim) -> None:
        before = read()
        await asyncio.sleep(100)
        assert [round(now - then) for now, then in zip(read(), before, strict=True)] == [100] * 7
        assert time.gmtime()[:3] == (2026, 1, 1)
        assert abs(date.today() - date(2026, 1, 1)) <= timedelta(days=1)  # noqa: DTZ011

    test()
    for function in (monotonic, time.time, datetime.now, Order.clock, *Order.age.__defaults__):  # noqa: TID251
        assert isinstance(function, BuiltinFunctionType)


def test_clock_imported_during_one_seed_works_in_the_next() -> None:
    clocks = []

    @simulated(brokers=1, seeds=2)
    async def test(sim: Sim) -> None:
        clocks.append(time.monotonic)
        assert clocks[0]() == asyncio.get_running_loop().time()

    test()
    assert monotonic() <= clocks[0]() <= monotonic()


def test_other_threads_keep_the_real_functions() -> None:
    go, seen = threading.Event(), queue.SimpleQueue()

    def work() -> None:
        go.wait()
        time.sleep(0)
        seen.put(asyncio.run(asyncio.to_thread(time.time)))

    @once
    async def test(sim: Sim) -> None:
        go.set()
        assert abs(seen.get(timeout=60) - EPOCH_S) > 86_400

    thread = threading.Thread(target=work, daemon=True)
    thread.start()
    test()
    thread.join()


def test_simulated_test_can_be_called_from_running_event_loop() -> None:
    @once
    async def test(sim: Sim) -> None:
        await asyncio.sleep(1)

    async def notebook_cell() -> None:
        loop = asyncio.get_running_loop()
        test()
        assert asyncio.get_running_loop() is loop

    asyncio.run(notebook_cell())


@once
async def test_anyio_thread_calls_work_in_simulation(sim: Sim) -> None:
    assert await run_in_threadpool(divmod, 7, 2) == (3, 1)
    assert await anyio.to_thread.run_sync(anyio.from_thread.run_sync, abs, -1) == 1
    with pytest.raises(ZeroDivisionError):
        await anyio.to_thread.run_sync(divmod, 7, 0)


@once
async def test_topic_partition_created_before_run_still_works_as_dict_key(sim: Sim) -> None:
    async with AIOKafkaConsumer("orders", bootstrap_servers=sim.bootstrap) as consumer:
        assert [NAMES[partition] for partition in consumer.assignment()] == ["first"]
        assert consumer.assignment() == {("orders", 0)}


@once
async def test_anyio_cancels_nested_scopes_in_the_order_of_their_creation(sim: Sim) -> None:
    cancelled = []

    async def wait(number: int) -> None:
        with anyio.CancelScope():
            try:
                await anyio.sleep_forever()
            finally:
                cancelled.append(number)

    async with anyio.create_task_group() as group:
        for number in range(4):
            group.start_soon(wait, number)
        await asyncio.sleep(1)
        group.cancel_scope.cancel()
    assert cancelled == [0, 1, 2, 3]


@once
async def test_calls_that_were_written_for_real_brokers_work_in_simulation(sim: Sim) -> None:
    assert datetime.utcnow().date() == date(2026, 1, 1)  # noqa: DTZ003, TID251
    client = object()
    assert sim.watch(client) is client
    sim.kill("b1").close()
    assert await sim.faults() == ()
