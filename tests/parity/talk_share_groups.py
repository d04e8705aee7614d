"""Share groups (KIP-932): membership, fetching and acknowledging records, and altering offsets."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from conversation import Ask, conversation, long_conversation
from questions import batch, produce
from talk_consumer_groups import FIRST, SECOND, until_coordinator_knows


@dataclass
class Sharer:
    """A member of a share group."""

    ask: Ask
    group: str
    topic: str
    member_id: str = FIRST
    epoch: int = 0
    session: int = 0

    def heartbeat(self, epoch: int = 0, **values: Any) -> Any:
        """Send a heartbeat. `epoch` is added to the current epoch."""
        said = {
            "group_id": self.group,
            "member_id": self.member_id,
            "member_epoch": self.epoch + epoch,
            "subscribed_topic_names": [self.topic],
        }
        told = self.ask.settled("ShareGroupHeartbeat", **{**said, **values})
        if told and told.error_code == 0:
            self.epoch = told.member_epoch
        return told

    def until_assigned(self) -> None:
        """Wait until the member has an assignment."""
        said = {"group_id": self.group, "member_id": self.member_id, "subscribed_topic_names": [self.topic]}
        told = self.ask.until(
            lambda reply: reply.assignment and reply.assignment.topic_partitions,
            "ShareGroupHeartbeat", member_epoch=self.epoch, **said,
        )  # fmt: skip
        if told:
            self.epoch = told.member_epoch

    def fetching(
        self, acknowledged: Mapping[tuple[int, int], list[int]] | None = None, **values: Any
    ) -> dict[str, Any]:
        """Fetch from partition 0, and acknowledge ranges of offsets."""
        limits = {"max_wait": 500, "min_bytes": 1, "max_bytes": 1 << 20, "max_records": 100, "batch_size": 100}
        return {**self.acknowledging(acknowledged), **limits, **values}

    def acknowledging(
        self, acknowledged: Mapping[tuple[int, int], list[int]] | None = None, **values: Any
    ) -> dict[str, Any]:
        """Acknowledge ranges of offsets of partition 0."""
        batches = [
            {"first_offset": first, "last_offset": last, "acknowledge_types": types}
            for (first, last), types in (acknowledged or {}).items()
        ]
        partition = {"partition_index": 0, "acknowledgement_batches": batches}
        return {
            "group_id": self.group, "member_id": self.member_id, "share_session_epoch": self.session,
            "topics": [{"topic_id": self.ask.topic_ids[self.topic], "partitions": [partition]}], **values,
        }  # fmt: skip

    def fetch(self, acknowledged: Mapping[tuple[int, int], list[int]] | None = None, **values: Any) -> Any:
        """ShareFetch at the leader."""
        reply = self.ask.at(1)("ShareFetch", **self.fetching(acknowledged, **values))
        if reply and reply.error_code == 0:
            self.session += 1
        return reply

    def until_fetched(self, **values: Any) -> Any:
        """Fetch until records are acquired. The share partition must first be initialized at the earliest offset."""

        def some(reply: Any) -> bool:
            self.session += reply.error_code == 0
            return bool(reply.responses and reply.responses[0].partitions[0].acquired_records)

        leader = self.ask.at(1)
        for _ in range(100):
            reply = leader.quietly("ShareFetch", **self.fetching(**values))
            if some(reply):
                return leader.write_down("ShareFetch", 2, reply)
        raise AssertionError("nothing to fetch for a share group")

    def acknowledge(self, acknowledged: Mapping[tuple[int, int], list[int]], **values: Any) -> None:
        """ShareAcknowledge at the leader."""
        reply = self.ask.at(1)("ShareAcknowledge", **self.acknowledging(acknowledged, **values))
        if reply and reply.error_code == 0:
            self.session += 1

    def describe(self) -> None:
        self.ask("ShareGroupDescribe", group_ids=[self.group], include_authorized_operations=True)


def from_the_start(ask: Ask, group: str) -> None:
    """Make a group start at the earliest offset."""
    configs = [{"name": "share.auto.offset.reset", "config_operation": 0, "value": "earliest"}]
    altered = [{"resource_type": 32, "resource_name": group, "configs": configs}]
    ask("IncrementalAlterConfigs", resources=altered)


def offsets_of(ask: Ask, group: str, topics: Any) -> None:
    """DescribeShareGroupOffsets in every version."""
    ask.coordinator(group).each_version("DescribeShareGroupOffsets", groups=[{"group_id": group, "topics": topics}])


@conversation
def share_members(ask: Ask) -> None:
    topic, group = ask.new_topic(), ask.name("group")
    one = Sharer(ask.coordinator(group), group, topic)
    two = Sharer(one.ask, group, topic, member_id=SECOND)
    until_coordinator_knows(one.ask, group, topic)
    one.heartbeat()
    one.until_assigned()
    two.heartbeat()
    one.describe()
    for epoch in (-1, 0, 1):
        ask.about(f"epoch {epoch:+}")
        one.heartbeat(epoch)
    for what, values in {
        "no group": {"group_id": ""}, "no member": {"member_id": ""}, "rack": {"rack_id": ""},
        "no subscription": {"subscribed_topic_names": None}, "empty subscription": {"subscribed_topic_names": []},
        "epoch -2": {"member_epoch": -2},
        "unknown": {"member_id": "x", "member_epoch": 3}, "leaves": {"member_epoch": -1}, "again": {"member_epoch": -1},
    }.items():  # fmt: skip
        ask.about(what)
        one.heartbeat(**values)
    two.heartbeat(-1 - two.epoch)
    one.describe()
    one.ask("DeleteGroups", groups_names=[group])
    one.describe()


@conversation
def sharing_records(ask: Ask) -> None:
    topic, group = ask.new_topic(), ask.name("group")
    from_the_start(ask, group)
    ask("Produce", **produce(ask, topic, batch(*[b"x"] * 10)))
    one = Sharer(ask.coordinator(group), group, topic)
    until_coordinator_knows(one.ask, group, topic)
    one.heartbeat()
    one.until_assigned()
    one.until_fetched()
    ask.about("accept some")
    one.acknowledge({(0, 2): [1]})
    ask.about("release, reject, gap")
    one.acknowledge({(3, 3): [2], (4, 4): [3], (5, 5): [0]})
    ask.about("accept again")
    one.acknowledge({(0, 2): [1]})
    ask.about("one type each")
    one.acknowledge({(6, 7): [1, 2]})
    ask.about("wrong count of types")
    one.acknowledge({(8, 9): [1, 2, 1]})
    ask.about("unknown type")
    one.acknowledge({(8, 9): [7]})
    ask.about("backwards")
    one.acknowledge({(9, 8): [1]})
    ask.about("beyond")
    one.acknowledge({(20, 21): [1]})
    ask.about("what was released")
    one.fetch()
    ask.about("accept with a fetch")
    one.fetch({(3, 3): [1], (7, 7): [1]})
    ask.about("wrong session epoch")
    one.fetch(share_session_epoch=77)
    one.acknowledge({(8, 9): [1]}, share_session_epoch=77)
    ask.about("close")
    one.acknowledge({(8, 9): [1]}, share_session_epoch=-1)
    one.fetch()


@conversation
def share_fetches_that_are_refused(ask: Ask) -> None:
    topic, group = ask.new_topic(), ask.name("group")
    ask.coordinator(group)
    one = Sharer(ask, group, topic)
    for what, values in {
        "never joined": {}, "no group": {"group_id": ""}, "null group": {"group_id": None},
        "no member": {"member_id": ""}, "odd member": {"member_id": "x"},
        "session 5": {"share_session_epoch": 5}, "close": {"share_session_epoch": -1},
        "no records": {"max_records": 0}, "unknown mode": {"share_acquire_mode": 5}, "renew": {"is_renew_ack": True},
        "unknown topic": {"topics": [{"topic_id": ask.unknown_id, "partitions": [{"partition_index": 0}]}]},
        "unknown partition": {"topics": [{"topic_id": ask.topic_ids[topic], "partitions": [{"partition_index": 9}]}]},
    }.items():  # fmt: skip
        ask.about(what).each_version("ShareFetch", **{**one.fetching(), "max_wait": 0, **values})
        if not values.keys() & {"max_records", "share_acquire_mode"}:
            ask.each_version("ShareAcknowledge", **one.acknowledging(**values))
    ask.at(2).about("follower")("ShareFetch", **one.fetching())


@conversation
def offsets_of_share_groups(ask: Ask) -> None:
    topic, group, unknown = ask.new_topic(partitions=2), ask.name("group"), ask.name("unknown")
    ask("Produce", **produce(ask, topic, batch(*[b"x"] * 10)))
    ask = ask.coordinator(group)
    two = [{"topic_name": topic, "partitions": [0, 1]}, {"topic_name": unknown, "partitions": [0]}]
    ask.about("before it is")
    offsets_of(ask, group, two)
    offsets_of(ask, group, None)
    offsets_of(ask, group, [])
    for what, partitions in {
        "set": [{"partition_index": 0, "start_offset": 3}],
        "unknown partition": [{"partition_index": 7, "start_offset": 3}],
        "negative": [{"partition_index": 0, "start_offset": -1}],
        "none": [],
    }.items():
        asked = [{"topic_name": name, "partitions": partitions} for name in (topic, unknown)]
        ask.about(what)("AlterShareGroupOffsets", group_id=group, topics=asked)
        offsets_of(ask, group, None)
    ask.about("described")("ShareGroupDescribe", group_ids=[group])
    ask.about("delete")(
        "DeleteShareGroupOffsets", group_id=group, topics=[{"topic_name": topic}, {"topic_name": unknown}]
    )
    offsets_of(ask, group, two)
    ask.coordinator(unknown).about("of nobody")(
        "DeleteShareGroupOffsets", group_id=unknown, topics=[{"topic_name": topic}]
    )
    ask("AlterShareGroupOffsets", group_id="", topics=[])
    member = Sharer(ask, group, topic)
    until_coordinator_knows(ask, group, topic)
    member.heartbeat()
    ask.about("with a member")("AlterShareGroupOffsets", group_id=group, topics=asked)
    ask("DeleteShareGroupOffsets", group_id=group, topics=[{"topic_name": topic}])
    ask("DeleteGroups", groups_names=[group])


def reading_member(ask: Ask, *batch_sizes: int) -> Sharer:
    """Return the member of a new group, with a topic that holds batches of these sizes."""
    topic, group = ask.new_topic(), ask.name("group")
    from_the_start(ask, group)
    for size in batch_sizes:
        ask("Produce", **produce(ask, topic, batch(*[b"x"] * size)))
    member = Sharer(ask.coordinator(group), group, topic)
    until_coordinator_knows(member.ask, group, topic)
    member.heartbeat()
    member.until_assigned()
    return member


@long_conversation
def sharing_a_poison_record(ask: Ask) -> None:
    member, poison = reading_member(ask, 12, 8), 7
    for _ in range(15):
        acquired = member.until_fetched().responses[0].partitions[0].acquired_records
        fails = any(each.first_offset <= poison <= each.last_offset for each in acquired)
        member.acknowledge({(each.first_offset, each.last_offset): [2 if fails else 1] for each in acquired})


@long_conversation
def share_fetch_limits(ask: Ask) -> None:
    member = reading_member(ask, *[4] * 12)
    member.until_fetched(max_records=3, share_acquire_mode=1)
    for limits in (
        {"max_records": 3, "share_acquire_mode": 1},
        {"max_records": 3},
        {"max_records": 16, "batch_size": 5},
        {"max_bytes": 1},
        {"max_records": 1, "min_bytes": 100_000},
    ):
        ask.about(str(limits))
        member.fetch(**limits)
    member.acknowledge({(12, 27): [2]})
    member.until_fetched(max_records=1)
    member.fetch(max_records=2, share_acquire_mode=1)
