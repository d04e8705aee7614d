"""Produce, Fetch, ListOffsets and DeleteRecords, with valid and invalid batches."""

from __future__ import annotations

import struct

from conversation import Ask, conversation, newest
from questions import TIME_MS, batch, fetch, offsets, produce


@conversation
def producing_and_fetching(ask: Ask) -> None:
    topic = ask.new_topic()
    for version in range(3, newest("Produce") + 1):
        ask("Produce", version, **produce(ask, topic, batch(b"one", b"two")))
    ask.each_version("Fetch", **fetch(ask, topic))
    ask.each_version("Fetch", **fetch(ask, topic, 5))
    ask.about("committed").each_version("Fetch", **fetch(ask, topic, isolation_level=1))


@conversation
def records_of_all_kinds(ask: Ask) -> None:
    topic = ask.new_topic()
    kinds = [(b"k", None, ()), (None, None, ()), (b"", b"", ()), (b"k", b"v", [("h", None), ("h", b"1"), ("", b"")])]
    for codec in range(8):
        for version in (3, 6, 7, newest("Produce")):
            made = batch(*kinds, compression=codec) if codec < 5 else batch(b"x", attributes=codec)
            ask.about(f"codec {codec}")("Produce", version, **produce(ask, topic, made))
    for version in (4, 9, 10, newest("Fetch")):
        ask("Fetch", version, **fetch(ask, topic))


@conversation
def batches_that_are_refused(ask: Ask) -> None:
    good = batch(b"one", b"two")
    marker = (b"\0\0\0\1", b"\0" * 6, ())
    of_a_producer = {"producer_id": 1, "producer_epoch": 0, "base_sequence": 0}
    bad = {
        "empty": b"",
        "one byte": b"x",
        "nonsense": b"x" * 100,
        "two batches": good + good,
        "cut short": good[:-1],
        "half a header": good[:30],
        "a byte too many": good + b"\0",
        "wrong checksum": batch(b"one", last_offset_delta=3, mends_crc=False),
        "magic 0": batch(b"one", magic=0),
        "magic 1": batch(b"one", magic=1),
        "magic 3": batch(b"one", magic=3),
        "count too high": batch(b"one", record_count=2, last_offset_delta=1),
        "count too low": batch(b"one", b"two", record_count=1, last_offset_delta=0),
        "no count": batch(b"one", record_count=0),
        "negative count": batch(b"one", record_count=-1),
        "delta and count": batch(b"one", last_offset_delta=5),
        "control": batch(marker, control=True),
        "control of a transaction": batch(marker, control=True, transactional=True, **of_a_producer),
        "base offset": batch(b"one", base_offset=7),
        "log append time": batch(b"one", attributes=8),
        "unused attribute": batch(b"one", attributes=0x100),
        "delete horizon": batch(b"one", attributes=0x40),
        "no time": batch(b"one", timestamp_ms=-1),
        "negative time": batch(b"one", timestamp_ms=-2),
        "far future": batch(b"one", timestamp_ms=TIME_MS * 3),
        "max below base": batch(b"one", max_timestamp=TIME_MS - 1),
        "not gzip": batch(b"one", attributes=1),
        "not zstd": batch(b"one", attributes=4),
        "length too long": good[:8] + struct.pack(">i", 10_000) + good[12:],
        "length too short": good[:8] + struct.pack(">i", 10) + good[12:],
        "negative length": good[:8] + struct.pack(">i", -10) + good[12:],
    }  # fmt: skip
    topic = ask.new_topic(partitions=len(bad))
    for partition, (what, records) in enumerate(bad.items()):
        for version in (3, 8, newest("Produce")):
            ask.about(what)("Produce", version, **produce(ask, topic, {partition: records}))
        ask.about(what)("Fetch", **fetch(ask, topic, {partition: 0}))


