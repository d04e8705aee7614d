"""`fencepost console-share-consumer`: prints records as a share group member, with Kafka's flags (KIP-932)."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import closing
from typing import TYPE_CHECKING, Annotated

import typer

from fencepost.cli.show import say
from fencepost.cli.tools import kafka_options, record_printing, serialisation_options
from fencepost.cli.tools.record_printing import make_printer, named_group, print_records
from fencepost.lab.errors import LabError
from fencepost.lab.installation import install_advice
from fencepost.tools.errors import usage

if TYPE_CHECKING:
    from fencepost.tools.records.message_formatter import Printer

DEFAULT_GROUP = "console-share-consumer"

GroupOption = Annotated[str | None, typer.Option(help="The share group.", show_default=DEFAULT_GROUP)]
ReleaseOption = Annotated[bool, typer.Option("--release", help="Release the records for redelivery.")]
RejectOption = Annotated[bool, typer.Option("--reject", help="Reject the records, so that they are not redelivered.")]


def register(app: typer.Typer) -> None:
    app.command("console-share-consumer")(console_share_consumer)


def console_share_consumer(
    *,
    bootstrap_server: kafka_options.BootstrapOption = None,
    topic: kafka_options.TopicOption = None,
    group: GroupOption = None,
    max_messages: record_printing.MaxOption = -1,
    timeout_ms: record_printing.SilenceOption = -1,
    release: ReleaseOption = False,
    reject: RejectOption = False,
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
    """Print and acknowledge records as a member of a share group, until Ctrl-C."""
    from fencepost.tools.schemas.serialization import Serialization

    name = kafka_options.required_topic(topic)
    if release and reject:
        raise usage("At most one of --reject and --release may be specified.", "Remove one of them.")
    texts = {"--consumer-property": consumer_property, "--command-property": command_property}
    given = kafka_options.client_properties([consumer_config, command_config], texts)
    named = named_group(group, given) or DEFAULT_GROUP
    properties = kafka_options.with_servers({"client.id": DEFAULT_GROUP, **given, "group.id": named}, bootstrap_server)
    deserializers = {"key.deserializer": key_deserializer, "value.deserializer": value_deserializer}
    key_format = serialisation_options.chosen_format(key_format, key_schema)
    value_format = serialisation_options.chosen_format(value_format, value_schema)
    keys = Serialization(key_format, key_schema, key_message, schema_registry)
    values = Serialization(value_format, value_schema, value_message, schema_registry)
    keys, values = serialisation_options.with_cluster_registry(keys, values, properties["bootstrap.servers"])
    prints = make_printer(formatter, formatter_config, formatter_property, deserializers, (keys, values))
    acknowledge_type = "RELEASE" if release else "REJECT" if reject else "ACCEPT"
    _print_shared(properties, name, acknowledge_type, (max_messages, timeout_ms), prints)


def _print_shared(
    properties: Mapping[str, str], topic: str, acknowledge_type: str, until: tuple[int, int], prints: Printer
) -> None:
    """Print records until the count limit, idle timeout (ms) or Ctrl-C, then leave the group."""
    try:
        from confluent_kafka import AcknowledgeType
    except ImportError as error:
        cause = "The installed confluent-kafka has no share consumer. Version 2.16 has one."
        raise LabError(cause, install_advice("confluent-kafka>=2.16")) from error

    from fencepost.tools.client.clients import make_share_consumer
    from fencepost.tools.interrupts import Interrupts
    from fencepost.tools.records.share_source import consume_shared

    with Interrupts() as interrupts, closing(make_share_consumer(properties, say)) as consumer:
        consumer.subscribe([topic])
        records = consume_shared(consumer, AcknowledgeType[acknowledge_type], until, say, interrupts)
        print_records(records, prints, has_skip_option=False)
