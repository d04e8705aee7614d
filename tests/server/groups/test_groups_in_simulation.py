"""Groups of unmodified aiokafka consumers in the simulator, while their coordinator is killed, isolated or paused.

No partition may have two owners in one generation, committed offsets must never go back, and after healing the group
must read every record.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import Any

import aiokafka
import pytest
from tests.doubles.waiting import until

from fencepost.analysis.invariants.registry import INVARIANTS
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.base.key_hash import key_hash
from fencepost.base.trace.events import CoordinatorLoaded, Traced
from fencepost.base.trace.groups import GroupAssigned, OffsetCommitted
from fencepost.lab import TopicSpec, numbered_cluster
from fencepost.lab.targets.sim import SimTarget
from fencepost.runtime.links import LinkRule
from fencepost.runtime.sim import Simulation, run_simulation
from fencepost.server.broker.coordinator.hosted_shard import HostedShard

GROUP = "g"
PARTITIONS = 4
OFFSETS_PARTITIONS = 3
SPEC = replace(
    numbered_cluster(3, 3, combined=True),
    profile="fast",
    topics=(TopicSpec("orders", PARTITIONS, 3, {"min.insync.replicas": "2"}),),
    properties={"offsets.topic.num.partitions": str(OFFSETS_PARTITIONS), "min.insync.replicas": "2"},
)


class ReadingGroup:
    """Members that consume and commit, a producer, and the invariants that check them."""

    def __init__(self, simulation: Simulation, target: SimTarget) -> None:
        self.simulation = simulation
        self.target = target
        self.read: dict[str, None] = {}
        self.written = 0
        self.is_over = False
        self.coordinator = ""
        self.invariants = [INVARIANTS[name]() for name in ("one-owner-per-generation", "committed-offsets-kept")]
        self.counts = {GroupAssigned.kind: 0, OffsetCommitted.kind: 0, CoordinatorLoaded.kind: 0}
        target.subscribe(self._on_event)

    def _on_event(self, traced: Traced) -> None:
        event = traced.event
        if event.kind in self.counts:
            self.counts[event.kind] += 1
        if isinstance(event, CoordinatorLoaded) and event.partition == key_hash(GROUP) % OFFSETS_PARTITIONS:
            self.coordinator = traced.node
        for invariant in self.invariants:
            if event.kind in invariant.handlers:
                invariant.handlers[event.kind](traced, event)

    def start_member(self, name: str) -> None:
        self.target.spawn_client(name, lambda: self._member(name))

    async def _member(self, name: str) -> None:
        consumer = aiokafka.AIOKafkaConsumer(
            "orders",
            bootstrap_servers=self.target.bootstrap,
            group_id=GROUP,
            client_id=name,
            enable_auto_commit=False,
            auto_offset_reset="earliest",
            session_timeout_ms=2_000,
            heartbeat_interval_ms=300,
            rebalance_timeout_ms=3_000,
            request_timeout_ms=4_000,
        )
        await consumer.start()
        while True:
            found = await consumer.getmany(timeout_ms=200)
            for records in found.values():
                self.read.update({record.value.decode(): None for record in records})
            if found:
                try:
                    await consumer.commit()
                except aiokafka.errors.KafkaError:
                    continue

    def start_producer(self) -> None:
        self.target.spawn_client("p1", self._produce)

    async def _produce(self) -> None:
        producer = aiokafka.AIOKafkaProducer(
            bootstrap_servers=self.target.bootstrap, client_id="p1", acks="all", request_timeout_ms=4_000
        )
        await producer.start()
        while not self.is_over:
            try:
                await producer.send_and_wait("orders", b"%d" % self.written, partition=self.written % PARTITIONS)
                self.written += 1
            except aiokafka.errors.KafkaError:
                await asyncio.sleep(0.1)
            await asyncio.sleep(0.05)
        await producer.stop()

    @property
    def has_read_everything(self) -> bool:
        return len(self.read) == self.written

    def violated_invariants(self) -> list[str]:
        """Return the names of the violated invariants, after asserting that there were enough events to check."""
        assert self.counts[GroupAssigned.kind] >= 3 and self.counts[OffsetCommitted.kind] >= 20, self.counts
        for invariant in self.invariants:
            invariant.at_end(Evidence(self.target.now_us()))
        return [invariant.name for invariant in self.invariants if invariant.violations]


def with_group(scenario: Callable[[ReadingGroup], Awaitable[None]], seed: int = 1) -> list[str]:
    """Run a scenario, wait until the group has read every record, and return the violated invariants."""

    async def main(simulation: Simulation) -> list[str]:
        target = SimTarget(simulation, SPEC)
        await target.start()
        group = ReadingGroup(simulation, target)
        for name in ("m1", "m2", "m3"):
            group.start_member(name)
        group.start_producer()
        await until(lambda: group.counts[GroupAssigned.kind] >= 3 and len(group.read) >= 10)
        await scenario(group)
        enough = group.written + 30
        await until(lambda: group.written >= enough and group.counts[OffsetCommitted.kind] >= 20)
        group.is_over = True
        await asyncio.sleep(1)
        await until(lambda: group.has_read_everything)
        violated = group.violated_invariants()
        await target.close()
        return violated

    result = run_simulation(main, seed, virtual_time_limit_s=300)
    assert result.errors == ()
    return result.value


async def break_coordinator(group: ReadingGroup, fault: str) -> str:
    """Inject a fault into the coordinator, wait for the failover, and return the old coordinator's name."""
    victim = group.coordinator
    assert victim
    if fault == "isolate":
        others = [name for name in group.target.node_names if name != victim]
        rules = [LinkRule(*pair, cut=True) for other in others for pair in ((victim, other), (other, victim))]
        await group.target.set_link_rule("isolate", rules)  # clients can still reach it
    else:
        await getattr(group.target, fault)(victim)
    await until(lambda: group.coordinator != victim)
    return victim


