"""`fencepost scenarios`: list the bundled scenarios, which other commands accept by name."""

from __future__ import annotations

import sys

import typer

from fencepost.cli.options import JsonOption
from fencepost.cli.show import fitted, say, show_json


def register(app: typer.Typer) -> None:
    app.command("scenarios")(scenarios)


def scenarios(as_json: JsonOption = False) -> None:
    """List the bundled scenarios, including lessons, exercises and incidents (known Kafka problems)."""
    from fencepost.scenario import check_schema, read_document
    from fencepost.scenario.library import known_scenarios

    rows = []
    for known in known_scenarios():
        shows = check_schema(read_document(known.path.read_text(encoding="utf-8"))).summary
        rows.append({"name": known.name, "lesson": known.number or None, "shows": shows, "file": str(known.path)})
    if as_json:
        show_json(rows)
        return
    width = max(len(str(row["name"])) for row in rows)
    for row in rows:
        line = f"{str(row['name']).ljust(width)}  {row['shows']}"
        typer.echo(fitted(line, width + 2) if sys.stdout.isatty() else line)
    say("Run one: fencepost run NAME\nCopy one to change it: fencepost new FILE --from NAME")
