"""Consumer group records: compatibility with Kafka's bytes, and the records that each change produces."""

from __future__ import annotations

from random import Random
from uuid import UUID

import pytest
from msgspec.structs import replace

from fencepost.protocol.wire import MalformedMessage
from fencepost.server.groups import TopicIdPartition
from fencepost.server.groups import modern_records as common
from fencepost.server.groups.consumer import record_codec as codec
from fencepost.server.groups.consumer.group import ConsumerGroup, ResolvedRegex
from fencepost.server.groups.consumer.member import ClassicMemberMetadata, ConsumerMember
from fencepost.server.groups.consumer.record_codec import LAYOUT, difference
from fencepost.server.groups.consumer.states import MemberState
from fencepost.server.groups.modern_records import ReplayedGroups
from fencepost.server.groups.record_codec import GroupKey, RecordType, read_key, write_key

TOPIC = UUID("11223344-5566-7788-99aa-bbccddeeff00")
MEMBER = ConsumerMember(
    "m1",
    "i1",
    None,
    "client",
    "/127.0.0.1",
    ("orders", "payments"),
    regex="ord.*",
    rebalance_timeout_ms=60_000,
    assignor="range",
)
CLASSIC = replace(MEMBER, classic=ClassicMemberMetadata(45_000, (("range", b"\1\2\3"),)))
CURRENT = replace(
    ConsumerMember("m1"),
    epoch=7,
    previous_epoch=6,
    state=MemberState.UNREVOKED_PARTITIONS,
    assigned=frozenset({TopicIdPartition(TOPIC, 0), TopicIdPartition(TOPIC, 1)}),
    revoking=frozenset({TopicIdPartition(TOPIC, 2)}),
)
REGEX = ResolvedRegex(("orders",), 5, 1_700_000_000_000)

# Serialized by Kafka 4.0 (kafka-group-coordinator) from the same values.
KAFKA_MEMBER = bytes.fromhex(
    "00000369310007636c69656e740b2f3132372e302e302e3103076f7264657273097061796d656e7473066f72642e2a"
    "0000ea600672616e676500"
)
KAFKA_CLASSIC = bytes.fromhex(
    "00000369310007636c69656e740b2f3132372e302e302e3103076f7264657273097061796d656e7473066f72642e2a"
    "0000ea600672616e6765010012010000afc8020672616e6765040102030000"
)
KAFKA_CURRENT = bytes.fromhex(
    "000000000007000000060102112233445566778899aabbccddeeff000300000000000000010002112233445566778899aabbccddeeff00"
    "02000000020000"
)
KAFKA_TARGET = bytes.fromhex("000002112233445566778899aabbccddeeff0002000000030000")
KAFKA_TARGET_EPOCH = bytes.fromhex("00000000000900")
KAFKA_GROUP = bytes.fromhex("00000000000900")
KAFKA_REGEX = bytes.fromhex("000002076f726465727300000000000000050000018bcfe5680000")
KAFKA_REGEX_KEY = bytes.fromhex("001000016700056f72642e2a")
KAFKA_MEMBER_KEY = bytes.fromhex("000500016700026d31")


def test_encoded_values_match_kafka_bytes() -> None:
    assert codec.write_member(MEMBER) == KAFKA_MEMBER
    assert codec.write_member(CLASSIC) == KAFKA_CLASSIC
    assert codec.write_current(CURRENT) == KAFKA_CURRENT
    assert common.write_target(frozenset({TopicIdPartition(TOPIC, 3)})) == KAFKA_TARGET
    assert common.write_target_epoch(9) == KAFKA_TARGET_EPOCH
    assert codec.write_regex(REGEX) == KAFKA_REGEX


def test_values_written_by_kafka_are_decoded() -> None:
    blank = ConsumerMember("m1")
    assert codec.read_member(KAFKA_MEMBER, blank) == MEMBER
    assert codec.read_member(KAFKA_CLASSIC, blank) == CLASSIC
    assert codec.read_current(KAFKA_CURRENT, blank) == CURRENT
    assert common.read_target(KAFKA_TARGET) == {TopicIdPartition(TOPIC, 3)}
    assert common.read_group(KAFKA_GROUP) == (9, 0), "4.0 writes no hash"
    assert common.read_group(common.write_group(9, -5)) == (9, -5)
    assert codec.read_regex(KAFKA_REGEX) == REGEX


