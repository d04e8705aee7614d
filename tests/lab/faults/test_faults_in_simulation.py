"""Every node, disk and clock fault takes effect in the simulation, and ends when it is healed."""

from __future__ import annotations

from random import Random
from typing import Any

import pytest

from fault_scripts import (
    CONSUMER,
    SEGMENT,
    SYNCED,
    Story,
    Times,
    ack_delays_ms,
    assert_recovered,
    consumed,
    events,
    run_fault_script,
    states,
    struck,
)
from fencepost.base.fault_catalogue import DAMAGES
from fencepost.base.ports import DiskError
from fencepost.base.trace.events import (
    BatchAppended,
    NodeFaulted,
    NodeStarted,
    PartitionRoleChanged,
    RecordAcknowledged,
    RecordFailed,
    StepEnded,
)
from fencepost.lab.targets import damage
from fencepost.protocol.records import iterate_headers
from fencepost.runtime.sim import SimProcessFailed
from fencepost.runtime.sim.disk import SimDisk
from fencepost.runtime.sim.loop import START_S
from fencepost.runtime.sim.patches import EPOCH_S
from fencepost.scenario import Lab, Run, make_plan, read_document, run_in

ALONE = "{orders: {partitions: 1, replication-factor: 1}}"


# --- processes ---


@pytest.mark.thorough
def test_crash_loop_kills_repeatedly_until_healed() -> None:
    run = run_fault_script(Times().story("crash-loop", "b2", "5s", up="1s", down="500ms"))
    assert states(run, "b2")[:4] == ["killed", "started", "killed", "started"]
    assert states(run, "b2")[-1] == "started"
    assert 3 <= states(run, "b2").count("killed") <= 4
    assert_recovered(run)


@pytest.mark.thorough
def test_rolling_restart_restarts_nodes_in_turn_and_completes() -> None:
    async def story(lab: Lab) -> None:
        await lab.do("rolling-restart", "brokers", id="roll", up="2s", down="500ms")
        while lab.active("roll"):
            await lab.sleep("100ms")

    run = run_fault_script(story)
    reported = [traced.event for traced in events(run, NodeFaulted)]
    assert [(event.target, event.state) for event in reported if isinstance(event, NodeFaulted)] == [
        (name, state) for name in ("b1", "b2", "b3") for state in ("stopped", "started")
    ]
    assert [traced.event.step for traced in events(run, StepEnded) if isinstance(traced.event, StepEnded)] == ["roll"]
    assert_recovered(run)


@pytest.mark.thorough
def test_cluster_recovers_after_all_nodes_are_killed() -> None:
    run = run_fault_script(Times().story("kill", "nodes", "2s"))
    assert all(states(run, name) == ["killed", "started"] for name in ("b1", "b2", "b3", "c1"))
    assert_recovered(run)


# --- disks ---


@pytest.mark.thorough
def test_recovery_truncates_partial_batch_after_torn_write() -> None:
    run = run_fault_script(Times().story("torn-write", "leader(orders-0)"))
    started = [traced for traced in events(run, NodeStarted, struck(run)) if traced.time_us > 1_000_000]
    assert started, "the leader should have restarted"
    assert_recovered(run)


@pytest.mark.thorough
def test_wiped_broker_replicates_its_log_from_the_others() -> None:
    run = run_fault_script(Times().story("wipe", "one(followers(orders-0))"))
    assert_recovered(run)
    invariant = [check for check in run.result.checks if check.id == "recovered"]
    assert invariant[0].outcome == "holds"


@pytest.mark.thorough
def test_metadata_survives_controllers_wiped_in_turn() -> None:
    async def story(lab: Lab) -> None:
        for name in ("c2", "c3"):
            async with lab.fault("wipe", name):
                await lab.sleep("1s")
            await lab.sleep("2s")
        await lab.do("kill", "c1", id="gone")  # it was the leader throughout
        await lab.sleep("4s")

    assert_recovered(run_fault_script(story, controllers="3"))


