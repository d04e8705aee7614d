"""`fencepost run`: one scenario to its verdict, with its variants, on a simulated or a real cluster.

Exit codes: 0 every verdict as expected, 1 one differs, 2 a bad scenario, 3 inconclusive, 4 could not start.
"""

from __future__ import annotations

import json
import os
import shlex
import sys
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, cast

import typer

from fencepost.base.fault_catalogue import TARGETS
from fencepost.cli.scenarios.saved_runs import SavedRuns
from fencepost.cli.show import say_wrong
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.targets.docker.engine import IMAGE
from fencepost.lab.text_files import read_text

if TYPE_CHECKING:
    from fencepost.analysis.report import RunResult
    from fencepost.scenario import Plan, Run, World
    from fencepost.scenario.explore.seed_statistics import SeedFigures

AllowExec = Annotated[bool, typer.Option("--allow-exec", help="Allow the scenario to execute its `run` commands.")]
Port = Annotated[int, typer.Option(min=0, max=65535, help="With --allow-exec: the first broker's port; 0 picks any.")]


def register(app: typer.Typer) -> None:
    """Add the command."""
    app.command("run")(run)


def run(
    file: Annotated[Path, typer.Argument(metavar="FILE|NAME", help="A scenario: `fencepost scenarios` lists names.")],
    *,
    on: Annotated[
        str | None,
        typer.Option(
            metavar="sim|local|docker|kafka",
            help="The backend, or several with commas to compare them. Default: sim, or local for programs.",
        ),
    ] = None,
    image: Annotated[str, typer.Option(help="With --on docker: the image of every node.")] = IMAGE,
    kafka: Annotated[
        Path | None, typer.Option(metavar="DIR", help="The Apache Kafka directory. Default: KAFKA_HOME.")
    ] = None,
    bootstrap: Annotated[
        str, typer.Option("--bootstrap-server", metavar="HOST:PORT,...", help="With --on kafka: a running cluster.")
    ] = "",
    command_config: Annotated[
        Path | None, typer.Option(metavar="FILE", help="With --bootstrap-server: client properties for TLS and SASL.")
    ] = None,
    allow_exec: AllowExec = False,
    port: Port = 0,
    seed: Annotated[int | None, typer.Option(help="The random seed. Default: the scenario's.")] = None,
    seeds: Annotated[int | None, typer.Option(help="Run this many seeds on all cores, and summarize.", min=1)] = None,
    as_csv: Annotated[bool, typer.Option("--csv", help="With --seeds: one CSV row per run.")] = False,
    variant: Annotated[str | None, typer.Option(help="Run one variant.")] = None,
    all_variants: Annotated[bool, typer.Option("--all-variants", help="Run and compare all variants.")] = False,
    override: Annotated[
        list[str] | None, typer.Option("--set", metavar="PATH=VALUE", help="Override a value: clients/p1/acks=1.")
    ] = None,
    verbose: Annotated[
        bool, typer.Option("--verbose", "-v", help="List every check, including those that hold.")
    ] = False,
    as_json: Annotated[bool, typer.Option("--json", help="Print one JSON object per run.")] = False,
    report: Annotated[
        Path | None, typer.Option(metavar="DIR", file_okay=False, help="Save the run here, not in runs/NAME/TIME-SEED.")
    ] = None,
    no_report: Annotated[bool, typer.Option("--no-report", help="Do not save the run.")] = False,
    ui: Annotated[bool, typer.Option("--ui", help="Open the run in the web UI afterwards.")] = False,
) -> None:
    """Run a scenario: inject faults, heal, read everything back, and exit 0 if every check is as expected."""
    from fencepost.analysis.report import EXIT_CODES, comparison_text, differences, terminal_text, variants_text
    from fencepost.cli.scenarios.screen import shown
    from fencepost.scenario import ScenarioError, make_all_plans, make_plan
    from fencepost.scenario.explore.seed_statistics import figures_of_run, run_seeds

    if no_report and report is not None:
        raise typer.BadParameter("--report and --no-report are mutually exclusive.")
    if ui and (no_report or seeds is not None):
        raise typer.BadParameter("--ui needs a saved run: omit --no-report and --seeds.")
    if seeds is not None and (report is not None or "," in (on or "")):
        raise typer.BadParameter("--seeds runs on one backend and saves no report.")
    if as_csv and seeds is None:
        raise typer.BadParameter("--csv requires --seeds.")
    if all_variants and variant is not None:
        raise typer.BadParameter("--variant and --all-variants are mutually exclusive.")
    targets = _targets("sim" if on is None else on)
    if command_config is not None and not bootstrap:
        raise typer.BadParameter("--command-config requires --bootstrap-server.")
    if bootstrap and "kafka" not in targets:
        raise typer.BadParameter("--bootstrap-server requires --on kafka.")
    if ui and len(targets) > 1:
        raise typer.BadParameter("--ui shows one run: choose one backend with --on.")
    where = {"kafka": kafka, "bootstrap": bootstrap, "image": image, "command_config": command_config}
    prepare()
    overrides = tuple(override or ())
    try:
        document = load(file)
        if all_variants:
            plans: Sequence[Plan] = make_all_plans(document, overrides)
        else:
            plans = (make_plan(document, variant, overrides),)
        if on is None and any(plan.programs for plan in plans):
            targets = ("local",)
        plans = [with_consent(plan, targets, allow_exec=allow_exec, port=port) for plan in plans]
        if seeds is not None:
            first = plans[0].scenario.seed if seed is None else seed
            wanted = range(first, first + seeds)
            if targets == ("sim",):
                runs = run_seeds(document, [plan.variant for plan in plans], overrides, wanted, os.cpu_count() or 1)
            else:  # one after the other: each has this machine to itself
                runs = (
                    figures_of_run(_run_one(file, targets[0], plan, each, overrides, kept=None, where=where))
                    for plan in plans
                    for each in wanted
                )
            code = _count_seeds(runs, plans, len(wanted), as_json=as_json, as_csv=as_csv)
            raise typer.Exit(code)
        chosen = plans[0].scenario.seed if seed is None else seed
        kept = (
            None
            if no_report
            else SavedRuns.of(report, plans[0], chosen, has_variants=len(plans) > 1, has_targets=len(targets) > 1)
        )
        code = 0
        by_variant = []

        def show(result: RunResult) -> None:
            if as_json:
                print(json.dumps(result.to_json()), flush=True)
            elif len(targets) == 1:
                print(shown(terminal_text(result, verbose=verbose)), end="\n\n" if len(plans) > 1 else "\n", flush=True)

        try:
            for plan in plans:
                results = []
                for target in targets:
                    results.append(
                        _run_one(file, target, plan, seed, overrides, kept=kept, where=where, show=show).result
                    )
                    code = worse(code, EXIT_CODES[results[-1].verdict])
                by_variant.append(results[0])
                if len(targets) > 1:
                    told = differences(results)
                    code = worse(code, EXIT_CODES["different"] if any(not one.reason for one in told) else 0)
                    if not as_json:
                        print(comparison_text(results), flush=True)
            if all_variants and len(targets) == 1 and not as_json:
                print(variants_text(by_variant), flush=True)
        finally:
            if kept is not None:
                kept.finish()  # of what has run, though a later variant was interrupted or crashed
    except ScenarioError as error:
        complain(file, error.problems, overrides)
    if ui and kept is not None and kept.newest is not None:
        from fencepost.cli.services.ui import serve_page

        serve_page({"run": str(kept.newest)})
    raise typer.Exit(code)


