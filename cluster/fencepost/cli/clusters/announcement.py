"""What `fencepost up` prints when its cluster is ready. Standard output has only what a script reads."""

from __future__ import annotations

import shlex
import sys
from typing import Any

import typer

from fencepost.cli.show import say, say_releases
from fencepost.lab.home import name_flag
from fencepost.lab.security.credentials import java_properties_text, properties_text

_KINDS = {"java": "Java clients", "librdkafka": "librdkafka and kcat", "python": "kafka-python and aiokafka"}


def announce(ready: dict[str, Any]) -> None:
    """Say that the cluster is ready."""
    nodes = ", ".join(node["name"] for node in ready["nodes"] if node["state"] not in ("crashed", "removed"))
    say(f"Cluster {ready['name']} is ready after {ready['started_in_s']:.2f} s: {nodes}")
    say_releases(ready["nodes"])


def show_addresses(ready: dict[str, Any]) -> None:
    """Print the cluster's addresses, and what clients need to log in."""
    typer.echo(f"export BOOTSTRAP_SERVERS={ready['bootstrap']}")
    if "bootstrap_controllers" in ready:
        typer.echo(f"export BOOTSTRAP_CONTROLLERS={shlex.quote(ready['bootstrap_controllers'])}")
    if "schema_registry" in ready:
        typer.echo(f"export SCHEMA_REGISTRY_URL={shlex.quote(ready['schema_registry'])}")
    if "http" in ready:
        typer.echo(f"export FENCEPOST_URL={shlex.quote(ready['http']['url'])}")
        typer.echo(f"export FENCEPOST_TOKEN={shlex.quote(ready['http']['token'])}")
        say(f"Web UI: {ready['http']['ui']}")
    _show_client_properties(ready)
    sys.stdout.flush()


def suggest_next(name: str, topic: str, broker: str, *, is_attached: bool) -> None:
    """Print the next three things to try. The fault hits a leader of `topic`, or `broker` if there is no topic."""
    named, victim = name_flag(name), shlex.quote(f"leader({topic}-0)") if topic else broker
    say("\nIn another terminal:" if is_attached else "")
    say(f"  See it:    fencepost top{named}    or in a browser: fencepost ui --cluster {name}")
    say(f"  Break it:  fencepost break kill {victim}{named}")
    say(f"  Stop it:   fencepost down{named}" + ("    or Ctrl-C here" if is_attached else ""))


def _show_client_properties(ready: dict[str, Any]) -> None:
    """Print the connection properties that each client library needs, if any."""
    for kind, given in ready.get("client_properties", {}).items():
        say(f"\n{_KINDS[kind]}:")
        if kind == "python":
            say("\n".join(f"    {name}={value!r}," for name, value in given.items()))
            files = {name: value for name, value in given.items() if name.endswith("file")}
            if files:
                arguments = ", ".join(f"{name.removeprefix('ssl_')}={value!r}" for name, value in files.items())
                say("\naiokafka, in place of these files, with `from aiokafka.helpers import create_ssl_context`:")
                say(f"    ssl_context=create_ssl_context({arguments}),")
        else:
            text = java_properties_text(given) if kind == "java" else properties_text(given)
            say(text.removesuffix("\n"))
    if "client_properties" in ready:
        say(f"\nThese settings and all users: {ready['data_directory']}/security")
