"""KIP-848 members in the simulator, while their coordinator is killed, isolated or paused.

No pure Python client supports this protocol, so the members here send raw heartbeats. They can lose responses, and they
revoke after a delay. No partition may ever have two owners, and after healing every partition must have one.
"""

from __future__ import annotations

import asyncio
import struct
from collections.abc import Awaitable, Callable
from contextlib import suppress
from datetime import timedelta
from typing import Any

import pytest
from test_groups_in_simulation import GROUP, OFFSETS_PARTITIONS, PARTITIONS, SPEC, break_coordinator, heal
from tests.doubles.waiting import until

from fencepost.analysis.invariants.registry import INVARIANTS
from fencepost.base.errors import ErrorCode
from fencepost.base.key_hash import key_hash
from fencepost.base.trace.events import CoordinatorLoaded, Traced
from fencepost.base.trace.groups import ConsumerAssigned, ConsumerGone, ConsumerReported
from fencepost.lab.targets.sim import SimTarget
from fencepost.protocol.wire import decode_response, encode_request
from fencepost.runtime.sim import Simulation, run_simulation
from fencepost.server.broker.coordinator.hosted_shard import HostedShard

HEARTBEAT, FIND_COORDINATOR = 68, 10
REQUEST_TIMEOUT_S = 1.0
HEARTBEAT_INTERVAL_S = 0.3


class WireMember:
    """A member with its epoch and its owned (topic ID, partition) pairs."""

    def __init__(self, target: SimTarget, name: str) -> None:
        self.target = target
        self.name = name
        self.epoch = 0
        self.owned: list[tuple[Any, int]] = []
        self.sends_full_request = True

    async def run(self) -> None:
        while True:
            addresses = self.target.bootstrap.split(",")
            # Each member tries a different broker first, so it can reach a stale coordinator.
            first = int(self.name[1:])
            for address in addresses[first:] + addresses[:first]:
                with suppress(OSError, TimeoutError, asyncio.IncompleteReadError):
                    async with asyncio.timeout(REQUEST_TIMEOUT_S):
                        response = await exchange(address, self.name, HEARTBEAT, 1, self.request())
                        if await self.handle_response(response):
                            break
                self.sends_full_request = True  # the lost response may have come from the coordinator
            await asyncio.sleep(HEARTBEAT_INTERVAL_S)

    def request(self) -> dict[str, Any]:
        owned = [{"topic_id": topic_id, "partitions": (number,)} for topic_id, number in self.owned]
        sends_full_request = self.sends_full_request or self.epoch == 0
        return {
            "group_id": GROUP,
            "member_id": self.name,
            "member_epoch": self.epoch,
            "rebalance_timeout": timedelta(seconds=5) if sends_full_request else timedelta(milliseconds=-1),
            "subscribed_topic_names": ("orders",) if sends_full_request else None,
            "topic_partitions": owned,
        }

    async def handle_response(self, response: Any) -> bool:
        """Apply a response. Returns False if it did not come from the coordinator."""
        error = ErrorCode(response.error_code.value)
        if error in (ErrorCode.FENCED_MEMBER_EPOCH, ErrorCode.UNKNOWN_MEMBER_ID):
            self.epoch, self.owned, self.sends_full_request = 0, [], True
            return True
        if error is not ErrorCode.NONE:
            return False
        self.epoch, self.sends_full_request = response.member_epoch, False
        if response.assignment is not None:
            assigned = [(topic.topic_id, n) for topic in response.assignment.topic_partitions for n in topic.partitions]
            self.owned += [each for each in assigned if each not in self.owned]
            await asyncio.sleep(0.1)  # finish processing before revoking
            self.owned = [each for each in self.owned if each in assigned]
        return True


async def exchange(address: str, client_id: str, api_key: int, version: int, request: dict[str, Any]) -> Any:
    host, _, port = address.rpartition(":")
    reader, writer = await asyncio.open_connection(host, int(port))
    try:
        frame = encode_request(api_key, version, 1, client_id, request)
        writer.write(struct.pack(">i", len(frame)) + frame)
        (size_bytes,) = struct.unpack(">i", await reader.readexactly(4))
        return decode_response(api_key, version, await reader.readexactly(size_bytes))
    finally:
        writer.close()


