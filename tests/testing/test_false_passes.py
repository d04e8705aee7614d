"""Simulated tests that look correct but must not pass."""

from __future__ import annotations

import asyncio
from pathlib import Path
from time import sleep

import pytest
from aiokafka import AIOKafkaProducer
from aiokafka.errors import KafkaError

from fencepost import CheckFailed, Inconclusive, Sim, simulated
from fencepost.runtime.sim import SimEscape

CONFIG = {"transaction.state.log.num.partitions": 1.0, "log.cleaner.min.cleanable.ratio": 0.25}
once = simulated(brokers=1, topics={"t": 1}, seeds=1, config=CONFIG)


async def produce(sim: Sim, topic: str = "t") -> None:
    async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap) as producer:
        await producer.send_and_wait(topic, b"tea")


async def checks_too_late(sim: Sim) -> None:
    async with sim.kill("b1") as fault:
        assert await sim.faults() == (fault,)
        await asyncio.sleep(1)
    assert not await sim.faults()
    await sim.wait("all-partitions-led")
    sim.check("led", always="all-partitions-led")


async def recreates_the_topic(sim: Sim) -> None:
    await produce(sim)
    await sim.delete_topic(topic="t")
    await sim.create_topic(topic="t", replicas=[["b1"]])
    await produce(sim)
    sim.check("no-lost-acks")


async def commits_half_a_transaction(sim: Sim) -> None:
    await sim.slow("app -> b1", apis=["EndTxn"], count=1, latency="2s")
    producer = AIOKafkaProducer(bootstrap_servers=sim.bootstrap, transactional_id="x", request_timeout_ms=1000)
    await producer.start()
    async with producer.transaction():
        await producer.send_and_wait("t", b"first")
    await producer.begin_transaction()
    await producer.send_and_wait("t", b"debit")
    await asyncio.sleep(2)
    with pytest.raises(KafkaError):
        await producer.send_and_wait("t", b"credit")
    sim.check("transactions-atomic")


async def sends_nothing(sim: Sim) -> None:
    sim.check("acked == 0", "failed == 0")


async def loses_a_record_at_the_end(sim: Sim) -> None:
    sim.check("kept", never="lost > 0")
    await produce(sim, "auto-created")
    await sim.wipe("leader(auto-created-0)")


async def crashes_in_an_executor(sim: Sim) -> None:
    with pytest.raises(KeyError):
        await asyncio.to_thread({}.pop, "handled")
    asyncio.get_running_loop().run_in_executor(None, int, "tea")
    await asyncio.sleep(0.1)


async def ends_before_its_fault(sim: Sim) -> None:
    await asyncio.wait([asyncio.create_task(sim.kill("elr(t-0)"))], timeout=0.1)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("test", "error", "text"),
    [
        (checks_too_late, Inconclusive, "call it earlier"),
        (recreates_the_topic, Inconclusive, "is gone"),
        (commits_half_a_transaction, Inconclusive, "delayed EndTxn"),
        (sends_nothing, Inconclusive, "failed == 0 proves nothing"),
        (loses_a_record_at_the_end, CheckFailed, "lost was 1"),
        (crashes_in_an_executor, ValueError, "tea"),
        (ends_before_its_fault, Inconclusive, "had not finished"),
    ],
)
def test_misleading_test_does_not_pass(test, error, text) -> None:
    with pytest.raises(error, match=text.replace(" ", r"\s+")):
        once(test)()


@pytest.mark.thorough
def test_the_report_of_an_aborted_run_shows_the_exception(tmp_path: Path) -> None:
    @once
    async def test(sim: Sim) -> None:
        sim.report(tmp_path / "report.html")
        await produce(sim)
        sleep(1)  # noqa: ASYNC251

    with pytest.raises(SimEscape):
        test()
    assert "SimEscape: " in (tmp_path / "report.html").read_text()
