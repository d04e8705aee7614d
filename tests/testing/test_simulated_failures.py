"""Crashes and escapes fail a simulated test, and its report starts with the seed and the faults."""

from __future__ import annotations

import asyncio
import threading
from contextlib import suppress
from time import sleep

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from confluent_kafka import Producer
from kafka import KafkaConsumer, KafkaProducer

from fencepost import CheckFailed, Sim, simulated
from fencepost.runtime.sim import SimEscape

once = simulated(brokers=1, seeds=1)


class Shop(Producer):
    pass


class ConfiguredShop(Producer):
    def __init__(self):
        super().__init__({"log_level": 0})


async def crash() -> None:
    raise KeyError("order")


@pytest.mark.parametrize(
    ("escape", "reason"),
    [
        (lambda: threading.Thread(target=int).start(), "a thread"),
        (lambda: sleep(1), "time.sleep"),
        (lambda: Producer({}), "confluent_kafka's Producer"),
        (lambda: Shop({}), "Shop, which is a Producer of confluent_kafka"),
        (lambda: ConfiguredShop().flush(), "ConfiguredShop, which is a Producer of confluent_kafka"),
        (KafkaProducer, "would leave the simulation"),
        (lambda: KafkaConsumer("orders").poll(1000), "would leave the simulation"),
    ],
)
def test_caught_sim_escape_still_fails_the_test(escape, reason) -> None:
    @once
    async def test(sim: Sim) -> None:
        with suppress(BaseException):
            escape()

    with pytest.raises(SimEscape, match=reason):
        test()


@pytest.mark.thorough
@pytest.mark.parametrize("cleanup", ["none", "cancel", "gather", "drop"])
def test_a_crashed_background_task_fails(cleanup: str) -> None:
    @once
    async def test(sim: Sim) -> None:
        tasks = [asyncio.create_task(crash())]
        if cleanup == "drop":
            tasks.clear()
        await asyncio.sleep(0)
        if cleanup in ("cancel", "gather"):
            tasks[0].cancel()
        if cleanup == "gather":
            await asyncio.gather(*tasks, return_exceptions=True)

    with pytest.raises(KeyError, match="background task app/crash"):
        test()


def test_a_client_that_crashes_after_its_restart_fails() -> None:
    @once
    async def test(sim: Sim) -> None:
        lives = iter([asyncio.Event().wait(), crash()])
        client = asyncio.create_task(sim.client("billing", lambda: next(lives)))
        await sim.kill("billing")
        await client
        await sim.start("billing")
        await asyncio.sleep(1)

    with pytest.raises(KeyError, match="client billing crashed"):
        test()


@pytest.mark.thorough
def test_a_crashed_callback_fails() -> None:
    @once
    async def test(sim: Sim) -> None:
        asyncio.get_running_loop().call_soon(lambda: 1 / 0)
        await asyncio.sleep(1)

    with pytest.raises(ZeroDivisionError, match="The callback"):
        test()


def test_a_crash_is_reported_with_the_timeout_that_it_causes() -> None:
    @once
    async def test(sim: Sim) -> None:
        task = asyncio.create_task(crash())
        await asyncio.wait_for(asyncio.Event().wait(), 5)
        await task

    with pytest.raises(TimeoutError, match=r"app/crash.* crashed with KeyError"):
        test()


@pytest.mark.thorough
@simulated(topics={"orders": 1}, seeds=1, config={"offsets.topic.num.partitions": 1})
async def test_handled_exceptions_and_broken_connections_do_not_fail(sim: Sim) -> None:
    with pytest.raises(KeyError):
        await asyncio.create_task(crash())
    (error,) = await asyncio.gather(crash(), return_exceptions=True)
    assert isinstance(error, KeyError)
    options = {"bootstrap_servers": sim.bootstrap}
    async with (
        AIOKafkaProducer(acks="all", **options) as producer,
        AIOKafkaConsumer("orders", group_id="g", auto_offset_reset="earliest", **options) as consumer,
    ):
        # aiokafka repeats a lookup of its first position at the old leader, without refreshing its metadata.
        await consumer.position(*consumer.assignment())
        async with sim.kill("brokers"):
            await asyncio.sleep(5)
        await producer.send_and_wait("orders", b"tea")
        assert (await consumer.getone()).value == b"tea"


@pytest.mark.thorough
def test_a_cancelled_test_fails() -> None:
    @once
    async def test(sim: Sim) -> None:
        task = asyncio.create_task(asyncio.sleep(1))
        task.cancel()
        await task

    with pytest.raises(asyncio.CancelledError):
        test()


@pytest.mark.filterwarnings("ignore:coroutine .* was never awaited")
def test_a_fault_that_is_not_awaited_fails() -> None:
    @once
    async def test(sim: Sim) -> None:
        sim.kill("b1")

    with pytest.raises(RuntimeError, match="`kill b1` had no effect"):
        test()


@pytest.mark.parametrize("seeds", ["0", "-1", "many"])
def test_zero_seeds_is_an_error(seeds: str, monkeypatch: pytest.MonkeyPatch) -> None:
    @once
    async def test(sim: Sim) -> None: ...

    monkeypatch.setenv("FENCEPOST_SEEDS", seeds)
    with pytest.raises(ValueError, match="FENCEPOST_SEEDS must be an integer of at least 1"):
        test()


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("ending", "kind"),
    [
        (lambda sim: {}["order"], KeyError),
        (lambda sim: pytest.fail("no"), pytest.fail.Exception),
        (lambda sim: sleep(1), SimEscape),
        (lambda sim: sim.check("isr(orders-0).size == 2"), CheckFailed),
        (lambda sim: sim.check("two", finally_="isr(orders-0).size == 2"), CheckFailed),
    ],
)
def test_the_report_starts_with_the_seed_and_the_faults(ending, kind) -> None:
    @simulated(brokers=1, topics={"orders": 1}, seeds=1)
    async def test(sim: Sim) -> None:
        await sim.restart("b1")
        await asyncio.sleep(15)  # b1 waits for its previous session to expire
        async with AIOKafkaConsumer("orders", bootstrap_servers=sim.bootstrap, group_id="g"):
            ending(sim)

    with pytest.raises(kind) as failure:
        test()
    text = "\n".join(getattr(failure.value, "__notes__", [str(failure.value)]))
    seed, title, fault, *_ = text.splitlines()
    assert seed.startswith("seed 1 ") and title == "Faults:" and fault.endswith("restart b1")
    assert text.count("__consumer_offsets") == 1


def test_failed_wait_and_check_show_the_values() -> None:
    @simulated(brokers=1, topics={"orders": 1}, seeds=1, profile="fast")
    async def test(sim: Sim) -> None:
        with pytest.raises(TimeoutError, match=r"leo\(orders-0\) was 0"):
            await sim.wait("leo(orders-0) == 5", timeout="1s")
        with pytest.raises(CheckFailed, match=r"leader\(orders-0\) was b1"):
            sim.check("leader(orders-0) != b1")

    test()