def with_consent(plan: Plan, backends: Sequence[str], *, allow_exec: bool, port: int) -> Plan:
    """Return the plan with the user's consent to run its programs. Raises ScenarioError if that is missing."""
    from fencepost.scenario.language.program import Execution
    from fencepost.scenario.service.programs import check_allowed

    if port and not (plan.programs and tuple(backends) == ("local",)):
        raise typer.BadParameter("--port applies to a scenario with programs, on the local backend.")
    if allow_exec and plan.programs:
        plan = replace(plan, execution=Execution(port))
    for backend in backends:
        check_allowed(plan, backend)
    return plan


def consent_options(plan: Plan) -> list[str]:
    """Return the options that repeat a plan's consent in a replay command."""
    if plan.execution is None:
        return []
    return ["--allow-exec", *(["--port", str(plan.execution.port)] if plan.execution.port else [])]


def _targets(on: str) -> tuple[World, ...]:
    """Read `--on`: one kind of cluster, or several with commas."""
    wanted = [word.strip() for word in on.split(",")]
    for word in wanted:
        if word not in TARGETS:
            raise typer.BadParameter(f"{word!r} is not one of {', '.join(TARGETS)}.", param_hint="--on")
    return cast("tuple[World, ...]", tuple(dict.fromkeys(wanted)))


