"""The fault scripts of the simulation also take effect and heal on local processes."""

from __future__ import annotations

import asyncio
import socket
import ssl

import pytest

from fault_scripts import (
    SEGMENT,
    SYNCED,
    ack_delays_ms,
    assert_recovered,
    between,
    events,
    more_acks,
    run_fault_script,
    states,
)
from fencepost.base.trace.clients import RequestFailed
from fencepost.base.trace.events import RecordAcknowledged, RecordFailed, RecordSent
from fencepost.lab.targets.local.target import LocalTarget
from fencepost.protocol.records import iterate_headers
from fencepost.scenario import Lab

pytestmark = [pytest.mark.live, pytest.mark.thorough]

STAMPED = "{orders: {partitions: 1, replication-factor: 3, config: {message.timestamp.type: LogAppendTime}}}"


def stored(lab: Lab, name: str) -> bytes:
    assert isinstance(lab.target, LocalTarget)
    return (lab.target.directory(name) / SEGMENT).read_bytes()


def test_full_corrupt_torn_and_wiped_disks_recover_after_heal() -> None:
    rotten: list[bool] = []

    async def story(lab: Lab) -> None:
        await more_acks(lab)
        before = stored(lab, "b2")
        async with lab.fault("bit-rot", "b2", files=["orders-0/*.log"], count=3):
            rotten.append(stored(lab, "b2")[: len(before)] != before)
        rotten.append(stored(lab, "b2")[: len(before)] != before)
        async with lab.fault("disk-full", "b2"):
            assert await lab.wait("isr(orders-0).size == 2", timeout="20s")
        assert await lab.wait("isr(orders-0).size == 3", timeout="20s")
        for verb in ("torn-write", "wipe", "power-off", "damage"):
            async with lab.fault(verb, "b3"):
                assert await lab.wait("isr(orders-0).size == 2", timeout="20s")
            assert await lab.wait("isr(orders-0).size == 3", timeout="20s")

    run = run_fault_script(story, on="local")
    assert rotten == [True, False]
    assert states(run, "b2") == ["killed", "started"]
    assert states(run, "b3") == [*["killed", "started"] * 2, "powered-off", "started", "killed", "started"]
    assert_recovered(run)


def test_expired_certificate_rejects_only_new_connections() -> None:
    outcomes: list[str] = []

    async def story(lab: Lab) -> None:
        assert isinstance(lab.target, LocalTarget)
        host, _, port = lab.target.bootstrap.partition(",")[0].partition(":")
        context = ssl.create_default_context(cafile=lab.target.authority)
        context.maximum_version = ssl.TLSVersion.TLSv1_2  # its sessions are available right after the handshake

        def run_handshake(session: ssl.SSLSession | None = None) -> ssl.SSLSession | None:
            with socket.create_connection((host, int(port))) as bare:
                try:
                    with context.wrap_socket(bare, server_hostname=host, session=session) as encrypted:
                        outcomes.append("welcome")
                        return encrypted.session
                except ssl.SSLCertVerificationError as error:
                    outcomes.append(error.verify_message)
                    return None

        await more_acks(lab)
        known = await asyncio.to_thread(run_handshake)
        async with lab.fault("expire-certificate", "brokers"):
            await asyncio.to_thread(run_handshake)
            await asyncio.to_thread(run_handshake, known)
            await more_acks(lab)  # an open connection keeps working
        await asyncio.to_thread(run_handshake)

    run = run_fault_script(story, on="local", brokers="3\n  security: both")
    assert outcomes == ["welcome", "certificate has expired", "certificate has expired", "welcome"]
    assert_recovered(run)


def test_power_loss_discards_unsynced_data_and_skipped_syncs() -> None:
    def lost(verb: str) -> int:
        async def story(lab: Lab) -> None:
            if verb:
                await lab.do(verb, "leader(orders-0)")
            await more_acks(lab, 100)
            await lab.do("power-off", "leader(orders-0)", as_="dark")
            await lab.start("$dark")
            await lab.sleep("2s")

        return run_fault_script(story, on="local", topics=SYNCED).result.lost

    assert lost("") == 0, "synced records should survive"
    assert lost("disk-lie") > 0


