"""`fencepost.Cluster`: real brokers from synchronous and asyncio code, which stop however the program exits."""

from __future__ import annotations

import asyncio
import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

import psutil
import pytest
from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition
from tests.doubles.waiting import SOON_S

import fencepost

pytestmark = pytest.mark.live

ROOT = Path(__file__).resolve().parents[2]


@pytest.fixture(scope="module")
def home(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    path = tmp_path_factory.mktemp("home")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("FENCEPOST_HOME", str(path))
        yield path


@pytest.fixture(scope="module")
def cluster(home: Path) -> Iterator[fencepost.Cluster]:
    with fencepost.Cluster(topics={"orders": 1}, profile="steady", config={"min.insync.replicas": 2}) as cluster:
        yield cluster
    assert not list(home.iterdir()), "closing the cluster should delete its data"


def produce(bootstrap: str, topic: str, values: list[str]) -> None:
    producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True})
    for value in values:
        producer.produce(topic, value.encode())
    assert producer.flush(SOON_S) == 0


def consume(bootstrap: str, topic: str, count: int) -> list[str]:
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": "none", "enable.auto.commit": False})
    consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING)])
    messages = consumer.consume(count, SOON_S)
    consumer.close()
    return [(message.value() or b"").decode() for message in messages]


@pytest.mark.extended
def test_acknowledged_records_outlive_their_leader(cluster: fencepost.Cluster) -> None:
    produce(cluster.bootstrap, "orders", ["before"])
    victim = cluster.kill("leader(orders-0)")
    cluster.wait("leader(orders-0) != $victim", timeout="15s")
    assert cluster.is_true("leader(orders-0) != $old", old=victim)
    produce(cluster.bootstrap, "orders", ["after"])
    victim.heal()
    cluster.wait("isr(orders-0).size == 3")
    assert consume(cluster.bootstrap, "orders", 2) == ["before", "after"]


@pytest.mark.extended
def test_fault_is_healed_when_its_block_raises(cluster: fencepost.Cluster) -> None:
    with (
        pytest.raises(ZeroDivisionError),
        cluster.fault("slow", "followers(orders-0) -> leader(orders-0)", latency="300ms", optional=True) as slow,
    ):
        assert [fault.id for fault in cluster.faults()] == [slow.id]
        _ = 1 / 0
    assert cluster.faults() == ()
    paused = cluster.pause("one(followers(orders-0))", as_="frozen")
    assert len(paused.targets) == 1
    assert cluster.is_true("leader(orders-0) != $follower", follower=paused)
    assert cluster.kill("followers(orders-0) - $frozen").targets != paused.targets
    cluster.wait("isr(orders-0).size == 1")  # or the last wait would see the ISR from before the faults
    cluster.heal()
    cluster.wait("isr(orders-0).size == 3")


@pytest.mark.extended
def test_aio_calls_are_awaited_without_blocking_the_event_loop(cluster: fencepost.Cluster) -> None:
    async def main() -> int:
        ticks = 0

        async def tick() -> None:
            nonlocal ticks
            while True:
                await asyncio.sleep(0.01)
                ticks += 1

        ticking = asyncio.create_task(tick())
        async with cluster.aio.fault("isolate", "one(followers(orders-0))", as_="lonely"):
            await cluster.aio.wait("isr(orders-0).size == 2")
            assert [fault.verb for fault in await cluster.aio.faults()] == ["isolate"]
        await cluster.aio.wait("isr(orders-0).size == 3")
        await cluster.aio.create_topic("awaited", partitions=2)
        assert await cluster.aio.is_true("isr(awaited-1).size == 3")
        ticking.cancel()
        return ticks

    assert asyncio.run(main()) > 10, "the event loop was blocked"


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("call", "hint"),
    [
        (lambda cluster: cluster.fault("slwo", "b1"), "did you mean slow"),
        (lambda cluster: cluster.fault("slow", "b1 -> b2"), "slow needs latency or jitter"),
        (
            lambda cluster: cluster.fault("slow", "b1 -> b2", latncy="1s"),
            "latncy is not an option of slow; did you mean latency",
        ),
        (lambda cluster: cluster.kill("b7"), "unknown selector 'b7'"),
        (lambda cluster: cluster.kill("$nobody"), r"\$nobody is not defined"),
        (lambda cluster: cluster.wait("leader(oders-0) == b1"), "did you mean orders"),
        (lambda cluster: cluster.wait("leader(orders-0) == $nobody"), r"\$nobody is not defined"),
        (lambda cluster: cluster.wait("leader(orders-0) == b1", timeout="5"), "'5' is not a duration"),
    ],
)
def test_invalid_call_raises_error_with_remedy(cluster: fencepost.Cluster, call: object, hint: str) -> None:
    with pytest.raises(fencepost.LabError, match=hint):
        call(cluster)  # type: ignore[operator]
    assert cluster.faults() == ()


@pytest.mark.extended
def test_a_topic_can_be_created_right_after_a_full_outage(cluster: fencepost.Cluster) -> None:
    with cluster.kill("brokers"):
        cluster.wait("leader(orders-0) == none")
    cluster.create_topic("afterwards")
    cluster.wait("isr(afterwards-0).size == 3")
    cluster.wait("isr(orders-0).size == 3")


@pytest.mark.thorough
def test_wait_timeout_reports_cluster_state(cluster: fencepost.Cluster) -> None:
    cluster.wait("leader(orders-0) != none")
    with pytest.raises(TimeoutError, match=r"not true that isr\(orders-0\)\.size == 1:\n(.*\n)*  orders-0: leader b"):
        cluster.wait("isr(orders-0).size == 1", timeout="100ms")