@pytest.mark.thorough
@pytest.mark.parametrize("way", DAMAGES)
@pytest.mark.extended_except("wrong-byte|missing|cut")
def test_leader_with_corrupt_log_recovers_without_data_loss(way: str) -> None:
    run = run_fault_script(Times().story("damage", "leader(orders-0)", files=["orders-0/*.log"], way=way))
    assert_recovered(run)
    assert run.result.lost == 0


def test_any_file_except_raft_state_may_be_damaged() -> None:
    contents = {path: bytes(range(1, 100)) for path in ("t-0/0.log", "t-0/0.index", "meta.properties")}
    hit = set()
    for seed in range(100):
        disk = SimDisk("b1", Random(0), lambda: 0.0, 1000)
        for path, content in {**contents, "__cluster_metadata-0/quorum-state": b"vote"}.items():
            disk.append(path, [content])
        way = DAMAGES[seed % len(DAMAGES)]
        damaged = damage.spoil(disk, (), way, Random(seed))
        after = {path: disk.read(path, 0, 1000) if disk.exists(path) else None for path in contents}
        assert [path for path in contents if after[path] != contents[path]] == [damaged]
        hit.add((damaged, way))
        assert damage.spoil(disk, ("no-such-*",), None, Random(1)) is None
    assert len(hit) == len(contents) * len(DAMAGES)


@pytest.mark.thorough
def test_sole_replica_loses_all_records_when_wiped() -> None:
    run = run_fault_script(Times().story("wipe", "leader(orders-0)"), topics=ALONE)
    assert run.result.lost > 40


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("verb", "options"),
    [
        ("disk-full", {}),
        ("disk-error", {"operations": ["write"]}),
        ("disk-error", {"files": ["orders-0/*"], "rate": "20%"}),
    ],
)
@pytest.mark.extended_except("options[02]")
def test_broker_exits_on_write_failure_and_restarts_on_heal(verb: str, options: dict[str, Any]) -> None:
    run = run_fault_script(Times().story(verb, "leader(orders-0)", **options))
    assert states(run, struck(run)) == ["killed", "started"]
    assert_recovered(run)


@pytest.mark.thorough
def test_broker_exits_when_sync_fails() -> None:
    run = run_fault_script(Times().story("disk-error", "leader(orders-0)", operations=["sync"]), topics=SYNCED)
    assert len(states(run, struck(run))) == 2


@pytest.mark.thorough
def test_slow_disk_delays_acknowledgements_of_synced_records() -> None:
    times = Times()
    run = run_fault_script(times.story("disk-slow", "leader(orders-0)", latency="200ms"), topics=SYNCED)
    assert min(ack_delays_ms(run, times.began_us, times.healed_us - 300_000)) >= 200
    assert max(ack_delays_ms(run, times.healed_us + 500_000, times.ended_us)) < 50
    assert_recovered(run)


@pytest.mark.thorough
def test_skipped_sync_loses_acknowledged_records_on_power_loss() -> None:
    def story_of(verb: str) -> Story:
        async def story(lab: Lab) -> None:
            if verb:
                await lab.do(verb, "leader(orders-0)")
            await lab.sleep("2s")
            await lab.do("power-off", "leader(orders-0)", as_="dark")
            await lab.sleep("1s")
            await lab.start("$dark")
            await lab.sleep("2s")

        return story

    assert run_fault_script(story_of(""), topics=SYNCED).result.lost == 0, "synced records should survive"
    assert run_fault_script(story_of("disk-lie"), topics=SYNCED).result.lost > 0


@pytest.mark.thorough
def test_bit_rot_persists_until_healed() -> None:
    seen: list[bool] = []

    async def story(lab: Lab) -> None:
        await lab.sleep("2s")
        before = stored(lab, "b2")
        async with lab.fault("bit-rot", "b2", files=["orders-0/*.log"], count=5):
            seen.append(stored(lab, "b2")[: len(before)] == before)
        seen.append(stored(lab, "b2")[: len(before)] == before)

    run = run_fault_script(story)
    assert seen == [False, True]
    assert_recovered(run)


