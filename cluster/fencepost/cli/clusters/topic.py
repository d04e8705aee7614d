"""`fencepost topic`: create, list, describe and remove topics, and see each replica as its own node sees it."""

from __future__ import annotations

import sys
from dataclasses import asdict
from typing import Annotated, Any

import typer

from fencepost.analysis.wording import count
from fencepost.cli.clusters.stated_topic import parse_topic
from fencepost.cli.command_list import FullHelpGroup
from fencepost.cli.min_isr_note import note_capped_min_isr
from fencepost.cli.options import DEFAULT, JsonOption, NameOption, properties
from fencepost.cli.show import say, show_json, show_table
from fencepost.lab import USAGE, LabError, TopicSpec
from fencepost.lab.home import name_flag
from fencepost.lab.supervisor.client import send_command
from fencepost.lab.topic_names import topic_remedy

TopicArgument = Annotated[str | None, typer.Argument(help="Topic name.")]
TopicFlag = Annotated[str | None, typer.Option("--topic", help="Another way to give TOPIC.")]

_LEGEND = """
ISR  in-sync replicas: the leader, and the followers that keep up with it
ELR  eligible leader replicas: outside the ISR, but with every committed record
LEO  log end offset: the offset of the replica's next record
HW   high watermark: the records below it are committed, and can be read"""


def register(app: typer.Typer) -> None:
    topic = typer.Typer(cls=FullHelpGroup, no_args_is_help=True, help="Create, list, describe and remove topics.")
    topic.command("create")(create)
    topic.command("ls")(list_)
    topic.command("list", help="The same as ls.")(list_)
    topic.command("describe")(describe)
    topic.command("rm")(remove)
    topic.command("delete", help="The same as rm.")(remove)
    app.add_typer(topic, name="topic")


def create(
    *,
    topic: Annotated[str | None, typer.Argument(help="name, or name:partitions:replication-factor.")] = None,
    flag: TopicFlag = None,
    partitions: Annotated[int | None, typer.Option("--partitions", min=1, help="Number of partitions.")] = None,
    replication_factor: Annotated[
        int | None, typer.Option("--replication-factor", min=1, help="Replicas of each partition. Default: up to 3.")
    ] = None,
    config: Annotated[list[str] | None, typer.Option("--config", help="A topic config, name=value.")] = None,
    name: NameOption = DEFAULT,
    as_json: JsonOption = False,
) -> None:
    """Create a topic; return when every replica is in sync."""
    given, stated = parse_topic(_required(topic, flag, "create", name))
    brokers = [node for node in send_command(name, "ps")["nodes"] if "broker" in node["roles"]]
    default = given.replication_factor if "replication_factor" in stated else min(3, len(brokers))
    spec = TopicSpec(
        given.name,
        partitions or given.partitions,
        replication_factor or default,
        properties(config or [], "--config"),
    )
    created = send_command(name, "topic-create", topic=asdict(spec))
    if as_json:
        show_json(created)
    else:
        shape = f"{count(spec.partitions, 'partition')}, {count(spec.replication_factor, 'replica')}"
        say(f"Created {spec.name}: {shape}{' each' if spec.partitions > 1 else ''}.")
    for warning in created.get("warnings", ()):
        say(f"Warning: {warning}.")
    note_capped_min_isr(spec.name, spec.configs, spec.replication_factor)


def list_(name: NameOption = DEFAULT, as_json: JsonOption = False) -> None:
    """List the topics."""
    counts: dict[str, list[int]] = {}
    for row in send_command(name, "topic-describe"):
        counts.setdefault(row["topic"], []).append(len(row["replicas"]))
    topics = [
        {"topic": topic, "partitions": len(replicas), "replication_factor": max(replicas)}
        for topic, replicas in counts.items()
    ]
    if as_json:
        show_json(topics)
    else:
        header = ("TOPIC", "PARTITIONS", "REPLICATION-FACTOR")
        show_table(header, [tuple(topic.values()) for topic in topics])


def describe(
    topic: Annotated[str | None, typer.Argument(help="Topic name. Default: all topics.")] = None,
    flag: TopicFlag = None,
    name: NameOption = DEFAULT,
    as_json: JsonOption = False,
) -> None:
    """Show each partition's leader, which replicas keep up with it (the ISR), and each replica's offsets."""
    topic, rows = _chosen(topic, flag), send_command(name, "topic-describe")
    if topic is not None:
        require_topic(topic, rows, name)
        rows = [row for row in rows if row["topic"] == topic]
    if as_json:
        show_json(rows)
        return
    header = ("PARTITION", "LEADER", "EPOCH", "ISR", "ELR", "REPLICA", "ROLE", "LEO", "HW")
    show_table(header, [line for row in rows for line in _lines(row)])
    if rows and sys.stdout.isatty():
        say(_LEGEND)
    from fencepost.cli.clusters.topic_notes import topic_notes  # the analysis would slow down the other commands

    for note in topic_notes(name, rows):
        say(note)


def remove(
    topic: TopicArgument = None, flag: TopicFlag = None, name: NameOption = DEFAULT, as_json: JsonOption = False
) -> None:
    """Remove a topic and all its records."""
    topic = _required(topic, flag, "rm", name)
    removed = send_command(name, "topic-rm", topic=topic)
    if as_json:
        show_json(removed)
    else:
        say(f"Removed {topic}.")


def require_topic(topic: str, partitions: list[dict[str, Any]], cluster: str) -> None:
    """Raise LabError (usage) unless one of the rows of `topic-describe` belongs to a topic."""
    topics = [row["topic"] for row in partitions]
    if topic not in topics:
        remedy = topic_remedy(topic, topics, f"fencepost topic ls{name_flag(cluster)}")
        raise LabError(f"There is no topic called {topic}.", remedy, USAGE)


def _chosen(argument: str | None, flag: str | None) -> str | None:
    if argument is not None and flag is not None:
        raise LabError(f"Two topics are named: {argument} and {flag}.", "Leave out --topic.", USAGE)
    return flag if argument is None else argument


def _required(argument: str | None, flag: str | None, command: str, name: str) -> str:
    topic = _chosen(argument, flag)
    if topic is None:
        raise LabError(
            "The topic's name is missing.", f"For example: fencepost topic {command} orders{name_flag(name)}", USAGE
        )
    return topic


def _lines(row: dict[str, Any]) -> list[tuple[object, ...]]:
    """Return one row per replica. Only the first row has the partition's columns."""
    lines: list[tuple[object, ...]] = []
    for number, replica in enumerate(row["replicas"]):
        partition = (
            (f"{row['topic']}-{row['partition']}", row["leader"] or "none", row["leader_epoch"], row["isr"], row["elr"])
            if number == 0
            else (" ", " ", " ", " ", " ")
        )
        in_sync = "" if replica["node"] in row["isr"] else ", out of sync"
        role = (replica["role"] or "no response") + in_sync
        lines.append((*partition, replica["node"], role, replica["log_end_offset"], replica["high_watermark"]))
    return lines
