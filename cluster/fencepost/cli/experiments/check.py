"""`fencepost check`: check a history that any client of any Kafka cluster wrote.

Exit codes: 0 only permitted anomalies, 1 an anomaly that is not permitted, 2 an invalid file, 3 not enough evidence.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from fencepost.base.manual import manual_page
from fencepost.cli.show import print_error, say
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.selectors import did_you_mean
from fencepost.lab.text_files import file_lines, plain_or_gzipped
from fencepost.runtime.collector import ProcessKind, tune_collector

if TYPE_CHECKING:
    from fencepost.analysis.causes.summary import AnomalySummary
    from fencepost.analysis.cluster.setting import Setting
    from fencepost.analysis.outcomes.checker import HistoryReader, HistoryReport
    from fencepost.analysis.outcomes.checker.operations import HistoryOperation
    from fencepost.analysis.verdicts import VerdictWords


def register(app: typer.Typer) -> None:
    app.command("check")(check)


def _existing_history(file: Path) -> Path:
    """Reject a missing file. Python's `check` takes the name of a check, so users also pass one here."""
    from fencepost.analysis.invariants.registry import INVARIANTS

    if file.exists():
        return file
    if str(file) in INVARIANTS:
        raise LabError(
            f"{file} is the name of a check, but this command reads a client's history file or a saved run.",
            f'In a scenario, add it to `expect` with `finally: {file}`. In a test, call cluster.check("{file}"). '
            "A cluster that runs with `up --http PORT` offers checks over HTTP. "
            f"See {manual_page('http.md')}.",
            USAGE,
        )
    raise LabError(
        f"{file} cannot be read: there is no such file.",
        "Name a client's history file, or the folder of a saved run. "
        f"For the file's format, see {manual_page('reference/history.md')}.",
        USAGE,
    )


def check(
    file: Annotated[
        Path,
        typer.Argument(
            metavar="HISTORY",
            callback=_existing_history,
            help=f"A JSON Lines file ({manual_page('reference/history.md')}), or a saved run's folder.",
        ),
    ],
    *,
    acks: Annotated[str | None, typer.Option(help="Default acks of producers.")] = None,
    idempotence: Annotated[bool | None, typer.Option(help="Default enable.idempotence of producers.")] = None,
    isolation: Annotated[str | None, typer.Option(help="Default isolation.level of consumers.")] = None,
    replication_factor: Annotated[int | None, typer.Option(help="Default replication factor of topics.")] = (None),
    min_insync_replicas: Annotated[int | None, typer.Option(help="Default min.insync.replicas of topics.")] = None,
    unclean_elections: Annotated[bool | None, typer.Option(help="Default unclean.leader.election.enable.")] = None,
    power_losses: Annotated[int, typer.Option(min=0, help="How many replicas lost power.")] = 0,
    damaged_disks: Annotated[int, typer.Option(min=0, help="How many replicas had a damaged disk.")] = 0,
    as_json: Annotated[bool, typer.Option("--json", help="Print one JSON object.")] = False,
) -> None:
    """Read a file with the sends and polls of clients, and find lost, duplicated, reordered or skipped records.

    It says whether the configs allow each of them. It does not connect to a cluster.
    """
    from fencepost.analysis.causes.summary import summarize_history
    from fencepost.analysis.cluster.setting import SettingError, setting_from_json
    from fencepost.analysis.logs.timeline import DiskFault
    from fencepost.analysis.outcomes.checker import HistoryError, HistoryReader, check_history

    tune_collector(ProcessKind.BULK)  # collection would take a third of the time
    reader = HistoryReader()
    client = {"acks": acks, "enable.idempotence": idempotence, "isolation.level": isolation}
    topic = {
        "replication.factor": replication_factor,
        "min.insync.replicas": min_insync_replicas,
        "unclean.leader.election.enable": unclean_elections,
    }
    try:
        operations = list(
            reader.read(file_lines(plain_or_gzipped(file / "operations.jsonl") if file.is_dir() else file))
        )
        _check_setting(reader)
        setting = setting_from_json(_with_defaults(reader.setting or {"type": "setting"}, client, topic))
        report = check_history(operations, setting)
    except (HistoryError, SettingError) as error:
        print_error(f"{file}: {error}")
        raise typer.Exit(USAGE) from None
    for warning in _unused_names(setting, operations):
        say(f"{file}: {warning}")
    summaries = summarize_history(report, setting, lambda _: DiskFault(power_losses, damaged_disks))
    verdict, reason = _verdict(report, summaries)
    if as_json:
        print(json.dumps(_to_json(file, report, summaries, verdict)))
    else:
        print(_text(file, report, summaries))
        print(verdict.closing_line(reason))
    raise typer.Exit(verdict.exit_code)


