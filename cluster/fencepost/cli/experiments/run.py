"""`fencepost run`: one scenario to its verdict, with its variants, on a simulated or a real cluster.

Exit codes: 0 every verdict as expected, 1 one differs, 2 a bad scenario, 3 inconclusive, 4 could not start.
"""

from __future__ import annotations

import shlex
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, cast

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
from fencepost.cli.runs.scenario_files import SetOption, exit_with_problems, load
from fencepost.cli.summary_file import SummaryCommand, SummaryOption
from fencepost.lab.quantities import SEEDS_MAX
from fencepost.lab.targets.docker.engine import IMAGE
from fencepost.runtime.collector import keep_existing_objects

if TYPE_CHECKING:
    from fencepost.scenario import Document, World
    from fencepost.scenario.study.failure_cases import ChosenFailures

_EXAMPLE = "fencepost run demo --variant acks-1 --why"
_EPILOG = f"{WHICH_COMMAND}\n\nExit codes: 0 as expected, 1 failed, 2 usage, 3 inconclusive, 4 could not start."
_SECTIONS = {
    "Arguments": ("file",),
    "Options": ("why", "override", "vary", "seed", "seeds", "variant", "all_variants", "on", "verbose", "ui"),
    "Output": ("as_json", "summary", "records", "report", "no_report"),
    "Many runs": ("sweep", "as_csv", "jobs", "scheduler"),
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
    as_csv: Annotated[bool, typer.Option("--csv", help="With --seeds or a sweep: one CSV row per run.")] = False,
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
        str, typer.Option(metavar="ADDRESS", help="Run seeds, a sweep or --why on the workers of this Dask scheduler.")
    ] = "",
    override: SetOption = None,
    verbose: Annotated[bool, typer.Option("--verbose", "-v", help="Print every check, variant and figure.")] = False,
    as_json: Annotated[bool, typer.Option("--json", help="Print one JSON object per run.")] = False,
    summary: SummaryOption = None,
    report: Annotated[
        Path | None, typer.Option(metavar="DIR", file_okay=False, help="Save the run here, not in runs/NAME/TIME-SEED.")
    ] = None,
    no_report: Annotated[bool, typer.Option("--no-report", help="Do not save the run.")] = False,
    ui: Annotated[bool, typer.Option("--ui", help="Open the run in the web UI afterwards.")] = False,
) -> None:
    """Run a scenario, undo its faults, and look for lost records."""
    from fencepost.cli.runs.run_request import RunRequest
    from fencepost.scenario import ScenarioError, make_all_plans, make_plan
    from fencepost.scenario.language.planning.standard_failures import SEEDS as FAILURE_SEEDS

    if (folder := saved_run_folder(file)) is not None:
        file = folder / "scenario.yaml"
    default_backend = "local" if name else "sim"
    backends = _backends(default_backend if on is None else on)
    is_sweep, has_backends = bool(vary) or sweep, len(backends) > 1
    overrides = tuple(override or ())
    try:
        document = load(file)
        failures = _chosen_failures(document, variant, overrides, backends, vary or (), is_stated_sweep=sweep)
    except ScenarioError as error:
        exit_with_problems(file, error.problems, (*overrides, *(vary or ())))
    has_one_answer = failures is not None and not (is_sweep or as_csv or has_backends)
    has_seeds = seeds is not None and not (why or is_sweep or has_one_answer)
    is_batch = has_seeds or is_sweep or (failures is not None and as_csv)
    is_real = backends != ("sim",)
    for is_misused, message in (
        (no_report and report is not None, "--report and --no-report are mutually exclusive."),
        (ui and (no_report or has_seeds), "--ui needs a saved run: omit --no-report and --seeds."),
        (has_seeds and (report is not None or has_backends), "--seeds runs on one backend and saves no report."),
        (why and (all_variants or as_csv), "--why explains one run: omit --all-variants and --csv."),
        (why and seeds is not None and seeds < 3, "--why needs at least 3 seeds to tell an effect from chance."),
        (not why and (budget or save_variants), "--budget and --save-variants require --why."),
        (as_csv and not is_batch, "--csv requires --seeds or a sweep. For one run's records, use --records FILE."),
        (is_sweep and (why or ui), "--why and --ui are for one run: choose its values with --set."),
        (is_sweep and has_backends, "A sweep runs on one backend: choose it with --on."),
        (records and (is_batch or all_variants or has_backends), "--records is for one run: replay the one you want."),
        (records and failures, "--records is for one run: choose a case with --variant."),
        (has_one_answer and is_real and seeds and (report or ui), "--seeds on a real cluster saves no report."),
        (scheduler and not (is_batch or why or has_one_answer), "--scheduler requires --seeds, a sweep or --why."),
        (scheduler and backends != ("sim",), "--scheduler runs simulations: leave out --on."),
        (scheduler and jobs, "--jobs cannot be combined with --scheduler: Dask workers set their own concurrency."),
        (all_variants and variant is not None, "--variant and --all-variants are mutually exclusive."),
        (command_config is not None and not bootstrap, "--command-config requires --bootstrap-server."),
        (bootstrap and "kafka" not in backends, "--bootstrap-server requires --on kafka."),
        (name and backends not in (("local",), ("docker",)), "--name chooses the cluster: omit --on."),
        (ui and has_backends, "--ui shows one run: choose one backend with --on."),
    ):
        if is_misused:
            raise typer.BadParameter(message)
    prepare()
    _warn_of_repeats(overrides)
    try:
        if failures is not None:
            plans = failures.plans
        else:
            plans = make_all_plans(document, overrides) if all_variants else [make_plan(document, variant, overrides)]
        stated = plans[0].scenario.sweep
        if sweep and stated and stated.variants and variant is None and not all_variants:
            plans = [make_plan(document, variant, overrides) for variant in dict.fromkeys(stated.variants)]
        if (records or scheduler) and any(plan.programs for plan in plans):
            raise typer.BadParameter("--records and --scheduler need built-in clients, but the scenario runs programs.")
        if records or report or summary:
            note_inputs(plans, command_config)
        if stated and not (is_sweep or overrides):
            typer.echo("The scenario states a sweep, which --sweep runs.", err=True)
        explain = None
        if why:
            from fencepost.cli.runs.why_output import WhyRequest
            from fencepost.scenario.why.experiment import require_simulation

            require_simulation(plans[0], backends)
            explain = WhyRequest(
                seeds, budget, jobs, scheduler, save_variants, as_json=as_json, verbose=verbose
            ).explain
        if on is None and any(plan.programs for plan in plans):
            backends = ("local",)
        plans = [with_consent(plan, backends, allow_exec=allow_exec, port=port) for plan in plans]
        starts_kafka = "kafka" in backends and not bootstrap
        kafka = kafka_directory(kafka, fetch_kafka, starts_kafka=starts_kafka)
        needs_version = has_backends or any(plan.scenario.cluster.version for plan in plans)
        if starts_kafka and needs_version and (as_kafka := version_overrides(kafka, plans)):
            overrides += as_kafka
            plans = [in_place_of(plan, make_plan(document, plan.variant, overrides)) for plan in plans]
        request = RunRequest(
            file,
            document,
            overrides,
            plans,
            backends,
            seed,
            image,
            kafka,
            bootstrap,
            command_config,
            jobs,
            records,
            name,
            summary,
            all_variants,
            save_variants,
            None if failures is None else ["--variant", variant] if variant else [],
        )
        failure_seeds = None if failures is None else 1 if is_real else FAILURE_SEEDS
        if is_batch:
            from fencepost.cli.runs.sweep_output import SweepRequest

            batch = SweepRequest(
                request=request,
                vary=vary or (),
                is_stated=sweep,
                seeds=seeds or (None if sweep else failure_seeds),
                scheduler=scheduler,
                as_json=as_json,
                as_csv=as_csv,
                verbose=verbose,
                is_saved=is_sweep and not no_report,
                folder=report,
            )
            raise typer.Exit(batch.run())
        keep_existing_objects()
        request.require_backends()
        saved = request.prepare_outputs(report, is_saved=not (no_report or (has_one_answer and is_real and seeds)))
        if failures is not None and has_one_answer:
            from fencepost.cli.runs.failures_output import FailuresRequest

            code = FailuresRequest(
                request=request,
                chosen=failures,
                seeds=(None if why else seeds) or failure_seeds or 1,
                scheduler=scheduler,
                as_json=as_json,
                verbose=verbose,
                saves_every_row=ui or report is not None,
                explain=explain,
            ).run(saved)
        else:
            code = request.run(saved, as_json=as_json, verbose=verbose, compares_variants=all_variants, explain=explain)
    except ScenarioError as error:
        exit_with_problems(file, error.problems, (*overrides, *(vary or ())))
    if ui and saved is not None and saved.newest is not None:
        from fencepost.cli.clusters.ui import serve_page

        serve_page({"run": str(saved.place if len(plans) > 1 else saved.newest)})
    raise typer.Exit(code)


def _chosen_failures(
    document: Document,
    variant: str | None,
    overrides: tuple[str, ...],
    backends: Sequence[World],
    vary: Sequence[str],
    *,
    is_stated_sweep: bool,
) -> ChosenFailures | None:
    """Return the standard failures to run, if the command is about all of them or about one kind."""
    from fencepost.scenario import make_plan
    from fencepost.scenario.language.planning.planner import has_failures

    if not has_failures(document, overrides):
        return None
    from fencepost.scenario.study.combinations import stated_sweep
    from fencepost.scenario.study.failure_cases import choose_failures
    from fencepost.scenario.study.variations import parse_variation

    stated = stated_sweep(make_plan(document, None, overrides)).variations if is_stated_sweep else ()
    return choose_failures(document, variant, overrides, backends, [*stated, *map(parse_variation, vary)])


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
