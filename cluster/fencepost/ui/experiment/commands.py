"""The commands that give the same results as an experiment in the page."""

from __future__ import annotations

import shlex
from collections.abc import Sequence
from itertools import chain
from pathlib import Path

from fencepost.scenario import ScenarioError
from fencepost.scenario.language.planning.standard_failures import SEEDS as FAILURE_SEEDS
from fencepost.scenario.language.programs.secret_values import without_secrets
from fencepost.scenario.run.backends.launch import replay_command
from fencepost.scenario.study.combinations import Combination
from fencepost.ui.experiment.draft import ExperimentDraft
from fencepost.ui.experiment.scenario_text import dumped


def command_of(draft: ExperimentDraft) -> str:
    """Return the command of a valid draft. Some choices of variants need a line for each. Raises ScenarioError."""
    draft = _on_disk(draft)
    source = draft.source
    words = ["fencepost", "run", _file(draft)]
    words += [word for change in source.changes for word in ("--set", change)]
    if draft.is_stated_sweep:
        words.append("--sweep")
        implied_seeds = draft.stated.seeds
    else:
        words += [word for variation in source.vary for word in ("--vary", variation)]
        implied_seeds = 1 if source.vary else 0  # without --vary, it is --seeds that makes the table
        if draft.tries_failures:
            implied_seeds = FAILURE_SEEDS
    if source.seed is not None:
        words += ["--seed", str(source.seed)]
    if source.is_sweep and (seeds := source.seeds or 1) != implied_seeds:
        words += ["--seeds", str(seeds)]
    lines = [shlex.join(words + options) for options in _variant_options(draft)]
    if not all(map(str.isprintable, lines)):  # a terminal acts on control characters, even in quotes
        raise ScenarioError(["a name or value has an invisible character: retype it"])
    return "\n".join(lines)


def tune_command_of(draft: ExperimentDraft, start: Sequence[str]) -> str:
    """Return the command that finds the same settings. It begins with the varied settings at `start`."""
    draft = _on_disk(draft)
    source = draft.source
    options = [("--set", change) for change in (*source.changes, *start)]
    options += [("--vary", each) for each in source.vary]
    options += [] if source.seed is None else [("--seed", str(source.seed))]
    options += [] if source.seeds is None else [("--seeds", str(source.seeds))]
    return shlex.join(["fencepost", "tune", _file(draft), *chain.from_iterable(options)])


def replay_of(draft: ExperimentDraft, combination: Combination, seed: int) -> str:
    """Return the command that repeats one run of a sweep."""
    saved = _on_disk(draft)
    varied = combination.overrides[len(draft.source.changes) :]
    variant = combination.variant if saved.source.variants or saved.tries_failures else saved.variants[0]
    return replay_command(Path(_file(saved)), "sim", seed, variant, (*saved.source.changes, *varied))


def scenario_file(draft: ExperimentDraft) -> dict[str, str]:
    """Return the file that those commands read, for a page that will be shared. Raises ScenarioError."""
    saved = _on_disk(draft)
    document = without_secrets(saved.written)
    return {"name": _file(saved), "text": saved.text if document == saved.written else dumped(document)}


def _on_disk(draft: ExperimentDraft) -> ExperimentDraft:
    """A command can read a link's scenario only from the download, which already has the changes."""
    return draft.as_file if draft.source.text else draft


def _file(draft: ExperimentDraft) -> str:
    name = draft.source.scenario or draft.file_name
    return str(Path(name).absolute()) if name.startswith("-") else name


def _variant_options(draft: ExperimentDraft) -> list[list[str]]:
    if draft.source.variants and draft.is_stated_sweep:
        return [[]]
    if draft.source.variants == ("", *draft.plan.scenario.variants):
        return [["--all-variants"]]
    return [["--variant", name] if name else [] for name in draft.variants]
