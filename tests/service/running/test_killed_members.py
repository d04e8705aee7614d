"""Only the members of a killed process are removed from their groups. The members here are simulated consumers."""

import asyncio
from types import SimpleNamespace

import pytest
from aiokafka import AIOKafkaConsumer

from fencepost import simulated
from fencepost.analysis.cluster.setting import Setting
from fencepost.analysis.invariants.invariant_set import InvariantSet
from fencepost.base.own_clients import OWN_CLIENTS
from fencepost.base.trace.clients import ClientConnected
from fencepost.base.trace.programs import ProgramExited
from fencepost.service.recording.live_activity import LiveActivity
from fencepost.service.running.killed_members import KilledMembers

pytestmark = pytest.mark.thorough

GROUPS = ("billing", "audit")


async def consume(groups, config):
    async def poll(group):
        options = {"client_id": "app", "session_timeout_ms": 45_000} | config
        async with AIOKafkaConsumer("orders", group_id=group, **options) as consumer:
            await consumer.getone()

    await asyncio.gather(*map(poll, groups))


class Service:
    """Stands in for a program with two instances, which are both down until a test changes `instances`."""

    def __init__(self, sim):
        self._sim, self._lab, self._tasks = sim, sim._lab, []
        self.instances = [SimpleNamespace(state="down"), SimpleNamespace(state="down")]
        activity = LiveActivity("service", lambda client: client not in OWN_CLIENTS, InvariantSet([], Setting()).ledger)
        self._lab.target.subscribe(activity.on_event)
        self.ports = set()
        self.members = KilledMembers(self._lab.target, self._lab.faults, activity, self.instances, lambda: self.ports)

    async def start(self, name, groups=GROUPS[:1], **config):
        self._tasks.append(asyncio.create_task(self._sim.client(name, consume, args=[groups, config])))
        await asyncio.sleep(10)

    async def crash(self, name):
        await self._sim.fault("kill", name)
        self._lab.target.emit("service", ProgramExited("service-1", 1, requested=False))

    async def signal(self, verb, name):
        """Signal a process, and return the number of members that the next start removes."""
        self.members.on_signal()
        await self._sim.fault(verb, name)
        await self._sim._in_lab(self.members.remove)
        return self.members.removed

    def close(self):
        for task in self._tasks:
            task.cancel()


def with_service(check):
    @simulated(1, {"orders": 2}, seeds=1, config={"offsets.topic.num.partitions": 1})
    async def test(sim):
        service = Service(sim)
        await check(sim, service)
        service.close()

    test()


def test_members_of_a_killed_process_are_removed_from_all_its_groups():
    async def check(sim, service):
        await service.start("first", GROUPS)
        assert await service.signal("kill", "first") == 2
        await sim.wait("members(billing) == 0", "1s")
        await sim.wait("members(audit) == 0", "1s")

    with_service(check)


def test_member_is_removed_although_no_broker_has_noticed_that_its_connections_closed():
    async def check(sim, service):
        await service.start("first")
        service.ports = {each.event.port for each in sim._lab.trace if isinstance(each.event, ClientConnected)}
        assert await service.signal("pause", "first") == 1

    with_service(check)


@pytest.mark.parametrize(("client_id", "removed"), [("other", 1), ("app", 0)])
def test_live_member_of_the_same_group_stays(client_id, removed):
    async def check(sim, service):
        await service.start("first")
        await service.start("other", client_id=client_id)
        assert await service.signal("kill", "first") == removed
        await asyncio.sleep(5)  # the rebalance
        assert sim.is_true(f"members(billing) == {2 - removed}")

    with_service(check)


def test_process_that_survives_the_signal_stays():
    async def check(_sim, service):
        await service.start("first")
        assert await service.signal("pause", "first") == 0

    with_service(check)


@pytest.mark.parametrize("state", ["running", "paused"])
def test_no_member_is_removed_while_another_instance_exists(state):
    async def check(_sim, service):
        await service.start("first")
        service.instances[1].state = state
        assert await service.signal("kill", "first") == 0

    with_service(check)


def test_static_member_stays():
    async def check(_sim, service):
        await service.start("first", group_instance_id="one")
        assert await service.signal("kill", "first") == 0

    with_service(check)


def test_member_of_a_process_that_crashed_earlier_stays():
    async def check(_sim, service):
        await service.start("first")
        await service.crash("first")
        await service.start("second")
        assert await service.signal("kill", "second") == 1

    with_service(check)


def test_member_stays_if_no_broker_responds():
    async def check(sim, service):
        await service.start("first")
        await sim.fault("kill", "brokers")
        assert await service.signal("kill", "first") == 0

    with_service(check)
