"""A share consumer's decision about a record can change until the next poll or commit, as in the Java client."""

import asyncio

import pytest
from consumer_apps import CONFIG, addresses, offsets, produce, properties, read, simulated

from fencepost.client.consumer.config import ShareConsumerConfig
from fencepost.client.consumer.share_consumer import ShareConsumer
from fencepost.client.consumer.share_session import AcknowledgeType
from fencepost.client.errors import IllegalState

from_earliest = simulated(config={**CONFIG, "group.share.auto.offset.reset": "earliest"})


def new_member(sim, mode="explicit"):
    config = ShareConsumerConfig.from_properties(properties(group_id="g", share_acknowledgement_mode=mode))
    return ShareConsumer(config, ["orders"], addresses(sim))


@pytest.mark.thorough
@pytest.mark.parametrize("sender", ["poll", "commit", "close"])
@from_earliest
async def test_last_decision_about_a_record_is_sent(sim, sender):
    await produce(sim, 2)
    member = new_member(sim)
    first, second = await read(member, 2)
    member.acknowledge(first, AcknowledgeType.RELEASE)
    member.acknowledge(second, AcknowledgeType.REJECT)
    await asyncio.sleep(2)
    member.acknowledge(first, AcknowledgeType.ACCEPT)
    member.acknowledge(second, AcknowledgeType.RELEASE)
    if sender == "commit":
        assert await member.commit() == {}
    elif sender == "close":
        await member.close()
        member = new_member(sim)
    assert [(record.offset, record.delivery_count) for record in await read(member, 1)] == [(1, 2)]
    await member.close()


@pytest.mark.thorough
@from_earliest
async def test_commit_ends_only_the_acknowledged_records(sim):
    await produce(sim, 2)
    member = new_member(sim)
    first, second = await read(member, 2)
    member.acknowledge(first)
    assert await member.commit() == {}
    with pytest.raises(IllegalState):
        member.acknowledge(first, AcknowledgeType.RELEASE)
    member.acknowledge(second)
    assert await member.poll(2000) == []
    with pytest.raises(IllegalState):
        member.acknowledge(second)
    await member.close()


@pytest.mark.thorough
@from_earliest
async def test_poll_with_an_undecided_record_fails_and_sends_nothing(sim):
    await produce(sim, 2)
    member = new_member(sim)
    first, second = await read(member, 2)
    member.acknowledge(first)
    member.acknowledge(first)
    with pytest.raises(IllegalState):
        await member.poll(0)
    member.acknowledge(first, AcknowledgeType.RELEASE)
    member.acknowledge(second)
    assert offsets(await read(member, 1)) == [0]
    await member.close()


@pytest.mark.thorough
@from_earliest
async def test_implicit_mode_rejects_decisions_and_releases_the_last_poll_on_close(sim):
    await produce(sim, 1)
    member = new_member(sim, "implicit")
    (record,) = await read(member, 1)
    with pytest.raises(IllegalState):
        member.acknowledge(record)
    await member.close()
    member = new_member(sim, "implicit")
    assert [record.delivery_count for record in await read(member, 1)] == [2]
    await member.close()
