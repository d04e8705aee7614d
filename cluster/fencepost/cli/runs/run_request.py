"""Runs the variants and backends of one `fencepost run`, and prints their results."""

from __future__ import annotations

import json
import shlex
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager, nullcontext
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import typer

from fencepost.analysis.report import EXIT_CODES, RunResult, comparison_text, differences
from fencepost.analysis.report.markdown import MarkdownSummary
from fencepost.analysis.report.terminal import closing_line
from fencepost.analysis.verdicts import FAIL
from fencepost.cli.runs.consent import consent_options
from fencepost.cli.runs.result_output import ResultOutput
from fencepost.cli.runs.saved_runs import SavedRuns, is_rejection, log_folder
from fencepost.cli.runs.screen import shown
from fencepost.cli.runs.single_run import Finished, run_and_save, worst_exit_code
from fencepost.cli.runs.variant_pool import VariantJob, run_on_pool
from fencepost.cli.summary_file import prepare_summary, write_summary
from fencepost.lab.output_files import replacing_named, require_new, require_places, require_replaceable
from fencepost.runtime.sim import SimulationError
from fencepost.scenario import Document, Plan, Run, World
from fencepost.scenario.language.programs.secret_values import saved_override
from fencepost.scenario.run.backends.launch import replay_command, require_backend
from fencepost.scenario.study.pools.process_pool import worker_count


