"""Finds a draft's mistakes, and the fields in which the user can correct them."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence

from fencepost.scenario import ScenarioError, make_all_plans
from fencepost.scenario.language.planning.broker_targets import any_broker
from fencepost.scenario.study.study import check_stated_sweep
from fencepost.ui.experiment.checks import late_windows, unknown_groups
from fencepost.ui.experiment.draft import ExperimentDraft

RANGE_WITHOUT_CHECK = "A range finds the values at which the checks hold, so it needs one. Select + Check."

_SEEDS = "seeds"
"""The field for the number of seeds, which is no setting of the scenario."""


def validate(draft: ExperimentDraft) -> None:
    """Raise ScenarioError unless the draft can run."""
    if draft.source.text:
        check_stated_sweep(make_all_plans(draft.written, brokers=any_broker)[0])
    study = draft.outline
    if problems := [*unknown_groups(draft.plan), *late_windows(draft.plan)]:
        raise ScenarioError(problems)
    if study.unchecked:
        raise ScenarioError([RANGE_WITHOUT_CHECK])


def mistaken_paths(draft: ExperimentDraft, problems: Sequence[str], paths: Collection[str]) -> list[str]:
    """Return those of `paths` that a problem names. For any other problem, return the changes that cause it."""
    named = {problem: [path for path in paths if _names(problem, path)] for problem in problems}
    mistaken = [path for own in named.values() for path in own]
    present = set(problems)
    unplaced = {problem for problem, own in named.items() if not own} - {RANGE_WITHOUT_CHECK}
    for changed_paths, undone in _with_one_change_undone(draft) if unplaced else ():
        remaining = set(_problems(undone)) - {RANGE_WITHOUT_CHECK}
        # A new problem may merely hide the others.
        if remaining <= present and unplaced - remaining:
            mistaken += changed_paths
    return [path for path in (*paths, _SEEDS) if path in mistaken]


def _names(problem: str, path: str) -> bool:
    """A problem begins with its place, which may follow a variant."""
    return f": {path}: " in f": {problem}".replace(": config/", "/config/")


def _problems(draft: ExperimentDraft) -> Sequence[str]:
    try:
        validate(draft)
    except ScenarioError as error:
        return error.causes
    return ()


def _with_one_change_undone(draft: ExperimentDraft) -> Iterator[tuple[list[str], ExperimentDraft]]:
    if draft.source.seeds:
        yield [_SEEDS], draft.changed(seeds=1)
    for field in ("changes", "vary"):
        options = getattr(draft.source, field)
        for option in options:
            others = tuple(other for other in options if other != option)
            yield draft.paths_of(option.partition("=")[0]), draft.changed(**{field: others})
