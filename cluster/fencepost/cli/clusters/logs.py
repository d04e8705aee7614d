"""`fencepost logs`: print or follow the logs of a cluster's nodes."""

from __future__ import annotations

import os
import time
from pathlib import Path
from typing import Annotated

import typer

from fencepost.cli.clusters.internal_lines import summarized
from fencepost.cli.options import DEFAULT, NameOption
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.home import last_data_directory
from fencepost.lab.supervisor.client import is_running, send_command

_LOG_FILE = "node.log"
_POLL_S = 0.2


def register(app: typer.Typer) -> None:
    app.command("logs")(logs)


def logs(
    node: Annotated[str | None, typer.Argument(help="Node name. Default: all nodes.")] = None,
    follow: Annotated[bool, typer.Option("-f", "--follow", help="Keep printing new lines.")] = False,
    show_all: Annotated[
        bool, typer.Option("--all", help="Print every line about internal topics, instead of a summary.")
    ] = False,
    name: NameOption = DEFAULT,
) -> None:
    """Print node logs, prefixed with the node's name when several are shown."""
    files = _files(name)
    if node is not None:
        if node not in files:
            raise LabError(f"{name} has no node called {node}.", f"It has {', '.join(files) or 'none'}.", USAGE)
        files = {node: files[node]}
    width = max((len(node_name) for node_name in files), default=0)
    positions = dict.fromkeys(files, 0)
    is_attached = is_running(name) and "attachment" in send_command(name, "ps")
    while True:
        if is_attached:
            send_command(name, "fetch-logs")
        for source, path in files.items():
            prefix = "" if node is not None else f"{source.ljust(width)} | "
            positions[source] = _print_from(path, positions[source], prefix, show_all=show_all)
        if not follow:
            return
        time.sleep(_POLL_S)


def _files(name: str) -> dict[str, Path]:
    """Return each node's log file, even if the cluster is stopped."""
    if is_running(name):
        return {node["name"]: Path(node["directory"]) / _LOG_FILE for node in send_command(name, "ps")["nodes"]}
    by_node = {path.parent.name: path for path in sorted(last_data_directory(name).glob(f"*/{_LOG_FILE}"))}
    if not by_node:
        send_command(name, "ps")  # raises an error that lists the running clusters
    return by_node


def _print_from(path: Path, position: int, prefix: str, *, show_all: bool) -> int:
    """Print the complete lines after `position`, and return the new position."""
    if not path.exists():
        return position
    with path.open("rb") as file:
        if file.seek(0, os.SEEK_END) < position:  # the log was rotated
            position = 0
        file.seek(position)
        content = file.read()
    whole = content[: content.rfind(b"\n") + 1]
    lines = whole.decode("utf-8", "replace").splitlines()
    for line in lines if show_all else summarized(lines):
        typer.echo(prefix + line)
    return position + len(whole)