class WireGroup:
    """Three members, and the invariant that checks their assignments."""

    def __init__(self, target: SimTarget) -> None:
        self.target = target
        self.coordinator = ""
        self.invariant = INVARIANTS["one-owner-at-a-time"]()
        self.counts = dict.fromkeys(self.invariant.handlers, 0)
        self.members = {name: WireMember(target, name) for name in ("m1", "m2", "m3")}
        target.subscribe(self._on_event)

    def _on_event(self, traced: Traced) -> None:
        event = traced.event
        if isinstance(event, CoordinatorLoaded) and event.partition == key_hash(GROUP) % OFFSETS_PARTITIONS:
            self.coordinator = traced.node
        if event.kind in self.invariant.handlers:
            self.counts[event.kind] += 1
            self.invariant.handlers[event.kind](traced, event)

    def start(self, name: str) -> None:
        self.target.spawn_client(name, self.members[name].run)

    def is_shared(self, *names: str) -> bool:
        """Whether these members own all partitions between them, with at least one each."""
        shares = [self.members[name].owned for name in names]
        owned = sorted(number for share in shares for _, number in share)
        return all(shares) and owned == list(range(PARTITIONS))


def with_members(scenario: Callable[[WireGroup], Awaitable[None]], seed: int = 1) -> list[str]:
    """Run a scenario, wait for the group to converge, and return the invariant's violations."""

    async def main(simulation: Simulation) -> list[str]:
        target = SimTarget(simulation, SPEC)
        await target.start()
        group = WireGroup(target)
        found = {"key_type": 0, "coordinator_keys": (GROUP,)}
        await exchange(target.bootstrap.split(",")[0], "admin", FIND_COORDINATOR, 4, found)
        for name in group.members:
            group.start(name)
        await until(lambda: group.is_shared("m1", "m2", "m3"))
        await scenario(group)
        await until(lambda: group.is_shared("m1", "m2", "m3"))
        assert group.counts[ConsumerAssigned.kind] >= 3 and group.counts[ConsumerReported.kind] >= 10, group.counts
        await target.close()
        return [violation.message for violation in group.invariant.violations]

    result = run_simulation(main, seed, virtual_time_limit_s=300)
    assert result.errors == ()
    return result.value


@pytest.mark.thorough
@pytest.mark.extended_except(r"\[(?!stop|power_off)")
@pytest.mark.parametrize("fault", ["kill", "power_off", "stop", "pause", "isolate"])
def test_group_survives_loss_of_coordinator(fault: str) -> None:
    async def scenario(group: WireGroup) -> None:
        victim = await break_coordinator(group, fault)  # type: ignore[arg-type]
        await asyncio.sleep(3)
        await heal(group, victim, fault)  # type: ignore[arg-type]

    assert with_members(scenario) == []


@pytest.mark.thorough
def test_killed_member_is_removed_and_can_rejoin() -> None:
    async def scenario(group: WireGroup) -> None:
        await group.target.kill("m2")
        group.members["m2"].owned = []
        await until(lambda: group.is_shared("m1", "m3"))
        assert group.counts[ConsumerGone.kind] >= 1
        group.members["m2"] = WireMember(group.target, "m2")
        group.start("m2")

    assert with_members(scenario) == []


@pytest.mark.soak_except(r"\[1")
@pytest.mark.thorough
@pytest.mark.parametrize("seed", range(1, 4))
def test_group_survives_successive_coordinator_failures(seed: int) -> None:
    async def scenario(group: WireGroup) -> None:
        for fault in ("kill", "isolate", "pause"):
            victim = await break_coordinator(group, fault)  # type: ignore[arg-type]
            await asyncio.sleep(1)
            await heal(group, victim, fault)  # type: ignore[arg-type]
            await asyncio.sleep(4)

    assert with_members(scenario, seed) == []


@pytest.mark.thorough
def test_invariant_detects_response_before_commit(monkeypatch: pytest.MonkeyPatch) -> None:
    """The injected bug: responses do not wait for the commit, so an isolated coordinator hands out assignments."""

    def respond_at_once(self: HostedShard[Any], decision: Any) -> None:
        self._respond(decision.completions)

    monkeypatch.setattr(HostedShard, "_respond_when_committed", respond_at_once)

    async def scenario(group: WireGroup) -> None:
        victim = await break_coordinator(group, "isolate")  # type: ignore[arg-type]
        # The isolated coordinator and its successor both reassign expired members' partitions.
        await asyncio.sleep(8)
        await heal(group, victim, "isolate")  # type: ignore[arg-type]

    assert any(with_members(scenario, seed) for seed in range(1, 6))
