"""`fencepost top`: a live view of a running cluster in the terminal."""

from __future__ import annotations

import os
import sys
from typing import Annotated

import typer

from fencepost.cli.clusters.topic import require_topic
from fencepost.cli.options import DEFAULT, NameOption
from fencepost.cli.show import say
from fencepost.lab.errors import LabError
from fencepost.lab.home import last_end
from fencepost.lab.supervisor.client import is_running, send_command


def register(app: typer.Typer) -> None:
    app.command("top")(top)


def top(
    *,
    topic: Annotated[str, typer.Option(help="Show only this topic.")] = "",
    controllers: Annotated[
        bool, typer.Option("--controllers", help="Show Raft: each controller's role, term, vote and log.")
    ] = False,
    once: Annotated[bool, typer.Option("--once", help="Print the screen once, as without a terminal.")] = False,
    name: NameOption = DEFAULT,
) -> None:
    """Watch the replicas' logs, the clients and the events of a running cluster, and press keys to inject faults.

    Each replica is drawn as a row of offsets. A bar marks the high watermark: consumers can read only the records
    before it. The last lines of the screen list the keys.
    """
    nodes = send_command(name, "ps")["nodes"]  # fails before the slow imports if the cluster is not running
    if topic and any(node["state"] == "running" for node in nodes):
        require_topic(topic, send_command(name, "topic-describe"), name)
    import asyncio

    from fencepost.cli.top.screen import Choices
    from fencepost.cli.top.terminal import print_once, show_until_quit

    choices = Choices(topic, shows_controllers=controllers)
    is_interactive = sys.stdin.isatty() and sys.stdout.isatty() and os.environ.get("TERM") != "dumb"
    if once or not is_interactive:
        asyncio.run(print_once(name, choices))
        return
    try:
        asyncio.run(show_until_quit(name, choices))
    except LabError:
        if is_running(name):
            raise
        say(f"Cluster {name} has stopped. {last_end(name)}".rstrip())
