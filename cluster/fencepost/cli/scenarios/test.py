"""`fencepost test`: run a service under a suite of fault schedules, and check its delivery guarantee."""

from __future__ import annotations

import os
import shlex
import shutil
import signal
import sys
import textwrap
import time
from collections.abc import Sequence
from contextlib import closing
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from fencepost.cli.options import JsonOption, properties
from fencepost.cli.show import fitted, say, show_json, show_lines, show_table
from fencepost.lab.errors import USAGE, LabError

if TYPE_CHECKING:
    from fencepost.scenario.suite.report import Outcome
    from fencepost.scenario.suite.schedules import Schedule, Service

_USAGE = "fencepost test --input orders --output invoices -- python billing.py"
_NOT_REPEATED = ("command", "only", "include", "skip", "report", "as_json")
_COLORS = {"fail": "red", "warn": "yellow", "inconclusive": "yellow", "pass": "green"}
_HEARTBEAT_S = 30.0


def register(app: typer.Typer) -> None:
    """Add the command."""
    app.command("test", context_settings={"allow_interspersed_args": False}, epilog=f"Example: {_USAGE}")(test)


def _option(flag: str, metavar: str | None, text: str, **more: Any) -> Any:
    return typer.Option(flag, metavar=metavar, help=text, show_default=False, **more)