@dataclass(frozen=True)
class RunRequest:
    """What to run, and where. `run` returns the exit code, and raises ScenarioError or LabError."""

    file: Path
    document: Document
    overrides: tuple[str, ...]
    plans: Sequence[Plan]
    backends: Sequence[World]
    seed: int | None
    image: str
    kafka: Path | None
    bootstrap: str
    command_config: Path | None
    jobs: int | None
    records_file: Path | None = None
    cluster: str = ""
    """The name of the attached cluster to run on, if any."""
    summary_file: Path | None = None
    runs_all_variants: bool = False
    variants_file: Path | None = None
    """The file of `--save-variants`."""
    failure_options: Sequence[str] | None = None
    """If the plans are the standard failures, the options that chose them."""

    def require_backends(self) -> None:
        """Raise ScenarioError before the first run if a later one needs what its backend lacks."""
        if self.cluster:  # an attached cluster has rules of its own
            return
        for plan in self.plans:
            for backend in self.backends:
                require_backend(plan, backend, is_attached=bool(self.bootstrap))

    def require_files(self, folder: Path | None = None, patterns: Collection[str] = ()) -> None:
        """Check the files that the options name, given the command's output in a folder. Raises LabError (usage)."""
        require_places([self.records_file, self.variants_file, self.summary_file], folder, patterns)
        if self.records_file is not None:
            require_replaceable(self.records_file)
        if self.variants_file is not None:
            require_new(self.variants_file)
        prepare_summary(self.summary_file, folder)

    def prepare_outputs(self, directory: Path | None, *, is_saved: bool) -> SavedRuns | None:
        """Check every output, and return where the runs are saved. Raises LabError or OSError."""
        first, *others = self.plans
        seed, has_variants = self.seed_of(first), bool(others)
        if directory is None:
            self.require_files()  # first, because choosing the default folder creates it
        if not is_saved:
            return None
        saved = SavedRuns.of(directory, first, seed, has_variants=has_variants, targets=self.backends, others=others)
        if directory is not None:
            self.require_files(directory, saved.patterns)
        return saved

    @contextmanager
    def writing_outputs(self, saved: SavedRuns | None) -> Iterator[None]:
        """Remove the results of an earlier command before a block's runs, and write the report after them."""
        try:
            with (
                replacing_named(self.records_file, is_rejection),
                nullcontext() if saved is None else saved.replacing_earlier(),
            ):
                yield
        finally:
            if saved is not None:
                saved.finish()  # the finished variants get their report even if another is interrupted

    def run(
        self,
        saved: SavedRuns | None,
        *,
        as_json: bool,
        verbose: bool,
        compares_variants: bool,
        explain: Callable[[Plan, RunResult, SavedRuns | None], None] | None = None,
    ) -> int:
        """Run each plan on each backend. `explain` is called with the result of a single run."""
        output = self._output(as_json=as_json, verbose=verbose, compares_variants=compares_variants)
        with self.writing_outputs(saved):
            if len(self.backends) > 1:
                code, last_line = self._compare_backends(saved, output.results, as_json=as_json)
            else:
                code, last_line = self._run_variants(saved, output)
                if explain is not None:
                    explain(self.plans[0], output.results[0], saved)
        if not as_json:
            print(shown(last_line), flush=True)
        if self.summary_file is not None:
            from fencepost.cli.runs.run_summary import summary_of_runs

            self.write_summary(output.amended(summary_of_runs(output.results, code, last_line, self.command())))
        return code

    def write_summary(self, summary: MarkdownSummary) -> None:
        """Write the file of `--summary`, with the assumptions of an import."""
        assert self.summary_file is not None
        if imported := self.plans[0].scenario.imported:
            caveats = " ".join(
                f"{text.removesuffix('.')}." for text in (*imported.not_understood, *imported.assumptions)
            )
            summary = replace(summary, notes=[*summary.notes, caveats and f"The cluster was imported. {caveats}"])
        programs = [plan.document["clients"][name] for plan in self.plans for name in plan.programs]
        write_summary(self.summary_file, summary, programs)

    def command(self) -> str:
        """Return the command that repeats all runs, apart from the options of a sweep."""
        first = self.plans[0]
        has_one_seed = len({self.seed_of(plan) for plan in self.plans}) == 1
        words = ["fencepost", "run", str(self.file), "--on", ",".join(self.backends)]
        words += ["--seed", str(self.seed_of(first))] if has_one_seed else []
        if self.runs_all_variants:
            words.append("--all-variants")
        elif self.failure_options is not None:
            words += self.failure_options
        elif len(self.plans) == 1 and first.variant is not None:
            words += ["--variant", first.variant]
        words += (word for override in self.overrides for word in ("--set", saved_override(override)))
        return shlex.join([*words, *self._options(self.backends, first)])

    def _output(self, **options: Any) -> ResultOutput:
        if len(self.backends) > 1 or any(plan.scenario.imported is None for plan in self.plans):
            return ResultOutput(runs=len(self.plans), **options)
        from fencepost.cli.runs.findings_output import FindingsOutput
        from fencepost.scenario.run.survival.findings import SurvivalResults

        first = self.plans[0]
        return FindingsOutput(runs=len(self.plans), plan=first, survival=SurvivalResults(first), **options)

    def _run_variants(self, saved: SavedRuns | None, output: ResultOutput) -> tuple[int, str]:
        try:
            runs = [(plan, self.seed_of(plan)) for plan in self.plans]
            self.run_each(runs, saved, output.add, narrates=not output.as_json)
        finally:
            output.finish(saved)
        return output.exit_code(), output.closing_line()

    def run_each(
        self,
        runs: Sequence[tuple[Plan, int]],
        saved: SavedRuns | None,
        show: Callable[[Finished], None],
        scheduler: str = "",
        *,
        narrates: bool = False,
    ) -> None:
        """Run each plan with its seed, and show the runs in that order. Simulations use all cores, or a scheduler."""
        (backend,) = self.backends

        def run_here(index: int) -> None:
            is_narrated = narrates and backend != "sim" and not self.bootstrap
            self.run_one(backend, *runs[index], saved, show, narrates=is_narrated)

        workers = worker_count(len(runs), self.jobs)
        if backend == "sim" and (workers > 1 or scheduler):
            run_on_pool([self._job(*run) for run in runs], workers, saved, show, run_here, scheduler=scheduler)
        else:
            for index in range(len(runs)):
                run_here(index)

    def _job(self, plan: Plan, seed: int) -> VariantJob:
        return VariantJob(
            self.document, plan.variant, self.overrides, seed, self.replay("sim", plan, seed), plan.scenario.duration
        )

    def _compare_backends(
        self, saved: SavedRuns | None, all_results: list[RunResult], *, as_json: bool
    ) -> tuple[int, str]:
        """Add the result of each plan on each backend to `all_results`."""

        def show(finished: Finished) -> None:
            if as_json:
                print(json.dumps(finished.result.to_json()), flush=True)

        has_difference, is_reproduced = False, not as_json
        for plan in self.plans:
            runs = {on: self.run_one(on, plan, self.seed_of(plan), saved, show) for on in self.backends}
            results = [run.result for run in runs.values()]
            all_results += results
            has_difference |= any(not difference.reason for difference in differences(results))
            if not as_json:
                text, agrees = self._comparison(plan, runs)
                is_reproduced &= agrees
                print(text, flush=True)
        if has_difference:
            reason = "the outcome depends on timing or placement." if is_reproduced else "the backends differ."
            return FAIL.exit_code, FAIL.closing_line(reason)
        return worst_exit_code(EXIT_CODES[result.verdict] for result in all_results), closing_line(all_results)

    def _comparison(self, plan: Plan, runs: Mapping[World, Run]) -> tuple[str, bool]:
        """Return the comparison, and whether another simulated run has reproduced Kafka's.

        A user's own cluster has other brokers than the simulated one, so only the table compares those.
        """
        results: dict[str, RunResult] = {on: run.result for on, run in runs.items()}
        if "sim" not in runs or "kafka" not in runs or self.bootstrap:
            return comparison_text(list(results.values())), False
        from fencepost.parity.second_opinion import opinion_text, reproduce

        opinion = reproduce(plan, runs["kafka"])
        return opinion_text(plan, results, opinion), runs.keys() == {"sim", "kafka"} and not opinion.persistent

    def seed_of(self, plan: Plan) -> int:
        """Return the seed of a plan's run."""
        return plan.scenario.seed if self.seed is None else self.seed

    def replay(self, backend: World, plan: Plan, seed: int) -> str:
        """Return the command that repeats a run."""
        options = shlex.join(self._options([backend], plan))
        return f"{replay_command(self.file, backend, seed, plan.variant, self.overrides)} {options}".rstrip()

    def _options(self, backends: Sequence[World], plan: Plan) -> list[str]:
        options = consent_options(plan) + (["--bootstrap-server", self.bootstrap] if self.bootstrap else [])
        if self.cluster:
            options += ["--name", self.cluster]
        if self.command_config is not None:
            options += ["--command-config", str(self.command_config)]
        if "kafka" in backends and self.kafka is not None:
            options += ["--kafka", str(self.kafka)]
        return options

    def run_one(
        self,
        backend: World,
        plan: Plan,
        seed: int,
        saved: SavedRuns | None = None,
        show: Callable[[Finished], None] = lambda _: None,
        *,
        narrates: bool = False,
    ) -> Run:
        """Run one plan in this process, and save it."""
        properties = None
        if self.command_config is not None:
            from fencepost.cli.tools.kafka_options import admin_properties

            properties = admin_properties(self.command_config)
        replay = self.replay(backend, plan, seed)
        if plan.execution is not None and saved is not None:
            logs = saved.place / log_folder(plan, backend)
            plan = replace(plan, execution=replace(plan.execution, directory=logs))
        where: dict[str, Any] = {
            "image": self.image,
            "kafka": self.kafka,
            "cluster": self.cluster,
            "bootstrap": self.bootstrap,
            "properties": properties,
        }
        try:
            return run_and_save(
                backend,
                plan,
                seed,
                replay,
                saved,
                show=show,
                narrates=narrates,
                records_file=self.records_file,
                **where,
            )
        except SimulationError:
            typer.echo(f"CRASHED  {plan.scenario.name}  seed {seed}\n  replay: {replay}", err=True)
            raise
