"""`fencepost scenarios`: list the bundled scenarios, which other commands accept by name."""

from __future__ import annotations

import sys
from pathlib import Path

import typer

from fencepost.cli.options import JsonOption
from fencepost.cli.show import fitted, say, show_json, show_lines

_HEADINGS = {
    "experiments": "Experiments (fencepost run NAME --sweep)",
    "incidents": "Incidents: known Kafka problems (fencepost run NAME --all-variants)",
    "scenarios": "General scenarios",
    "lessons": "Lessons (fencepost learn)",
    "exercises": "Exercises (fencepost learn)",
    "missions": "Missions (fencepost learn --ui)",
    "legacy": "Replication with a rule turned off",
}
"""By folder, in the order in which a terminal shows them."""


def register(app: typer.Typer) -> None:
    app.command("scenarios")(scenarios)


def scenarios(as_json: JsonOption = False) -> None:
    """List the bundled scenarios, including lessons, exercises and incidents (known Kafka problems)."""
    from fencepost.scenario import check_schema, read_document
    from fencepost.scenario.library import known_scenarios

    rows = []
    for scenario in known_scenarios():
        shows = check_schema(read_document(scenario.path.read_text(encoding="utf-8"))).summary
        rows.append(
            {"name": scenario.name, "lesson": scenario.number or None, "shows": shows, "file": str(scenario.path)}
        )
    if as_json:
        show_json(rows)
        return
    width = max(len(str(row["name"])) for row in rows)
    is_terminal = sys.stdout.isatty()  # a program that reads the list expects a scenario on every line
    by_folder: dict[str, list[str]] = {folder: [] for folder in _HEADINGS if is_terminal}
    for row in rows:
        by_folder.setdefault(Path(str(row["file"])).parent.name, []).append(f"{row['name']:{width}}  {row['shows']}")
    for folder, entries in by_folder.items():
        lines = entries
        if is_terminal:
            lines = [_HEADINGS.get(folder, folder), *(fitted(f"  {line}", width + 4) for line in entries), ""]
        show_lines(lines)
    say("Run one: fencepost run NAME\nCopy one to change it: fencepost new FILE --from NAME")
