"""Where the runs of `fencepost run` take place, and the commands that repeat them."""

from __future__ import annotations

import shlex
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from fencepost.cli.runs.consent import consent_options
from fencepost.cli.runs.saved_runs import SavedRuns, log_folder
from fencepost.cli.runs.single_run import Finished, run_and_save
from fencepost.scenario import Plan, Run, World
from fencepost.scenario.language.programs.secret_values import saved_override
from fencepost.scenario.run.backends.launch import replay_command
from fencepost.scenario.study.combinations import Combination
from fencepost.scenario.study.running import Job
from fencepost.scenario.study.study import Study, StudyRequest


@dataclass(frozen=True, kw_only=True)
class Place:
    """The scenario's file, and the options that choose a real cluster. `cluster` names an attached one."""

    file: Path
    image: str
    kafka: Path | None = None
    bootstrap: str = ""
    command_config: Path | None = None
    cluster: str = ""

    def replay(self, plans: Sequence[Plan], combination: Combination, seed: int) -> str:
        """Return the command that repeats a run of one of some plans."""
        plan = next(plan for plan in plans if plan.variant == combination.variant)
        command = replay_command(self.file, combination.backend, seed, combination.variant, combination.overrides)
        return f"{command} {shlex.join(self._options([combination.backend], plan))}".rstrip()

    def command(self, request: StudyRequest, study: Study, base: Path | None = None) -> str:
        """Return the command that repeats a whole study."""
        words = ["fencepost", "run", str(self.file), "--on", ",".join(study.backends)]
        if not any(combination.seed_offset for combination in study.combinations):
            words += ["--seed", str(study.seeds.start)]
        if request.has_all_variants:
            words.append("--all-variants")
        elif request.variant is not None:
            words += ["--variant", request.variant]
        words += (word for override in request.overrides for word in ("--set", saved_override(override)))
        words += self._options(study.backends, study.plans[0])
        words += [] if base is None else ["--against", str(base)]
        words += ["--sweep"] if request.has_stated_sweep else []
        for variation in study.variations[len(study.variations) - len(request.variations) :]:  # these have no secrets
            words += ["--vary", f"{variation.name}={','.join(variation.values)}"]
        has_seeds = request.seeds is not None or (study.has_failures and study.span is None)
        return shlex.join([*words, *(["--seeds", str(request.seeds or len(study.seeds))] if has_seeds else [])])

    def tune_command(self, request: StudyRequest) -> str:
        """Return the command that looks for settings with which a study passes."""
        options = (word for override in request.overrides for word in ("--set", saved_override(override)))
        return shlex.join(["fencepost", "tune", str(self.file), *options])

    def _options(self, backends: Sequence[World], plan: Plan) -> list[str]:
        options = consent_options(plan) + (["--bootstrap-server", self.bootstrap] if self.bootstrap else [])
        if self.cluster:
            options += ["--name", self.cluster]
        if self.command_config is not None:
            options += ["--command-config", str(self.command_config)]
        if "kafka" in backends and self.kafka is not None:
            options += ["--kafka", str(self.kafka)]
        return options


@dataclass(frozen=True)
class Launched:
    """What a command keeps of a run. It has the whole `run` only if that was not on a worker."""

    finished: Finished
    saved: SavedRuns | None = None
    run: Run | None = None


@dataclass(frozen=True)
class Launcher:
    """Runs a plan for its whole result, and saves it through a part of `saved`. `show` gets the result before that."""

    place: Place
    saved: SavedRuns | None = None
    records_file: Path | None = None
    narrates: bool = False
    show: Callable[[Finished], None] | None = None

    def __call__(self, plan: Plan, job: Job) -> tuple[Run, Launched]:
        place, backend, properties = self.place, job.combination.backend, None
        if place.command_config is not None:
            from fencepost.cli.tools.kafka_options import admin_properties

            properties = admin_properties(place.command_config)
        saved = self.saved and self.saved.part()
        if plan.execution is not None and saved is not None:
            logs = saved.place / log_folder(plan, backend)
            plan = replace(plan, execution=replace(plan.execution, directory=logs))
        run = run_and_save(
            backend,
            plan,
            job.seed,
            job.replay,
            saved,
            show=self.show or (lambda _: None),
            shows_progress=not job.is_in_worker,
            narrates=self.narrates and backend != "sim" and not place.bootstrap,
            records_file=self.records_file,
            image=place.image,
            kafka=place.kafka,
            cluster=place.cluster,
            bootstrap=place.bootstrap,
            properties=properties,
        )
        return run, Launched(Finished(run.result, run.observation), saved, None if job.is_in_worker else run)