def test_keys_match_kafka_bytes_and_round_trip() -> None:
    assert write_key(RecordType.REGEX, "g", "ord.*") == KAFKA_REGEX_KEY
    assert read_key(KAFKA_REGEX_KEY) == GroupKey(RecordType.REGEX, "g", "ord.*")
    assert read_key(KAFKA_MEMBER_KEY) == GroupKey(RecordType.MEMBER, "g", "m1")
    assert read_key(write_key(RecordType.GROUP, "g")) == GroupKey(RecordType.GROUP, "g")


@pytest.mark.parametrize(
    ("record_type", "broken"),
    [
        (RecordType.MEMBER, KAFKA_MEMBER[:-3]),
        (RecordType.MEMBER, KAFKA_CLASSIC[:-6]),
        (RecordType.CURRENT, KAFKA_CURRENT[:11]),
        (RecordType.CURRENT, KAFKA_CURRENT[:10] + b"\x7f" + KAFKA_CURRENT[11:]),
        (RecordType.GROUP, b"\0\1" + KAFKA_GROUP[2:]),
        (RecordType.TARGET, KAFKA_TARGET[:-2]),
        (RecordType.TARGET_EPOCH, b""),
        (RecordType.REGEX, KAFKA_REGEX[:-9]),
    ],
)
def test_malformed_value_raises_and_leaves_state_unchanged(record_type: RecordType, broken: bytes) -> None:
    replayed = ReplayedGroups(LAYOUT)
    replayed.replay(GroupKey(RecordType.GROUP, "g"), KAFKA_GROUP)
    before = replayed.finish()
    with pytest.raises(MalformedMessage):
        replayed.replay(GroupKey(record_type, "g", "m1"), broken)
    assert replayed.finish() == before


def random_group(rng: Random) -> ConsumerGroup:
    """Return a random group whose non-persisted fields have their default values."""
    partitions = [TopicIdPartition(TOPIC, number) for number in range(8)]
    rng.shuffle(partitions)
    members, targets = {}, {}
    for number in range(rng.randrange(4)):
        member_id = f"m{rng.randrange(6)}"
        assigned = frozenset(partitions[number * 2 : number * 2 + 1])
        members[member_id] = replace(
            rng.choice((MEMBER, CLASSIC)),
            member_id=member_id,
            epoch=rng.randrange(5),
            previous_epoch=rng.randrange(3),
            state=rng.choice(list(MemberState)),
            assigned=assigned,
            revoking=frozenset(partitions[number * 2 + 1 : number * 2 + 2]),
        )
        targets[member_id] = assigned
    regexes = {"ord.*": REGEX} if rng.random() < 0.5 else {}
    return ConsumerGroup(
        "g", rng.randrange(1, 9), rng.randrange(-5, 5), rng.randrange(9), members, targets, regexes=regexes
    )


@pytest.mark.parametrize("seed", range(50))
def test_replaying_change_records_reproduces_group_with_or_without_compaction(seed: int) -> None:
    rng = Random(seed)
    replayed = ReplayedGroups(LAYOUT)
    log: dict[bytes, bytes | None] = {}
    before: ConsumerGroup | None = None
    for _ in range(6):
        after = None if rng.random() < 0.15 else random_group(rng)
        tombstones = [] if before is None else before.tombstones()
        for key, value in tombstones if after is None else difference(before, after):
            group_key = read_key(key)
            assert isinstance(group_key, GroupKey)
            replayed.replay(group_key, value)
            log.pop(key, None)
            log[key] = value  # compaction keeps only the last record of each key
        before = after
    expected = {} if before is None else {"g": before}
    assert replayed.finish() == expected
    compacted = ReplayedGroups(LAYOUT)
    for key, value in log.items():
        group_key = read_key(key)
        assert isinstance(group_key, GroupKey)
        compacted.replay(group_key, value)
    assert compacted.finish() == expected


def test_change_of_non_persisted_field_writes_no_records() -> None:
    group = random_group(Random(1))
    assert difference(group, replace(group, topics_seen=9)) == []