def test(
    context: typer.Context,
    command: Annotated[
        list[str] | None, typer.Argument(metavar="-- COMMAND...", help="The command that starts the service.")
    ] = None,
    *,
    input_: Annotated[list[str] | None, _option("--input", "TOPIC", "The topic that the service reads.")] = None,
    output: Annotated[list[str] | None, _option("--output", "TOPIC", "A topic that it writes. Repeatable.")] = None,
    results: Annotated[str | None, _option("--results", "COMMAND", "Shell command that prints processed IDs.")] = None,
    guarantee: Annotated[
        str | None, _option("--guarantee", "NAME", "at-least-once (default), at-most-once or exactly-once.")
    ] = None,
    ordered: Annotated[bool, _option("--ordered", None, "Also check the order of records per key.")] = False,
    strict: Annotated[bool, _option("--strict", None, "Treat warnings as failures.")] = False,
    id_: Annotated[
        str | None, _option("--id", "WHERE", "ID location: key, value, header:NAME or field:PATH. Default: any.")
    ] = None,
    output_id: Annotated[
        str | None, _option("--output-id", "WHERE", "Location of the ID in the output, if different.")
    ] = None,
    template: Annotated[
        list[str] | None, _option("--template", "TEXT", "Input value with {id}, {uuid} or {n}. Repeatable.")
    ] = None,
    sample: Annotated[Path | None, _option("--sample", "FILE", "Input values: one per line, or JSON.")] = None,
    key: Annotated[str | None, _option("--key", "TEXT", "Template of the input's key.")] = None,
    header: Annotated[list[str] | None, _option("--header", "NAME=TEXT", "Template of an input header.")] = None,
    no_filter: Annotated[bool, _option("--no-filter", None, "Expect exactly one output for each input.")] = False,
    format_: Annotated[str | None, _option("--format", "NAME", "string (default), json, avro or protobuf.")] = None,
    schema: Annotated[Path | None, _option("--schema", "FILE", "The input's schema.")] = None,
    message: Annotated[str | None, _option("--message", "NAME", "The input's Protobuf message.")] = None,
    output_format: Annotated[str | None, _option("--output-format", "NAME", "Default: as --format.")] = None,
    output_schema: Annotated[
        Path | None, _option("--output-schema", "FILE", "The output's schema, if there is no registry.")
    ] = None,
    output_message: Annotated[str | None, _option("--output-message", "NAME", "The output's Protobuf message.")] = None,
    registry: Annotated[
        bool | None, _option("--registry/--no-registry", None, "Run a schema registry. Default: with --schema.")
    ] = None,
    topic: Annotated[list[str] | None, _option("--topic", "NAME:N", "Create a topic with N partitions.")] = None,
    env: Annotated[list[str] | None, _option("--env", "NAME=VALUE", "Set a variable, such as X={bootstrap}.")] = None,
    port: Annotated[int | None, _option("--port", "PORT", "The first broker's port.", min=0, max=65_533)] = None,
    rate: Annotated[str | None, _option("--rate", "N/s", "Input rate. Default: 10/s.")] = None,
    outage: Annotated[str | None, _option("--outage", "TIME", "How long outages last. Default: 8s.")] = None,
    grace: Annotated[str | None, _option("--grace", "TIME", "Time from SIGTERM to SIGKILL. Default: 10s.")] = None,
    start_timeout: Annotated[
        str | None, _option("--start-timeout", "TIME", "Startup timeout. Default: 45s of idle time.")
    ] = None,
    stall_timeout: Annotated[str | None, _option("--stall-timeout", "TIME", "How long to wait for output.")] = None,
    only: Annotated[list[str] | None, _option("--only", "NAMES", "Run only these, after the baseline.")] = None,
    include: Annotated[list[str] | None, _option("--include", "NAMES", "Add schedules that run on request.")] = None,
    skip: Annotated[list[str] | None, _option("--skip", "NAMES", "Leave these schedules out.")] = None,
    suite: Annotated[Path | None, _option("--suite", "DIR", "Use your own schedules.")] = None,
    jobs: Annotated[int | None, _option("--jobs", "N", "Parallel clusters. Default: three per core.", min=1)] = None,
    report: Annotated[Path | None, _option("--report", "DIR", "Default: runs/SERVICE/TIME.", file_okay=False)] = None,
    as_json: JsonOption = False,
    list_: Annotated[bool, _option("--list", None, "List the schedules and exit.")] = False,
    copy_suite: Annotated[Path | None, _option("--copy-suite", "DIR", "Copy the schedules and exit.")] = None,
    copy_example: Annotated[Path | None, _option("--copy-example", "DIR", "Copy example services and exit.")] = None,
) -> None:
    """Test whether your service loses or duplicates records when Kafka or the service itself fails.

    The service finds the cluster in BOOTSTRAP_SERVERS, or in an argument {bootstrap}. Exit codes: 0 passed, 1 failed,
    2 usage, 3 inconclusive, 4 could not start.
    """
    from fencepost.scenario.suite import options, schedules

    if copy_suite is not None:
        _copy(sorted(schedules.STANDARD_SUITE.glob("*.yaml")), copy_suite)
        say(f"Edit them, and add --suite {shlex.quote(str(copy_suite))} to your test command.")
    if copy_example is not None:
        _copy(sorted(schedules.EXAMPLE.glob("*.py")), copy_example)
        example = shlex.join([sys.executable, str(copy_example / "billing.py")])
        say(f"Try: fencepost test --input orders --output invoices --only leader-loss \\\n       -- {example}")
    if copy_suite or copy_example:
        return
    available = schedules.load_suite(suite or schedules.STANDARD_SUITE)
    if list_:
        _list(available, as_json=as_json)
        return
    if not command:
        raise LabError("The command that starts the service is missing.", f"Put it after --: {_USAGE}", USAGE)
    if len(_names(input_)) > 1:
        raise LabError("Only one input topic can be fed.", "Create the others with --topic.", USAGE)
    if port and jobs not in (None, 1):
        raise LabError("Only one cluster at a time can use --port.", "Remove --jobs.", USAGE)
    format_ = format_ or options.format_of(schema)
    if format_ in ("avro", "protobuf") and input_ and schema is None:
        raise LabError(f"Input in the format {format_} needs a schema.", "Name its file with --schema.", USAGE)
    verify = {
        "input": next(iter(_names(input_)), None),
        "output": _names(output),
        "results": results and ["/bin/sh", "-c", results],
        "guarantee": guarantee,
        "ordered": ordered,
        "strict": strict,
        "id": id_,
        "output-id": output_id,
        "templates": [*(template or ()), *(options.read_samples(sample) if sample else ())],
        "key": key,
        "headers": properties(header or [], "--header"),
        "yields": no_filter and [1],
        "input-encoding": {"format": format_, "schema": schema, "message": message},
        "output-encoding": {
            "format": output_format or options.format_of(output_schema) or format_,
            "schema": output_schema or (None if output_format else schema),
            "message": output_message or (message if registry is False and not output_schema else None),
        },
        "registry": bool(schema or {format_, output_format} & {"avro", "protobuf"}) if registry is None else registry,
        "rate": rate,
        "start-timeout": start_timeout,
        "stall-timeout": stall_timeout,
    }
    client = {"run": command, "env": properties(env or [], "--env"), "grace": grace, "verify": verify}
    selected = schedules.select(available, _names(only), _names(include), _names(skip))
    service = options.make_service(client, selected, topics=topic or (), outage=outage, port=port or 0)
    raise typer.Exit(
        _run(service, selected, _repeatable_options(context), jobs=jobs, directory=report, as_json=as_json)
    )


