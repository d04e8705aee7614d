"""`fencepost sample`: start, change and stop a producer and a consumer group on a running cluster."""

from __future__ import annotations

from typing import Annotated, Any

import typer

from fencepost.cli.command_list import FullHelpGroup
from fencepost.cli.options import DEFAULT, JsonOption, NameOption
from fencepost.cli.show import say, show_json, show_table
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.home import name_flag
from fencepost.lab.supervisor import samples

AcksOption = Annotated[str | None, typer.Option(metavar="all|1|0", help="The producer's acks. At first: all.")]
RateOption = Annotated[float | None, typer.Option(help="Records per second. At first: 2.")]


def register(app: typer.Typer) -> None:
    text = "Run sample clients: the producer shop writes JSON orders, and the group billing reads them."
    sample = typer.Typer(cls=FullHelpGroup, no_args_is_help=True, help=text)
    sample.command("start")(start)
    sample.command("set")(set_)
    sample.command("ls")(list_)
    sample.command("stop")(stop)
    app.add_typer(sample, name="sample")


def start(
    *,
    topic: Annotated[str | None, typer.Option(help="Their topic, created if it is missing. At first: orders.")] = None,
    acks: AcksOption = None,
    rate: RateOption = None,
    consumers: Annotated[int | None, typer.Option(help="Members of the group. At first: 1.")] = None,
    name: NameOption = DEFAULT,
    as_json: JsonOption = False,
) -> None:
    """Start the sample clients. Faults can select them by name, as in `fencepost break kill shop`."""
    _report(samples.start_samples(name, topic=topic, acks=acks, rate=rate, consumers=consumers), name, as_json)


def set_(
    *, acks: AcksOption = None, rate: RateOption = None, name: NameOption = DEFAULT, as_json: JsonOption = False
) -> None:
    """Change the producer's acks or rate."""
    if acks is None and rate is None:
        remedy = f"Give --acks or --rate, as in: fencepost sample set --acks 1{name_flag(name)}"
        raise LabError("There is nothing to change.", remedy, USAGE)
    _report(samples.change_samples(name, acks=acks, rate=rate), name, as_json)


def list_(name: NameOption = DEFAULT, as_json: JsonOption = False) -> None:
    """List the sample clients."""
    rows = samples.list_samples(name)
    if as_json:
        show_json(rows)
    elif rows:
        columns = ("name", "role", "state", "topic", "acks", "rate", "group", "problem")
        show_table([column.upper() for column in columns], [[row[column] for column in columns] for row in rows])
    else:
        say(f"No sample client is running. Start them: fencepost sample start{name_flag(name)}")


def stop(name: NameOption = DEFAULT, as_json: JsonOption = False) -> None:
    """Stop the sample clients. Their topic and its records stay."""
    rows = samples.stop_samples(name)
    if as_json:
        show_json(rows)
    else:
        say("The sample clients are stopped.")


def _report(rows: list[dict[str, Any]], name: str, as_json: bool) -> None:
    producer, *consumers = rows
    is_pending = producer["acks_pending"]
    if is_pending:
        waited = f"{samples.CHANGE_TIMEOUT_S:g} s"
        say(f"Warning: after {waited}, {producer['name']} has not yet sent a record with acks={producer['acks']}.")
        say(f"The change applies once it can send. `fencepost faults{name_flag(name)}` lists the active faults.")
    if as_json:
        show_json(rows)
    elif not is_pending:
        say(samples.describe(producer["topic"], producer["acks"], producer["rate"], has_group=bool(consumers)))
        for row in rows:
            if row["state"] != "running":
                say(f"That applies once {row['name']} runs again. It is {row['state']} now.")
