"""Killed brokers: the responses of the others while a partition has no leader, and after a failover."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor

from conversation import Ask, breaking_conversation, newest
from questions import batch, fetch, offsets, produce


@breaking_conversation
def where_nobody_leads(ask: Ask) -> None:
    lone, other = ask.name("lone"), ask.new_topic()
    placed = [{"partition_index": 0, "broker_ids": (3,)}, {"partition_index": 1, "broker_ids": (1,)}]
    made = ask.quietly(
        "CreateTopics",
        topics=[{"name": lone, "num_partitions": -1, "replication_factor": -1, "assignments": placed}],
    )
    ask.topic_ids[lone] = made.topics[0].topic_id
    ask.until_known(lone)
    ask.at(3).until_known(lone)
    ask.at(3).until(_is_written, "Produce", **produce(ask, lone, batch(b"x", b"y")))
    ask.cluster.kill(3)
    asked = [{"name": lone, "topic_id": None}]
    ask.until(lambda reply: any(each.leader_id < 0 for each in reply.topics[0].partitions), "Metadata", topics=asked)
    ask.each_version("Metadata", topics=[*asked, {"name": other, "topic_id": None}])
    ask("DescribeTopicPartitions", topics=[{"name": lone}])
    for version in range(3, newest("Produce") + 1):
        ask("Produce", version, **produce(ask, lone, {0: batch(b"x"), 1: batch(b"x")}))
    for version in range(4, newest("Fetch") + 1):
        ask("Fetch", version, **fetch(ask, lone, {0: 0, 1: 0}))
    ask.each_version("ListOffsets", **offsets(lone, -1))
    ask.each_version("DeleteRecords", topics=[{"name": lone, "partitions": [{"partition_index": 0, "offset": 1}]}])
    ended = [{"partition": 0, "current_leader_epoch": -1, "leader_epoch": 0}]
    ask.each_version("OffsetForLeaderEpoch", topics=[{"topic": lone, "partitions": ended}])
    ask("DescribeProducers", topics=[{"name": lone, "partition_indexes": [0, 1]}])
    for kind in (0, 1):
        ask.each_version("ElectLeaders", election_type=kind, topic_partitions=[{"topic": lone, "partitions": [0]}])
    ask.each_version("DescribeCluster", include_fenced_brokers=True)
    ask("CreateTopics", topics=[{"name": ask.name("three"), "num_partitions": 1, "replication_factor": 3}])
    ask.cluster.start(3)
    ask.until(lambda reply: all(each.leader_id > 0 for each in reply.topics[0].partitions), "Metadata", topics=asked)
    ask.at(3).until(lambda reply: reply.responses[0].partitions[0].error_code == 0, "Fetch", **fetch(ask, lone))


@breaking_conversation
def a_leader_that_dies(ask: Ask) -> None:
    topic = ask.new_topic()
    asked = [{"name": topic, "topic_id": None}]
    ask("Produce", **produce(ask, topic, batch(b"x", b"y")))
    ask.until(lambda reply: reply.responses[0].partitions[0].high_watermark == 2, "Fetch", **fetch(ask, topic))
    with ThreadPoolExecutor(1) as waiting:
        hears = waiting.submit(ask, "Fetch", **{**fetch(ask, topic, 2), "max_wait": 20_000})
        ask.cluster.kill(1)
        hears.result()
    second = ask.at(2)
    second.until(_is_written, "Produce", **produce(ask, topic, batch(b"z")))
    second("Metadata", topics=asked)
    second("DescribeTopicPartitions", topics=[{"name": topic}])
    second.until(lambda reply: reply.responses[0].partitions[0].high_watermark == 3, "Fetch", **fetch(ask, topic))
    for epoch in (0, 1, 2):
        second.about(f"epoch {epoch}").each_version("Fetch", **fetch(ask, topic, 2, current_leader_epoch=epoch))
        second.about(f"read {epoch}")("Fetch", **fetch(ask, topic, 2, current_leader_epoch=1, last_fetched_epoch=epoch))
        ended = [{"partition": 0, "current_leader_epoch": -1, "leader_epoch": epoch}]
        second("OffsetForLeaderEpoch", topics=[{"topic": topic, "partitions": ended}])
    ask.cluster.start(1)
    ask.until(lambda reply: len(reply.topics[0].partitions[0].isr_nodes) == 3, "Metadata", topics=asked)
    ask.about("no leader any more")("Produce", **produce(ask, topic, batch(b"x")))
    ask("ElectLeaders", election_type=0, topic_partitions=[{"topic": topic, "partitions": [0]}])
    ask.until(lambda reply: reply.topics[0].partitions[0].leader_id == 1, "Metadata", topics=asked)
    ask.until(_is_written, "Produce", **produce(ask, topic, batch(b"x")))


@breaking_conversation
def a_follower_that_dies(ask: Ask) -> None:
    topic = ask.new_topic(min_insync_replicas="2")
    strict = ask.new_topic("strict", min_insync_replicas="3")
    ask("Produce", **produce(ask, topic, batch(b"x")))
    ask.cluster.kill(3)
    ask.about("waits until the ISR is smaller")("Produce", **produce(ask, topic, batch(b"x"), timeout=30_000))
    ask("Metadata", topics=[{"name": topic, "topic_id": None}])
    ask("DescribeTopicPartitions", topics=[{"name": topic}])
    ask.about("too few")("Produce", **produce(ask, strict, batch(b"x")))
    ask.about("too few, acks 1")("Produce", **produce(ask, strict, batch(b"x"), acks=1))
    ask.about("not committed")("Fetch", **fetch(ask, strict))
    ask("ListOffsets", **offsets(strict, -1))
    ask.cluster.start(3)
    ask.until(lambda reply: reply.responses[0].partitions[0].high_watermark == 1, "Fetch", **fetch(ask, strict))


def _is_written(reply: object) -> bool:
    return reply.responses[0].partition_responses[0].error_code == 0
