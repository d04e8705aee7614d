"""`fencepost leader-election`: elect preferred or unclean leaders, with kafka-leader-election's flags and output."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from fencepost.cli.tools import kafka_options
from fencepost.tools.errors import failure, usage

if TYPE_CHECKING:
    from fencepost.base.ids import TopicPartition

TypeOption = Annotated[
    str | None, typer.Option(help="preferred: the first replica, if in sync. unclean: any live replica; may lose data.")
]
PartitionOption = Annotated[int | None, typer.Option(help="Partition number, with --topic.", min=0)]
AllOption = Annotated[bool, typer.Option("--all-topic-partitions", help="All partitions.")]
FileOption = Annotated[
    Path | None,
    typer.Option("--path-to-json-file", help='{"partitions":[{"topic":"t","partition":0}]}', metavar="FILE"),
]


def register(app: typer.Typer) -> None:
    app.command("leader-election")(leader_election)


def leader_election(
    *,
    bootstrap_server: kafka_options.BootstrapOption = None,
    election_type: TypeOption = None,
    topic: kafka_options.TopicOption = None,
    partition: PartitionOption = None,
    all_topic_partitions: AllOption = False,
    path_to_json_file: FileOption = None,
    command_config: kafka_options.CommandConfigOption = None,
    command_property: kafka_options.CommandPropertyOption = None,
    timeout: kafka_options.TimeoutOption = kafka_options.DEFAULT_TIMEOUT_MS,
) -> None:
    """Elect leaders, as kafka-leader-election does."""
    from fencepost.tools.admin.cluster import elect_leaders

    kind = (election_type or "").upper()
    if not kind:
        raise usage('Missing required argument "[election-type]"', "Write --election-type preferred, or unclean.")
    if kind not in ("PREFERRED", "UNCLEAN"):
        raise usage(f"Unknown election type {election_type!r}.", "Write --election-type preferred, or unclean.")
    partitions = _partitions(topic, partition, all_topic_partitions, path_to_json_file)
    with kafka_options.admin_client(
        bootstrap_server, command_config, command_property, timeout, is_strict=False
    ) as client:
        outcomes = elect_leaders(client, unclean=kind == "UNCLEAN", partitions=partitions)
    if outcomes.elected:
        typer.echo(f"Successfully completed leader election ({kind}) for partitions {_names(outcomes.elected)}")
    if outcomes.not_needed:
        typer.echo(f"Valid replica already elected for partitions {_names(outcomes.not_needed)}")
    for key, reason in sorted(outcomes.failed.items()):
        typer.echo(f"Error completing leader election ({kind}) for partition: {key}: {reason}")
    if outcomes.failed:
        raise failure(
            f"{len(outcomes.failed)} replica(s) could not be elected",
            "`fencepost topics --describe` shows the in-sync replicas.",
        )


def _partitions(
    topic: str | None, partition: int | None, everything: bool, path: Path | None
) -> list[TopicPartition] | None:
    from fencepost.base.ids import TopicPartition
    from fencepost.tools.admin.json_files import ListFile

    if sum((topic is not None, everything, path is not None)) != 1:
        raise usage(
            "One and only one of the following options is required: all-topic-partitions, path-to-json-file, topic",
            "Add --topic orders --partition 0, or --all-topic-partitions.",
        )
    if (topic is None) != (partition is None):
        raise usage("--topic and --partition must be used together.", "Add --topic orders --partition 0.")
    if everything:
        return None
    if path is None:
        assert topic is not None and partition is not None, "the options were validated above"
        return [TopicPartition(topic, partition)]
    file = ListFile(
        "list of partitions", "partitions", 'Expected format: {"partitions":[{"topic":"orders","partition":0}]}.'
    )
    partitions = [TopicPartition(*file.partition(row)) for row in file.rows(path)]
    if len({*partitions}) < len(partitions):
        raise usage(f"{path} names a partition twice.", "List each partition once.")
    return partitions


def _names(partitions: tuple[TopicPartition, ...]) -> str:
    return ", ".join(str(key) for key in sorted(partitions))
