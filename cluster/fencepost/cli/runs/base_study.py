"""Plans and runs the base of `run --against`, with the variants and the seeds of the scenario's own study."""

from __future__ import annotations

from dataclasses import dataclass, replace
from pathlib import Path

from fencepost.cli.runs.input_files import note_inputs
from fencepost.cli.runs.launcher import Launcher, Place
from fencepost.cli.runs.progress_bar import clear_progress, draw_progress
from fencepost.cli.runs.scenario_files import exit_with_problems, load
from fencepost.scenario import ScenarioError, make_plan
from fencepost.scenario.language.planning.failure_documents import sets_failures
from fencepost.scenario.library import scenario_file
from fencepost.scenario.study.answer.answer import Answer
from fencepost.scenario.study.answer.answering import answer_of
from fencepost.scenario.study.changed_settings import Design, changed_settings
from fencepost.scenario.study.outcome_set import OutcomeSet
from fencepost.scenario.study.running import Launch, Workers, run_study, simulate
from fencepost.scenario.study.study import Study, StudyRequest, plan_study


@dataclass(frozen=True)
class BaseStudy:
    """`settings` are those in which the scenario differs from the base."""

    file: Path
    study: Study
    settings: list[str]

    @classmethod
    def of(cls, file: Path, place: Place, request: StudyRequest, own: Study) -> BaseStudy:
        """Plan the base. `--set` changes only the scenario, unless it chooses the failures to try.

        A mistake in the base ends the command with the usage code.
        """
        overrides = tuple(filter(sets_failures, request.overrides))
        try:
            document = load(file)
            base_request = replace(request, document=document, overrides=overrides, seed=own.seeds.start)
            study = plan_study(base_request)
            if any(plan.programs for plan in study.plans):
                raise ScenarioError(["--against needs built-in clients, but the scenario runs programs"])
            base = Design(make_plan(document, None, overrides), _folder(file))
        except ScenarioError as error:
            exit_with_problems(file, error.problems, overrides)
        note_inputs(study.plans)
        offsets = {combination.variant: combination.seed_offset for combination in own.combinations}
        combinations = [replace(each, seed_offset=offsets.get(each.variant, 0)) for each in study.combinations]
        design = Design(make_plan(request.document, None, request.overrides), _folder(place.file))
        return cls(file, replace(study, combinations=combinations, seeds=own.seeds), changed_settings(base, design))

    def run(self, place: Place, workers: Workers) -> Answer:
        """Run the base, and return its answer."""
        # As in a sweep, an error of a simulated run is an outcome, so that it cannot decide the exit code.
        study, outcomes = replace(self.study, is_sweep=True), OutcomeSet(self.study)
        launch: Launch[object] = simulate if study.is_simulated else Launcher(place)
        try:
            for done in run_study(study, launch, workers, measures_latency=False):
                outcomes.add(done.outcome)
                draw_progress(outcomes.count, outcomes.expected_count, "runs of the base")
        finally:
            clear_progress()
        return answer_of(outcomes)


def _folder(file: Path) -> Path:
    return scenario_file(file).absolute().parent
