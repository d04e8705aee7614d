"""`fencepost test`: run a service under a suite of fault schedules, and check its delivery guarantee."""

from __future__ import annotations

import os
import shlex
import shutil
import signal
import sys
import textwrap
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import closing
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from fencepost.cli.command_list import with_option_sections
from fencepost.cli.experiments.kafka_release import FetchKafka, KafkaDirectory, kafka_directory
from fencepost.cli.experiments.setting_flags import flag_sections, given_flags, repeatable_flags, with_setting_flags
from fencepost.cli.options import WHICH_COMMAND, JsonOption, properties
from fencepost.cli.runs.progress_bar import clear_progress, show_status
from fencepost.cli.runs.saved_runs import preparing_run
from fencepost.cli.show import fitted, say, show_json, show_lines, show_table
from fencepost.cli.summary_file import SummaryCommand, SummaryOption, prepare_summary, write_summary
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.output_files import create, replacing, require_folder, require_new, require_own, require_places
from fencepost.lab.text_files import read_text
from fencepost.scenario.language.programs.secret_values import from_environment, referring, saved_program
from fencepost.scenario.language.programs.service_settings import FILE_NAME

if TYPE_CHECKING:
    from fencepost.scenario import Document
    from fencepost.service.suite.report import ScheduleOutcome, SuiteReport
    from fencepost.service.suite.schedules import FaultSchedule, ServiceUnderTest
    from fencepost.service.suite.settings_file import SuiteSettings

_EXAMPLE = "fencepost test --input orders --output invoices -- python billing.py"
_EPILOG = f"{WHICH_COMMAND}\n\nExit codes: 0 passed, 1 failed, 2 usage, 3 inconclusive, 4 could not start."
_COMMAND_HELP = (
    "The command that starts the service. It gets the brokers' addresses in the variable BOOTSTRAP_SERVERS, "
    "and wherever its arguments say {bootstrap}."
)
_CONFIG_HELP = f"The settings file. Its commands are executed, and flags override it. Default: {FILE_NAME}."
_COMMON_OPTIONS = ("input", "output", "template", "env", "guarantee", "quick", "only", "list_", "config", "init")
_COLORS = {"fail": "red", "warn": "yellow", "inconclusive": "yellow", "pass": "green"}
_HEARTBEAT_S = 30.0


def register(app: typer.Typer) -> None:
    sections = {"Arguments": ("command",), "Options": _COMMON_OPTIONS, **flag_sections(without=_COMMON_OPTIONS)}
    app.command(
        "test",
        cls=with_option_sections(sections, example=_EXAMPLE, base=SummaryCommand),
        context_settings={"allow_interspersed_args": False},
        epilog=_EPILOG,
    )(test)


def _option(flag: str, metavar: str | None, text: str) -> Any:
    return typer.Option(flag, metavar=metavar, help=text, show_default=False)