def test_slow_disk_and_clock_skew_take_effect() -> None:
    skews_ms: list[float] = []
    moments: list[int] = []

    async def story(lab: Lab) -> None:
        await lab.sleep("1s")
        async with lab.fault("clock", "leader(orders-0)", bump="10m"):
            await more_acks(lab)
            skews_ms.append(newest_stamp_ms(lab))
        await more_acks(lab)
        skews_ms.append(newest_stamp_ms(lab))
        async with lab.fault("throttle", "leader(orders-0) -> followers(orders-0)", bandwidth="1KB/s"):
            moments.append(lab.target.now_us())
            await lab.sleep("3s")
            moments.append(lab.target.now_us())

    run = run_fault_script(story, on="local", topics=STAMPED)
    assert 590_000 < skews_ms[0] - skews_ms[1] < 610_000
    assert max(ack_delays_ms(run, *moments)) > 200
    assert_recovered(run)


def newest_stamp_ms(lab: Lab) -> float:
    return [header.max_timestamp for _, header in iterate_headers(memoryview(stored(lab, "b1")))][-1]


async def until_spent_and_recovered(lab: Lab, fault_id: str) -> None:
    while lab.active(fault_id):
        await lab.sleep("100ms")
        await lab.faults.refresh_hits()
    await more_acks(lab, 1)


def test_request_faults_fail_delay_and_drop_responses() -> None:
    moments: list[int] = []

    async def story(lab: Lab) -> None:
        await lab.sleep("1s")
        fails = {"apis": ["Produce"], "error": "MESSAGE_TOO_LARGE", "count": 7}
        async with lab.fault("fail", "leader(orders-0)", **fails) as failing:
            await until_spent_and_recovered(lab, failing.id)
        async with lab.fault("hold", "p1 -> leader(orders-0)", apis=["Produce"]):
            moments.append(lab.target.now_us())
            await lab.sleep("1s")
            moments.append(lab.target.now_us())
        async with lab.fault("lose-reply", "leader(orders-0)", apis=["Produce"], count=3) as losing:
            await until_spent_and_recovered(lab, losing.id)

    run = run_fault_script(story, on="local")
    assert sum(traced.event.injected for traced in events(run, RequestFailed)) == 7
    assert len(events(run, RecordFailed)) >= 7
    sent = {traced.event.value for traced in between(events(run, RecordSent), *moments)}
    assert sent and sent.isdisjoint(traced.event.value for traced in between(events(run, RecordAcknowledged), *moments))
    assert run.result.duplicates >= 3
    assert_recovered(run)


def test_raft_tolerates_duplicates_reordering_and_crash_loop() -> None:
    async def story(lab: Lab) -> None:
        async with (
            lab.fault("duplicate", "nodes -> nodes", rate="40%"),
            lab.fault("reorder", "nodes -> nodes", rate="40%"),
        ):
            async with lab.fault("crash-loop", "b3", up="1500ms", down="300ms"):
                await lab.sleep("4s")
            await lab.kill("active-controller", as_="old")
            assert await lab.wait("active-controller != $old", timeout="20s")
            await lab.start("$old")

    run = run_fault_script(story, on="local", controllers="3")
    assert states(run, "b3").count("killed") >= 2
    assert_recovered(run)


def test_operator_steps_and_add_broker_work_on_processes() -> None:
    async def story(lab: Lab) -> None:
        await lab.do("config", {"topic": "orders", "set": {"min.insync.replicas": 1}})
        await lab.do("produce", {"topic": "orders", "count": 3}, id="extra")
        await lab.do("add-broker", "b4", id="join")
        while not lab.state.node("b4").ready:
            await lab.sleep("100ms")
        await lab.do("reassign", {"partition": "orders-0", "to": ["b4", "b2", "b3"]})
        assert await lab.wait("b4 in isr(orders-0)", timeout="30s")
        await lab.do("elect", {"preferred": "orders-0"})
        assert await lab.wait("leader(orders-0) == b4", timeout="30s")

    run = run_fault_script(story, on="local", brokers="[{id: b1}, {id: b2}, {id: b3}, {id: b4, joins-later: true}]")
    assert len(events(run, RecordAcknowledged, "extra")) == 3
    assert_recovered(run)
