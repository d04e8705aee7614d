"""An experiment while it is edited: a scenario, and the options of `fencepost run` that change it.

A draft may be invalid, because some changes take two edits: fewer brokers also need a lower replication factor.
"""

from __future__ import annotations

import dataclasses
import re
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property, partial, reduce
from itertools import filterfalse
from math import prod
from pathlib import Path
from typing import Any

from msgspec.structs import replace

from fencepost.course.exercises import task_text
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.text_files import read_text
from fencepost.scenario import Document, Plan, ScenarioError, check_schema, make_plan, read_document, with_failures
from fencepost.scenario.language.document import patched
from fencepost.scenario.language.keys.failures import FAILURES
from fencepost.scenario.language.keys.field_types import IDENTIFIER
from fencepost.scenario.language.keys.scenario import Variant
from fencepost.scenario.language.node_counts import with_patch
from fencepost.scenario.language.planning.broker_targets import any_broker, named_in
from fencepost.scenario.language.planning.failure_documents import sets_failures, with_early_overrides, with_long_form
from fencepost.scenario.language.planning.standard_failures import SEEDS as FAILURE_SEEDS
from fencepost.scenario.language.setting_names import full_paths, with_setting
from fencepost.scenario.study.cases import ChosenFailures, choose_failures
from fencepost.scenario.study.combinations import check_size
from fencepost.scenario.study.stated_sweep import StatedSweep, stated_sweep
from fencepost.scenario.study.study import Cases, Study, StudyRequest, cases_of, plan_study
from fencepost.scenario.study.variations import Variation, parse_variation
from fencepost.ui.experiment.scenario_text import dumped, is_scenario, rewritten
from fencepost.ui.runs.plans import (
    as_what_if,
    changed_document,
    changes_scenario,
    needs_what_if,
    require_contained,
    scenario_path,
    seed_of,
    source_to_run,
    states_violation,
)
from fencepost.ui.runs.saved_results import sweep_scenario
from fencepost.ui.runs.sources import Source
from fencepost.ui.workers.job_table import IS_IN_BROWSER


