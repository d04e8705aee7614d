"""Lists the settings of a lesson that differ from Kafka's defaults, so that a learner can reproduce it.

It also describes a lesson's variants, in Kafka's terms and never in those of the scenario language.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

from fencepost.base.units import US_PER_SECOND
from fencepost.scenario.language.document import patch_in_words, told_patch
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.language.keys.cluster import ClusterSection, Storage
from fencepost.scenario.language.keys.scenario import Scenario

_INTERNAL_TOPICS = ("offsets.topic.", "transaction.state.log.", "share.coordinator.state.topic.")
_KAFKA_SETTING = re.compile(
    r"clients/[^/]+/(acks|config/.+)"
    r"|cluster/(brokers|controllers|(config|features)/.+)"
    r"|cluster/topics/[^/]+/(partitions|replication-factor|config/.+)"
)
"""The paths of a scenario whose names and values mean the same in Kafka."""


def variant_in_words(scenario: Scenario, name: str) -> str:
    """Describe a variant. A lesson shows its branch's label, the Kafka settings that it changes, or else its name."""
    if scenario.lesson is not None and (branch := scenario.lesson.branch_by_variant.get(name)):
        return f"{branch.group}, {branch.label}" if branch.group else branch.label
    patch = scenario.variants[name].patch
    paths = [change.partition("=")[0] for change in told_patch(patch) if not change.startswith("expect/")]
    if scenario.lesson is None or all(map(_KAFKA_SETTING.fullmatch, paths)):
        return patch_in_words(patch)
    return name.replace("-", " ")


def changed_settings(scenario: Scenario) -> list[str]:
    """Return lines such as `w1, w2: group.protocol=consumer`. Clients and topics with equal settings share a line."""
    cluster = scenario.cluster
    settings = [
        ("brokers", list(_of_cluster(cluster))),
        *((name, _assignments(topic.config)) for name, topic in cluster.topics.items()),
        *(
            (name, list(_of_client(client, cluster)))
            for name, client in scenario.clients.items()
            if isinstance(client, Client)
        ),
    ]
    owners: dict[str, list[str]] = {}
    for owner, changed in settings:
        if changed:
            owners.setdefault(", ".join(changed), []).append(owner)
    return [f"{', '.join(names)}: {text}" for text, names in owners.items()]


def _assignments(config: dict[str, str]) -> list[str]:
    return [f"{name}={value}" for name, value in config.items()]


def _of_cluster(cluster: ClusterSection) -> Iterator[str]:
    is_single = cluster.brokers == 1
    for name, value in cluster.config.items():
        # Smaller internal topics only make a run cheaper, and a single broker cannot replicate them.
        if not (name.startswith(_INTERNAL_TOPICS) and (is_single or name.endswith(".num.partitions"))):
            yield f"{name}={value}"
    yield from (f"{name}={level}" for name, level in cluster.features.items())
    yield from (f"legacy behavior ({name}: {value})" for name, value in cluster.legacy.items())
    if cluster.profile == "fast":
        yield "timeouts shortened to about a tenth"
    elif cluster.profile == "steady":
        yield "shortened timeouts"
    if cluster.capacity.rule is not None:
        yield "limited capacity"
    if latency_us := max([cluster.network.rack_latency or 0, *(link.latency for link in cluster.network.links)]):
        yield f"up to {latency_us / 1000:g} ms apart"
    if cluster.security != "none":
        yield "SASL logins and ACLs"
    if cluster.storage.writeback != Storage().writeback:
        yield f"the page cache is written back within {cluster.storage.writeback / US_PER_SECOND:g} s"


def _of_client(client: Client, cluster: ClusterSection) -> Iterator[str]:
    if client.library != "java":
        yield f"uses {client.library}"
    if client.produce is not None and client.acks != "all":
        yield f"acks={client.acks}"
    yield from _assignments(client.config)
    if client.group is not None and not client.commits_automatically and "enable.auto.commit" not in client.config:
        yield "enable.auto.commit=false"
    topic = cluster.topics.get(client.produce or "")
    chooses_in_turn = client.keys is None and client.partition is None and client.partitioner == "round-robin"
    if topic is not None and topic.partitions > 1 and chooses_in_turn:
        yield "writes to the partitions in turn"
