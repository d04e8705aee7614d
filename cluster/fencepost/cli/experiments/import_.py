"""`fencepost import`: prints a scenario that models an existing Kafka cluster."""

from __future__ import annotations

import re
from collections.abc import Sequence
from pathlib import Path
from typing import Annotated, Literal

import typer

from fencepost.cli.show import fitted, say
from fencepost.cli.tools import kafka_options
from fencepost.lab.quantities import parse_duration_us
from fencepost.tools.errors import usage

Files = Annotated[list[Path] | None, typer.Argument(help="Files to read; - is standard input.", metavar="[FILE]...")]
Bootstrap = Annotated[str | None, typer.Option(help="Read a running cluster (read-only).", metavar="HOST:PORT")]
Racks = Annotated[list[str] | None, typer.Option(help="The nodes of a rack, such as east=1,2.", metavar="NAME=IDS")]
Topics = Annotated[str | None, typer.Option(help="Import only the topics that match.", metavar="REGEX")]
Library = Annotated[Literal["java", "librdkafka"], typer.Option(help="The library that your clients use.")]
WriteWait = Annotated[
    str | None, typer.Option(help="Try the standard failures, and check that writes wait at most this.", metavar="TIME")
]
ReadWait = Annotated[str | None, typer.Option(help="The same, from a record's send to its processing.", metavar="TIME")]


def register(app: typer.Typer) -> None:
    app.command("import")(import_cluster)


def import_cluster(
    files: Files = None,
    *,
    bootstrap_server: Bootstrap = None,
    command_config: kafka_options.CommandConfigOption = None,
    rack: Racks = None,
    topic: Topics = None,
    library: Library = "java",
    max_write_wait: WriteWait = None,
    max_read_wait: ReadWait = None,
    full: Annotated[bool, typer.Option("--full", help="Do not scale a large cluster down.")] = False,
    name: Annotated[str, typer.Option(help="The scenario's name.")] = "my-cluster",
    timeout: kafka_options.TimeoutOption = kafka_options.DEFAULT_TIMEOUT_MS,
) -> None:
    """Print a scenario that models your own Kafka cluster.

    Reads the output of kafka-topics --describe, server.properties, your clients' files (also Spring Boot's and .NET's),
    resources of Strimzi or Confluent for Kubernetes, rendered Helm charts, Terraform and Compose files. Standard error
    lists what the command assumed, did not understand or left out. Secrets are never copied.
    """
    from fencepost.importer.files import read_files
    from fencepost.importer.generator import generate_scenario
    from fencepost.importer.inventory import Inventory
    from fencepost.importer.running_cluster import read_running_cluster
    from fencepost.importer.wait_limits import WaitLimits
    from fencepost.scenario import ScenarioError, make_plan, read_document

    if bootstrap_server is None and (not files or command_config):
        cause = "--command-config needs --bootstrap-server." if files else "There is nothing to import."
        raise usage(cause, "Give files, or --bootstrap-server HOST:PORT.")
    racks = _parse_racks(rack or ())
    try:
        pattern = None if topic is None else re.compile(topic)
    except re.error as error:
        raise usage(f"--topic is not a regular expression: {error}.", "Write, for example, 'orders.*'.") from None
    limits = WaitLimits(_parse_wait("--max-write-wait", max_write_wait), _parse_wait("--max-read-wait", max_read_wait))
    inventory = Inventory(library=library)
    if bootstrap_server is not None:
        with kafka_options.admin_client(bootstrap_server, command_config, None, timeout, is_strict=False) as client:
            read_running_cluster(inventory, client)
    read_files(inventory, files or (), len(set(racks.values())))
    text = generate_scenario(inventory, name, racks=racks, topics=pattern, full=full, limits=limits)
    try:
        make_plan(read_document(text))
    except ScenarioError as error:
        raise usage(
            f"Fencepost cannot run this cluster: {error}", "Change that setting in a copy of the input."
        ) from None
    for note in inventory.notes:
        say(fitted(note))
    typer.echo(text, nl=False)


def _parse_wait(option: str, text: str | None) -> int | None:
    if text is None:
        return None
    remedy = f"Write, for example, {option} 15s."
    try:
        time_us = parse_duration_us(text)
    except ValueError:
        raise usage(f"{option} {text!r} is not a duration.", remedy) from None
    if not time_us:
        raise usage(f"{option} is 0, which no record can meet.", remedy)
    return time_us


def _parse_racks(options: Sequence[str]) -> dict[int, str]:
    racks: dict[int, str] = {}
    for option in options:
        match = re.fullmatch(r"(.+)=(\d+(?:,\d+)*)", option)
        if match is None:
            raise usage(f"--rack {option} is not NAME=IDS.", "Write, for example, --rack east=1,2 --rack west=3.")
        for number in map(int, match[2].split(",")):
            if racks.setdefault(number, match[1]) != match[1]:
                raise usage(f"Node {number} is in two racks.", "Name each node in one --rack option.")
    return racks
