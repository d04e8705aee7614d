"""`fencepost run`: one scenario to its verdict, with its variants, on a simulated or a real cluster.

Exit codes: 0 every verdict as expected, 1 one differs, 2 a bad scenario, 3 inconclusive, 4 could not start.
"""

from __future__ import annotations

import shlex
from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from itertools import product
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, cast

import typer

from fencepost.base.fault_catalogue import TARGETS
from fencepost.base.plain_text import shown
from fencepost.cli.command_list import with_option_sections
from fencepost.cli.experiments.kafka_release import (
    FetchKafka,
    KafkaDirectory,
    in_place_of,
    kafka_directory,
    version_overrides,
)
from fencepost.cli.options import WHICH_COMMAND
from fencepost.cli.runs.consent import AllowExec, Port, with_consent
from fencepost.cli.runs.input_files import note_inputs
from fencepost.cli.runs.process_setup import prepare
from fencepost.cli.runs.run_paths import saved_run_folder
from fencepost.cli.runs.saved_runs import preparing_run
from fencepost.cli.runs.scenario_files import SetOption, exit_with_problems, load
from fencepost.cli.summary_file import SummaryCommand, SummaryOption
from fencepost.lab.quantities import SEEDS_MAX
from fencepost.lab.targets.docker.engine import IMAGE
from fencepost.runtime.collector import keep_existing_objects

if TYPE_CHECKING:
    from fencepost.cli.runs.study_output import StudyOutput
    from fencepost.scenario import Plan, World
    from fencepost.scenario.language.planning.broker_targets import BrokerChoice
    from fencepost.scenario.study.study import Study, StudyRequest
    from fencepost.scenario.study.used_brokers import Rehearsals

_EXAMPLE = "fencepost run demo --variant acks-1 --why"
_EPILOG = f"{WHICH_COMMAND}\n\nExit codes: 0 as expected, 1 failed, 2 usage, 3 inconclusive, 4 could not start."
_SECTIONS = {
    "Arguments": ("file",),
    "Options": ("why", "override", "vary", "seed", "seeds", "variant", "all_variants", "on", "verbose", "ui"),
    "Output": ("as_json", "summary", "records", "report", "no_report"),
    "Many runs": ("sweep", "against", "as_csv", "jobs", "scheduler"),
    "Finding a cause": ("budget", "save_variants"),
    "Scenarios that run programs": ("allow_exec", "port"),
    "Containers and attached clusters": ("image", "name"),
    "Apache Kafka": ("kafka", "fetch_kafka", "bootstrap", "command_config"),
}


def register(app: typer.Typer) -> None:
    app.command("run", cls=with_option_sections(_SECTIONS, example=_EXAMPLE, base=SummaryCommand), epilog=_EPILOG)(run)


