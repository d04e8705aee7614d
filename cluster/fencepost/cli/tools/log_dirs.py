"""`fencepost log-dirs`: print replica sizes by broker, with kafka-log-dirs' flags and JSON."""

from __future__ import annotations

from typing import Annotated

import typer

from fencepost.cli.tools import kafka_options
from fencepost.tools.errors import usage

DescribeOption = Annotated[bool, typer.Option("--describe", help="Show the log directories.")]
TopicsOption = Annotated[str | None, typer.Option("--topic-list", help="Topics to show: topic,topic.", metavar="LIST")]
BrokersOption = Annotated[str | None, typer.Option("--broker-list", help="Broker IDs to query: 1,2.", metavar="LIST")]


def register(app: typer.Typer) -> None:
    app.command("log-dirs")(log_dirs)


def log_dirs(
    *,
    bootstrap_server: kafka_options.BootstrapOption = None,
    describe: DescribeOption = False,
    topic_list: TopicsOption = None,
    broker_list: BrokersOption = None,
    command_config: kafka_options.CommandConfigOption = None,
    command_property: kafka_options.CommandPropertyOption = None,
    timeout: kafka_options.TimeoutOption = kafka_options.DEFAULT_TIMEOUT_MS,
) -> None:
    """Describe log directories, as kafka-log-dirs does."""
    from fencepost.tools.admin.cluster import describe_log_dirs

    if not describe:
        raise usage('Missing required argument "[describe]"', "Add --describe.")
    topics = [word.strip() for word in (topic_list or "").split(",") if word.strip()]
    words = [word.strip() for word in (broker_list or "").split(",") if word.strip()]
    if not all(word.isdigit() for word in words):
        raise usage(
            f"--broker-list {broker_list} is not a list of broker IDs.",
            "Write 1,2; `fencepost ps [--name NAME]` shows the ids.",
        )
    with kafka_options.admin_client(
        bootstrap_server, command_config, command_property, timeout, is_strict=False
    ) as client:
        typer.echo("Querying brokers for log directories information")
        queried, text = describe_log_dirs(client, [int(word) for word in words], topics)
    typer.echo(f"Received log directory information from brokers {','.join(map(str, queried))}")
    typer.echo(text)
