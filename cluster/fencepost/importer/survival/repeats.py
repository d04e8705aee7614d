"""Repeats an imported failure with other phases of the timers, so that no finding rests on one lucky run."""

from __future__ import annotations

from dataclasses import replace

from fencepost.analysis.report import RunResult
from fencepost.analysis.verdicts import FAIL
from fencepost.importer.survival.observation import Observation, observe, worst
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.run.backends.launch import run_in_simulation
from fencepost.scenario.run.phases.runner import Run

SEEDS = 3


def observe_across_phases(plan: Plan, run: Run) -> Observation:
    """Return the worst that a run and the following seeds did to each partition. Raises the simulation's errors."""
    imported, first = plan.scenario.imported, run.result
    assert imported is not None
    kind = imported.failures.get(imported.failure_key(plan.variant))
    seen = observe(plan, run, kind)
    is_in_findings = kind is not None or plan.variant in imported.fixes
    if first.target != "sim" or not is_in_findings:
        return seen
    for seed in filter(plan.varies_phases, range(first.seed + 1, first.seed + SEEDS)):
        repeat = run_in_simulation(plan, seed, "", is_hashing=False)
        other = observe(plan, repeat, kind)
        if other.hits != seen.hits:  # an edited step can select another node, which is another failure
            continue
        # Which partitions lose records in a power loss is always a matter of chance.
        has_new_harm = kind != "power" and bool(_harms(other) - _harms(seen))
        fails_new_check = bool(_failed_checks(repeat.result) - _failed_checks(first))
        seen = _combined(seen, other)
        if has_new_harm or fails_new_check:
            seen = replace(seen, worse_seed=seed)
        if fails_new_check and repeat.result.verdict == FAIL.run:
            seen = replace(seen, has_failed_seed=True)
    return seen


def _harms(seen: Observation) -> set[tuple[str, str]]:
    return {(topic, harm) for topic, impacts in seen.by_topic.items() for impact in impacts for harm in impact.harms}


def _failed_checks(result: RunResult) -> set[str]:
    return {check.id for check in result.checks if not check.is_as_expected}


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