@dataclass(frozen=True)
class ExperimentDraft:
    """`text` is that of the source's scenario. Whatever needs a valid scenario raises ScenarioError."""

    source: Source
    text: str

    def changed(self, **fields: Any) -> ExperimentDraft:
        """Return a draft whose source has other fields."""
        return ExperimentDraft(replace(self.source, **fields), self.text)

    def with_text(self, text: str) -> ExperimentDraft:
        """Return a draft that carries its scenario, and needs no file."""
        return ExperimentDraft(replace(self.source, scenario="", run="", text=text), text)

    @cached_property
    def written(self) -> Document:
        """The scenario without the variant and changes."""
        return read_document(self.text)

    @cached_property
    def document(self) -> Document:
        """The scenario with the variant and changes, but without the varied values."""
        document, variant, changes = self.written, self.source.variant, self.source.changes
        if variant:
            document = with_patch(document, self._chosen_variant().patch | {FAILURES: None})
            changes = tuple(filterfalse(sets_failures, changes))
        return reduce(with_setting, changes, document)

    def _chosen_variant(self) -> Variant:
        name = self.source.variant
        variants = check_schema(with_failures(self.written, self.source.changes, partial(named_in, [name]))).variants
        if name not in variants:
            raise ScenarioError([f"unknown variant {name!r}"])
        return variants[name]

    @property
    def tries_failures(self) -> bool:
        """Whether it runs the standard failures, and with them the scenario's own variants."""
        with suppress(ScenarioError):
            return not self.source.variants and FAILURES in self.document
        return False

    @cached_property
    def failures(self) -> ChosenFailures | None:
        """The standard failures, with one broker in place of those that only a rehearsal can choose."""
        if not self.tries_failures:
            return None
        return choose_failures(
            self.written, None, self.source.changes, ["sim"], self.variations, find_brokers=lambda *_: any_broker
        )

    def with_default_seeds(self) -> ExperimentDraft:
        """Return a draft whose standard failures run on as many seeds as in a terminal, unless it has a number."""
        return self.changed(seeds=FAILURE_SEEDS) if self.source.seeds is None and self.tries_failures else self

    @property
    def variants(self) -> list[str | None]:
        """The variants that run. None is the scenario as written."""
        return [name or None for name in self.source.variants or (self.source.variant,)]

    @cached_property
    def plan(self) -> Plan:
        """The plan of the first variant, without the varied values."""
        return make_plan(self.written, self.variants[0], self.source.changes)

    @property
    def variations(self) -> list[Variation]:
        """The settings that have several values."""
        return list(map(parse_variation, self.source.vary))

    @property
    def combination_count(self) -> int:
        """The number of rows, each of which has at least one run on each seed."""
        row_count = len(self.variants) if self.failures is None else self.failures.row_count
        return row_count * prod(len(variation.values) for variation in self.variations)

    @property
    def stated(self) -> StatedSweep:
        """The scenario's own sweep, which is empty if it has none."""
        return StatedSweep() if self.plan.scenario.sweep is None else stated_sweep(self.plan)

    @property
    def is_stated_sweep(self) -> bool:
        """Whether `--sweep` runs the same combinations."""
        stated = self.stated
        has_its_variants = self.variants == list(stated.variants) if stated.variants else not self.source.variants
        return bool(self.source.vary) and self.variations == list(stated.variations) and has_its_variants

    @property
    def file_name(self) -> str:
        """The name of the download. It differs from the user's own file, which the command would run instead."""
        with suppress(ScenarioError):
            if re.fullmatch(IDENTIFIER, name := str(self.written.get("name"))):
                return f"{name}-edited.yaml"
        return "scenario-edited.yaml"

    @property
    def is_bundled(self) -> bool:
        """Whether the scenario has a name that every installation knows."""
        return bool(self.source.scenario) and not Path(self.source.scenario).exists()

    @property
    def changed_paths(self) -> list[str]:
        """The settings that `--set` changes."""
        return [path for change in self.source.changes for path in self.paths_of(change.partition("=")[0])]

    def paths_of(self, name: str) -> list[str]:
        """Return the settings that a name in `--set` or `--vary` stands for, or none if it is invalid."""
        with suppress(ScenarioError):
            return full_paths(name, self.document)
        with suppress(ScenarioError):  # a change may have made the scenario invalid
            return full_paths(name, self.written)
        return []

    def means(self, name: str, path: str) -> bool:
        """Whether a name certainly stands for this setting, and no other."""
        with suppress(ScenarioError):
            return full_paths(name, self.document) == [path]
        return False

    @property
    def is_changed(self) -> bool:
        """Whether its options change the scenario. Other seeds and its own sweep do not."""
        has_other_sweep = bool(self.source.vary) and not self.is_stated_sweep
        return has_other_sweep or changes_scenario(self.source.changes)

    @property
    def needs_what_if(self) -> bool:
        """Whether a change would drop an expected failure of a variant that runs."""
        if states_violation(self.source.changes):
            return False
        if self.failures is not None:
            return any(map(needs_what_if, self.failures.plans))
        return any(needs_what_if(make_plan(self.written, name, self.source.changes)) for name in self.variants)

    def to_run(self) -> ExperimentDraft:
        """Return the experiment as it runs: a changed one has no expected failures."""
        if not (self.is_changed or self.source.vary) or not self.needs_what_if:
            return self
        has_range = any(variation.has_range for variation in self.variations)
        is_lesson_search = has_range and self.plan.scenario.lesson is not None  # it would have no condition left
        # A row opens with its values as changes, so a sweep that keeps the failures must say so.
        value = "true" if self.is_changed and not is_lesson_search else "false"
        return ExperimentDraft(as_what_if(self.source, value), self.text)

    def study(self) -> Study:
        """Return the runs, all of which stay inside the simulator. The standard failures need rehearsals first."""
        outline = self.outline  # it rejects whatever must not be simulated
        return outline if self.failures is None else self._study(None)

    @cached_property
    def outline(self) -> Study:
        """Like `study`, but it simulates nothing, so the standard failures may lack cases."""
        # Planning every case again would slow down each edit.
        return self._study(None if self.failures is None else Cases(self.failures.plans, failures=self.failures))

    def _study(self, planned: Cases | None) -> Study:
        seeds = self.source.seeds or 1
        check_size(self.combination_count, seeds)
        require_contained(self.plan)
        request = StudyRequest(
            document=self.written,
            variants=self.variants if self.failures is None else (),
            overrides=self.to_run().source.changes,
            variations=self.variations,
            seed=seed_of(self.source, self.plan),
            seeds=seeds,
        )
        cases = planned or cases_of(request)
        if self.is_stated_sweep:
            cases = dataclasses.replace(cases, stated=StatedSweep(figures=self.stated.figures))
        study = plan_study(request, cases)
        for combination in study.combinations:
            require_contained(study.plan_of(combination))
        return dataclasses.replace(study, plans=())

    @cached_property
    def as_file(self) -> ExperimentDraft:
        """The same experiment with its changes written into the text. They stay options if a variant undoes them."""
        if self.source.changes:
            # A text that no file has keeps its variants, or the user would lose them.
            kept_variant = self.source.variant if self.source.text else ""
            with suppress(ScenarioError):
                document = self.changed(variant="").document if kept_variant else self._standalone()
                merged = self.with_text(rewritten(self.text, document)).changed(changes=(), variant=kept_variant)
                names = (kept_variant,) if kept_variant else self.source.variants
                if all(self.changed(variant=name).document == merged.changed(variant=name).document for name in names):
                    return merged
        return self.with_text(self.text)

    def _standalone(self) -> Document:
        """A variant becomes the scenario, with its verdicts, because the changes apply after it."""
        if not self.source.variant:
            return self.document
        document = {key: value for key, value in self.document.items() if key not in ("variants", "sweep")}
        verdicts = self._chosen_variant().verdicts
        checks = {name: {"verdict": verdict} for name, verdict in verdicts.items()}
        return patched(document, {"expect": checks}) if checks else document