def run(
    file: Annotated[
        Path, typer.Argument(metavar="FILE|NAME", help="A scenario or a saved run. `fencepost scenarios` lists names.")
    ],
    *,
    on: Annotated[
        str | None,
        typer.Option(
            metavar="sim|local|docker|kafka",
            help="sim (simulator), local (processes), docker, kafka, or several to compare, such as sim,kafka. "
            "Default: sim, or local if the scenario runs programs.",
        ),
    ] = None,
    name: Annotated[str, typer.Option("--name", help="Run on this cluster of `fencepost attach`.")] = "",
    image: Annotated[str, typer.Option(help="With --on docker: the image of every node.")] = IMAGE,
    kafka: KafkaDirectory = None,
    fetch_kafka: FetchKafka = None,
    bootstrap: Annotated[
        str, typer.Option("--bootstrap-server", metavar="HOST:PORT,...", help="With --on kafka: a running cluster.")
    ] = "",
    command_config: Annotated[
        Path | None, typer.Option(metavar="FILE", help="With --bootstrap-server: client properties for TLS and SASL.")
    ] = None,
    allow_exec: AllowExec = False,
    port: Port = 0,
    seed: Annotated[int | None, typer.Option(help="The random seed. Default: the scenario's.")] = None,
    seeds: Annotated[
        int | None,
        typer.Option(
            help="Run this many seeds on all cores, and summarize. With --why: for each change.", min=1, max=SEEDS_MAX
        ),
    ] = None,
    vary: Annotated[
        list[str] | None,
        typer.Option(
            metavar="PATH=A,B,...",
            help="Run and plot every combination of these values, at most 1,000: --vary acks=1,all. "
            "A range finds the value from which the checks hold: --vary crash/for=1s..60s.",
        ),
    ] = None,
    sweep: Annotated[bool, typer.Option("--sweep", help="Run the sweep that the scenario states.")] = False,
    against: Annotated[
        Path | None,
        typer.Option(metavar="BASE", help="Also run this scenario, and show each verdict and limit that differs."),
    ] = None,
    as_csv: Annotated[bool, typer.Option("--csv", help="Print one CSV row for each of several runs.")] = False,
    records: Annotated[
        Path | None,
        typer.Option(metavar="FILE", dir_okay=False, help="Write each record's times and outcome as CSV."),
    ] = None,
    why: Annotated[
        bool, typer.Option("--why", help="Repeat the run with changes, to find why it lost records or stalled.")
    ] = False,
    budget: Annotated[int | None, typer.Option(help="With --why: at most this many runs. Default: 200.", min=1)] = None,
    save_variants: Annotated[
        Path | None,
        typer.Option(metavar="FILE", dir_okay=False, help="With --why: write the changes that helped as a scenario."),
    ] = None,
    variant: Annotated[str | None, typer.Option(help="Run one variant, or one kind of `failures`.")] = None,
    all_variants: Annotated[bool, typer.Option("--all-variants", help="Run and compare all variants.")] = False,
    jobs: Annotated[
        int | None, typer.Option(help="Simulate at most this many runs at once. Default: by core count.", min=1)
    ] = None,
    scheduler: Annotated[
        str, typer.Option(metavar="ADDRESS", help="Simulate on the workers of this Dask scheduler.")
    ] = "",
    override: SetOption = None,
    verbose: Annotated[bool, typer.Option("--verbose", "-v", help="Print every check, variant and figure.")] = False,
    as_json: Annotated[bool, typer.Option("--json", help="Print one JSON object per run.")] = False,
    summary: SummaryOption = None,
    report: Annotated[
        Path | None, typer.Option(metavar="DIR", file_okay=False, help="Save the run here, not in runs/NAME/TIME-SEED.")
    ] = None,
    no_report: Annotated[bool, typer.Option("--no-report", help="Do not save the run.")] = False,
    ui: Annotated[bool, typer.Option("--ui", help="Open the result in the web UI afterwards.")] = False,
) -> None:
    """Run a scenario, undo its faults, and look for lost records."""
    from fencepost.cli.runs.launcher import Place
    from fencepost.cli.runs.study_command import OutputFiles, StudyCommand
    from fencepost.scenario import ScenarioError
    from fencepost.scenario.study.running import Workers
    from fencepost.scenario.study.study import StudyRequest, cases_of, plan_study
    from fencepost.scenario.study.variations import parse_variation, settled_by

    if (folder := saved_run_folder(file)) is not None:
        file = folder / "scenario.yaml"
    backends = _backends(("local" if name else "sim") if on is None else on)
    has_backends, has_values = len(backends) > 1, bool(vary) or sweep
    _reject_first(
        (no_report and report is not None, "--report and --no-report are mutually exclusive."),
        (all_variants and variant is not None, "--variant and --all-variants are mutually exclusive."),
        (ui and no_report, "--ui needs a saved run: omit --no-report."),
        (
            against and (has_values or has_backends),
            "--against compares two scenarios: omit --vary and --sweep, and use one backend.",
        ),
        (
            against and (as_csv or as_json) and not summary,
            "--csv and --json have only the scenario's runs: add --summary for the comparison.",
        ),
        (why and as_csv, "--why prints no rows: omit --csv."),
        (why and seeds is not None and seeds < 3, "--why needs at least 3 seeds to tell an effect from chance."),
        (not why and (budget or save_variants), "--budget and --save-variants require --why."),
        (
            has_backends and (has_values or seeds or as_csv),
            "Backends are compared on single runs: choose one with --on.",
        ),
        (scheduler and backends != ("sim",), "--scheduler runs simulations: leave out --on."),
        (scheduler and jobs, "--jobs cannot be combined with --scheduler: Dask workers set their own concurrency."),
        (command_config is not None and not bootstrap, "--command-config requires --bootstrap-server."),
        (bootstrap and "kafka" not in backends, "--bootstrap-server requires --on kafka."),
        (name and backends not in (("local",), ("docker",)), "--name chooses the cluster: omit --on."),
    )
    overrides = tuple(override or ())
    try:
        document, variations = load(file), list(map(parse_variation, vary or ()))
        request = StudyRequest(
            document=settled_by(variations, document),
            variant=variant,
            has_all_variants=all_variants,
            overrides=overrides,
            variations=variations,
            has_stated_sweep=sweep,
            seed=seed,
            seeds=None if why else seeds,
            backends=backends,
            checks_backends=not (name or bootstrap),
            find_brokers=_rehearse,
        )
        prepare()
        _warn_of_repeats(overrides)
        cases = cases_of(request)
        has_programs = any(plan.programs for plan in cases.plans)
        if (records or scheduler) and has_programs:
            raise typer.BadParameter("--records and --scheduler need built-in clients, but the scenario runs programs.")
        if records or report or summary:
            note_inputs(cases.plans, command_config)
        if cases.plans[0].scenario.sweep and not (has_values or overrides):
            typer.echo("The scenario states a sweep, which --sweep runs.", err=True)
        explain = None
        if why:
            from fencepost.cli.runs.why_output import WhyRequest
            from fencepost.scenario.why.experiment import require_simulation

            require_simulation(cases.plans[0], backends)
            options = WhyRequest(seeds, budget, jobs, scheduler, save_variants, as_json=as_json, verbose=verbose)
            explain = options.explain
        if on is None and has_programs:
            request = replace(request, backends=("local",))
        plans = [with_consent(plan, request.backends, allow_exec=allow_exec, port=port) for plan in cases.plans]
        starts_kafka = "kafka" in backends and not bootstrap
        with preparing_run(report, records):
            kafka = kafka_directory(kafka, fetch_kafka, starts_kafka=starts_kafka)
            if starts_kafka and (has_backends or any(plan.scenario.cluster.version for plan in plans)):
                request, plans = _with_version_of(kafka, request, plans)
        study = plan_study(request, replace(cases, plans=plans))
        _reject_first(
            (records and study.has_failures, "--records is for one run: choose a case with --variant."),
            (records and not study.is_single_run, "--records is for one run: replay the one you want."),
            (
                as_csv and study.is_single_run and not all_variants,
                "--csv requires several runs. For one run's records, use --records FILE.",
            ),
            (scheduler and study.is_single_run and not why, "--scheduler requires several runs, or --why."),
        )
        if bootstrap:
            _require_own_cluster(study)
        place = Place(
            file=file, image=image, kafka=kafka, bootstrap=bootstrap, command_config=command_config, cluster=name
        )
        study = replace(study, replay=partial(place.replay, plans))
        base = None
        if against is not None:
            from fencepost.cli.runs.base_study import BaseStudy

            base = BaseStudy.of(against, place, request, study)
        is_report_wanted = ui or report is not None
        has_report_by_default = has_values or not (study.is_sweep or as_csv)
        keep_existing_objects()
        command = StudyCommand(
            request=request,
            study=study,
            place=place,
            workers=Workers(jobs, scheduler),
            output=_output(request, study, as_json=as_json, as_csv=as_csv, verbose=verbose, has_base=base is not None),
            files=OutputFiles(
                has_report=is_report_wanted or (has_report_by_default and not no_report),
                folder=report,
                saves_every_row=is_report_wanted or not study.has_failures,
                records=records,
                summary=summary,
                variants=save_variants,
            ),
            explain=explain,
            base=base,
        )
        code = command.run()
    except ScenarioError as error:
        exit_with_problems(file, error.problems, (*overrides, *(vary or ())))
    if ui and command.report is not None:
        from fencepost.cli.clusters.ui import serve_page

        serve_page({"run": str(command.report)})
    raise typer.Exit(code)


