"""With `flush.messages=1`, an acks=all write waits for as many syncs in the simulator as on Apache Kafka.

The leader wakes a waiting fetch only after its own sync, so the follower's sync comes second. But a fetch that expires
during the leader's sync reads the batch, and then the two syncs overlap.

Kafka runs only with PARITY=all. It does not support `disk-slow`, so its JVMs load `slow_sync.c`. -s prints latencies.

That needs Linux, a C compiler and FENCEPOST_JAVA_TESTS=1, and takes about a minute.
"""

from __future__ import annotations

import os
import subprocess
from pathlib import Path

import pytest
from aiokafka import AIOKafkaProducer

from fencepost.scenario import Lab, run_story

SYNC_MS = 2000
FILES = "orders-0/*.log"
WRITES = 5

KAFKA = pytest.param("kafka", marks=[pytest.mark.live, pytest.mark.java, pytest.mark.thorough])
BACKENDS = ["sim", KAFKA] if os.environ.get("PARITY") == "all" else ["sim"]


@pytest.fixture(params=BACKENDS)
def backend(request: pytest.FixtureRequest, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> str:
    if request.param == "kafka":
        request.getfixturevalue("distribution")
        source, library = Path(__file__).with_name("slow_sync.c"), tmp_path / "slow_sync.so"
        macros = [f"-DSYNC_MS={SYNC_MS}", f'-DFILES="*/{FILES}"']
        subprocess.run(["cc", "-shared", "-fPIC", *macros, "-o", library, source], check=True)
        monkeypatch.setenv("LD_PRELOAD", str(library), prepend=":")
    return request.param


def write_latencies_ms(backend: str, fetch_wait_ms: int) -> list[int]:
    latencies = []

    async def story(lab: Lab) -> None:
        async def produce() -> None:
            async with AIOKafkaProducer(bootstrap_servers=lab.bootstrap, acks="all") as producer:
                await producer.send_and_wait("orders", b"warm-up")  # also restarts the fetch's wait
                for _ in range(WRITES):
                    await lab.sleep("500ms")  # a fetch that arrives during the sync reads the batch without waiting
                    sent_us = lab.now_us()
                    await producer.send_and_wait("orders", b"record")
                    latencies.append((lab.now_us() - sent_us) // 1000)

        if backend == "sim":
            await lab.disk_slow("brokers", latency=f"{SYNC_MS}ms", files=[FILES])
        await lab.client("writer", produce)

    orders = {"replicas": [["b1", "b2"]], "config": {"flush.messages": 1, "min.insync.replicas": 2}}
    config = {"replica.fetch.wait.max.ms": fetch_wait_ms, "replica.lag.time.max.ms": 30_000}
    cluster = {"brokers": 2, "controllers": 1, "config": config, "topics": {"orders": orders}}
    run_story({"lab": "v2", "name": "flush-messages", "cluster": cluster}, story, on=backend)
    return latencies


@pytest.mark.thorough
@pytest.mark.parametrize(("fetch_wait_ms", "syncs"), [(10_000, 2), (200, 1)], ids=["sequential", "overlapping"])
def test_syncs_overlap_only_if_the_fetch_expires(backend: str, fetch_wait_ms: int, syncs: int) -> None:
    latencies = write_latencies_ms(backend, fetch_wait_ms)
    print(f"{backend}, replica.fetch.wait.max.ms={fetch_wait_ms}: {latencies} ms")
    assert len(latencies) == WRITES
    assert all(syncs <= each / SYNC_MS < syncs + 0.5 for each in latencies), latencies