@conversation
def what_a_topic_takes(ask: Ask) -> None:
    small = ask.new_topic("small", max_message_bytes="200")
    compacted = ask.new_topic("compacted", cleanup_policy="compact")
    stamped = ask.new_topic("stamped", message_timestamp_type="LogAppendTime")
    timely = ask.new_topic("timely", message_timestamp_after_max_ms="1000", message_timestamp_before_max_ms="1000")
    strict = ask.new_topic("strict", min_insync_replicas="4")
    for version in (3, 7, 8, newest("Produce")):
        for what, topic, records in (
            ("too large", small, batch(b"x" * 200)),
            ("large enough", small, batch(b"x" * 100)),
            ("keys", compacted, batch((b"k", b"v", ()), (b"k", None, ()))),
            ("no key", compacted, batch((b"k", b"v", ()), (None, b"v", ()), (None, b"w", ()))),
            ("packed without key", compacted, batch((b"k", b"v", ()), (None, b"v", ()), compression=1)),
            ("append time", stamped, batch(b"x", b"y")),
            ("too old", timely, batch(b"x", b"y")),
            ("too few in sync", strict, batch(b"x")),
        ):
            ask.about(what)("Produce", version, **produce(ask, topic, records))
    ask("Produce", **produce(ask, strict, batch(b"x"), acks=1))
    for topic in (small, compacted, stamped):
        ask("Fetch", **fetch(ask, topic))


@conversation
def acknowledgements(ask: Ask) -> None:
    topic = ask.new_topic()
    for version in (3, newest("Produce")):
        for acks in (-1, 1, 2, -2):
            ask.about(f"acks {acks}")("Produce", version, **produce(ask, topic, batch(b"x"), acks=acks))
    ask.tell("Produce", **produce(ask, topic, batch(b"silent"), acks=0))
    ask.until(lambda reply: reply.responses[0].partitions[0].high_watermark == 5, "Fetch", **fetch(ask, topic))
    ask.about("nothing to say").tell("Produce", **produce(ask, topic, b"nonsense", acks=0))
    ask("Fetch", **fetch(ask, topic, 4))


@conversation
def where_nobody_can_produce(ask: Ask) -> None:
    topic, unknown = ask.new_topic(partitions=2), ask.name("unknown")
    ask.topic_ids[unknown] = ask.unknown_id
    for version in range(3, newest("Produce") + 1):
        ask.about("unknown")("Produce", version, **produce(ask, unknown, batch(b"x")))
        ask.about("partitions")(
            "Produce", version, **produce(ask, topic, {0: batch(b"x"), 7: batch(b"x"), -1: batch(b"x")})
        )
        ask.about("no topics")("Produce", version, acks=-1)
        ask.about("no partitions")("Produce", version, **produce(ask, topic, {}))
        ask.at(2).about("not the leader")("Produce", version, **produce(ask, topic, batch(b"x")))
    ask.about("twice")("Produce", acks=-1, topic_data=2 * produce(ask, topic, batch(b"x"))["topic_data"])
    ask.about("internal")("Produce", 12, **produce(ask, "__consumer_offsets", batch(b"x")))


@conversation
def sequence_numbers(ask: Ask) -> None:
    topic = ask.new_topic()
    made = ask.settled("InitProducerId", transactional_id=None)

    def send(what: str, *, epoch: int = 0, sequence: int = 0, count: int = 1, version: int | None = None) -> None:
        header = {"producer_id": made.producer_id, "producer_epoch": epoch, "base_sequence": sequence}
        ask.about(what)("Produce", version, **produce(ask, topic, batch(*[b"x"] * count, **header)))

    send("begins in the middle", sequence=5)
    send("goes on", sequence=6, count=2)
    send("again", sequence=6, count=2)
    send("half of it again", sequence=7)
    send("gap", sequence=10)
    send("goes on", sequence=8)
    for at in range(9, 14):
        send(f"{at}", sequence=at)
    send("long ago", sequence=5)
    send("the sixth last", sequence=8)
    send("the fifth last", sequence=9)
    send("newer epoch, middle", epoch=1, sequence=3)
    send("newer epoch", epoch=1)
    send("older epoch", epoch=0, sequence=14)
    send("older epoch", epoch=0, sequence=14, version=3)
    send("no epoch", epoch=-1)
    send("no sequence", epoch=1, sequence=-1)
    send("wraps", epoch=2, sequence=0)
    ask("DescribeProducers", topics=[{"name": topic, "partition_indexes": [0, 1]}])
    ask("Fetch", **fetch(ask, topic))