@pytest.mark.thorough
def test_leader_detects_corrupt_read_and_gives_up_leadership() -> None:
    times = Times()
    story = times.story("disk-misread", "leader(orders-0)", files=["orders-0/*.log"])
    # aiokafka sends no leader epoch, so it would keep reading from the former leader, as on Kafka.
    java = CONSUMER.replace("consume: orders", "consume: orders, library: java")
    run = run_fault_script(story, clients=java, controllers="1\n  config: {fencepost.safeguards.enable: true}")
    reported = [traced.event for traced in events(run, PartitionRoleChanged) if traced.time_us > times.began_us]
    leaders = [(event.role, event.leader_epoch) for event in reported if isinstance(event, PartitionRoleChanged)]
    assert ("leader", 1) in leaders
    assert consumed(run, times.began_us + 500_000, times.healed_us) > 100, "the consumer continues at the new leader"
    assert_recovered(run)


# --- clocks ---


@pytest.mark.thorough
@pytest.mark.extended_except("options[134]")
@pytest.mark.parametrize(
    ("options", "least_ms", "most_ms"),
    [
        ({"bump": "10m"}, 599_000, 601_000),
        ({"bump": "-10m"}, -601_000, -599_000),
        ({"drift": "50%"}, 900, 1_600),
        ({"drift": "-50%"}, -1_600, -900),
        ({"strobe": "1m", "period": "200ms"}, 59_000, 61_000),
    ],
)
def test_clock_skew_shows_in_log_timestamps(options: dict[str, str], least_ms: int, most_ms: int) -> None:
    stamped = "{orders: {partitions: 1, replication-factor: 3, config: {message.timestamp.type: LogAppendTime}}}"
    during: dict[int, int] = {}
    after: dict[int, int] = {}

    async def story(lab: Lab) -> None:
        await lab.sleep("1s")
        async with lab.fault("clock", "leader(orders-0)", **options):
            await lab.sleep("3s")
            during.update(stamps(lab))
        await lab.sleep("3s")
        after.update(stamps(lab))

    run = run_fault_script(story, topics=stamped)
    skews = skews_ms(run, during)[-20:]
    assert any(least_ms <= skew <= most_ms for skew in skews), skews
    assert abs(skews_ms(run, after)[-1]) < 100, "healing should correct the wall clock"
    if "strobe" in options:
        assert any(abs(skew) < 100 for skew in skews), "a strobe should alternate with the correct time"
    assert_recovered(run)


def stored(lab: Lab, name: str) -> bytes:
    """The first segment of orders-0 on a node's disk."""
    disk = lab.target.files(name)
    assert isinstance(disk, SimDisk)
    return disk.read(SEGMENT, 0, disk.size(SEGMENT))


def stamps(lab: Lab) -> dict[int, int]:
    """The time that the leader gave each batch, in milliseconds, by its last offset."""
    content = memoryview(stored(lab, "b1"))
    return {header.last_offset: header.max_timestamp for _, header in iterate_headers(content)}


def skews_ms(run: Run, stamps_ms: dict[int, int]) -> list[float]:
    """How far each time is from when the batch was appended."""
    appended = {
        traced.event.last_offset: traced.time_us
        for traced in events(run, BatchAppended, "b1")
        if isinstance(traced.event, BatchAppended)
    }
    return [stamp - ((EPOCH_S + START_S) * 1000 + appended[offset] / 1000) for offset, stamp in stamps_ms.items()]


# --- operations ---


