"""The services that the column offers, which copy one topic to another, and the chains that they form."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import count
from typing import Any

from fencepost.scenario import Document, Plan
from fencepost.ui.experiment.faults import free_id
from fencepost.ui.experiment.nodes import NodeLayout
from fencepost.ui.experiment.scenario_text import one_value

_TOPICS_MAX = 4
_INSTANCES = 2
"""One takes over when the other fails."""
_TOPIC_KEYS = ("partitions", "replication-factor", "replicas", "config")


def offered_services(plan: Plan) -> list[dict[str, Any]]:
    """Return the items of the menu. Without `to`, a service gets a new topic."""
    topics = list(plan.scenario.cluster.topics)
    copied = {(topic, client.to) for client in plan.stated_clients.values() for topic in client.read_topics}
    offers = []
    for topic in topics[-_TOPICS_MAX:]:
        hint = "with a group that reads it"
        offers.append({"text": f"Copy {topic} to a new topic", "hint": hint, "edit": {"copy": topic, "to": ""}})
        for other in topics[-_TOPICS_MAX:]:
            is_loop = topic == other or topic in _downstream(plan, other)
            if not is_loop and (topic, other) not in copied:
                offers.append({"text": f"Copy {topic} to {other}", "hint": "", "edit": {"copy": topic, "to": other}})
    return offers


def service_changes(document: Document, layout: NodeLayout, source: str, target: str) -> list[str]:
    """Return the `--set` options that add a service. A new topic is like its source, and gets a reader."""
    topics, clients = document["cluster"]["topics"], document.get("clients", {})
    taken = {*clients, *(client.get("group") for client in clients.values())}
    added: Document = {}

    def consumer(stem: str, topic: str, **keys: object) -> None:
        # A number after a hyphen would be the name of an instance.
        name = next(name for number in count(1) if (name := f"{stem}{number if number > 1 else ''}") not in taken)
        library = {} if document.get("lab") == "v2" else {"library": "java"}
        added[f"clients/{name}"] = {"consume": topic, **keys, "group": name, "committed": "end", **library}

    is_new = not target
    if is_new:
        target = free_id(f"{source}-out", set(topics))
        added[f"cluster/topics/{target}"] = {key: value for key, value in topics[source].items() if key in _TOPIC_KEYS}
    racks = {"rack": layout.zones} if layout.zones else {}
    consumer("copier", source, to=target, instances=_INSTANCES, commit="after", **racks)
    if is_new:
        consumer("reader", target)
    return [f"{path}={one_value(value)}" for path, value in added.items()]


def chains(plan: Plan) -> Iterator[tuple[str, str]]:
    """Yield each producer with each group that gets its records through services, and copies them no further."""
    clients = plan.stated_clients
    for name, producer in clients.items():
        reached = _downstream(plan, producer.produce) if producer.produce else set()
        ends = (client for client in clients.values() if client.to is None and reached & set(client.read_topics))
        yield from dict.fromkeys((name, client.group) for client in ends if client.group)


def _downstream(plan: Plan, topic: str) -> set[str]:
    """Return the topics that get copies of a topic's records."""
    reached: set[str] = set()
    copiers = [(client.to, {*client.read_topics}) for client in plan.stated_clients.values() if client.to]
    while further := {target for target, sources in copiers if sources & {topic, *reached}} - reached:
        reached |= further
    return reached
