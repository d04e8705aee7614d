"""Creating, altering, describing and deleting topics, with valid and invalid arguments."""

from __future__ import annotations

from typing import Any

from conversation import Ask, conversation


def wanted(name: Any, **values: Any) -> dict[str, Any]:
    """Return one topic entry of a CreateTopics request."""
    return {"name": name, "num_partitions": 1, "replication_factor": 1, **values}


def placed(*replicas: tuple[int, ...], first: int = 0) -> list[dict[str, Any]]:
    """Return replica assignments for consecutive partitions."""
    return [{"partition_index": at, "broker_ids": ids} for at, ids in enumerate(replicas, start=first)]


@conversation
def topics_that_can_be_created(ask: Ask) -> None:
    for at, values in enumerate((
        {},
        {"num_partitions": 3, "replication_factor": 3},
        {"num_partitions": -1, "replication_factor": -1},
        {"num_partitions": -1, "replication_factor": -1, "assignments": placed((1, 2), (2, 3))},
        {"configs": [{"name": "cleanup.policy", "value": "compact"}, {"name": "segment.bytes", "value": "1048576"}]},
        {"configs": [{"name": "retention.ms", "value": " 1000 "}]},
    )):  # fmt: skip
        for version in range(2, 8):
            name = ask.name(f"t{at}-{version}")
            ask.about(str(at))("CreateTopics", version, topics=[wanted(name, **values)])


@conversation
def topics_that_can_not_be_created(ask: Ask) -> None:
    there = ask.new_topic()
    other = ask.name("other")
    for what, topics in {
        "exists": [wanted(there)],
        "twice": [wanted(other), wanted(other)],
        "empty name": [wanted("")],
        "dot": [wanted(".")],
        "two dots": [wanted("..")],
        "slash": [wanted("a/b")],
        "long": [wanted("x" * 250)],
        "blank": [wanted("a b")],
        "umlaut": [wanted("ä")],
        "no partitions": [wanted(other, num_partitions=0)],
        "negative partitions": [wanted(other, num_partitions=-2)],
        "no replicas": [wanted(other, replication_factor=0)],
        "negative replicas": [wanted(other, replication_factor=-2)],
        "too many replicas": [wanted(other, replication_factor=4)],
        "count and assignment": [wanted(other, assignments=placed((1,)))],
        "factor and assignment": [wanted(other, num_partitions=-1, assignments=placed((1,)))],
        "gap": [wanted(other, num_partitions=-1, replication_factor=-1, assignments=placed((1,), first=1))],
        "unknown broker": [wanted(other, num_partitions=-1, replication_factor=-1, assignments=placed((9,)))],
        "same broker twice": [wanted(other, num_partitions=-1, replication_factor=-1, assignments=placed((1, 1)))],
        "uneven": [wanted(other, num_partitions=-1, replication_factor=-1, assignments=placed((1, 2), (1,)))],
        "no replicas assigned": [wanted(other, num_partitions=-1, replication_factor=-1, assignments=placed(()))],
        "partition twice": [
            wanted(other, num_partitions=-1, replication_factor=-1, assignments=placed((1,)) + placed((2,)))
        ],
        "unknown config": [wanted(other, configs=[{"name": "no.such", "value": "1"}])],
        "bad config": [wanted(other, configs=[{"name": "retention.ms", "value": "soon"}])],
        "null config": [wanted(other, configs=[{"name": "retention.ms", "value": None}])],
        "config twice": [wanted(other, configs=[{"name": "retention.ms", "value": each} for each in ("1", "2")])],
        "none": [],
    }.items():
        ask.about(what).each_version("CreateTopics", topics=topics, validate_only=True)
        ask.about(f"{what}, in earnest")("CreateTopics", topics=topics)


@conversation
def creating_internal_topics(ask: Ask) -> None:
    names = ("__consumer_offsets", "__transaction_state", "__share_group_state", "__cluster_metadata")
    ask("CreateTopics", topics=[wanted(name, num_partitions=50) for name in names], validate_only=True)


@conversation
def names_that_collide(ask: Ask) -> None:
    ask("CreateTopics", topics=[wanted(ask.name("a.b"))])
    ask("CreateTopics", topics=[wanted(ask.name("a_b"))])
    ask("CreateTopics", topics=[wanted(ask.name("c.d")), wanted(ask.name("c_d"))])