@with_setting_flags
def test(
    command: Annotated[list[str] | None, typer.Argument(metavar="-- COMMAND...", help=_COMMAND_HELP)] = None,
    *,
    config: Annotated[Path | None, _option("--config", "FILE", _CONFIG_HELP)] = None,
    init: Annotated[bool, _option("--init", None, "Write a commented settings file and exit.")] = False,
    recheck: Annotated[
        Path | None, _option("--recheck", "DIR", "Evaluate a saved test again with the current contract, and exit.")
    ] = None,
    write_contract: Annotated[
        bool, _option("--write-contract", None, "Add the contract that the baseline proposes to the settings file.")
    ] = False,
    on: Annotated[str, _option("--on", "local|kafka", "Fencepost's brokers (default), or Apache Kafka.")] = "local",
    kafka: KafkaDirectory = None,
    fetch_kafka: FetchKafka = None,
    as_json: JsonOption = False,
    summary: SummaryOption = None,
    list_: Annotated[bool, _option("--list", None, "List the schedules and exit.")] = False,
    copy_suite: Annotated[Path | None, _option("--copy-suite", "DIR", "Copy the schedules and exit.")] = None,
    copy_example: Annotated[Path | None, _option("--copy-example", "DIR", "Copy example services and exit.")] = None,
    **flags: Any,
) -> None:
    """Test whether your service loses or duplicates records when Kafka or the service itself fails."""
    from fencepost.service.suite import options, schedules, settings_file
    from fencepost.service.suite.catalogue import STANDARD_SUITE
    from fencepost.service.suite.dependency_schedules import covers_error_path, dependency_schedules
    from fencepost.service.suite.output_schedules import output_schedules
    from fencepost.service.suite.program_keys import (
        VERDICT_SETTINGS,
        has_registry,
        program_keys,
        sink_keys,
        verdict_keys,
        written_topics,
    )

    cluster_flags = _cluster_flags(on, kafka, fetch_kafka)
    path = config or Path(FILE_NAME)
    if init or copy_suite or copy_example:
        _write_starters(path if init else None, copy_suite, copy_example)
        return
    settings = settings_file.read_settings(path) if config or path.exists() else settings_file.SuiteSettings()
    for setting, value in given_flags(flags):
        settings.override(setting.name, properties(value, f"--{setting.name}") if setting.kind == "pairs" else value)
    if command:
        settings.override("run", command)
    values, contract_file = settings.values, path if write_contract else None
    if contract_file is not None and not list_:
        settings_file.require_room_for_contract(contract_file)
    config_flags = ["--config", str(config)] if config else []
    if recheck is not None:
        stated = {"env": values.get("env", {}), "verify": verdict_keys(settings)}
        verdict_flags = {name: value for name, value in flags.items() if name.replace("_", "-") in VERDICT_SETTINGS}
        arguments = ["--recheck", str(recheck), *config_flags, *repeatable_flags(verdict_flags, referring(stated))]
        require_places([contract_file, summary])
        prepare_summary(summary)
        report = _recheck(recheck, settings, as_json=as_json)
        _summarize(summary, report, arguments, stated)
        raise typer.Exit(_conclude(report, None, contract_file, as_json=as_json))
    settings.read_project()
    suite = values.get("suite", STANDARD_SUITE)
    available = schedules.load_suite(suite)
    dead_letters = values.get("dead-letter", ())
    available += dependency_schedules(
        suite,
        values.get("dependency", ()),
        has_registry=has_registry(values),
        sinks=sink_keys(values),
        error_topics=[*values.get("via", ()), *dead_letters],
    )
    available += output_schedules(
        available, written_topics(settings), dead_letters, covers_error_path=covers_error_path(suite)
    )
    if list_:
        has_selection = any(values.get(name) for name in ("quick", "only", "skip"))
        _list(_select(available, settings) if has_selection else available, as_json=as_json)
        return
    port, jobs = values.get("port", 0), values.get("jobs")
    for fixed_port in ("port", "registry-port"):
        if values.get(fixed_port) and jobs not in (None, 1):
            raise LabError(f"Only one cluster at a time can use --{fixed_port}.", "Remove --jobs.", USAGE)
    if "env" in values:  # the choice of schedules depends on the placeholders in these values
        values["env"] = {name: from_environment(value) for name, value in values["env"].items()}
    unused: list[str] = []
    client = program_keys(settings, unused.append)
    selected = _select(available, settings)
    services = values.get("service", ())
    default_name = services[0] if len(services) == 1 else (settings.directory or Path.cwd()).name
    name = values.get("name") or (None if "run" in client else default_name)
    topics, outage = values.get("topic", ()), values.get("outage")
    service = options.make_service(
        client,
        selected,
        topics=topics,
        outage=outage,
        port=port,
        name=name,
        parallel=values.get("parallel"),
        kafka_version=values.get("kafka-version", ""),
        broker_configs=values.get("broker-config"),
        project=settings.project,
        unused=unused,
        label=settings.label,
    )
    if on == "kafka":
        with preparing_run(values.get("report")):
            service = options.on_kafka(service, selected[0], kafka_directory(kafka, fetch_kafka, starts_kafka=True))
    refer = referring(service.client)
    repeated = [*cluster_flags, *config_flags, *repeatable_flags(flags, refer)]
    selected_names = {schedule.name for schedule in selected}
    unselected = [schedule.name for schedule in available if schedule.name not in selected_names]
    directory = values.get("report") or Path("runs", service.name, f"{time.strftime('%Y%m%d-%H%M%S')}-{os.getpid()}")
    patterns = _require_outputs(service, selected, directory, summary, contract_file)
    with replacing(directory, patterns):  # some mistakes show only in the baseline, such as an input without an ID
        report = _run(
            service,
            selected,
            repeated,
            unselected=unselected,
            is_quick=settings.is_quick,
            excluded=schedules.excluded_names(available, values.get("skip", ())),
            jobs=jobs,
            directory=directory,
            as_json=as_json,
        )
    arguments = [*cluster_flags, *config_flags, *repeatable_flags(flags, refer, selects=True)]
    arguments += ["--", *saved_program(service.client)["run"]] if command else []
    _summarize(summary, report, arguments, service.client)
    raise typer.Exit(_conclude(report, directory, contract_file, as_json=as_json))


