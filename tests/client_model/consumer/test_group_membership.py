"""Members of classic and KIP-848 groups, against simulated brokers."""

import asyncio
from datetime import timedelta
from random import Random
from types import SimpleNamespace

import pytest
from consumer_apps import ORDERS, Member, new_consumer, offsets, produce, read, simulated
from tests.doubles.waiting import until

from fencepost.client.consumer.config import ConsumerConfig
from fencepost.client.consumer.epoch_member import EpochMember, EpochMemberState
from fencepost.client.consumer.group import RebalanceCallbacks
from fencepost.client.consumer.positions import FetchPosition
from fencepost.client.errors import CommitFailed

EAGER = {"heartbeat_interval_ms": 300, "session_timeout_ms": 3_000}
COOPERATIVE = {**EAGER, "partition_assignment_strategy": "org.apache.kafka.clients.consumer.CooperativeStickyAssignor"}
KIP_848 = {"group_protocol": "consumer"}

each_protocol = pytest.mark.parametrize("protocol", [EAGER, COOPERATIVE, KIP_848], ids=["eager", "cooperative", "848"])


async def two_members(sim, first_configs, second_configs):
    first = Member(sim, "w1", **first_configs)
    await until(lambda: len(first.owned) == 4)
    second = Member(sim, "w2", **second_configs)
    await until(lambda: len(second.owned) == len(first.owned) == 2)
    return first, second


@pytest.mark.thorough
@each_protocol
@simulated()
async def test_only_an_eager_member_revokes_the_partitions_that_it_keeps(sim, protocol):
    for partition in range(4):
        await produce(sim, 3, partition)
    first, second = await two_members(sim, protocol, protocol)
    revoked = [partitions for change, partitions in first.changes if change == "revoked"]
    assert revoked == [[0, 1, 2, 3] if protocol is EAGER else second.owned]
    await second.close()
    await until(lambda: len(first.owned) == 4)
    await asyncio.sleep(1)
    assert (len(first.records), second.records) == (12, [])  # the auto-commit preceded the revocation
    assert first.errors == second.errors == []
    await first.close()


@pytest.mark.thorough
@each_protocol
@simulated()
@pytest.mark.extended_except(r"\[(?!seed1-cooperative)")
async def test_member_that_polls_too_late_cannot_commit_and_loses_its_partitions(sim, protocol):
    await produce(sim, 3)
    other = Member(sim, "w2", **protocol, auto_offset_reset="latest", enable_auto_commit=False)
    await until(lambda: other.owned)
    consumer = new_consumer(sim, group_id="g", max_poll_interval_ms=2_000, enable_auto_commit=False, **protocol)
    changes = []
    consumer.subscribe(["orders"], RebalanceCallbacks(lambda change, partitions: changes.append(change)))
    while not consumer.assignment():
        await consumer.poll(100)
    await asyncio.sleep(4)
    assert len(other.owned) == 4
    with pytest.raises(CommitFailed):
        await consumer.commit({ORDERS[0]: FetchPosition(1)})
    await consumer.poll(5_000)
    assert changes[changes.index("lost") :][:2] == ["lost", "assigned"]
    assert len(consumer.assignment()) == 2
    await asyncio.gather(consumer.close(), other.close())


def test_member_acknowledges_partitions_that_were_granted_and_taken_back_between_two_polls():
    member = EpochMember(ConsumerConfig(group_id="g", **KIP_848), ["orders"], Random(1))

    def heartbeat(*partitions):
        request = member.heartbeat_request(0)
        assignment = SimpleNamespace(topic_partitions=[SimpleNamespace(topic_id=b"t", partitions=partitions)])
        fields = {"error_code": 0, "member_epoch": 1, "heartbeat_interval": timedelta(seconds=5)}
        member.on_response(SimpleNamespace(assignment=assignment if partitions else None, **fields), 0)
        return request

    heartbeat(0)
    member.on_reconciled(member.target)
    owned = heartbeat()["topic_partitions"]
    heartbeat(0, 1)
    assert "topic_partitions" not in heartbeat(0)
    assert member.state is EpochMemberState.RECONCILING
    member.on_reconciled(member.target)
    assert heartbeat()["topic_partitions"] == owned
    assert member.state is EpochMemberState.STABLE


