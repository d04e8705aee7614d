"""`fencepost console-consumer`: records on standard output, with kafka-console-consumer's flags and formats."""

from __future__ import annotations

import random
from collections.abc import Mapping
from contextlib import closing
from typing import TYPE_CHECKING, Annotated

import typer

from fencepost.cli.show import say
from fencepost.cli.tools import kafka_options, record_printing, serialisation_options
from fencepost.cli.tools.record_printing import make_printer, named_group, print_records
from fencepost.tools.errors import usage

if TYPE_CHECKING:
    from fencepost.tools.records.message_formatter import Printer
    from fencepost.tools.records.record_source import Selection

PartitionOption = Annotated[
    int | None, typer.Option(help="Read one partition, from its end unless --offset is given.", min=0)
]
OffsetOption = Annotated[str | None, typer.Option(help="Start offset: a number, earliest or latest.")]
BeginningOption = Annotated[
    bool, typer.Option("--from-beginning", help="Start at the earliest record if the group has no offset.")
]
GroupOption = Annotated[str | None, typer.Option(help="The consumer group.")]
IsolationOption = Annotated[str | None, typer.Option(help="read_committed, or read_uncommitted, the default.")]
SkipOption = Annotated[bool, typer.Option("--skip-message-on-error", help="Skip records that cannot be formatted.")]


def register(app: typer.Typer) -> None:
    app.command("console-consumer")(console_consumer)


def console_consumer(
    *,
    bootstrap_server: kafka_options.BootstrapOption = None,
    topic: kafka_options.TopicOption = None,
    include: kafka_options.IncludeOption = None,
    partition: PartitionOption = None,
    offset: OffsetOption = None,
    from_beginning: BeginningOption = False,
    max_messages: record_printing.MaxOption = -1,
    timeout_ms: record_printing.SilenceOption = -1,
    group: GroupOption = None,
    isolation_level: IsolationOption = None,
    skip_message_on_error: SkipOption = False,
    formatter: record_printing.FormatterOption = None,
    formatter_property: record_printing.PropertyOption = None,
    formatter_config: record_printing.FormatterConfigOption = None,
    key_deserializer: record_printing.DeserializerOption = None,
    value_deserializer: record_printing.DeserializerOption = None,
    consumer_property: record_printing.ConsumerPropertyOption = None,
    command_property: kafka_options.CommandPropertyOption = None,
    consumer_config: record_printing.ConsumerConfigOption = None,
    command_config: kafka_options.CommandConfigOption = None,
    key_format: serialisation_options.KeyFormatOption = None,
    value_format: serialisation_options.ValueFormatOption = None,
    key_schema: serialisation_options.KeySchemaOption = None,
    value_schema: serialisation_options.ValueSchemaOption = None,
    key_message: serialisation_options.KeyMessageOption = None,
    value_message: serialisation_options.ValueMessageOption = None,
    schema_registry: serialisation_options.RegistryOption = None,
) -> None:
    """Print the records of a topic until Ctrl-C, as kafka-console-consumer does."""
    from fencepost.tools.schemas.serialization import Serialization

    selection = _selection(topic, include, partition, offset, from_beginning)
    texts = {"--consumer-property": consumer_property, "--command-property": command_property}
    given = kafka_options.client_properties([consumer_config, command_config], texts)
    if isolation_level is not None:
        given["isolation.level"] = isolation_level
    properties = kafka_options.with_servers(_consumer_properties(given, group, from_beginning), bootstrap_server)
    deserializers = {"key.deserializer": key_deserializer, "value.deserializer": value_deserializer}
    key_format = serialisation_options.chosen_format(key_format, key_schema)
    value_format = serialisation_options.chosen_format(value_format, value_schema)
    keys = Serialization(key_format, key_schema, key_message, schema_registry)
    values = Serialization(value_format, value_schema, value_message, schema_registry)
    keys, values = serialisation_options.with_cluster_registry(keys, values, properties["bootstrap.servers"])
    prints = make_printer(formatter, formatter_config, formatter_property, deserializers, (keys, values))
    _print_records(properties, selection, prints, (max_messages, timeout_ms), skips_errors=skip_message_on_error)


def _selection(
    topic: str | None, include: str | None, partition: int | None, offset: str | None, from_beginning: bool
) -> Selection:
    """Validate the combination of options, as Kafka's `ConsoleConsumerOptions` does."""
    from fencepost.tools.records.record_source import EARLIEST, LATEST, Selection

    if (topic is None) == (include is None):
        raise usage("Exactly one of --include/--topic is required.", "For example: --topic orders.")
    if partition is not None and topic is None:
        raise usage("The topic is required when partition is specified.", "For example: --topic orders.")
    if offset is not None and partition is None:
        raise usage("The partition is required when offset is specified.", "For example: --partition 0.")
    if offset is not None and from_beginning:
        raise usage("Options from-beginning and offset cannot be specified together.", "Remove one of them.")
    ends = {"earliest": EARLIEST, "latest": LATEST}
    start = EARLIEST if from_beginning else LATEST
    if offset is not None:
        start = ends.get(offset.lower(), int(offset) if offset.isdigit() else -3)
    if start < EARLIEST:
        raise usage(
            f"The provided offset value '{offset}' is incorrect.",
            "Valid values are 'earliest', 'latest', or a non-negative long.",
        )
    return Selection(topic, include, partition, start)


def _consumer_properties(given: Mapping[str, str], group: str | None, from_beginning: bool) -> dict[str, str]:
    """Add `group.id` and `auto.offset.reset` to the consumer properties."""
    properties = {"client.id": "console-consumer", **given}
    named = named_group(group, properties)
    if named is None:  # a temporary group does not need committed offsets
        properties.setdefault("enable.auto.commit", "false")
    properties["group.id"] = named or f"console-consumer-{random.randrange(100_000)}"
    reset = properties.setdefault("auto.offset.reset", "earliest" if from_beginning else "latest")
    if from_beginning and reset != "earliest":
        raise usage(
            f"Can't simultaneously specify --from-beginning and 'auto.offset.reset={reset}'.",
            "Please remove one option.",
        )
    return properties


def _print_records(
    properties: Mapping[str, str],
    selection: Selection,
    prints: Printer,
    until: tuple[int, int],
    *,
    skips_errors: bool,
) -> None:
    """Print records until the count limit, idle timeout (ms) or Ctrl-C. Then print the count and leave the group."""
    from fencepost.tools.client.clients import make_consumer
    from fencepost.tools.interrupts import Interrupts
    from fencepost.tools.records.record_source import MANUAL_OFFSET_STORE, consume, select

    with Interrupts() as interrupts, closing(make_consumer({**properties, **MANUAL_OFFSET_STORE}, say)) as consumer:
        select(consumer, selection, properties, say)
        print_records(
            consume(consumer, *until, say, interrupts), prints, has_skip_option=True, skips_errors=skips_errors
        )