def _rehearse(rehearsals: Rehearsals) -> BrokerChoice:
    from fencepost.cli.runs.progress_bar import clear_progress, draw_progress
    from fencepost.scenario.study.used_brokers import used_brokers

    try:
        return used_brokers(rehearsals, partial(draw_progress, unit="rehearsals"))
    finally:
        clear_progress()


def _reject_first(*misuses: tuple[object, str]) -> None:
    for is_misused, message in misuses:
        if is_misused:
            raise typer.BadParameter(message)


def _with_version_of(kafka: Path | None, request: StudyRequest, plans: list[Plan]) -> tuple[StudyRequest, list[Plan]]:
    """Give the scenario the version of the installation of Apache Kafka, if it has another."""
    from fencepost.scenario import make_plan

    if not (as_kafka := version_overrides(kafka, plans)):
        return request, plans
    request = replace(request, overrides=request.overrides + as_kafka)
    return request, [in_place_of(plan, make_plan(request.document, plan.variant, request.overrides)) for plan in plans]


def _require_own_cluster(study: Study) -> None:
    """Raise ScenarioError before the first run if a later one needs what a user's own Kafka cluster lacks."""
    from fencepost.scenario.language.planning.target_support import require_backend

    for plan, backend in product(study.plans, study.backends):
        require_backend(plan, backend, is_attached=True)


