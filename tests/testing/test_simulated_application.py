"""`@fencepost.simulated` runs an application's aiokafka code in virtual time, reproducibly in every interpreter."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest
from tests.testing.inner_pytest import run_pytest

from fencepost.runtime.sim import SimEscape
from fencepost.testing.simulated import Sim, simulated

ROOT = Path(__file__).resolve().parents[2]

APPLICATION = """
import asyncio
import random

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer

import fencepost


@pytest.fixture
def names(monkeypatch):
    monkeypatch.setenv("GREETING", "hello")
    return {"one", "two", "three", "four"}


@fencepost.simulated(topics={"orders": 1}, seeds=2)
async def test_an_outage(sim, names):
    import os
    producer = AIOKafkaProducer(bootstrap_servers=sim.bootstrap, acks="all")
    await producer.start()
    for name in sorted(names):
        await producer.send_and_wait("orders", f"{os.environ['GREETING']} {name}".encode())
    await sim.kill("leader(orders-0)")
    await sim.wait("leader(orders-0) != $victim")
    async with sim.fault("isolate", "app"):
        await asyncio.sleep(60)
    await producer.send_and_wait("orders", b"after")
    await producer.stop()
    consumer = AIOKafkaConsumer("orders", bootstrap_servers=sim.bootstrap, auto_offset_reset="earliest")
    await consumer.start()
    values = [(await consumer.getone()).value for _ in range(5)]
    await consumer.stop()
    assert False, f"{values} {random.random()} {asyncio.get_running_loop().time()}"
"""


def run_suite(directory: Path, hash_seed: str, *arguments: str) -> str:
    run = run_pytest(directory, *arguments, PYTHONHASHSEED=hash_seed)
    return run.stdout + run.stderr


@pytest.mark.thorough
def test_seed_is_reproducible_in_pytest_across_hash_seeds_and_with_fixtures(tmp_path: Path) -> None:
    (tmp_path / "test_application.py").write_text(APPLICATION)
    reported = [
        run_suite(tmp_path, "0"),
        run_suite(tmp_path, "1", "-p", "xdist", "-n", "1"),
        run_suite(tmp_path, "random", "test_application.py::test_an_outage[seed2]"),
    ]
    assert "2 failed" in reported[0] and "2 failed" in reported[1] and "1 failed" in reported[2], reported
    outcomes = [re.findall(r"^E +AssertionError: (\[b'hello .*)$", text, flags=re.MULTILINE) for text in reported]
    assert len(outcomes[0]) == 2, reported[0]
    assert outcomes[0] == outcomes[1]
    assert outcomes[0][1:] == outcomes[2]
    assert re.search(r"_\nseed 2 .*\n *Faults:\n(.+\n)*.*: isolate app", reported[2])


PROGRAM = """
import fencepost.runtime.without_hypothesis
from fencepost.scenario import read_document, run_story

async def story(lab):
    for name in ("b1", "b2", "b3"):
        await lab.kill(name)
        await lab.heal()

text = "lab: v1\\nname: any\\ncluster: {profile: fast, topics: {orders: {partitions: 3, replication-factor: 3}}}\\n"
print(run_story(read_document(text), story, seed=3).result.trace_hash)
"""


@pytest.mark.thorough
def test_seed_is_reproducible_in_script_across_hash_seeds(tmp_path: Path) -> None:
    (tmp_path / "program.py").write_text(PROGRAM)
    hashes = []
    for hash_seed in ("0", "1"):
        environment = {**os.environ, "PYTHONPATH": str(ROOT / "cluster"), "PYTHONHASHSEED": hash_seed}
        words = [sys.executable, str(tmp_path / "program.py")]
        hashes.append(subprocess.run(words, env=environment, capture_output=True, text=True, check=True).stdout)
    assert len(hashes[0]) == 33 and len({*hashes}) == 1, hashes  # one line: the script ran once


@simulated(brokers=1, seeds=1)
async def sleeps(sim: Sim) -> None:
    import time  # noqa: PLC0415

    time.sleep(1)  # noqa: ASYNC251


@simulated(brokers=1, seeds=1)
async def starts_a_thread(sim: Sim) -> None:
    import threading  # noqa: PLC0415

    threading.Thread(target=print).start()


@simulated(brokers=1, seeds=1)
async def starts_a_process(sim: Sim) -> None:
    subprocess.run(["true"], check=True)  # noqa: ASYNC221


@simulated(brokers=1, seeds=1)
async def uses_librdkafka(sim: Sim) -> None:
    from confluent_kafka import Producer  # noqa: PLC0415

    Producer({"bootstrap.servers": sim.bootstrap}).flush()


@pytest.mark.parametrize(
    ("test", "reason"),
    [
        (sleeps, "time.sleep would leave the simulation"),
        (starts_a_thread, "a thread: it would leave the simulation, and no seed could replay it"),
        (starts_a_process, "another process: it would leave"),
        (uses_librdkafka, "confluent_kafka's Producer: it would leave"),
    ],
)
def test_call_that_cannot_be_simulated_raises_sim_escape(test: object, reason: str) -> None:
    __import__("confluent_kafka")
    with pytest.raises(SimEscape, match=reason):
        test()  # type: ignore[operator]


@simulated(brokers=1, seeds=1, limit="10s")
async def waits_for_ever(sim: Sim) -> None:
    import asyncio  # noqa: PLC0415

    await asyncio.Event().wait()


@pytest.mark.thorough
def test_hanging_test_times_out_with_its_await_stack() -> None:
    with pytest.raises(TimeoutError, match=r"(?s)did not end in 10s of virtual time.*waits_for_ever > .*Event\.wait"):
        waits_for_ever()


def test_synchronous_test_function_is_rejected() -> None:
    with pytest.raises(TypeError, match="is for `async def plain"):

        @simulated()
        def plain(sim: Sim) -> None: ...
