"""The configs and partition counts of the internal topics, and lost share state, as in the named Kafka class."""

import asyncio

import pytest
from lone_broker import error_of, on_broker, single_replica
from msgspec.structs import replace
from share_client import prepared, start_offset, write
from test_coordinator_state import PROPERTIES, move, new_partition_leader
from test_transaction_apis import TransactionalClient

from fencepost.base.config.configs import SAFEGUARDS
from fencepost.base.ids import NodeId
from fencepost.server.broker.share.states import delete_state, reset_state
from fencepost.server.share import ACCEPT, SharePartitionKey

TRANSACTIONS = "__transaction_state"


@pytest.mark.parametrize(
    ("kafka_class", "coordinator", "name", "value"),
    [
        ("TransactionStateManager", "transactions", "unclean.leader.election.enable", "false"),
        ("TransactionStateManager", "transactions", "compression.type", "uncompressed"),
        ("GroupCoordinatorService", "groups", "compression.type", "producer"),
        ("ShareCoordinatorService", "shares", "compression.type", "producer"),
    ],
)
def test_internal_topic_overrides_a_default_of_the_cluster(kafka_class, coordinator, name, value):
    async def run(broker):
        creation = getattr(broker.context, coordinator).topic.creation(broker.context.configs, broker.image)
        assert {each.name: each.value for each in creation.configs}[name] == value

    on_broker(run)


def add_partition(broker, name):
    topic = broker.image.topics[name]
    grown = replace(topic, partitions=(*topic.partitions, single_replica(topic.topic_id)))
    broker.set_image(replace(broker.image, offset=broker.image.offset + 1, topics={**broker.image.topics, name: grown}))


@pytest.mark.parametrize(
    ("kafka_class", "coordinator"),
    [
        ("TransactionStateManager", "transactions"),
        ("GroupCoordinatorService", "groups"),
        ("ShareCoordinatorService", "shares"),
    ],
)
def test_keys_move_to_an_added_partition_only_at_a_start(kafka_class, coordinator):
    async def run(broker):
        await prepared(broker, "m1")
        await broker.client().request(10, 4, {"key_type": 1, "coordinator_keys": ("t",)})
        runtime = getattr(broker.context, coordinator)
        add_partition(broker, runtime.topic.name)
        assert {runtime.partition_for(key) for key in "ab"} == {0}
        broker.context.image_changed(is_catching_up=True)
        assert {runtime.partition_for(key) for key in "ab"} == {0, 1}

    on_broker(run, PROPERTIES)


# --- TransactionStateManager and TransactionMetadata ------------------------------------------------


def test_transaction_log_is_not_loaded_again_after_it_got_a_partition():
    async def run(broker):
        producer = TransactionalClient(broker)
        await producer.prepare()
        await broker.wait_for_metadata()
        add_partition(broker, TRANSACTIONS)
        assert await producer.init() == "NONE"
        await move(broker, [TRANSACTIONS], 1)
        assert await producer.init() == "COORDINATOR_LOAD_IN_PROGRESS"

    on_broker(run, PROPERTIES)


def test_expiry_of_an_id_counts_from_before_its_markers_were_written():
    async def run(broker):
        producer = TransactionalClient(broker)
        await producer.prepare()
        await broker.wait_for_metadata()
        assert await producer.add() == "NONE"
        await move(broker, ["orders"], -1)
        assert await producer.end(True) == "NONE"
        await asyncio.sleep(12)
        assert len(await producer.listed()) == 1
        await move(broker, ["orders"], NodeId(1))
        await asyncio.sleep(2)
        assert not await producer.listed()

    expiry = {
        "transactional.id.expiration.ms": "10000",
        "transaction.remove.expired.transaction.cleanup.interval.ms": "1000",
    }
    on_broker(run, PROPERTIES | expiry)


# --- ShareCoordinatorShard --------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("has_safeguards", "write_error", "read_error"),
    [("false", "UNKNOWN_SERVER_ERROR", "UNKNOWN_SERVER_ERROR"), ("true", "NOT_LEADER_OR_FOLLOWER", "NONE")],
)
def test_leader_cannot_use_a_missing_share_state_until_it_is_reset(has_safeguards, write_error, read_error):
    async def run(broker):
        (member,) = await prepared(broker, "m1")
        write(broker, 2)
        assert await member.acquire() == [(0, 1, 1)]
        key = SharePartitionKey("g", member.topic_id, 0)
        await delete_state(broker.context, key)
        assert await member.acknowledge(0, 1, ACCEPT) == write_error
        await new_partition_leader(broker)
        assert error_of((await member.fetch(wait_ms=100)).responses[0].partitions[0]) == read_error
        assert await start_offset(broker) == -1
        await reset_state(broker.context, key, 1)
        await new_partition_leader(broker)
        assert await member.acquire() == [(1, 1, 1)]

    on_broker(run, PROPERTIES | {"group.share.auto.offset.reset": "earliest", SAFEGUARDS: has_safeguards})


def test_failed_load_is_reported_only_to_the_fetch_that_started_it():
    async def run(broker):
        (member,) = await prepared(broker, "m1")
        await delete_state(broker.context, SharePartitionKey("g", member.topic_id, 0))
        await new_partition_leader(broker)
        for _ in range(2):
            assert not (await member.fetch(wait_ms=0)).responses
            await asyncio.sleep(0.1)
        began_ms = broker.context.clock.monotonic_ms()
        assert error_of((await member.fetch(wait_ms=500)).responses[0].partitions[0]) == "UNKNOWN_SERVER_ERROR"
        assert broker.context.clock.monotonic_ms() - began_ms == pytest.approx(500, abs=10)

    on_broker(run, PROPERTIES | {SAFEGUARDS: "false"})