def open_draft(source: Source) -> ExperimentDraft:
    """Return the experiment of a source. Raises LabError and ScenarioError."""
    draft = _stated_draft(source)
    if not (source.changes and draft.source.variant) or draft.source.variant in draft.written.get("variants", ()):
        return draft
    # The variant is a case that may depend on the options, but the form also reads a draft without them.
    added = tuple(filter(sets_failures, source.changes))
    if added:
        text = rewritten(draft.text, reduce(with_setting, added, with_long_form(draft.written)))
        draft = draft.with_text(text).changed(changes=tuple(filterfalse(sets_failures, source.changes)))
    if FAILURES not in draft.written or _is_readable(draft):
        return draft
    document, later = with_early_overrides(draft.written, draft.source.changes)
    return draft.with_text(rewritten(draft.text, document)).changed(changes=later)


def _is_readable(draft: ExperimentDraft) -> bool:
    with suppress(ScenarioError):
        return bool(draft.document and draft.changed(changes=()).document)
    return False


def _stated_draft(source: Source) -> ExperimentDraft:
    if source.cluster or source.answer or source.grade:
        raise LabError("An experiment needs a scenario.", "Choose one on the home page.", USAGE)
    if source.is_sweep and (source.steps or (source.variant and source.variants)):
        raise LabError("A sweep cannot have then=, or both variant= and variants=.", "Correct the link.", USAGE)
    if len(source.variants) == 1:  # so that the column shows that variant's values
        source = replace(source, variant=source.variants[0], variants=(), seeds=source.seeds or 1)
    if source.steps:
        return ExperimentDraft(Source(), "").with_text(dumped(changed_document(source_to_run(source))))
    if source.text:
        return ExperimentDraft(source, source.text)
    if text := sweep_scenario(Path(source.run or source.scenario)):
        if not (name := _bundled_name(text)):
            return ExperimentDraft(source, "").with_text(_without_solution(text))
        source = replace(source, run="", scenario=name)
    path = scenario_path(source)
    text = read_text(path)
    if not is_scenario(text):  # the page shows this text, so a link must not choose any file
        raise LabError(f"{path} is not a scenario.", "A scenario begins with lab: v2.", USAGE)
    draft = ExperimentDraft(replace(source, run="", scenario=source.scenario or str(path)), _without_solution(text))
    is_teachers_file = IS_IN_BROWSER and Path(source.scenario).exists()  # which a student's terminal lacks
    return draft.with_text(draft.text) if is_teachers_file else draft


def _bundled_name(text: str) -> str:
    """Return the name that runs the same scenario without a download, or an empty string."""
    with suppress(ScenarioError, LabError):
        document = read_document(text)
        name = check_schema(document).name
        if not Path(name).exists() and read_document(read_text(scenario_path(Source(scenario=name)))) == document:
            return name
    return ""


def _without_solution(text: str) -> str:
    with suppress(ScenarioError):  # the page shows the mistake in the text
        document = read_document(text)
        if (lesson := check_schema(document).lesson) and lesson.exercise:
            return task_text(document)
    return text
