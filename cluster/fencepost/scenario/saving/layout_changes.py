"""Lists the changes that only a cluster's later layouts show, and that no step of the saved scenario repeats."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from fencepost.analysis.wording import listed
from fencepost.lab.experiment.recording import ClusterLayout
from fencepost.scenario.saving.cluster import is_saved_config, users_topics
from fencepost.scenario.saving.draft import ScenarioDraft


def note_layout_changes(draft: ScenarioDraft, first: ClusterLayout, layouts: Sequence[ClusterLayout]) -> None:
    """Add them to the omissions of a draft that has all its steps. A change counts even if it was undone later."""
    later = [layout for layout in layouts if layout.at_s > first.at_s]
    for subject, find in (
        ("The reassignments that other tools made in", _reassigned_topics),
        ("Changes that other tools made to broker configs:", _changed_configs),
        ("Changes that other tools made to feature levels:", _changed_features),
    ):
        if names := sorted({name for layout in later for name in find(draft, first, layout)}):
            draft.omissions.append(f"{subject} {listed(names)}.")


def _arguments(draft: ScenarioDraft, verb: str) -> list[Any]:
    return [step[verb] for step in draft.steps if verb in step]


def _reassigned_topics(draft: ScenarioDraft, first: ClusterLayout, later: ClusterLayout) -> Iterator[str]:
    deleted = {deletion["topic"] for deletion in _arguments(draft, "delete-topic")}
    repeated = {move["partition"] for move in _arguments(draft, "reassign")}
    for name, topic in users_topics(first).items():
        pairs = enumerate(zip(topic.replicas, later.topics.get(name, topic).replicas, strict=False))
        moved = {f"{name}-{number}" for number, (before, after) in pairs if before != after}
        if name not in deleted and moved - repeated:
            yield name


def _changed_configs(_draft: ScenarioDraft, first: ClusterLayout, later: ClusterLayout) -> Iterator[str]:
    """No step sets a default of all brokers."""
    names = filter(is_saved_config, first.configs | later.configs)
    return (name for name in names if first.configs.get(name) != later.configs.get(name))


def _changed_features(draft: ScenarioDraft, first: ClusterLayout, later: ClusterLayout) -> Iterator[str]:
    repeated = {change.get("upgrade") or change.get("downgrade") for change in _arguments(draft, "feature")}
    for name in first.features | later.features:
        if first.features.get(name) != later.features.get(name) and name not in repeated:
            yield name