@conversation
def deleting_topics(ask: Ask) -> None:
    ids = ask.topic_ids
    for version in range(1, 7):
        names = [ask.new_topic(f"t{version}-{at}") for at in range(3)]
        unknown = ask.name("unknown")
        ask("DeleteTopics", version, topic_names=[names[0], unknown], topics=[{"name": names[0]}, {"name": unknown}])
        ask.about("again")("DeleteTopics", version, topic_names=[names[0]], topics=[{"name": names[0]}])
        ask.about("twice")("DeleteTopics", version, topic_names=[names[1]] * 2, topics=[{"name": names[1]}] * 2)
    ask.about("by id")("DeleteTopics", topics=[{"name": None, "topic_id": ids[names[2]]}])
    ask.about("by id again")("DeleteTopics", topics=[{"name": None, "topic_id": ids[names[2]]}])
    last = ask.new_topic("last")
    ask.about("both")("DeleteTopics", topics=[{"name": last, "topic_id": ids[last]}])
    ask.about("neither")("DeleteTopics", topics=[{"name": None}])
    ask.about("name and id")("DeleteTopics", topics=[{"name": last}, {"name": None, "topic_id": ids[last]}])
    ask.about("nothing")("DeleteTopics", topics=[])
    ask.about("internal")("DeleteTopics", topics=[{"name": "__cluster_metadata"}])


@conversation
def adding_partitions(ask: Ask) -> None:
    topic = ask.new_topic(partitions=2)
    for what, topics in {
        "fewer": [{"name": topic, "count": 1, "assignments": None}],
        "as many": [{"name": topic, "count": 2, "assignments": None}],
        "negative": [{"name": topic, "count": -1, "assignments": None}],
        "unknown": [{"name": ask.name("unknown"), "count": 2, "assignments": None}],
        "twice": [{"name": topic, "count": 3, "assignments": None}] * 2,
        "too few assignments": [{"name": topic, "count": 4, "assignments": [{"broker_ids": (1, 2, 3)}]}],
        "too many assignments": [{"name": topic, "count": 3, "assignments": [{"broker_ids": (1, 2, 3)}] * 2}],
        "other factor": [{"name": topic, "count": 3, "assignments": [{"broker_ids": (1, 2)}]}],
        "unknown broker": [{"name": topic, "count": 3, "assignments": [{"broker_ids": (1, 2, 9)}]}],
        "same broker": [{"name": topic, "count": 3, "assignments": [{"broker_ids": (1, 1, 2)}]}],
        "empty assignments": [{"name": topic, "count": 3, "assignments": []}],
        "good": [{"name": topic, "count": 3, "assignments": [{"broker_ids": (3, 1, 2)}]}],
    }.items():
        ask.about(what).each_version("CreatePartitions", topics=topics, validate_only=True)
        ask.about(f"{what}, in earnest")("CreatePartitions", topics=topics)
    ask.until(
        lambda reply: len(reply.topics[0].partitions) == 3, "Metadata", topics=[{"name": topic, "topic_id": None}]
    )


@conversation
def looking_at_topics(ask: Ask) -> None:
    one, two = ask.new_topic("one", partitions=3), ask.new_topic("two", retention_ms="1000")
    known = [{"name": one, "topic_id": None}, {"name": two, "topic_id": None}]
    ask.each_version("Metadata", topics=known)
    ask.each_version("Metadata", topics=known, include_topic_authorized_operations=True)
    ask.each_version("Metadata", topics=known, include_cluster_authorized_operations=True)
    ask.about("none").each_version("Metadata", topics=[{"name": "none/such", "topic_id": None}])
    unknown = {"name": ask.name("unknown"), "topic_id": None}
    for version in range(4, 14):
        ask.about("unknown")("Metadata", version, topics=[unknown], allow_auto_topic_creation=False)
    for version in range(1, 14):
        ask.about("empty")("Metadata", version, topics=[])
    for version in range(10, 14):
        ask.about("id")("Metadata", version, topics=[{"name": None, "topic_id": ask.topic_ids[one]}])
        ask.about("unknown id")("Metadata", version, topics=[{"name": None, "topic_id": ask.unknown_id}])
        ask.about("id and name")("Metadata", version, topics=[{"name": one, "topic_id": ask.topic_ids[one]}])
        ask.about("neither")("Metadata", version, topics=[{"name": None, "topic_id": None}])
        ask.about("twice")("Metadata", version, topics=[known[0]] * 2)


@conversation
def topics_that_create_themselves(ask: Ask) -> None:
    for version in range(14):
        topic = {"name": ask.name(f"auto{version}"), "topic_id": None}
        ask.about("first")("Metadata", version, topics=[topic])
        ask.at(1).until_known(topic["name"])
    ask.about("bad name")("Metadata", topics=[{"name": "a b", "topic_id": None}])


@conversation
def pages_of_partitions(ask: Ask) -> None:
    names = [ask.new_topic(word, partitions=3) for word in ("a", "b", "c")]
    asked = [{"name": name} for name in names]
    ask("DescribeTopicPartitions", topics=asked)
    for limit in (0, -1, 1, 2, 3, 4, 9, 5000):
        ask.about(f"limit {limit}")("DescribeTopicPartitions", topics=asked, response_partition_limit=limit)
    for topic, partition in (
        (names[1], 1),
        (names[2], 0),
        (names[0], 3),
        (names[1], -1),
        (ask.name("aa"), 0),
        ("zz", 0),
    ):
        cursor = {"topic_name": topic, "partition_index": partition}
        ask.about(f"from {cursor}"[:40])(
            "DescribeTopicPartitions", topics=asked, response_partition_limit=2, cursor=cursor
        )
    ask.about("backwards")("DescribeTopicPartitions", topics=asked[::-1])
    for name in (ask.name("unknown"), "a b", ""):
        ask.about(f"unknown {name!r}"[:12])("DescribeTopicPartitions", topics=[{"name": name}])
    ask.about("twice")("DescribeTopicPartitions", topics=[asked[0]] * 2)