def _require_outputs(
    service: ServiceUnderTest,
    selected: Sequence[FaultSchedule],
    directory: Path,
    summary: Path | None,
    contract_file: Path | None,
) -> list[str]:
    """Check every output of a test, and return the patterns of those in its directory."""
    from fencepost.service.suite.runner import suite_patterns

    patterns = suite_patterns(service, directory, selected)
    require_own(directory, patterns)
    require_places([contract_file, summary], directory, patterns)
    prepare_summary(summary, directory)
    return patterns


def _summarize(summary: Path | None, report: SuiteReport, arguments: Sequence[str], program: Document) -> None:
    if summary is not None:
        from fencepost.service.suite.markdown_summary import markdown_summary

        write_summary(summary, markdown_summary(report, arguments), [program])


def _select(available: Sequence[FaultSchedule], settings: SuiteSettings) -> list[FaultSchedule]:
    from fencepost.service.suite.program_keys import sink_keys
    from fencepost.service.suite.quick import quick_names
    from fencepost.service.suite.schedules import select

    only, include, skip = (settings.values.get(name, ()) for name in ("only", "include", "skip"))
    verify = {**settings.values, "sinks": sink_keys(settings.values)}  # --list works without a command
    if settings.is_quick and not (only := quick_names(available, verify)):
        cause = f"{settings.label('quick')} selects bundled schedules by name, and your suite has none of them."
        raise LabError(cause, "Choose schedules with --only.", USAGE)
    return select(available, only, include, skip)


def _cluster_flags(on: str, kafka: Path | None, release: str | None) -> list[str]:
    """Check the choice of a cluster, and return the flags that repeat it."""
    if on not in ("local", "kafka"):
        raise typer.BadParameter(f"{on!r} is neither local nor kafka.", param_hint="--on")
    flags = [*(["--kafka", str(kafka)] if kafka else []), *(["--fetch-kafka", release] if release else [])]
    if flags and on != "kafka":
        raise typer.BadParameter(f"{flags[0]} requires --on kafka.")
    return ["--on", on, *flags] if on == "kafka" else []


def _run(
    service: ServiceUnderTest,
    selected: Sequence[FaultSchedule],
    options: Sequence[str],
    *,
    unselected: Sequence[str],
    is_quick: bool,
    excluded: Sequence[str],
    jobs: int | None,
    directory: Path,
    as_json: bool,
) -> SuiteReport:
    from fencepost.scenario.language.programs.program import Verify
    from fencepost.service.processes.masking import Mask
    from fencepost.service.result import ServiceResult, counted
    from fencepost.service.suite.report import ScheduleOutcome, SuiteReport, cluster_text
    from fencepost.service.suite.runner import SuiteRunner

    signal.signal(signal.SIGTERM, signal.default_int_handler)
    verify = Verify.model_validate(service.client["verify"])
    screen = _Screen([schedule.name for schedule in selected], as_json=as_json)
    release = service.kafka.version if service.kafka else ""
    scope = f"{counted(len(selected), 'schedule')} {cluster_text(release, service.kafka_version)}".rstrip()
    say(fitted(f"Testing {service.name} for {verify.guarantee} delivery with {scope}."))
    unfinished = ServiceResult(inconclusive="the test ended before this schedule did")
    outcomes = {
        schedule.name: ScheduleOutcome(schedule.name, schedule.description, unfinished) for schedule in selected
    }
    try:
        with closing(SuiteRunner(service, directory, screen).run(selected, jobs)) as running:
            for outcome in running:
                outcomes[outcome.name] = outcome
                screen.show(outcome)
    except LabError as error:
        first = selected[0]
        outcomes[first.name] = ScheduleOutcome(first.name, first.description, ServiceResult(inconclusive=str(error)))
        raise
    finally:  # an error or an interrupt gets a report too
        screen.clear()
        report = SuiteReport(
            service.name,
            verify,
            options,
            saved_program(service.client).get("run", ()),
            list(outcomes.values()),
            screen.elapsed_s,
            unselected,
            has_dependencies="dependencies" in service.client,
            kafka_release=release,
            kafka_version=service.kafka_version,
            ignored_configs=service.ignored_configs,
            is_quick=is_quick,
            excluded=excluded,
        )
        report.save(directory, Mask.for_pages(service.client))
    return report


