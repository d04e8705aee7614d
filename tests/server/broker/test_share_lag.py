"""The lag in DescribeShareGroupOffsets (KIP-1226)."""

from uuid import UUID

from lone_broker import LoneBroker, error_of, single_replica
from msgspec.structs import replace
from share_client import DESCRIBE_OFFSETS, on_share_broker, prepared, write

ACCEPT, RELEASE, REJECT = 1, 2, 3


async def lag(broker: LoneBroker) -> tuple[str, int]:
    response = await broker.client().request(DESCRIBE_OFFSETS, 1, {"groups": [{"group_id": "g", "topics": None}]})
    (part,) = response.groups[0].topics[0].partitions
    return error_of(part), part.lag


def test_lag_counts_the_records_whose_delivery_has_not_ended() -> None:
    async def run(broker: LoneBroker) -> None:
        (member,) = await prepared(broker, "a")
        write(broker, 10)
        assert await lag(broker) == ("NONE", -1)
        await member.acquire()
        for first, last, kind, expected in (0, 1, ACCEPT, 8), (4, 6, ACCEPT, 5), (8, 8, REJECT, 4), (2, 3, RELEASE, 4):
            assert await member.acknowledge(first, last, kind) == "NONE"
            assert await lag(broker) == ("NONE", expected)
        write(broker, 20)
        assert await lag(broker) == ("NONE", 24)
        broker.change_partition("orders", 0, leader=-1, leader_epoch=1)
        assert await lag(broker) == ("LEADER_NOT_AVAILABLE", -1)

    on_share_broker(run)


def test_recreated_topic_is_not_listed_for_a_group_that_consumed_the_deleted_one() -> None:
    async def run(broker: LoneBroker) -> None:
        await prepared(broker, "a")
        assert await lag(broker) == ("NONE", -1)
        topics = {name: topic for name, topic in broker.image.topics.items() if name != "orders"}
        names = {topic.topic_id: name for name, topic in topics.items()}
        broker.set_image(replace(broker.image, offset=broker.image.offset + 1, topics=topics, topic_names=names))
        broker.add_topic("orders", single_replica(UUID(int=99)))
        response = await broker.client().request(DESCRIBE_OFFSETS, 1, {"groups": [{"group_id": "g", "topics": None}]})
        assert (error_of(response.groups[0]), response.groups[0].topics) == ("NONE", ())

    on_share_broker(run)