@pytest.mark.thorough
@each_protocol
@simulated()
@pytest.mark.extended_except(r"\[(?!seed1-cooperative)")
async def test_static_member_restarts_without_disturbing_the_others(sim, protocol):
    first, second = await two_members(sim, *({**protocol, "group_instance_id": name} for name in "ab"))
    await asyncio.sleep(1)
    changes, owned = len(second.changes), first.owned
    await first.close()
    first = Member(sim, "w1", **protocol, group_instance_id="a")
    await until(lambda: first.owned)
    await asyncio.sleep(1)
    assert (first.owned, len(second.changes)) == (owned, changes)
    await asyncio.gather(first.close(), second.close())


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("protocol", "errors"),
    [(EAGER, (["FencedInstanceIdException"], [])), (KIP_848, ([], ["UnreleasedInstanceIdException"]))],
    ids=["classic", "848"],
)
@simulated()
async def test_duplicate_instance_id_fails_one_of_the_members(sim, protocol, errors):
    first = Member(sim, "w1", **protocol, group_instance_id="a")
    await until(lambda: first.owned)
    second = Member(sim, "w2", **protocol, group_instance_id="a")
    await until(lambda: first.errors or second.errors)
    assert (first.errors, second.errors) == errors
    await asyncio.gather(first.close(), second.close())


@pytest.mark.thorough
@each_protocol
@simulated()
@pytest.mark.extended_except(r"\[(?!seed1-cooperative)")
async def test_commit_outlasts_a_coordinator_crash_and_the_next_member_resumes_there(sim, protocol):
    await produce(sim, 6)
    configs = {"group_id": "g", "enable_auto_commit": False, "max_poll_records": 4, **protocol}
    consumer = new_consumer(sim, **configs)
    consumer.subscribe(["orders"])
    await read(consumer, 4)
    await sim.kill("coordinator(group:g)")
    await consumer.commit({ORDERS[0]: consumer.uncommitted()[ORDERS[0]]})
    assert ORDERS[0] not in consumer.uncommitted()
    await consumer.close()
    successor = new_consumer(sim, **configs)
    successor.subscribe(["orders"])
    assert offsets(await read(successor, 2)) == [4, 5]
    await successor.close()


@pytest.mark.thorough
@each_protocol
@simulated()
@pytest.mark.extended_except(r"\[(?!seed1-cooperative)")
async def test_new_partitions_are_assigned(sim, protocol):
    member = Member(sim, "w1", **protocol, metadata_max_age_ms=1_000)
    await until(lambda: member.owned)
    await sim.fault("add-partitions", {"topic": "orders", "total": 6})
    await until(lambda: member.owned == [0, 1, 2, 3, 4, 5])
    assert member.errors == []
    await member.close()


@pytest.mark.thorough
@simulated()
async def test_auto_commit_happens_only_inside_poll(sim):
    await produce(sim, 3)
    consumer = new_consumer(sim, group_id="g", auto_commit_interval_ms=1_000)
    consumer.assign(ORDERS[:1])
    await read(consumer, 3)
    await consumer.commit({ORDERS[0]: FetchPosition(0)})
    await asyncio.sleep(5)
    assert (await consumer.committed(ORDERS))[ORDERS[0]].offset == 0
    await consumer.poll(100)
    assert await consumer.committed(ORDERS) == {ORDERS[0]: FetchPosition(3, 0)}
    await consumer.close()


@pytest.mark.thorough
@pytest.mark.parametrize("protocol", [COOPERATIVE, KIP_848], ids=["cooperative", "848"])
@simulated()
async def test_retried_commit_before_a_rebalance_has_the_current_positions(sim, protocol):
    first = Member(sim, "w1", **protocol, auto_commit_interval_ms=600_000)
    await until(lambda: len(first.consumer.uncommitted()) == 4)
    await sim.fault("fail", "brokers", apis=["OffsetCommit"], error="COORDINATOR_LOAD_IN_PROGRESS")
    second = Member(sim, "w2", **protocol)
    await until(lambda: not first.consumer.is_stable)
    await produce(sim, 3)
    await until(lambda: len(first.records) == 3)
    await sim.heal()
    await until(lambda: ("revoked", [2, 3]) in first.changes)
    assert (await first.consumer.committed(ORDERS))[ORDERS[0]].offset == 3
    await asyncio.gather(first.close(), second.close())


@pytest.mark.parametrize("instance", ["", "a/b", "..", "a" * 250])
def test_instance_id_must_be_a_legal_topic_name(instance):
    with pytest.raises(ValueError, match=r"group\.instance\.id"):
        ConsumerConfig.from_properties({"group.id": "g", "group.instance.id": instance})


@pytest.mark.thorough
@simulated()
async def test_member_with_a_heartbeat_interval_of_zero_consumes(sim):
    member = Member(sim, "w1", heartbeat_interval_ms=0)
    await produce(sim, 3)
    await until(lambda: len(member.records) == 3)
    assert member.errors == []
    await member.close()