@pytest.mark.thorough
@pytest.mark.parametrize("ending", ["os.kill(os.getpid(), 9)", "os._exit(0)", "sys.exit()"])
@pytest.mark.extended_except("kill")
def test_nodes_and_data_are_removed_when_program_exits(home: Path, tmp_path: Path, ending: str) -> None:
    """This also holds if the program has modules that shadow those of Fencepost's dependencies."""
    (tmp_path / "cluster.py").write_text("raise SystemExit('the wrong module')")
    (tmp_path / "typing_extensions.py").write_text("raise SystemExit('the wrong module')")
    program = f"""
import os, sys
sys.path.remove("")
import fencepost
cluster = fencepost.Cluster(brokers=1, controllers=1, name="short-lived").open()
print(*[node["pid"] for node in fencepost.testing.cluster.send_command(cluster.name, "ps")["nodes"]], flush=True)
{ending}
"""
    environment = {**os.environ, "PYTHONPATH": str(ROOT / "cluster")}
    words = [sys.executable, "-c", program]
    run = subprocess.run(words, env=environment, cwd=tmp_path, capture_output=True, text=True, check=False)
    pids = [int(word) for word in run.stdout.split()]
    assert len(pids) == 2, run.stderr
    deadline_s = time.monotonic() + SOON_S
    while (home / "short-lived").exists() or any(psutil.pid_exists(pid) for pid in pids):
        assert time.monotonic() < deadline_s, "the cluster is still running"
        time.sleep(0.05)


@pytest.mark.thorough
def test_detached_cluster_stops_after_duration_or_when_watched_process_exits(home: Path) -> None:
    up = [sys.executable, "-m", "fencepost", "up", "-d", "-n", "1", "-c", "1", "--port", "0", "--rm"]
    environment = {**os.environ, "PYTHONPATH": str(ROOT / "cluster")}
    with subprocess.Popen(["sleep", "60"]) as sleeper:
        for name, lifetime in (("timed", ["--for", "1s"]), ("tied", ["--until-exit-of", str(sleeper.pid)])):
            subprocess.run([*up, "--name", name, *lifetime], env=environment, capture_output=True, check=True)
        assert (home / "tied").exists()
        sleeper.send_signal(signal.SIGKILL)
    deadline_s = time.monotonic() + SOON_S
    while (home / "timed").exists() or (home / "tied").exists():
        assert time.monotonic() < deadline_s, "the cluster is still running"
        time.sleep(0.05)
    rejected = subprocess.run([*up, "--until-exit-of", "4194304"], env=environment, capture_output=True, check=False)
    assert rejected.returncode == 2 and b"There is no process 4194304." in rejected.stderr


@pytest.mark.thorough
def test_client_properties_connect_over_sasl_ssl_unless_certificate_is_expired(home: Path) -> None:
    with fencepost.Cluster(1, topics={"orders": 1}, controllers=1, security="both") as cluster:
        given = cluster.aio.client_properties["librdkafka"]
        assert given["security.protocol"] == "SASL_SSL" and {*cluster.client_properties} == {
            "java",
            "librdkafka",
            "python",
        }
        producer = Producer({"bootstrap.servers": cluster.bootstrap, **given})
        producer.produce("orders", b"tea")
        assert producer.flush(SOON_S) == 0
        with cluster.fault("expire-certificate", "brokers"):
            late = Producer({"bootstrap.servers": cluster.bootstrap, "log_level": 0, **given})
            late.produce("orders", b"milk")
            assert late.flush(2) == 1
        assert late.flush(SOON_S) == 0


@pytest.mark.thorough
def test_wait_and_check_do_not_take_a_dead_replica_for_one_in_sync(cluster: fencepost.Cluster) -> None:
    cluster.wait("isr-full", timeout="60s")
    cluster.mark()
    with cluster.kill("one(followers(orders-0))") as crash:
        with pytest.raises(TimeoutError):
            cluster.wait("isr-full", timeout="100ms")
        with pytest.raises(fencepost.CheckFailed):
            cluster.check(eventually="isr-full", within="100ms", of=crash.id)
    cluster.check(eventually="isr-full", within="60s", of=crash.id, timeout="60s")

    cluster.kill("b2").heal()
    cluster.wait("isr-full", timeout="60s")  # as the fixtures of pytest and JUnit do after a test
    assert cluster.is_true("view(b2).role(orders-0) != offline")


@pytest.mark.extended
def test_async_with_gives_a_cluster_that_is_healed_verified_and_reset(home: Path, tmp_path: Path) -> None:
    section = "{brokers: 1, controllers: 1, profile: steady, topics: {orders: {}}}"
    (tmp_path / "dev.yaml").write_text(f"{{lab: v2, name: dev, cluster: {section}}}")

    async def main() -> fencepost.Cluster:
        async with fencepost.Cluster(file=tmp_path / "dev.yaml") as aio:
            await aio.fault("fail", "b1", apis=["Fetch"], error="NOT_LEADER_OR_FOLLOWER", optional=True)
            await aio.heal()
            assert await aio.faults() == ()
            produce(aio.bootstrap, "orders", ["earlier"])
            await aio.mark()
            with pytest.raises(fencepost.Inconclusive, match="this test has written no record"):
                await aio.verify(group="billing", input="orders", timeout="100ms")
            assert (await aio.report(tmp_path / "report.html")).is_file()
            await aio.reset()
            assert await aio.is_true("leo(orders-0) == 0")
        return aio.cluster

    assert not asyncio.run(main()).bootstrap
