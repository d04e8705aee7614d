"""Faults on the process of an Apache Kafka node. A shell script stands in for the JVM."""

import asyncio
import signal
import tempfile

import psutil
import pytest
from tests.doubles.waiting import SOON_S, until

from fencepost.base.trace.events import NodeFaulted
from fencepost.base.trace.restarts import GracePeriodExpired
from fencepost.lab.errors import LabError
from fencepost.lab.spec import numbered_cluster
from fencepost.lab.targets.kafka.distribution import KafkaDistribution
from fencepost.lab.targets.kafka.target import KafkaTarget

pytestmark = [pytest.mark.live, pytest.mark.thorough]

HOUR_US = 3_600_000_000


@pytest.fixture
def with_broker(tmp_path, monkeypatch):
    """Run a coroutine with a target and the process of its b1, and return the events that it caused."""
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))

    async def run(story, ignores_sigterm):
        java = tmp_path / "java"
        trap = "trap '' TERM" if ignores_sigterm else ""
        java.write_text(f"#!/bin/sh\n{trap}\necho the last line\nexec sleep 120\n")
        java.chmod(0o700)
        target = KafkaTarget(numbered_cluster(1, 1), KafkaDistribution(tmp_path, str(java)))
        node, events = target._nodes["b1"], []
        try:
            target._trace.start()  # `start` would wait for the nodes to serve
            node.directory.mkdir()
            await target.start_node("b1")
            await until(node.log.read_text, pause_s=0.005)
            await target.settle()
            target.subscribe(lambda traced: events.append(traced.event))
            await story(target, psutil.Process(target._cluster.pid(node)))
            await target._trace.settle()
        finally:
            target._cluster.kill_node(node)
            await target.close()
        return events

    return lambda story, *, ignores_sigterm=False: asyncio.run(run(story, ignores_sigterm))


def test_node_that_outlasts_its_grace_period_is_killed_and_can_start_again(with_broker):
    async def story(target, process):
        await target.stop_within("b1", 1000)
        assert not process.is_running()
        await target.settle()  # the exit is no crash
        await target.start_node("b1")

    events = with_broker(story, ignores_sigterm=True)
    assert events == [GracePeriodExpired("b1", 1000), NodeFaulted("b1", "killed"), NodeFaulted("b1", "started")]


def test_node_that_exits_within_its_grace_period_is_stopped(with_broker):
    async def story(target, process):
        await target.stop_within("b1", HOUR_US)
        assert not process.is_running()
        with pytest.raises(LabError, match="b1 is not running"):
            await target.stop("b1")

    assert with_broker(story) == [NodeFaulted("b1", "stopped")]


def test_paused_node_stops_only_after_it_is_resumed(with_broker):
    async def story(target, process):
        await target.pause("b1")
        await until(lambda: process.status() == psutil.STATUS_STOPPED, pause_s=0.005)
        with pytest.raises(LabError, match="b1 is paused and cannot stop gracefully"):
            await target.stop("b1")
        await target.resume("b1")
        await target.stop("b1")

    assert with_broker(story) == [NodeFaulted("b1", state) for state in ("paused", "resumed", "stopped")]


def test_faults_that_lose_unsynced_data_are_rejected_and_leave_the_node_running(with_broker):
    async def story(target, _process):
        for fault in (target.power_off, target.crash):
            with pytest.raises(LabError, match="b1 does not report what it has synced"):
                await fault("b1")
        assert target.is_running("b1")
        await target.settle()

    assert with_broker(story) == []


def test_unexpected_exit_is_reported_with_the_end_of_the_log(with_broker):
    async def story(target, process):
        process.kill()
        await until(lambda: process.status() == psutil.STATUS_ZOMBIE, pause_s=0.005)
        with pytest.raises(LabError, match=r"b1 exited\.\nthe last line"):
            await target.settle()
        with pytest.raises(LabError, match=r"b1 has exited unexpectedly\.\nthe last line"):
            await target.pause("b1")

    assert with_broker(story) == []


@pytest.mark.parametrize(("verb", "state"), [("stop", "stopped"), ("kill", "killed")])
def test_requested_exit_is_no_crash_for_a_concurrent_step(with_broker, verb, state):
    async def story(target, _process):
        fault = asyncio.create_task(getattr(target, verb)("b1"))
        await until(lambda: target._cluster.has_ended(target._nodes["b1"]), pause_s=0)
        await target.settle()
        await fault

    assert with_broker(story) == [NodeFaulted("b1", state)]


@pytest.mark.parametrize("verb", ["stop", "kill"])
def test_fault_does_not_hide_a_crash_after_a_restart(with_broker, verb):
    async def story(target, _process):
        await target.kill("b1")
        await target.start_node("b1")
        target._cluster.kill_node(target._nodes["b1"])
        with pytest.raises(LabError, match="b1 has exited unexpectedly"):
            await getattr(target, verb)("b1")

    assert with_broker(story) == [NodeFaulted("b1", "killed"), NodeFaulted("b1", "started")]


def test_paused_broker_is_resumed_to_write_its_class_archive(with_broker, monkeypatch):
    async def story(target, process):
        await target.pause("b1")
        await until(lambda: process.status() == psutil.STATUS_STOPPED, pause_s=0.005)
        await asyncio.to_thread(target._cluster.stop)
        assert target._cluster._children[target._nodes["b1"].node_id].returncode == -signal.SIGTERM

    monkeypatch.setattr("fencepost.lab.targets.kafka.cluster._START_LIMIT_S", SOON_S)
    with_broker(story)