def _run(
    service: Service,
    selected: Sequence[Schedule],
    options: Sequence[str],
    *,
    jobs: int | None,
    directory: Path | None,
    as_json: bool,
) -> int:
    from fencepost.scenario.language.program import Verify
    from fencepost.scenario.service.result import ServiceResult, counted
    from fencepost.scenario.suite.report import Outcome, SuiteReport
    from fencepost.scenario.suite.runner import SuiteRunner

    signal.signal(signal.SIGTERM, signal.default_int_handler)
    directory = directory or Path("runs", service.name, f"{time.strftime('%Y%m%d-%H%M%S')}-{os.getpid()}")
    directory.mkdir(parents=True, exist_ok=True)
    verify = Verify.model_validate(service.client["verify"])
    screen = _Screen([schedule.name for schedule in selected], as_json=as_json)
    say(fitted(f"Testing {service.name} for {verify.guarantee} delivery with {counted(len(selected), 'schedule')}."))
    unfinished = ServiceResult(inconclusive="the test ended before this schedule did")
    outcomes = {each.name: Outcome(each.name, each.description, unfinished) for each in selected}
    try:
        with closing(SuiteRunner(service, directory, screen).run(selected, jobs)) as running:
            for outcome in running:
                outcomes[outcome.name] = outcome
                screen.show(outcome)
    except LabError as error:
        first = selected[0]
        outcomes[first.name] = Outcome(first.name, first.description, ServiceResult(inconclusive=str(error)))
        raise
    finally:  # an earlier test's green report must not survive an error or an interrupt
        screen.clear()
        report = SuiteReport(
            service.name, verify, options, service.client["run"], list(outcomes.values()), screen.elapsed_s
        )
        report.save(directory)
    if as_json:
        show_json(report.to_json())
    else:
        show_lines(["", *map(fitted, report.footer(directory))])
    return report.exit_code


class _Screen:
    """Prints results, and a progress line that a terminal redraws and a CI log gets now and then."""

    def __init__(self, names: Sequence[str], *, as_json: bool) -> None:
        self._names = names
        self._as_json = as_json
        self._done = 0
        self._began_s = time.monotonic()
        self._printed_s = 0.0

    @property
    def elapsed_s(self) -> float:
        return time.monotonic() - self._began_s

    def show(self, outcome: Outcome) -> None:
        self.clear()
        self._done += 1
        width = max(map(len, self._names))
        head, *details = outcome.lines(width)
        text = "\n".join([fitted(head, min(width + 8, 40)), *(fitted(line, 6) for line in details)])
        label, _, rest = text.partition(" ")
        typer.echo(f"{typer.style(label, fg=_COLORS.get(outcome.result.status))} {rest}", err=self._as_json)

    def note(self, text: str) -> None:
        self.clear()
        say(fitted(f"      {text}", 6))

    def running(self, names: Sequence[str]) -> None:
        line = f"{self._done} of {len(self._names)} done after {self.elapsed_s:.0f} s; running {', '.join(names)}"
        line = textwrap.shorten(
            line, max(shutil.get_terminal_size().columns - 6, 20), placeholder=" ...", break_on_hyphens=False
        )
        if sys.stderr.isatty():
            self.clear()
            typer.echo(line, err=True, nl=False)
        elif self.elapsed_s - self._printed_s > _HEARTBEAT_S:
            self.note(line)

    def clear(self) -> None:
        self._printed_s = self.elapsed_s
        if sys.stderr.isatty():
            typer.echo("\r\033[K", err=True, nl=False)


def _list(schedules: Sequence[Schedule], *, as_json: bool) -> None:
    if as_json:
        show_json([{"name": s.name, "description": s.description, "on_request": s.is_on_request} for s in schedules])
    else:
        rows = [(s.name, s.description + (" (--include)" if s.is_on_request else "")) for s in schedules]
        show_table(("SCHEDULE", "WHAT HAPPENS"), rows)


def _copy(files: Sequence[Path], directory: Path) -> None:
    for file in files:
        if (directory / file.name).exists():
            raise LabError(f"{directory / file.name} already exists.", "Choose another directory.", USAGE)
    directory.mkdir(parents=True, exist_ok=True)
    show_lines(str(shutil.copyfile(file, directory / file.name)) for file in files)


def _names(given: Sequence[str] | None) -> list[str]:
    return list(dict.fromkeys(name.strip() for text in given or () for name in text.split(",")))


def _repeatable_options(context: typer.Context) -> list[str]:
    """Return the options that describe the service, for the rerun command."""
    words: list[str] = []
    for option in context.command.params:
        value = context.params.get(option.name or "")
        if option.name in _NOT_REPEATED or value is None:
            continue
        if isinstance(value, bool):
            words += option.opts if value else option.secondary_opts
        else:
            for each in value if isinstance(value, list | tuple) else [value]:
                words += [option.opts[0], str(each)]
    return words
