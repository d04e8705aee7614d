"""The topics that a broker creates when it starts."""

from __future__ import annotations

from fencepost.base.config.types import INT_MAX
from fencepost.cli.servers.kafka_image.settings import ZOOKEEPER, Settings
from fencepost.cli.show import say
from fencepost.importer.images import NODE_KEYS, TOPIC_SEPARATOR_VARIABLE, TOPICS_VARIABLE, listed_topics
from fencepost.lab.spec import TopicSpec


def take_topics(settings: Settings) -> list[TopicSpec]:
    """Return the topics of KAFKA_CREATE_TOPICS. As in Kafka's images, a bad entry does not stop the broker."""
    text, separators = map(settings.take_variable, (TOPICS_VARIABLE, TOPIC_SEPARATOR_VARIABLE))
    if text and _is_for_other_image(settings):
        say(f"Warning: no effect (Bitnami's image and those with KRaft ignore it, so use a job): {TOPICS_VARIABLE}")
        return []
    topics: dict[str, TopicSpec] = {}
    for topic in listed_topics(text, separators):
        if _is_count(topic.partitions) and _is_count(topic.replicas):
            counts = int(topic.partitions), int(topic.replicas)
            topics.setdefault(topic.name, TopicSpec(topic.name, *counts, topic.configs))
        else:
            say(f"Warning: {topic.name!r} in {TOPICS_VARIABLE} is not created. Write name:partitions:replicas.")
    if topics:
        say(f"{TOPICS_VARIABLE} creates {', '.join(topics)}. If a job also creates them, remove this variable.")
    return list(topics.values())


def _is_for_other_image(settings: Settings) -> bool:
    """Only wurstmeister's image reads the variable. Its users also copy stray variables from files for Bitnami's."""
    if settings.values.get("process.roles"):
        return True
    prefixed = {name for name, source in settings.sources.items() if source.startswith("KAFKA_CFG_")}
    if "KAFKA_ZOOKEEPER_CONNECT" in settings.environment:
        prefixed &= {*NODE_KEYS, ZOOKEEPER}
    return bool(prefixed)


def _is_count(text: str) -> bool:
    return text.isdecimal() and 0 < float(text) <= INT_MAX
