"""`remove-broker` in the simulator."""

import pytest

from fault_scripts import assert_recovered, more_acks, run_fault_script, states
from fencepost.base.ids import TopicPartition
from fencepost.lab.operations.draining import plan_moves

WITH_GROUP = "{p1: {produce: orders, rate: 5/s}, r1: {consume: orders, group: g}}"


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("verb", "options"),
    [("kill", {"for_": "1s"}), ("restart", {}), ("rolling-restart", {"up": "1s"}), ("crash-loop", {"for_": "3s"})],
)
@pytest.mark.extended_except("kill|rolling")
def test_fault_on_all_brokers_does_not_start_a_removed_one(verb, options):
    async def story(lab):
        await lab.do("remove-broker", "b1")
        await lab.do(verb, "brokers", **options)
        await lab.sleep("8s")

    run = run_fault_script(story)
    assert states(run, "b1") == ["stopped"]
    assert "started" in states(run, "b2")


def hosts(lab):
    """Return the brokers that have a replica of each topic."""
    found = {}
    for key in lab.state.partitions:
        found.setdefault(key.topic, set()).update(lab.state.replicas(key))
    return found


@pytest.mark.thorough
@pytest.mark.parametrize("is_down", [False, True])
def test_drain_moves_every_replica_and_new_topics_avoid_the_broker(is_down):
    async def story(lab):
        assert await lab.wait("consumed(r1) > 1")
        if is_down:
            await lab.kill("b1")
        await lab.do("remove-broker", "b1", drain=True)
        await lab.do("create-topic", {"topic": "later", "partitions": 8, "replication-factor": 3})
        await more_acks(lab, 5)
        assert hosts(lab) == {topic: {"b2", "b3", "b4"} for topic in ("orders", "later", "__consumer_offsets")}

    run = run_fault_script(
        story,
        brokers="[{id: b1, rack: a}, {id: b2, rack: b}, {id: b3, rack: c}, {id: b4, rack: c}]",
        clients=WITH_GROUP,
    )
    assert states(run, "b1") == ["killed" if is_down else "stopped"]
    assert_recovered(run)


@pytest.mark.thorough
def test_drain_changes_nothing_if_too_few_brokers_remain_for_an_internal_topic():
    async def story(lab):
        assert await lab.wait("consumed(r1) > 1")
        step = await lab.do("remove-broker", "b1", drain=True)
        assert "__consumer_offsets-0 has 3 replicas, but the cluster has 2 other running brokers" in step.error.cause
        await lab.sleep("2s")
        assert hosts(lab)["orders"] == {"b1"}

    run = run_fault_script(story, topics="{orders: {replicas: [[b1]]}}", clients=WITH_GROUP)
    assert states(run, "b1") == []
    assert run.result.verdict == "inconclusive"


@pytest.mark.thorough
def test_drain_keeps_a_broker_whose_replicas_cannot_be_copied():
    async def story(lab):
        async with lab.fault("partition", ["b1", "b2,b3"]):
            step = await lab.do("remove-broker", "b1", drain=True)
        assert "orders-0 did not move within" in step.error.cause

    assert states(run_fault_script(story, topics="{orders: {replicas: [[b1]]}}", clients="{}"), "b1") == []


def test_replacement_keeps_its_place_and_prefers_a_new_rack_to_a_lower_load():
    first, second, third = (TopicPartition("t", index) for index in range(3))
    targets = {first: [1, 2], second: [4], third: [1]}
    assert plan_moves(targets, [1], {2: "a", 3: "a", 4: "b"}) == {first: [4, 2], third: [3]}