def _recheck(directory: Path, settings: SuiteSettings, *, as_json: bool) -> SuiteReport:
    """Print new verdicts for a saved test. Its files stay as they are."""
    from fencepost.service.suite.program_keys import verdict_keys
    from fencepost.service.suite.saved_runs import SavedSuite

    saved = SavedSuite(directory, verdict_keys(settings), str(settings.directory or Path()))
    outcomes = list(saved.outcomes())
    screen = _Screen([outcome.name for outcome in outcomes], as_json=as_json)
    for outcome in outcomes:
        screen.show(outcome)
    return saved.report(outcomes)


def _conclude(report: SuiteReport, directory: Path | None, contract_file: Path | None, *, as_json: bool) -> int:
    from fencepost.service.suite.settings_file import append_contract

    if as_json:
        show_json(report.to_json())
    else:
        show_lines(["", *map(fitted, report.footer(directory))])
    if contract_file is not None and report.contract and not report.verify.contract.is_complete:
        append_contract(contract_file, report.contract)
        say(f"Wrote the contract to {contract_file}.")
    elif contract_file is not None:
        say(f"The baseline proposed no contract, so {contract_file} is unchanged.")
    if not as_json:
        show_lines([report.closing_line])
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

    def show(self, outcome: ScheduleOutcome) -> None:
        self.clear()
        self._done += 1
        width = max(map(len, self._names))
        head, *details = outcome.lines(width)
        text = "\n".join([fitted(head, min(width + 8, 40)), *(fitted(line, _hanging_indent(line)) for line in details)])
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
            show_status(line)
        elif self.elapsed_s - self._printed_s > _HEARTBEAT_S:
            self.note(line)

    def clear(self) -> None:
        self._printed_s = self.elapsed_s
        clear_progress()


def _hanging_indent(line: str) -> int:
    """Return where a detail continues. The rows of a history are indented further, and begin with their time."""
    return 17 if line.startswith(" " * 7) else 6


def _list(schedules: Sequence[FaultSchedule], *, as_json: bool) -> None:
    if as_json:
        show_json([{"name": s.name, "description": s.description, "on_request": s.is_on_request} for s in schedules])
    else:
        rows = [(s.name, s.description + (" (--include)" if s.is_on_request else "")) for s in schedules]
        show_table(("SCHEDULE", "WHAT HAPPENS"), rows)


def _write_starters(settings: Path | None, suite: Path | None, example: Path | None) -> None:
    """Write the files of `--init`, `--copy-suite` and `--copy-example`, or none if anything is in the way."""
    from fencepost.service.suite.catalogue import STANDARD_SUITE, schedule_text
    from fencepost.service.suite.dependency_schedules import FOLDER
    from fencepost.service.suite.schedules import EXAMPLE
    from fencepost.service.suite.settings_file import create_settings

    schedules = _planned_copies(STANDARD_SUITE, ("*.yaml", f"{FOLDER}/*.yaml"), suite)
    programs = _planned_copies(EXAMPLE, ("*.py", "outbox/*.*"), example)
    if settings is not None:
        create_settings(settings)
        say(f"Wrote {settings}. Describe your service in it, and run `fencepost test`.")
    if suite is not None:
        _copy(schedules, schedule_text)
        say(f"Edit them, and add --suite {shlex.quote(str(suite))} to your test command.")
    if example is not None:
        _copy(programs, read_text)
        command = shlex.join([sys.executable, str(example / "billing.py")])
        say(f"Try: fencepost test --input orders --output invoices --only leader-loss \\\n       -- {command}")


def _planned_copies(source: Path, patterns: Sequence[str], directory: Path | None) -> dict[Path, Path]:
    """Return the source of each copy. Raises LabError if one cannot be created."""
    if directory is None:
        return {}
    names = [file.relative_to(source) for pattern in patterns for file in sorted(source.glob(pattern))]
    for name in names:
        require_new(directory / name)
    require_folder(directory, list(map(str, names)))
    return {directory / name: source / name for name in names}


def _copy(sources: Mapping[Path, Path], read: Callable[[Path], str]) -> None:
    for copy, file in sources.items():
        copy.parent.mkdir(parents=True, exist_ok=True)
        create(copy, read(file))
    show_lines(map(str, sources))