async def heal(group: ReadingGroup, victim: str, fault: str) -> None:
    if fault == "isolate":
        await group.target.clear_link_rule("isolate")
    elif fault == "pause":
        await group.target.resume(victim)
    else:
        await group.target.start_node(victim)


@pytest.mark.thorough
@pytest.mark.extended_except(r"\[(?!stop|power_off)")
@pytest.mark.parametrize("fault", ["kill", "power_off", "stop", "pause", "isolate"])
def test_group_survives_loss_of_coordinator(fault: str) -> None:
    async def scenario(group: ReadingGroup) -> None:
        victim = await break_coordinator(group, fault)
        await asyncio.sleep(3)
        await heal(group, victim, fault)

    assert with_group(scenario) == []


@pytest.mark.thorough
def test_group_rebalances_after_member_is_killed_and_another_joins() -> None:
    async def scenario(group: ReadingGroup) -> None:
        await group.target.kill("m2")
        before = group.counts[GroupAssigned.kind]
        await until(lambda: group.counts[GroupAssigned.kind] >= before + 2)
        group.start_member("m4")
        await until(lambda: group.counts[GroupAssigned.kind] >= before + 5)

    assert with_group(scenario) == []


@pytest.mark.soak_except(r"\[1")
@pytest.mark.thorough
@pytest.mark.parametrize("seed", range(1, 5))
def test_group_survives_successive_coordinator_failures(seed: int) -> None:
    async def scenario(group: ReadingGroup) -> None:
        for fault in ("kill", "isolate", "pause"):
            victim = await break_coordinator(group, fault)
            await asyncio.sleep(1)
            await heal(group, victim, fault)
            await asyncio.sleep(4)  # let it rejoin the ISR, or the next fault would drop below min ISR

    assert with_group(scenario, seed) == []


@pytest.mark.thorough
def test_invariants_detect_response_before_commit(monkeypatch: pytest.MonkeyPatch) -> None:
    """The injected bug: responses do not wait for the commit, so an isolated coordinator acknowledges lost writes."""

    def respond_at_once(self: HostedShard[Any], decision: Any) -> None:
        for event in decision.commit_traces:
            self._host.tracer.emit(event)
        self._respond(decision.completions)

    monkeypatch.setattr(HostedShard, "_respond_when_committed", respond_at_once)

    async def scenario(group: ReadingGroup) -> None:
        victim = await break_coordinator(group, "isolate")
        await asyncio.sleep(3)
        await heal(group, victim, "isolate")

    assert [violated for seed in range(1, 4) for violated in with_group(scenario, seed)]