def _run_one(
    file: Path,
    target: World,
    plan: Plan,
    seed: int | None,
    overrides: Sequence[str],
    *,
    kept: SavedRuns | None,
    where: Mapping[str, Any],
    show: Callable[[RunResult], None] = lambda _: None,
) -> Run:
    """Run one plan, show its result, and then save it. `where` has the backend's options for `run_in`."""
    from fencepost.cli.scenarios.single_run import run_and_save
    from fencepost.runtime.sim import SimulationError

    chosen = plan.scenario.seed if seed is None else seed
    replay = replay_command(file, target, chosen, plan.variant, overrides)
    options = consent_options(plan) + (["--bootstrap-server", where["bootstrap"]] if where["bootstrap"] else [])
    where = dict(where)
    if (command_config := where.pop("command_config")) is not None:
        from fencepost.cli.tools.kafka_options import admin_properties

        where["properties"] = admin_properties(command_config)
        options += ["--command-config", str(command_config)]
    replay = f"{replay} {shlex.join(options)}".rstrip()
    if plan.execution is not None and kept is not None:
        logs = kept.place / "logs" / (plan.variant or "") / target
        plan = replace(plan, execution=replace(plan.execution, directory=logs))
    try:
        return run_and_save(target, plan, chosen, replay, kept, show=show, **where)
    except SimulationError:
        typer.echo(f"CRASHED  {plan.scenario.name}  seed {chosen}\n  replay: {replay}", err=True)
        raise


def _count_seeds(
    runs: Iterable[SeedFigures], plans: Sequence[Plan], seed_count: int, *, as_json: bool, as_csv: bool
) -> int:
    """Take the figures of runs as they come, and print what they add up to; return the worst exit code."""
    from fencepost.analysis.report import EXIT_CODES
    from fencepost.cli.scenarios import seed_table

    variants = [plan.variant for plan in plans]
    figures = []
    for one in runs:
        figures.append(one)
        if sys.stderr.isatty():
            sys.stderr.write(f"\r{len(figures)} of {len(variants) * seed_count} runs")
    if sys.stderr.isatty():
        sys.stderr.write("\r\033[K")
    names = [variant or "" for variant in variants]
    figures.sort(key=lambda one: (names.index(one.variant), one.seed))
    if as_csv or as_json:
        sys.stdout.write(seed_table.as_csv(figures) if as_csv else seed_table.as_json(figures))
    else:
        print("\n".join(seed_table.table(figures, names)))
    code = 0
    for one in figures:
        code = worse(code, EXIT_CODES[one.verdict])
    return code


def load(file: Path) -> dict[str, object]:
    """Read the document of a file, or of a scenario that is known by name. Raises ScenarioError when there is none."""
    from fencepost.scenario import ScenarioError, read_document
    from fencepost.scenario.library import scenario_file

    path = scenario_file(file)
    try:
        text = read_text(path)
    except LabError as error:  # told behind the file's name, as all that is wrong with a scenario
        cause = error.cause.removeprefix(str(path)).lstrip(", ")
        is_there = path.exists()
        raise ScenarioError([f"{cause} {error.remedy}" if is_there else cause.removesuffix(".")]) from None
    return read_document(text)


def complain(file: Path, problems: Sequence[str], overrides: Sequence[str] = ()) -> None:
    """Say what is wrong with a scenario and exit with the usage code."""
    tell(file, problems, overrides)
    raise typer.Exit(USAGE)


def tell(file: Path, problems: Sequence[str], overrides: Sequence[str] = ()) -> None:
    """Say what is wrong with a scenario, and on which line, unless something was overridden: it may be wrong there."""
    from fencepost.scenario import line_of

    try:
        text = "" if overrides else read_text(file)
    except LabError:
        text = ""
    for problem in problems:
        line = line_of(text, problem)
        say_wrong(f"{file}: {problem}" if line is None else f"{file}:{line}: {problem}")


def quiet_clients() -> None:
    """Silence the logs of clients, and of nodes inside a simulation: lost connections are the point of the exercise."""
    import logging

    for name in ("aiokafka", "asyncio", "fencepost"):
        logging.getLogger(name).setLevel(logging.CRITICAL + 1)
    sys.unraisablehook = _tell_unless_interrupted


def _tell_unless_interrupted(unraisable: Any) -> None:
    """Say nothing of coroutines that Ctrl-C broke off in the middle of a simulation: they cannot end in order."""
    if str(unraisable.exc_value) != "coroutine ignored GeneratorExit":
        sys.__unraisablehook__(unraisable)


def prepare(on: str = "") -> None:
    """Silence client logs and make SIGTERM clean up."""
    from fencepost.scenario.explore.process_pool import end_in_order_on_sigterm

    quiet_clients()
    end_in_order_on_sigterm()


def replay_command(file: Path, on: str, seed: int, variant: str | None, overrides: Sequence[str]) -> str:
    """Return what to type for the same run again."""
    words = ["fencepost", "run", str(file), "--on", on, "--seed", str(seed)]
    words += [] if variant is None else ["--variant", variant]
    for override in overrides:
        words += ["--set", override]
    return shlex.join(words)


def worse(one: int, other: int) -> int:
    """A verdict that differs outweighs an inconclusive one, which outweighs none."""
    return max(one, other, key=lambda code: {0: 0, 3: 1, 1: 2}[code])
