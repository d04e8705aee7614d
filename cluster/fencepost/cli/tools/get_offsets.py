"""`fencepost get-offsets`: print partition offsets, with kafka-get-offsets' flags and output."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated

import typer

from fencepost.cli.show import say
from fencepost.cli.tools import kafka_options
from fencepost.lab.topic_names import topic_remedy
from fencepost.tools.errors import failure, usage

if TYPE_CHECKING:
    from fencepost.tools.admin.log_offsets import PartitionRule

TopicOption = Annotated[str | None, typer.Option("--topic", help="Topic name or regular expression.")]
PartitionsOption = Annotated[str | None, typer.Option(help="Partition numbers, such as 0,1.", metavar="NUMBERS")]
RulesOption = Annotated[
    str | None,
    typer.Option(help="Topics with partitions, such as orders:1,clicks:5-,events:0-3 (end exclusive).", metavar="LIST"),
]
TimeOption = Annotated[
    str,
    typer.Option(help="latest, earliest, max-timestamp, or a Unix timestamp in ms.", metavar="TIME"),
]
InternalOption = Annotated[
    bool, typer.Option("--exclude-internal-topics", help="Exclude internal topics such as __consumer_offsets.")
]


def register(app: typer.Typer) -> None:
    app.command("get-offsets")(get_offsets)


def get_offsets(
    *,
    bootstrap_server: kafka_options.BootstrapOption = None,
    topic: TopicOption = None,
    partitions: PartitionsOption = None,
    topic_partitions: RulesOption = None,
    time: TimeOption = "latest",
    exclude_internal_topics: InternalOption = False,
    command_config: kafka_options.CommandConfigOption = None,
    command_property: kafka_options.CommandPropertyOption = None,
    timeout: kafka_options.TimeoutOption = kafka_options.DEFAULT_TIMEOUT_MS,
) -> None:
    """Print where partitions begin or end, as kafka-get-offsets does: topic:partition:offset."""
    from fencepost.tools.admin.log_offsets import choose, find_offsets, parse_time

    rules, wanted = _rules(topic, partitions, topic_partitions), parse_time(time)
    with kafka_options.admin_client(
        bootstrap_server, command_config, command_property, timeout, is_strict=False
    ) as client:
        leaders = client.leaders()
        chosen = choose(leaders, rules, exclude_internal=exclude_internal_topics)
        if not chosen:
            raise failure(
                "Could not match any topic-partitions with the specified filters",
                topic_remedy(topic or "", {key.topic for key in leaders} - {topic}),
            )
        offsets = find_offsets(client, {key: leaders[key] for key in chosen}, wanted)
    for key, reason in offsets.failed.items():
        say(f"Skip getting offsets for topic-partition {key} due to error: {reason}")
    for key in sorted(offsets.offsets, key=str):
        typer.echo(f"{key.topic}:{key.partition}:{offsets.offsets[key]}")


def _rules(topic: str | None, partitions: str | None, topic_partitions: str | None) -> list[PartitionRule]:
    from fencepost.tools.admin.log_offsets import PartitionRule, parse_partitions, parse_rules

    if topic_partitions is None:
        return [PartitionRule(topic, parse_partitions(partitions or ""))]
    if topic is not None or partitions is not None:
        raise usage("--topic-partitions cannot be used with --topic or --partitions", "Remove one of them.")
    return parse_rules(topic_partitions)
