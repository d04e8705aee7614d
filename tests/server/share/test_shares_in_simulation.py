"""Share group members in the simulator, while leaders and share coordinators are killed or isolated.

A record whose acknowledgement succeeded must never be redelivered, and after healing every record must be processed.
"""

from __future__ import annotations

import asyncio
import struct
from contextlib import suppress
from dataclasses import replace
from datetime import timedelta
from typing import Any

import aiokafka
import pytest
from tests.doubles.waiting import until

from fencepost.base.errors import ErrorCode
from fencepost.base.trace.events import PartitionRoleChanged, Traced
from fencepost.lab import TopicSpec, numbered_cluster
from fencepost.lab.targets.sim import SimTarget
from fencepost.protocol.wire import decode_response, encode_request
from fencepost.runtime.links import LinkRule
from fencepost.runtime.sim import Simulation, run_simulation
from fencepost.server.broker.share.partitions import HostedSharePartition
from fencepost.server.share import ACCEPT

METADATA, FIND_COORDINATOR, HEARTBEAT, FETCH, ACKNOWLEDGE = 3, 10, 76, 78, 79
RECORDS = 60
SPEC = replace(
    numbered_cluster(3, 3, combined=True),
    profile="fast",
    topics=(TopicSpec("orders", 1, 3, {"min.insync.replicas": "2"}),),
    properties={
        "share.coordinator.state.topic.num.partitions": "2",
        "group.share.auto.offset.reset": "earliest",
        "group.share.record.lock.duration.ms": "1000",
        "group.share.delivery.count.limit": "10",
        "min.insync.replicas": "2",
    },
)


class WireShareMember:
    """A member that fetches a few records, processes them and accepts them."""

    def __init__(self, target: SimTarget, name: str, done: dict[int, str]) -> None:
        self.target = target
        self.name = name
        self.done = done
        self.epoch = 0
        self.topic_id: Any = None
        self.is_assigned = False
        self.violations: list[str] = []

    async def run(self) -> None:
        while True:
            for address in self.target.bootstrap.split(","):
                with suppress(OSError, TimeoutError, asyncio.IncompleteReadError):
                    async with asyncio.timeout(3):
                        await self.work_at(address)
                self.epoch = 0
            await asyncio.sleep(0.1)

    async def work_at(self, address: str) -> None:
        """Consume from one broker for as long as it is the leader."""
        host, _, port = address.rpartition(":")
        reader, writer = await asyncio.open_connection(host, int(port))
        try:
            if self.topic_id is None:
                topics = [{"name": "orders", "topic_id": None}]
                found = await exchange(
                    reader, writer, METADATA, 12, {"topics": topics, "allow_auto_topic_creation": False}
                )
                self.topic_id = found.topics[0].topic_id
            if not self.is_assigned:
                await self.join(reader, writer)
                return
            while True:
                acquired = await self.fetch(reader, writer)
                if acquired is None:
                    return
                for first, last in acquired:
                    await asyncio.sleep(0.02)
                    if not await self.accept(reader, writer, first, last):
                        return
        finally:
            writer.close()

    async def join(self, reader: Any, writer: Any) -> None:
        """Send a heartbeat. Only an assigned partition has a share state that its leader can read."""
        await exchange(reader, writer, FIND_COORDINATOR, 4, {"key_type": 0, "coordinator_keys": ("g",)})
        fields = {"group_id": "g", "member_id": self.name, "member_epoch": 0, "subscribed_topic_names": ("orders",)}
        response = await exchange(reader, writer, HEARTBEAT, 1, fields)
        self.is_assigned = bool(response.assignment and response.assignment.topic_partitions)

    async def fetch(self, reader: Any, writer: Any) -> list[tuple[int, int]] | None:
        part = {"partition_index": 0, "acknowledgement_batches": ()}
        fields = {
            "group_id": "g", "member_id": self.name, "share_session_epoch": self.epoch,
            "max_wait": timedelta(milliseconds=300), "min_bytes": 1, "max_bytes": 10_000, "max_records": 3,
            "batch_size": 3, "topics": [{"topic_id": self.topic_id, "partitions": [part]}],
            "forgotten_topics_data": (),
        }  # fmt: skip
        response = await exchange(reader, writer, FETCH, 1, fields)
        if response.error_code.value != 0:
            return None
        self.epoch += 1
        parts = [each for topic in response.responses for each in topic.partitions]
        if any(each.error_code.value != 0 for each in parts):
            return None
        acquired = [(each.first_offset, each.last_offset) for part in parts for each in part.acquired_records]
        for first, last in acquired:
            redelivered = [offset for offset in range(first, last + 1) if offset in self.done]
            self.violations += [
                f"{offset} was accepted by {self.done[offset]}, but redelivered to {self.name}"
                for offset in redelivered
            ]
        return acquired

    async def accept(self, reader: Any, writer: Any, first: int, last: int) -> bool:
        acknowledgement = {"first_offset": first, "last_offset": last, "acknowledge_types": (ACCEPT,)}
        part = {"partition_index": 0, "acknowledgement_batches": [acknowledgement]}
        topics = [{"topic_id": self.topic_id, "partitions": [part]}]
        fields = {"group_id": "g", "member_id": self.name, "share_session_epoch": self.epoch, "topics": topics}
        response = await exchange(reader, writer, ACKNOWLEDGE, 1, fields)
        if response.error_code.value != 0:
            return False
        self.epoch += 1
        if response.responses[0].partitions[0].error_code.value != 0:
            return False
        self.done |= dict.fromkeys(range(first, last + 1), self.name)
        return True