def _output(
    request: StudyRequest, study: Study, *, as_json: bool, as_csv: bool, verbose: bool, has_base: bool
) -> StudyOutput:
    """`--json` has a row for each run of a sweep, and the whole result of any other run."""
    from fencepost.cli.runs.study_output import FailuresOutput, ResultsOutput, RowsOutput, StudyOutput

    options: dict[str, Any] = {"study": study, "as_json": as_json and not as_csv, "verbose": verbose}
    if as_csv or (as_json and study.is_sweep):
        return RowsOutput(**options)
    if has_base and not as_json:  # its answer begins with the settings that differ
        return StudyOutput(**options)
    if len(study.backends) > 1:
        from fencepost.cli.runs.backends_output import BackendsOutput

        return BackendsOutput(**options, is_own_cluster=not request.checks_backends)
    if study.is_sweep:
        return FailuresOutput(**options) if study.has_rows_by_kind else StudyOutput(**options)
    if any(plan.scenario.imported is None for plan in study.plans):
        return FailuresOutput(**options) if study.has_failures else ResultsOutput(**options)
    from fencepost.cli.runs.findings_output import FindingsOutput, ImportedFailuresOutput
    from fencepost.scenario.run.survival.findings import SurvivalResults

    if study.has_failures:
        return ImportedFailuresOutput(**options, shows_findings=verbose or request.has_all_variants)
    return FindingsOutput(**options, survival=SurvivalResults(study.plans[0]))


def _warn_of_repeats(overrides: Sequence[str]) -> None:
    values_by_path: dict[str, list[str]] = {}
    for override in overrides:
        path, _, value = override.partition("=")
        values_by_path.setdefault(path.strip("/"), []).append(value)
    for path, values in values_by_path.items():
        if len(values) > 1:
            suggestion = shlex.quote(f"{path}={','.join(dict.fromkeys(values))}")
            problem = f"--set {shown(path)} is given {len(values)} times, and a later value overrides an earlier one"
            typer.echo(f"warning: {problem}. To compare them, use --vary {shown(suggestion)}", err=True)


def _backends(on: str) -> tuple[World, ...]:
    """Parse `--on`: one backend, or several with commas."""
    wanted = [word.strip() for word in on.split(",")]
    for word in wanted:
        if word not in TARGETS:
            raise typer.BadParameter(f"{word!r} is not one of {', '.join(TARGETS)}.", param_hint="--on")
    return cast("tuple[World, ...]", tuple(dict.fromkeys(wanted)))
