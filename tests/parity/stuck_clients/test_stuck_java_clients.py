"""Apache Kafka's Java client is stuck on Apache Kafka in each pattern that `tests/search/stuck_clients.py` exempts.

Each test also shows what ends the wait. They run only with PARITY=all.
"""

from __future__ import annotations

import asyncio
import os
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from pathlib import Path
from subprocess import PIPE

import pytest

from fencepost.lab.targets.kafka.distribution import KafkaDistribution
from fencepost.scenario import Lab, run_story

__test__ = os.environ.get("PARITY") == "all"
pytestmark = [pytest.mark.live, pytest.mark.java, pytest.mark.thorough]

MEMBER = ("group.id=g1", "auto.offset.reset=earliest", "enable.auto.commit=false")


@asynccontextmanager
async def java_client(
    distribution: KafkaDistribution, lab: Lab, *configs: str
) -> AsyncIterator[Callable[[str], Awaitable[str]]]:
    """Start `Client.java`, and yield a function that executes one of its commands."""
    source = str(Path(__file__).with_name("Client.java"))
    command = distribution.command(
        source, f"bootstrap.servers={lab.bootstrap}", "client.id=java", *configs, options=["-Dlog4j2.level=WARN"]
    )
    process = await asyncio.create_subprocess_exec(*command, stdin=PIPE, stdout=PIPE)

    async def call(line: str) -> str:
        process.stdin.write(f"{line}\n".encode())
        async for printed in process.stdout:
            if printed.startswith(b"= "):
                return printed[2:].decode().strip()
            print(printed.decode(), end="")  # the client's log
        raise AssertionError(f"the client exited during {line!r}")

    try:
        yield call
    finally:
        if process.returncode is None:
            process.kill()
        await process.wait()


def run_on_kafka(story: Callable[[Lab], Awaitable[None]], partitions: int = 1, join_delay_ms: int = 0) -> None:
    config = {"offsets.topic.num.partitions": 1, "group.initial.rebalance.delay.ms": join_delay_ms}
    config["auto.create.topics.enable"] = False
    cluster = {"brokers": 1, "controllers": 1, "config": config, "topics": {"orders": {"partitions": partitions}}}
    run_story({"lab": "v2", "name": "stuck-client", "duration": "10m", "cluster": cluster}, story, on="kafka")


def test_overtaken_first_batch_is_retried_until_it_expires(distribution: KafkaDistribution, capsys) -> None:
    async def story(lab: Lab) -> None:
        timeouts = ("request.timeout.ms=10000", "delivery.timeout.ms=25000")
        async with java_client(distribution, lab, *timeouts) as call:
            assert [await call(line) for line in ("connect", "send 1", "outcome")] == ["ok"] * 3
            await lab.do("fail", "b1", apis=["Produce"], error="NOT_LEADER_OR_FOLLOWER", count=1)
            async with lab.fault("hold", "b1 -> clients"):  # both batches are in flight
                for _ in range(2):
                    await call("send 0")
                    await lab.sleep("1s")
            assert [await call("outcome"), await call("outcome")] == ["TimeoutException", "ok"]
            assert capsys.readouterr().out.count("OUT_OF_ORDER_SEQUENCE_NUMBER") > 5
            assert [await call("send 0"), await call("outcome")] == ["ok", "ok"]

    run_on_kafka(story, partitions=2)


def test_join_on_a_silent_connection_waits_for_the_poll_interval(distribution: KafkaDistribution) -> None:
    async def story(lab: Lab) -> None:
        await lab.do("produce", {"topic": "orders"})
        timeouts = ("request.timeout.ms=5000", "session.timeout.ms=6000", "max.poll.interval.ms=45000")
        async with java_client(distribution, lab, *MEMBER, *timeouts) as call:
            await call("subscribe")
            assert await call("poll 10") == "0"  # its JoinGroup waits for the initial delay
            # To a client, this is a power loss: its connections are never closed, and new ones work.
            await lab.do("blackhole", "clients -> b1")
            assert await call("poll 38") == "0"
            assert await call("poll 60") == "1"

    run_on_kafka(story, join_delay_ms=12_000)


def test_member_waits_for_the_leader_epoch_of_a_deleted_topic(distribution: KafkaDistribution) -> None:
    async def story(lab: Lab) -> None:
        async def raise_epoch() -> None:
            await lab.do("restart", "b1")
            assert await lab.wait("leader-epoch(orders-0) >= 2", timeout="120s")

        await raise_epoch()
        await lab.do("produce", {"topic": "orders"})
        async with java_client(distribution, lab, *MEMBER) as call:
            assert [await call("subscribe"), await call("poll 60")] == ["ok", "1"]
            await lab.do("delete-topic", {"topic": "orders"})
            await lab.do("create-topic", {"topic": "orders"})
            await lab.do("produce", {"topic": "orders", "count": 5})
            assert [await call(line) for line in ("commit", "close", "subscribe")] == ["ok"] * 3
            assert await call("poll 25") == "0"
            await raise_epoch()
            assert await call("poll 60") != "0"

    run_on_kafka(story)
