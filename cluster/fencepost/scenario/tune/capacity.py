"""Decides from the trials whether a check needs more instances, which no config can replace."""

from __future__ import annotations

from typing import Literal

from fencepost.scenario.tune.probing import Trials
from fencepost.scenario.tune.settings import Assignments, key_of
from fencepost.scenario.tune.trials import TuneTrial

Shortage = Literal["instances", "partitions"]


def checks_needing_instances(trials: Trials) -> list[str]:
    """Return the checks that failed in some case with every configuration that leaves the instances alone.

    A case counts only if another setting was tried in it.
    """
    without_instances = [trial for run, trial in trials.items() if not _changes_instances(run.assignments)]
    needing: set[str] = set()
    for case in dict.fromkeys(trial.run.case for trial in without_instances if trial.run.assignments):
        in_case = [trial for trial in without_instances if trial.run.case == case]
        failing_as_written = {check.id for trial in in_case if not trial.run.assignments for check in trial.failures}
        passing_once = {check.id for trial in in_case for check in trial.checks if check.passes}
        needing |= failing_as_written - passing_once
    return sorted(needing)


def shortage_of(trial: TuneTrial) -> Shortage | None:
    """Return what a run lacks, if a wait has no end because a reader gets more records than it can process."""
    if not trial.has_endless_wait:
        return None
    if "hot-partition" in trial.links:
        return "partitions"
    may_need_other_assignor = "uneven" in trial.links
    return "instances" if "overloaded" in trial.links and not may_need_other_assignor else None


def _changes_instances(assignments: Assignments) -> bool:
    return "instances" in map(key_of, assignments)
