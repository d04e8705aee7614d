"""`fencepost up --from` or `--topic` on a running cluster, and the report of what was changed."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

import typer

from fencepost.base.plain_text import shown, without_controls
from fencepost.cli.clusters.announcement import show_addresses
from fencepost.cli.options import with_absolute_path
from fencepost.cli.show import say, show_json
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.home import last_start
from fencepost.lab.supervisor.client import send_command

_PATH_OPTIONS = ("data_dir", "users", "ready_file")
_NAME_LENGTH_MAX = 1000


def portable_options(options: Mapping[str, Any]) -> dict[str, Any]:
    """Return options of `up` as JSON values that mean the same in any directory."""
    portable = {name: list(value) if isinstance(value, tuple) else value for name, value in options.items()}
    portable |= {name: str(Path(options[name]).resolve()) for name in _PATH_OPTIONS if options.get(name)}
    if options.get("config"):
        pairs = (text.partition("=") for text in options["config"])
        portable["config"] = [name + equals + with_absolute_path(value) for name, equals, value in pairs]
    return portable


def change_running_cluster(name: str, given: Mapping[str, Any]) -> None:
    """Let the supervisor apply the options. It has loaded the code that reads a file already. Raises LabError."""
    if last_start(name)[0].split()[:2] == ["fencepost", "attach"]:
        cause = f"A cluster called {name} is attached, and `up` changes only those that it started."
        remedy = "Use `fencepost topics` and `fencepost configs` with its --bootstrap-server, or choose another --name."
        raise LabError(cause, remedy, USAGE)
    options = portable_options(given)
    if "scenario" in given:
        options["scenario"] = str(_scenario_file(Path(given["scenario"])).absolute())
    status = send_command(name, "apply", options=options)
    if given.get("dry_run"):
        show_plan(name, "running", status["changes"], given)
    elif given.get("as_json"):
        show_json(status)
    else:
        show_changes(f"Cluster {name} is running, and", status["changes"], given.get("scenario"))
        show_addresses(status)


def _scenario_file(given: Path) -> Path:
    if given.exists():
        return given
    from fencepost.scenario import ScenarioError
    from fencepost.scenario.library import scenario_file

    try:
        return scenario_file(given)
    except ScenarioError as error:
        raise LabError(f"{given}: {error}", "See `fencepost scenarios`.", USAGE) from None


def show_changes(subject: str, changes: Mapping[str, Any], file: Path | str | None) -> None:
    """Print a line for the brokers and each topic that changed. `subject` begins the first sentence."""
    for note in changes["notes"]:
        say(note)
    rows, source = list(_rows(changes, "is")), file or "the options"
    if not rows:
        say(f"{subject} already matches {source}.")
    elif "deleted_groups" in changes:
        say(f"{subject} is as {source} describes it:")
    else:
        say(f"{subject} now matches {source}:")
    for line in (*rows, *_unstated(changes)):
        say(line)


def show_plan(name: str, state: str, changes: Mapping[str, Any], given: Mapping[str, Any]) -> None:
    """Print the result of `--dry-run` for a `new`, `stopped` or `running` cluster."""
    if given.get("as_json"):
        show_json({"name": name, "state": state, "dry_run": True, "changes": changes})
        return
    for note in changes["notes"]:
        say(note)
    rows, file = list(_rows(changes, "would be")), shown(str(given["scenario"]), _NAME_LENGTH_MAX)
    subject = f"Cluster {name} " + {"new": "would be created", "stopped": "would start", "running": "is running"}[state]
    heading = f"{subject}. {file} would make these changes:" if rows else f"{subject}, and needs no change for {file}."
    for line in (heading, *rows, *_unstated(changes), "This was a dry run. Nothing was changed."):
        typer.echo(without_controls(line))


def _rows(changes: Mapping[str, Any], verb: str) -> Iterator[str]:
    rows = [("(brokers)", changes["brokers"])] if changes["brokers"] else []
    rows += changes["topics"].items()
    width = max((len(name) for name, _ in rows), default=0)
    for name, descriptions in rows:
        yield f"  {name:{width}}  {', '.join(descriptions)}"
    for name in changes.get("deleted_groups", ()):
        yield f"  Group {shown(name, _NAME_LENGTH_MAX)} {verb} deleted."
    for name in changes.get("aborted_transactions", ()):
        yield f"  The open transaction of {shown(name, _NAME_LENGTH_MAX)} {verb} aborted."


def _unstated(changes: Mapping[str, Any]) -> Iterator[str]:
    if names := changes["unstated_topics"]:
        yield f"Not in the file, and left as {'it is' if len(names) == 1 else 'they are'}: {', '.join(names)}"
