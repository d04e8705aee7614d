"""`fencepost ps`: list a cluster's nodes and addresses."""

from __future__ import annotations

import shlex

import typer

from fencepost.cli.options import DEFAULT, JsonOption, NameOption
from fencepost.cli.show import say, say_releases, show_json, show_table
from fencepost.lab.home import kept_clusters, last_end, last_start, name_flag
from fencepost.lab.supervisor.client import is_running, send_command


def register(app: typer.Typer) -> None:
    app.command("ps")(ps)


def ps(name: NameOption = DEFAULT, as_json: JsonOption = False) -> None:
    """Show the nodes of a cluster and its bootstrap servers."""
    if not is_running(name):
        _show_stopped(besides=name)
    status = send_command(name, "ps", with_http=True)  # for a cluster that is not running, the error says why it ended
    if as_json:
        show_json(status)
        return
    has_racks = any(node["rack"] for node in status["nodes"])
    rows = [
        (
            node["name"],
            node["id"],
            node["roles"],
            f"{node['state']}, fenced" if node["fenced"] else node["state"],
            "active" if node["name"] == status["active_controller"] else None,
            node["pid"],
            node["kafka"],
            node["rpc"],
            *([node["rack"]] if has_racks else []),
        )
        for node in status["nodes"]
    ]
    show_table(("NODE", "ID", "ROLES", "STATE", "CONTROLLER", "PID", "KAFKA", "RPC", *["RACK"] * has_racks), rows)
    say_releases(status["nodes"])
    if status["bootstrap"]:
        typer.echo(f"export BOOTSTRAP_SERVERS={status['bootstrap']}")
    if "bootstrap_controllers" in status:
        typer.echo(f"export BOOTSTRAP_CONTROLLERS={shlex.quote(status['bootstrap_controllers'])}")
    if "schema_registry" in status:
        typer.echo(f"export SCHEMA_REGISTRY_URL={shlex.quote(status['schema_registry'])}")
    if "http" in status:
        typer.echo(f"export FENCEPOST_URL={shlex.quote(status['http']['url'])}")
        say(f"Its token and the address of the web UI: fencepost ps --json{name_flag(name)}")
    for node in status["nodes"]:
        if node.get("crash"):
            say(f"{node['name']} crashed: {node['crash']}")
        if "unreachable" in node:
            advice = f"Its process still exists. See `fencepost logs {node['name']}{name_flag(name)}`."
            if "attachment" in status:
                advice = "It may still be running."
            say(f"{node['name']} is unreachable: {node['unreachable']}. {advice}")
    _show_stopped(besides=name)


def _show_stopped(besides: str) -> None:
    """List the clusters that are down but have their data, with the command that starts each, and why it ended."""
    for kept in kept_clusters():
        if not is_running(kept):
            command = last_start(kept)[0]
            if command.split()[:2] == ["fencepost", "attach"]:
                say(f"The watcher of {kept} has ended, and its faults may still be active. Attach again: {command}")
            else:
                say(f"Cluster {kept} is down; its data is kept. Start it again: {command}")
            if kept != besides and (reason := last_end(kept)):
                say(f"  {reason}")
