"""`fencepost console-producer`: sends a record for each input line, with kafka-console-producer's flags.

Omitted flags keep the client's defaults. Kafka's tool differs: it lingers for one second (`--timeout`) and fails a
record after three retries.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from fencepost.analysis.plurals import noun_for
from fencepost.cli.show import say
from fencepost.cli.tools import kafka_options, serialisation_options
from fencepost.lab.errors import LabError
from fencepost.lab.text_files import text_lines
from fencepost.tools.errors import failure, usage

if TYPE_CHECKING:
    from fencepost.tools.interrupts import Interrupts
    from fencepost.tools.records.line_reader import LineReader
    from fencepost.tools.records.record_sender import RecordSender
    from fencepost.tools.schemas.serialization import Encoder

SyncOption = Annotated[bool, typer.Option("--sync", help="Wait until each record is acknowledged.")]
CodecOption = Annotated[
    str | None, typer.Option(help="none, gzip, snappy, lz4 or zstd; gzip when no value is given.", metavar="[CODEC]")
]
AcksOption = Annotated[str | None, typer.Option(help="acks: all (or -1), 1 or 0.")]
BatchOption = Annotated[int | None, typer.Option(help="batch.size, in bytes.")]
BufferOption = Annotated[int | None, typer.Option(help="buffer.memory, in bytes.")]
RetriesOption = Annotated[int | None, typer.Option(help="retries.")]
BackoffOption = Annotated[int | None, typer.Option(help="retry.backoff.ms.")]
RequestTimeoutOption = Annotated[int | None, typer.Option(help="request.timeout.ms.")]
ExpiryOption = Annotated[int | None, typer.Option(help="metadata.max.age.ms.")]
BlockOption = Annotated[int | None, typer.Option(help="max.block.ms; has no effect.")]
SocketOption = Annotated[int | None, typer.Option(help="send.buffer.bytes.")]
LingerOption = Annotated[int | None, typer.Option(help="linger.ms: how long a batch may wait to fill.")]
ReaderOption = Annotated[str | None, typer.Option(help="Only Kafka's LineMessageReader.")]
PropertyOption = Annotated[
    list[str] | None,
    typer.Option(
        "--property",
        "--reader-property",
        help="How lines are read, name=value: parse.key, key.separator, parse.headers, headers.delimiter, "
        "headers.separator, headers.key.separator, ignore.error, null.marker.",
        metavar="PROP",
    ),
]
ReaderConfigOption = Annotated[Path | None, typer.Option(help="A file with --property values.")]
ProducerPropertyOption = Annotated[
    list[str] | None, typer.Option(help="A producer property, such as linger.ms=5; repeatable.", metavar="PROP")
]

_PROBE_TIMEOUT_S = 0.3
_LAST_FLUSH_S = 5.0


def register(app: typer.Typer) -> None:
    parsed = kafka_options.kafka_command(optional_values={"--compression-codec": "gzip"})
    app.command("console-producer", cls=parsed)(console_producer)


def console_producer(
    *,
    bootstrap_server: kafka_options.BootstrapOption = None,
    broker_list: kafka_options.BrokerListOption = None,
    topic: kafka_options.TopicOption = None,
    sync: SyncOption = False,
    compression_codec: CodecOption = None,
    request_required_acks: AcksOption = None,
    batch_size: BatchOption = None,
    max_partition_memory_bytes: BatchOption = None,
    max_memory_bytes: BufferOption = None,
    message_send_max_retries: RetriesOption = None,
    retry_backoff_ms: BackoffOption = None,
    request_timeout_ms: RequestTimeoutOption = None,
    metadata_expiry_ms: ExpiryOption = None,
    max_block_ms: BlockOption = None,
    socket_buffer_size: SocketOption = None,
    timeout: LingerOption = None,
    line_reader: ReaderOption = None,
    reader_property: PropertyOption = None,
    reader_config: ReaderConfigOption = None,
    producer_property: ProducerPropertyOption = None,
    command_property: kafka_options.CommandPropertyOption = None,
    producer_config: kafka_options.ProducerConfigOption = None,
    command_config: kafka_options.CommandConfigOption = None,
    key_format: serialisation_options.KeyFormatOption = None,
    value_format: serialisation_options.ValueFormatOption = None,
    key_schema: serialisation_options.KeySchemaOption = None,
    value_schema: serialisation_options.ValueSchemaOption = None,
    key_message: serialisation_options.KeyMessageOption = None,
    value_message: serialisation_options.ValueMessageOption = None,
    schema_registry: serialisation_options.RegistryOption = None,
) -> None:
    """Send a record for each line of standard input, as kafka-console-producer does."""
    from fencepost.tools.interrupts import Interrupts
    from fencepost.tools.schemas.serialization import Serialization, make_encoder

    name = kafka_options.required_topic(topic)
    flags = {
        "compression.type": compression_codec,
        "acks": request_required_acks,
        "batch.size": max_partition_memory_bytes if max_partition_memory_bytes is not None else batch_size,
        "buffer.memory": max_memory_bytes,
        "retries": message_send_max_retries,
        "retry.backoff.ms": retry_backoff_ms,
        "request.timeout.ms": request_timeout_ms,
        "metadata.max.age.ms": metadata_expiry_ms,
        "max.block.ms": max_block_ms,
        "send.buffer.bytes": socket_buffer_size,
        "linger.ms": timeout,
    }
    texts = {"--producer-property": producer_property, "--command-property": command_property}
    chosen = kafka_options.client_properties([producer_config, command_config], texts)
    chosen.update({flag: str(value) for flag, value in flags.items() if value is not None})
    if "transactional.id" in chosen:  # Kafka's tool accepts it and then fails to send
        raise usage(
            "The console producer does not support transactions.",
            "Remove transactional.id, or use `fencepost producer-perf-test --transactional-id`.",
        )
    chosen = kafka_options.with_servers(chosen, bootstrap_server, broker_list)
    reader = _reader(line_reader, reader_config, reader_property)
    key_format = serialisation_options.chosen_format(key_format, key_schema)
    value_format = serialisation_options.chosen_format(value_format, value_schema)
    keys = Serialization(key_format, key_schema, key_message, schema_registry)
    values = Serialization(value_format, value_schema, value_message, schema_registry)
    keys, values = serialisation_options.with_cluster_registry(keys, values, chosen["bootstrap.servers"])
    encoders = make_encoder(keys, f"{name}-key"), make_encoder(values, f"{name}-value")
    with Interrupts() as interrupts:
        _send_lines(_sender(name, chosen, interrupts, sync), chosen["bootstrap.servers"], reader, *encoders)


def _reader(class_name: str | None, file: Path | None, texts: list[str] | None) -> LineReader:
    from fencepost.tools.property_files import load_properties, parse_pairs
    from fencepost.tools.records.line_reader import KNOWN, LineReader

    if class_name is not None and class_name.rpartition(".")[2] != "LineMessageReader":
        raise usage(f"Unknown line reader {class_name}.", "Java classes cannot be loaded. Remove --line-reader.")
    properties = {**load_properties(file), **parse_pairs(texts or [], "--property")}
    kafka_options.warn_of_unknown(properties, [*KNOWN, "topic"], "producer")
    return LineReader(properties)


def _sender(topic: str, properties: Mapping[str, str], interrupts: Interrupts, sync: bool) -> RecordSender:
    from fencepost.tools.client.clients import intended_topic, make_producer
    from fencepost.tools.records.record_sender import RecordSender

    producer = make_producer({"client.id": "console-producer", **properties}, say, reports_retries=True)
    if similar := interrupts.call(intended_topic, producer, topic):
        say(f"There is no topic {topic} yet; did you mean {similar}?")
    return RecordSender(producer, topic, interrupts, sync=sync, say=say)


def _send_lines(
    sender: RecordSender, servers: str, reader: LineReader, encode_key: Encoder, encode_value: Encoder
) -> None:
    """Send lines until the input ends.

    Buffered records are flushed even after an invalid line. After Ctrl-C they get a few seconds, and none if no broker
    is reachable.
    """
    from fencepost.tools.client.clients import why_unreachable

    try:
        for number, text in enumerate(_lines(), 1):
            line = reader.parse(text, number)
            key = _encoded(line.key, encode_key, number)
            value = _encoded(line.value, encode_value, number)
            sender.send(key, value, line.headers)
    except KeyboardInterrupt:
        sender.give_up(after_s=_LAST_FLUSH_S if why_unreachable(servers, _PROBE_TIMEOUT_S) is None else 0)
        raise
    finally:
        sender.close()
    if sender.failed:
        raise failure(
            f"{sender.failed} {noun_for(sender.failed, 'record was', 'records were')} not delivered.",
            "See the errors above.",
        )


def _encoded(text: str | None, encode: Encoder, number: int) -> bytes | None:
    """Encode a key or value. Raises LabError with the line number."""
    try:
        return None if text is None else encode(text)
    except LabError as error:
        raise LabError(f"Line {number}: {error.cause}", error.remedy, error.exit_code) from error


def _lines() -> Iterator[str]:
    """Yield input lines without terminators, with a prompt in a terminal."""
    is_interactive = sys.stdin.isatty() and sys.stderr.isatty()
    lines = text_lines(sys.stdin.buffer, "Standard input", allows_nul=True)  # a record may have any character
    while True:
        if is_interactive:
            sys.stderr.write(">")
            sys.stderr.flush()
        line = next(lines, None)
        if line is None:
            return
        yield line