@pytest.mark.thorough
def test_operator_steps_configure_elect_reassign_and_produce() -> None:
    async def story(lab: Lab) -> None:
        await lab.stop("leader(orders-0)", as_="old")
        assert await lab.wait("leader(orders-0) != $old")
        await lab.start("$old")
        assert await lab.wait("isr(orders-0).size == 3")
        await lab.do("elect", {"preferred": "orders-0"})
        assert await lab.wait("leader(orders-0) == preferred(orders-0)", timeout="5s")
        await lab.do("config", {"topic": "orders", "set": {"max.message.bytes": 10}})
        await lab.do("produce", {"topic": "orders", "count": 3}, id="too-large")
        await lab.do("config", {"topic": "orders", "set": {"max.message.bytes": None}})
        await lab.do("produce", {"topic": "orders", "count": 3}, id="extra")
        await lab.do("reassign", {"partition": "orders-0", "to": ["b3", "b2"]})
        assert await lab.wait("replicas(orders-0).size == 2", timeout="20s")

    run = run_fault_script(story)
    assert len(events(run, RecordAcknowledged, "extra")) == 3
    assert len(events(run, RecordFailed, "too-large")) == 3
    assert_recovered(run)


def test_repeated_produce_step_sends_distinct_records() -> None:
    document = """
lab: v1
name: again
duration: 3s
cluster: {controllers: 1, profile: fast, topics: {orders: {partitions: 2, replication-factor: 3}}}
steps: [{id: again, at: 1s, every: {period: 500ms, count: 3}, produce: {topic: orders, count: 3}}]
"""
    run = run_in("sim", make_plan(read_document(document)), 1, "")
    values = [traced.event.value for traced in run.trace if isinstance(traced.event, RecordAcknowledged)]
    assert values == [f"again-{number:06d}" for number in range(9)]
    assert run.result.duplicates == 0


def test_rejected_operation_is_traced() -> None:
    async def story(lab: Lab) -> None:
        await lab.do("reassign", {"partition": "orders-0", "to": ["b1", "b1"]}, id="twice")

    run = run_fault_script(story)
    ended = [traced.event for traced in events(run, StepEnded)]
    assert [event.outcome for event in ended if isinstance(event, StepEnded)] == ["refused: INVALID_REPLICA_ASSIGNMENT"]
    assert run.result.unfired == ("step twice was refused: INVALID_REPLICA_ASSIGNMENT",)


@pytest.mark.thorough
def test_a_broker_can_join_and_leave() -> None:
    async def story(lab: Lab) -> None:
        await lab.sleep("1s")
        assert lab.is_true("leader(orders-0) != none")
        await lab.do("add-broker", "b4", id="join")
        await lab.sleep("2s")
        await lab.do("reassign", {"partition": "orders-0", "to": ["b4", "b2", "b3"]})
        assert await lab.wait("b4 in isr(orders-0)", timeout="20s")
        assert await lab.wait("replicas(orders-0).size == 3", timeout="20s")
        await lab.do("remove-broker", "b1", id="leave")
        await lab.sleep("1s")

    run = run_fault_script(story, brokers="[{id: b1}, {id: b2}, {id: b3}, {id: b4, joins-later: true}]")
    assert states(run, "b4") == ["started"]
    assert states(run, "b1") == ["stopped"], "a removed broker should not be restarted"
    assert_recovered(run)


@pytest.mark.thorough
@pytest.mark.parametrize("verb", ["torn-write", "wipe"])
def test_broker_crash_after_data_loss_fails_the_run(verb: str, monkeypatch: pytest.MonkeyPatch) -> None:
    async def story(lab: Lab) -> None:
        async with lab.fault(verb, "b2"):
            monkeypatch.setattr("fencepost.server.node.broker_role.BrokerRole.run", fail_to_start)

    async def fail_to_start(*_: object) -> None:
        raise DiskError(5, "planted")

    with pytest.raises(SimProcessFailed, match="planted"):
        run_fault_script(story)


@pytest.mark.thorough
def test_internal_error_fails_run_despite_disk_fault(monkeypatch: pytest.MonkeyPatch) -> None:
    def buggy(*_: object) -> None:
        raise AssertionError("planted")

    monkeypatch.setattr("fencepost.server.replication.Replicas.checkpoint_high_watermarks", buggy)
    with pytest.raises(SimProcessFailed, match="planted"):
        run_fault_script(Times().story("disk-slow", "brokers", "10s", latency="1ms"))