async def exchange(reader: Any, writer: Any, api_key: int, version: int, request: dict[str, Any]) -> Any:
    frame = encode_request(api_key, version, 1, "share", request)
    writer.write(struct.pack(">i", len(frame)) + frame)
    (size_bytes,) = struct.unpack(">i", await reader.readexactly(4))
    return decode_response(api_key, version, await reader.readexactly(size_bytes))


async def produce(target: SimTarget) -> None:
    producer = aiokafka.AIOKafkaProducer(bootstrap_servers=target.bootstrap, acks="all", request_timeout_ms=2_000)
    await producer.start()
    while True:
        with suppress(aiokafka.errors.KafkaError):
            await producer.send_and_wait("orders", b"x", partition=0)
        await asyncio.sleep(0.3)


async def fail_and_recover(target: SimTarget, victim: str, fault: str) -> None:
    if fault == "isolate":
        others = [name for name in target.node_names if name != victim]
        rules = [LinkRule(*pair, cut=True) for other in others for pair in ((victim, other), (other, victim))]
        await target.set_link_rule("isolate", rules)  # clients can still reach it
    else:
        await target.kill(victim)
    await asyncio.sleep(5)
    if fault == "isolate":
        await target.clear_link_rule("isolate")
    else:
        await target.start_node(victim)
    await asyncio.sleep(5)


def run_with_faults(fault: str, seed: int) -> list[str]:
    """Fail the partition leader twice, and return the redeliveries of accepted records."""

    async def main(simulation: Simulation) -> list[str]:
        target = SimTarget(simulation, SPEC)
        leaders: list[str] = []

        def on_event(traced: Traced) -> None:
            event = traced.event
            if isinstance(event, PartitionRoleChanged) and (event.topic, event.role) == ("orders", "leader"):
                leaders.append(traced.node)

        target.subscribe(on_event)
        await target.start()
        done: dict[int, str] = {}
        members = [WireShareMember(target, name, done) for name in ("m1", "m2", "m3")]
        target.spawn_client("p1", lambda: produce(target))
        for member in members:
            target.spawn_client(member.name, member.run)
        await until(lambda: len(done) >= 10, timeout_s=90)
        for _ in range(2):
            await fail_and_recover(target, leaders[-1], fault)
        assert len(leaders) >= 2, "there was no failover"
        await until(lambda: sorted(done) == list(range(len(done))) and len(done) >= RECORDS, timeout_s=90)
        await target.close()
        return [violation for member in members for violation in member.violations]

    result = run_simulation(main, seed, virtual_time_limit_s=300)
    assert result.errors == ()
    return result.value


@pytest.mark.soak_except(r"\[1")
@pytest.mark.thorough
@pytest.mark.extended_except(r"\[(?!1-isolate)")
@pytest.mark.parametrize("fault", ["kill", "isolate"])
@pytest.mark.parametrize("seed", [1, 2])
def test_accepted_records_are_not_redelivered_after_failover(fault: str, seed: int) -> None:
    assert run_with_faults(fault, seed) == []


@pytest.mark.thorough
def test_unpersisted_acknowledgements_are_detected(monkeypatch: pytest.MonkeyPatch) -> None:
    """The injected bug: an acknowledgement succeeds without being persisted, so the next leader redelivers it."""

    async def skip_save(self: HostedSharePartition, write: object) -> ErrorCode:
        return ErrorCode.NONE

    monkeypatch.setattr(HostedSharePartition, "_write", skip_save)
    assert run_with_faults("kill", 1)
