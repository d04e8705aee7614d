"""Starts, changes and stops the sample clients of a running cluster, from any process.

A cluster has one set of them: the producer `shop` writes JSON orders to a topic, and the group `billing` reads them.
They run in the supervisor until it exits. Each function raises LabError, and returns a row for each sample client:

    name          its client ID, by which faults select it
    role          producer or consumer
    state         running, paused, killed or stopped
    topic         the topic that it writes or reads
    acks          of the producer: "0", "1" or "all"
    acks_pending  whether the wait for the producer's new acks timed out, and it still has not sent with them
    rate          of the producer, in records per second
    group         of a consumer
    problem       why it does not work, or an empty string
"""

from __future__ import annotations

from typing import Any

from fencepost.lab.spec import TopicSpec
from fencepost.lab.supervisor.client import send_command

TOPIC, PRODUCER, GROUP = "orders", "shop", "billing"
PLAIN_TOPIC = "sample-orders"
"""Replaces a topic that has a schema, unless the user named that topic."""
ACKS = ("all", "1", "0")
RATE = 2.0
RATE_MAX = 1000.0
CONSUMERS_MAX = 8
CHANGE_TIMEOUT_S = 5.0
"""A new producer needs metadata. A fault that directly follows the change could otherwise keep it from getting any."""

_REPLICATION_FACTOR = 3
_MIN_ISR = 2


def sample_topic(name: str, brokers: int) -> TopicSpec:
    """Return the topic that is created for the sample clients. With three brokers, it survives the loss of one."""
    replicas = min(_REPLICATION_FACTOR, brokers)
    return TopicSpec(name, 1, replicas, {"min.insync.replicas": str(min(_MIN_ISR, replicas))})


def describe(topic: str, acks: str, rate: float, *, has_group: bool) -> str:
    """Return what the sample clients do, in two lines."""
    writes = f"The producer {PRODUCER} writes {rate:g} {'order' if rate == 1 else 'orders'} per second to {topic}"
    return f"{writes}, with acks={acks}." + (f"\nThe group {GROUP} reads them." if has_group else "")


def start_samples(
    cluster: str,
    *,
    topic: str | None = None,
    acks: str | None = None,
    rate: float | None = None,
    consumers: int | None = None,
) -> list[dict[str, Any]]:
    """Start the sample clients that are not running, and create their topic if it is missing.

    A setting that is None keeps its value. At first that is `orders`, acks=all, 2 records per second and 1 consumer.
    They never use a topic that has a schema.
    """
    settings = {"topic": topic, "acks": acks, "rate": rate, "consumers": consumers}
    return list(send_command(cluster, "sample-start", **settings))


def change_samples(cluster: str, *, acks: str | None = None, rate: float | None = None) -> list[dict[str, Any]]:
    """Change the producer's settings, without starting a client or ending a fault."""
    return list(send_command(cluster, "sample-change", acks=acks, rate=rate))


def stop_samples(cluster: str) -> list[dict[str, Any]]:
    """Stop the sample clients. Their topic and its records stay."""
    return list(send_command(cluster, "sample-stop"))


def list_samples(cluster: str) -> list[dict[str, Any]]:
    """Return the sample clients. There are none before the first start and after a stop."""
    return list(send_command(cluster, "sample-list"))
