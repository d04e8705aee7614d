"""Combines the runs of an imported failure with several timer phases, so that no finding rests on one lucky run."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from fencepost.scenario.language.keys.imported import FailureKind
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.run.survival.observation import Observation, worst

SEEDS = 3


def further_seeds(plan: Plan, seed: int) -> list[int]:
    """Return the seeds with which a run is repeated. Only an import's failures and fixes have any."""
    imported = plan.scenario.imported
    if imported is None or imported.limits:  # the standard failures run every variant with several seeds already
        return []
    is_in_findings = imported.failure_kind(plan.variant) is not None or plan.variant in imported.fixes
    return list(filter(plan.varies_phases, range(seed + 1, seed + SEEDS))) if is_in_findings else []


def worst_of_seeds(first: Observation, others: Iterable[Observation], kind: FailureKind | None) -> Observation:
    """Return the worst that a run and its repeats did to each partition."""
    seen = first
    for other in others:
        if other.hits != seen.hits:  # an edited step can select another node, which is another failure
            continue
        # Which partitions lose records in a power loss is always a matter of chance.
        has_new_harm = kind != "power" and bool(_harms(other) - _harms(seen))
        fails_new_check = bool(other.unexpected_checks - first.unexpected_checks)
        seen = _combined(seen, other)
        if has_new_harm or fails_new_check:
            seen = replace(seen, worse_seed=other.seed)
        if fails_new_check and other.has_failed:
            seen = replace(seen, has_failed_seed=True)
    return seen


def _harms(seen: Observation) -> set[tuple[str, str]]:
    return {(topic, harm) for topic, impacts in seen.by_topic.items() for impact in impacts for harm in impact.harms}


def _combined(seen: Observation, other: Observation) -> Observation:
    return replace(
        seen,
        by_topic={
            topic: [worst(pair) for pair in zip(impacts, other.by_topic[topic], strict=True)]
            for topic, impacts in seen.by_topic.items()
        },
        by_class={key: worst([impact, other.by_class[key]]) for key, impact in seen.by_class.items()},
        has_lost_quorum=seen.has_lost_quorum or other.has_lost_quorum,
        has_stalled_clients=seen.has_stalled_clients or other.has_stalled_clients,
        seeds=seen.seeds + other.seeds,
    )