@conversation
def fetching_what_is_not_there(ask: Ask) -> None:
    topic, unknown = ask.new_topic(partitions=2), ask.name("unknown")
    ask.topic_ids[unknown] = ask.unknown_id
    ask("Produce", **produce(ask, topic, batch(b"one", b"two")))
    ask.until(lambda reply: reply.responses[0].partitions[0].high_watermark == 2, "Fetch", **fetch(ask, topic))
    for version in range(4, newest("Fetch") + 1):
        ask.about("unknown")("Fetch", version, **fetch(ask, unknown))
        ask.about("partitions")("Fetch", version, **fetch(ask, topic, {0: 0, 7: 0, -1: 0}))
        ask.about("offsets")("Fetch", version, **fetch(ask, topic, 3))
        ask.about("negative")("Fetch", version, **fetch(ask, topic, -1))
        ask.about("at the end")("Fetch", version, **fetch(ask, topic, 2))
        ask.at(2).about("follower")("Fetch", version, **fetch(ask, topic, 0))
        ask.about("no topics")("Fetch", version, max_wait=0, replica_id=-1)
        ask.about("newer epoch")("Fetch", version, **fetch(ask, topic, 0, current_leader_epoch=5))
        ask.about("diverging")("Fetch", version, **fetch(ask, topic, 2, current_leader_epoch=0, last_fetched_epoch=3))
        ask.about("tiny")("Fetch", version, **fetch(ask, topic, 0, partition_max_bytes=1))
        ask.about("tiny whole")("Fetch", version, **fetch(ask, topic, 0, max_bytes=1))
        ask.about("no bytes")("Fetch", version, **fetch(ask, topic, 0, partition_max_bytes=0))
        ask.about("isolation 2")("Fetch", version, **fetch(ask, topic, 0, isolation_level=2))
        ask.about("consumer in a rack")("Fetch", version, **fetch(ask, topic, 0, rack_id="r2"))
    deleted = ask.new_topic("deleted")
    ask("DeleteTopics", topics=[{"name": deleted}])
    ask.until(lambda reply: reply.responses[0].partitions[0].error_code, "Fetch", **fetch(ask, deleted))
    ask.until(lambda reply: reply.responses[0].partitions[0].error_code, "Fetch", 12, **fetch(ask, deleted))


@conversation
def fetch_sessions(ask: Ask) -> None:
    topic = ask.new_topic(partitions=3)
    every = {0: 0, 1: 0, 2: 0}
    ask.about("epoch without session")("Fetch", **fetch(ask, topic, every, session_id=0, session_epoch=1))
    ask.about("unknown session")("Fetch", **fetch(ask, topic, every, session_id=12345, session_epoch=1))
    opened = ask("Fetch", **fetch(ask, topic, every, session_id=0, session_epoch=0))
    own = {"session_id": opened.session_id}
    ask.about("nothing new")("Fetch", max_wait=0, replica_id=-1, **own, session_epoch=1)
    ask("Produce", **produce(ask, topic, {1: batch(b"x")}))
    news = {"max_wait": 5000, "min_bytes": 1, "replica_id": -1}
    ask.about("news")("Fetch", **news, **own, session_epoch=2)
    ask.about("wrong epoch")("Fetch", **news, **own, session_epoch=7)
    forgotten = [{"topic": topic, "topic_id": ask.topic_ids[topic], "partitions": [1]}]
    ask.about("forget")("Fetch", max_wait=0, replica_id=-1, **own, session_epoch=3, forgotten_topics_data=forgotten)
    ask.about("add")("Fetch", **fetch(ask, topic, {1: 1}, **own, session_epoch=4))
    ask.about("close")("Fetch", max_wait=0, replica_id=-1, **own, session_epoch=-1)
    ask.about("closed")("Fetch", max_wait=0, replica_id=-1, **own, session_epoch=5)


