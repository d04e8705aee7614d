"""`fencepost faults`: list the active faults of a running cluster, or the catalogue."""

from __future__ import annotations

import time
from typing import Annotated, Any

import typer

from fencepost.analysis.cluster.fault_hits import describe_miss
from fencepost.base.fault_catalogue import BY_VERB, CATALOGUE, FaultKind
from fencepost.base.json_objects import JsonFields
from fencepost.base.trace.faults import FaultHits
from fencepost.cli.options import DEFAULT, JsonOption, NameOption
from fencepost.cli.show import say, show_json, show_table
from fencepost.lab.home import name_flag
from fencepost.lab.supervisor.client import send_command

_KIND_FIELDS = JsonFields(
    {
        FaultKind: """
            verb group takes text undo options needs example limits lacking ends_process loses_responses signals_clients
            takes_down spares_processes damages_disk loses_unsynced on"""
    }
)


def register(app: typer.Typer) -> None:
    app.command("faults")(faults)


def faults(
    name: NameOption = DEFAULT,
    catalogue: Annotated[bool, typer.Option("--catalogue", help="List all available faults instead.")] = False,
    as_json: JsonOption = False,
) -> None:
    """List the active faults."""
    if catalogue:
        _show_catalogue(as_json)
        return
    rows = send_command(name, "faults")
    if as_json:
        show_json(rows)
    elif rows:
        header = ("FAULT", "VERB", "SELECTOR", "TARGETS", "SINCE", "UNTIL", "HITS")
        show_table(header, [_line(row) for row in rows])
        warn_of_misses(rows)
    else:
        report_no_active_faults(name)


def warn_of_misses(rows: list[dict[str, Any]]) -> None:
    """Report the faults that have affected no traffic."""
    for row in rows:
        if row.get("hits") == 0:
            reason = "hit no disk operation" if BY_VERB[row["verb"]].group == "disk" else ""
            say(f"{describe_miss(FaultHits(row['id'], 0, clients_seen=tuple(row['clients_seen']), reason=reason))}.")


def report_no_active_faults(name: str) -> None:
    """Report that no fault is active, and list nodes that crashed or were killed without `fencepost break`."""
    status = send_command(name, "ps")
    crashed = [node["name"] for node in status["nodes"] if node["state"] == "crashed"]
    unreachable = [node["name"] for node in status["nodes"] if node["state"] == "unreachable"]
    if status.get("other_watcher"):
        say(f"Another watcher has active faults: {status['other_watcher']}. List and heal them there.")
    elif crashed:
        say(f"No fault is active, but {', '.join(crashed)} exited unexpectedly.")
        say(f"Start again: fencepost break start {','.join(crashed)}{name_flag(name)}")
    elif unreachable:
        say(f"No fault is active, but {', '.join(unreachable)} cannot be reached.")
    else:
        say("Nothing is broken.")


def _show_catalogue(as_json: bool) -> None:
    if as_json:
        show_json([_KIND_FIELDS.object_of(kind) for kind in CATALOGUE])
        return
    for group in dict.fromkeys(kind.group for kind in CATALOGUE):
        typer.echo(f"{group}:")
        for kind in CATALOGUE:
            if kind.group == group:
                typer.echo(f"  {kind.verb:18} {kind.text}")
                details = [f"options: {', '.join(kind.options)}"] if kind.options else []
                details += [f"example: {kind.example}"] if kind.example else []
                details += [f"note: {kind.limits}"] if kind.limits else []
                details += [f"on {', '.join(kind.on)} only"] if len(kind.on) < 2 else []
                for detail in details:
                    typer.echo(f"  {'':18}   {detail}")


def _line(row: dict[str, Any]) -> tuple[object, ...]:
    now_ms = time.time_ns() // 1_000_000
    until = "manual" if row["until_ms"] is None else f"in {max(0, row['until_ms'] - now_ms) / 1000:.0f} s"
    since = f"{(now_ms - row['since_ms']) / 1000:.0f} s ago"
    hits = "-" if row.get("hits") is None else row["hits"]
    joint = " -> " if BY_VERB[row["verb"]].takes == "link" else " | "
    return row["id"], row["verb"], joint.join(row["selectors"]), row["targets"], since, until, hits
