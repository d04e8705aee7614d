"""Gives the same random groups to Fencepost's assignors and to Kafka's classes, and counts the equal results.

    python -m tests.parity.assignors

It needs a JDK, but starts no cluster. Both sides get the members in the same order. With Kafka 4.2.0, every member gets
the same partitions from both in this many of 1,000 groups:

    Assignor   Different subscriptions   Equal subscriptions
    range                        1,000                 1,000
    uniform                        998                   603
    simple                       1,000                    17
"""

import json
import subprocess
from itertools import product
from pathlib import Path
from random import Random
from uuid import UUID

from tests.doubles.apache_kafka import kafka_distribution

from fencepost.lab.targets.kafka.distribution import SMALL_JVM
from fencepost.server.groups.assignors import ASSIGNORS, SHARE_ASSIGNOR, Subscriber, assign_shared
from fencepost.server.groups.partitions import TopicIdPartition

GROUPS = 1000


def random_group(random, assignor, subscriptions):
    """Return a group in which some members, or none, have partitions from an earlier assignment."""
    partitions = {topic: random.randint(1, 12) for topic in range(1, random.randint(2, 4) + 1)}
    members = [{"id": f"m{n}", "topics": list(partitions), "previous": []} for n in range(random.randint(2, 8))]
    while subscriptions == "different" and all(member["topics"] == members[0]["topics"] for member in members):
        for member in members:
            member["topics"] = sorted(random.sample(list(partitions), random.randint(1, len(partitions))))
    group = {"assignor": assignor, "partitions": partitions, "members": members}
    earlier = random.sample(members, random.randrange(len(members)))
    previous = assigned_by_fencepost(group | {"members": earlier})
    for member in earlier:
        member["previous"] = previous[member["id"]]
    return group


def assigned_by_fencepost(group):
    counts = {UUID(int=topic): count for topic, count in group["partitions"].items()}
    subscribers = [
        Subscriber(
            member_id=member["id"],
            instance_id=None,
            topics=frozenset(UUID(int=topic) for topic in member["topics"]),
            target=frozenset(TopicIdPartition(UUID(int=topic), number) for topic, number in member["previous"]),
        )
        for member in group["members"]
    ]
    if group["assignor"] == SHARE_ASSIGNOR:
        partitions = frozenset(TopicIdPartition(topic, number) for topic in counts for number in range(counts[topic]))
        assigned = assign_shared(subscribers, partitions)
    else:
        assigned = ASSIGNORS[group["assignor"]](subscribers, counts)
    return {member: sorted([each.topic_id.int, each.partition] for each in assigned[member]) for member in assigned}


def assigned_by_kafka(groups):
    kafka = kafka_distribution(fetch=True)
    command = [kafka.java, *SMALL_JVM, "-cp", f"{kafka.libraries}/*", Path(__file__).with_name("Assign.java")]
    output = subprocess.check_output(command, input="\n".join(map(json.dumps, groups)), text=True)
    results = [json.loads(line) for line in output.splitlines() if line.startswith("{")]  # Kafka logs there too
    return [{member: sorted(partitions) for member, partitions in result.items()} for result in results]


def sizes(assignment):
    return sorted(map(len, assignment.values()))


def main():
    random = Random(1)
    for assignor, subscriptions in product([*ASSIGNORS, SHARE_ASSIGNOR], ["different", "equal"]):
        groups = [random_group(random, assignor, subscriptions) for _ in range(GROUPS)]
        pairs = list(zip(map(assigned_by_fencepost, groups), assigned_by_kafka(groups), strict=True))
        identical = sum(ours == kafkas for ours, kafkas in pairs)
        as_balanced = sum(sizes(ours) == sizes(kafkas) for ours, kafkas in pairs)
        print(f"{assignor}, {subscriptions} subscriptions: {identical} of {GROUPS} identical, {as_balanced} same sizes")


if __name__ == "__main__":
    main()
