"""Lists what a reduced import lacks. A simulation needs none of it, but the user's own clients do."""

from __future__ import annotations

from collections import Counter
from pathlib import Path

from fencepost.analysis.wording import count, first_few_text, listed
from fencepost.base.ids import is_internal_topic
from fencepost.lab.spec import ClusterSpec
from fencepost.scenario.language.keys.imported import Imported

_NAMES_MAX = 20


def reduction_notice(file: Path, imported: Imported | None, cluster: ClusterSpec) -> str:
    """Return what a file's cluster lacks, without a final period, or an empty string."""
    if imported is None or not (omitted := _omissions(imported, cluster)):
        return ""
    return f"{file} is a reduced import, and `fencepost import --full` keeps everything. It lacks {listed(omitted)}"


def _omissions(imported: Imported, cluster: ClusterSpec) -> list[str]:
    """Describe the topics, partitions and brokers that the real cluster has and `cluster` lacks."""
    real = {name: len(replicas) for topics in imported.topics for name, replicas in topics.replicas().items()}
    stated: Counter[str] = Counter()
    for topic in cluster.topics:
        stated[imported.parts.get(topic.name, topic.name)] += topic.partitions
    names = sorted(name for name in real if not is_internal_topic(name))
    topics = [name for name in names if name not in stated]
    reduced = [f"{name} has {stated[name]} of {real[name]}" for name in names if 0 < stated[name] < real[name]]
    present = {broker.name for broker in cluster.brokers}
    brokers = [name for name in imported.stand_ins if name not in present]
    labeled = {count(len(topics), "topic"): topics, "partitions": reduced, count(len(brokers), "broker"): brokers}
    return [f"{label} ({first_few_text(items, _NAMES_MAX)})" for label, items in labeled.items() if items]