@conversation
def moving_replicas(ask: Ask) -> None:
    topic = ask.new_topic(partitions=2)
    unknown = ask.name("unknown")
    for what, name, partition, replicas in (
        ("no replicas", topic, 0, []),
        ("unknown broker", topic, 0, [1, 9]),
        ("negative broker", topic, 0, [-1]),
        ("same broker", topic, 0, [1, 1]),
        ("unknown partition", topic, 7, [1]),
        ("negative partition", topic, -1, [1]),
        ("unknown topic", unknown, 0, [1]),
        ("cancel nothing", topic, 0, None),
        ("as it is", topic, 0, [1, 2, 3]),
    ):
        topics = [{"name": name, "partitions": [{"partition_index": partition, "replicas": replicas}]}]
        ask.about(what).each_version("AlterPartitionReassignments", topics=topics)
        ask.about(f"{what}, same factor")(
            "AlterPartitionReassignments", topics=topics, allow_replication_factor_change=False
        )
    fewer = [{"name": topic, "partitions": [{"partition_index": 0, "replicas": [3, 2]}]}]
    ask.about("fewer, same factor")("AlterPartitionReassignments", topics=fewer, allow_replication_factor_change=False)
    ask("AlterPartitionReassignments", topics=fewer)
    ask.until(
        lambda reply: any(len(each.replica_nodes) == 2 for each in reply.topics[0].partitions),
        "Metadata", topics=[{"name": topic, "topic_id": None}],
    )  # fmt: skip
    for topics in (
        None,
        [],
        [{"name": topic, "partition_indexes": [0, 5]}],
        [{"name": unknown, "partition_indexes": [0]}],
    ):
        ask("ListPartitionReassignments", topics=topics)


@conversation
def electing_leaders(ask: Ask) -> None:
    topic = ask.new_topic(partitions=2)
    for kind in (0, 1, 2):
        for what, asked in {
            "both": [{"topic": topic, "partitions": [0, 1]}],
            "unknown partition": [{"topic": topic, "partitions": [0, 7]}],
            "unknown topic": [{"topic": ask.name("unknown"), "partitions": [0]}],
            "none": [],
        }.items():
            ask.about(f"{kind} {what}").each_version("ElectLeaders", election_type=kind, topic_partitions=asked)


@conversation
def log_directories(ask: Ask) -> None:
    topic = ask.new_topic(partitions=2)
    asked = [{"topic": topic, "partitions": [0, 1, 7]}, {"topic": ask.name("unknown"), "partitions": [0]}]
    ask.each_version("DescribeLogDirs", topics=asked)
    ask.about("none").each_version("DescribeLogDirs", topics=[])
    ask.about("nowhere").each_version(
        "AlterReplicaLogDirs", dirs=[{"path": "/no/such", "topics": [{"name": topic, "partitions": [0]}]}]
    )
    ask.about("relative").each_version(
        "AlterReplicaLogDirs", dirs=[{"path": "here", "topics": [{"name": topic, "partitions": [0]}]}]
    )


@conversation
def no_time_to_wait(ask: Ask) -> None:
    topic = ask.new_topic(partitions=2)
    moved = {"partition_index": 0, "replicas": [3, 2, 1]}
    for timeout in (0, -1):
        for api, values in {
            "CreateTopics": {"topics": [wanted(ask.name(f"t{timeout}"))]},
            "CreatePartitions": {"topics": [{"name": topic, "count": 3, "assignments": None}]},
            "ElectLeaders": {"election_type": 0, "topic_partitions": [{"topic": topic, "partitions": [0, 1]}]},
            "AlterPartitionReassignments": {"topics": [{"name": topic, "partitions": [moved]}]},
            "ListPartitionReassignments": {"topics": None},
            "UpdateFeatures": {"feature_updates": [{"feature": "no.such", "max_version_level": 1}]},
            "DeleteTopics": {"topic_names": [topic], "topics": [{"name": topic}]},
        }.items():
            ask.about(f"{timeout}").each_version(api, timeout=timeout, **values)
            nothing = {name: () for name, value in values.items() if isinstance(value, list)}
            ask.about(f"{timeout}, nothing asked").each_version(api, timeout=timeout, **{**values, **nothing})
    ask("Metadata", topics=[{"name": topic, "topic_id": None}])