@conversation
def looking_for_offsets(ask: Ask) -> None:
    topic = ask.new_topic(partitions=2)
    ask.about("empty")("ListOffsets", **offsets(topic, -1))
    for at in range(3):
        ask("Produce", **produce(ask, topic, batch(b"x", b"y", timestamp_ms=TIME_MS + 1000 * at)))
    for timestamp in (-1, -2, -3, -4, -5, -6, -7, 0, TIME_MS, TIME_MS + 1, TIME_MS + 1000, TIME_MS + 5000):
        ask.about(f"time {timestamp}").each_version("ListOffsets", **offsets(topic, timestamp))
        ask.about(f"time {timestamp}, committed")("ListOffsets", **offsets(topic, timestamp, isolation_level=1))
    ask.about("empty partition")("ListOffsets", **offsets(topic, TIME_MS, partition=1))
    ask.about("no partition").each_version("ListOffsets", **offsets(topic, -1, partition=5))
    ask.about("no topic").each_version("ListOffsets", **offsets(ask.name("unknown"), -1))
    ask.about("twice").each_version("ListOffsets", **offsets(topic, -1, -2))
    ask.at(2).about("follower").each_version("ListOffsets", **offsets(topic, -1))
    ask.at(2).about("follower, as a debugger")("ListOffsets", **offsets(topic, -1, replica_id=-2))
    for epoch in (0, 1, 5):
        asked = [{"partition_index": 0, "timestamp": -1, "current_leader_epoch": epoch}]
        ask.about(f"epoch {epoch}").each_version(
            "ListOffsets", topics=[{"name": topic, "partitions": asked}], replica_id=-1
        )


@conversation
def ends_of_epochs(ask: Ask) -> None:
    topic = ask.new_topic()
    ask("Produce", **produce(ask, topic, batch(b"x", b"y")))
    ask.until(lambda reply: reply.responses[0].partitions[0].high_watermark == 2, "Fetch", **fetch(ask, topic))
    for name, partition in ((topic, 0), (topic, 5), (ask.name("unknown"), 0)):
        for current in (-1, 0, 3):
            for epoch in (-1, 0, 1):
                asked = [{"partition": partition, "current_leader_epoch": current, "leader_epoch": epoch}]
                ask.about(f"{current} {epoch}").each_version(
                    "OffsetForLeaderEpoch", topics=[{"topic": name, "partitions": asked}]
                )
    asked = [{"partition": 0, "current_leader_epoch": -1, "leader_epoch": 0}]
    ask.at(2).about("follower")("OffsetForLeaderEpoch", topics=[{"topic": topic, "partitions": asked}])


@conversation
def deleting_records(ask: Ask) -> None:
    topic, compacted = ask.new_topic(), ask.new_topic("compacted", cleanup_policy="compact")
    ask("Produce", **produce(ask, topic, batch(b"x", b"y", b"z")))
    ask.until(lambda reply: reply.responses[0].partitions[0].high_watermark == 3, "Fetch", **fetch(ask, topic))
    for name, partition, offset in (
        (topic, 0, 1), (topic, 0, 0), (topic, 0, 4), (topic, 0, -2), (topic, 7, 0), (ask.name("unknown"), 0, 0),
        (compacted, 0, 0), ("__consumer_offsets", 0, 0), (topic, 0, -1),
    ):  # fmt: skip
        asked = [{"name": name, "partitions": [{"partition_index": partition, "offset": offset}]}]
        ask.about(f"{partition} {offset}").each_version("DeleteRecords", topics=asked)
    ask.at(2).about("follower")(
        "DeleteRecords", topics=[{"name": topic, "partitions": [{"partition_index": 0, "offset": 1}]}]
    )
    ask.about("below the start")("Fetch", **fetch(ask, topic))