def _verdict(report: HistoryReport, summaries: tuple[AnomalySummary, ...]) -> tuple[VerdictWords, str]:
    """Return the verdict and its reason. A history without a final read, or without records, is inconclusive."""
    from fencepost.analysis.verdicts import FAIL, INCONCLUSIVE, PASS

    if forbidden := dict.fromkeys(summary.anomaly for summary in summaries if not summary.permitted):
        return FAIL, f"the configuration does not permit {', '.join(forbidden)}."
    if not (report.has_final_reading and (report.acked or report.read)):
        return INCONCLUSIVE, "the history has too little evidence."
    return PASS, "the configuration permits these anomalies." if summaries else "the history is consistent."


def _check_setting(reader: HistoryReader) -> None:
    """Validate the history's setting before options are merged in. Raises HistoryError with the line number."""
    from fencepost.analysis.cluster.setting import SettingError, setting_from_json
    from fencepost.analysis.outcomes.checker import HistoryError

    try:
        setting_from_json(reader.setting or {"type": "setting"})
    except SettingError as error:
        raise HistoryError(reader.setting_line, str(error)) from error


def _unused_names(setting: Setting, operations: Sequence[HistoryOperation]) -> Iterator[str]:
    """Warn about configured clients and topics without operations: a misspelled name would get the defaults."""
    clients = dict.fromkeys(operation.process for operation in operations)
    keys = [send[0] for operation in operations for send in operation.sends]
    keys += [poll[0] for operation in operations for poll in operation.polls]
    topics = dict.fromkeys(key.rpartition("-")[0] or key for key in keys)
    checked: tuple[tuple[str, Iterable[str], Iterable[str]], ...]
    checked = (("client", setting.clients, clients), ("topic", setting.topics, topics))
    for kind, named, present in checked:
        for name in named:
            if name not in present:
                yield f"the setting names the {kind} {name}, which is not in this history{did_you_mean(name, present)}"


def _with_defaults(row: dict[str, Any], client: Mapping[str, Any], topic: Mapping[str, Any]) -> dict[str, Any]:
    """Use the options as defaults for settings that the history omits."""
    changed = dict(row)
    for part, options in (("default-client", client), ("default-topic", topic)):
        given = {name: value for name, value in options.items() if value is not None}
        own = changed.get(part, {})
        changed[part] = {**given, **own} if isinstance(own, dict) else own
    return changed


def _text(file: Path, report: HistoryReport, summaries: tuple[AnomalySummary, ...]) -> str:
    lines = [
        f"{file}  {report.operations} operations",
        f"  sent {report.sent} · acked {report.acked} · failed {report.failed} · unknown {report.unknown}"
        f"      read {report.read} · worst lag {report.worst_realtime_lag_us / 1e6:.3f}s",
    ]
    if summaries:
        width = max(len(summary.anomaly) for summary in summaries)
        lines.append(f"  {'ANOMALY':{width}}  {'COUNT':>6}  VERDICT")
        for summary in summaries:
            label = "permitted" if summary.permitted else "not permitted"
            lines.append(f"  {summary.anomaly:{width}}  {summary.count:6}  {label}: {summary.reason}")
            lines.append(f"  {'':{width}}  {'':6}    first: {summary.first}")
    else:
        lines.append("  no anomaly was found")
    if not report.has_final_reading:
        lines.append('  no poll is marked "final": loss of the last records was not checked')
    elif not (report.acked or report.read):
        lines.append("  no evidence: no record was acknowledged or read")
    return "\n".join(lines)


def _to_json(
    file: Path, report: HistoryReport, summaries: tuple[AnomalySummary, ...], verdict: VerdictWords
) -> dict[str, Any]:
    return {
        "history": str(file),
        "verdict": verdict.check,
        "operations": report.operations,
        "sent": report.sent,
        "acked": report.acked,
        "failed": report.failed,
        "unknown": report.unknown,
        "read": report.read,
        "has_final_reading": report.has_final_reading,
        "worst_realtime_lag_us": report.worst_realtime_lag_us,
        "anomalies": [summary.to_json() for summary in summaries],
    }
