"""Options and the printing loop that the console consumers share."""

from __future__ import annotations

import sys
from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from fencepost.cli.show import say
from fencepost.cli.tools import kafka_options
from fencepost.lab.errors import LabError
from fencepost.tools.errors import FAILED, UnreadableRecord, failure, usage

if TYPE_CHECKING:
    from fencepost.tools.records.message_formatter import ConsumedRecord, Printer
    from fencepost.tools.schemas.serialization import Serialization

MaxOption = Annotated[int, typer.Option("--max-messages", help="Stop after this many records.", show_default=False)]
SilenceOption = Annotated[
    int, typer.Option("--timeout-ms", help="Stop after this many ms without a record.", show_default=False)
]
FormatterOption = Annotated[str | None, typer.Option(help="One of Kafka's classes, such as OffsetsMessageFormatter.")]
PropertyOption = Annotated[
    list[str] | None,
    typer.Option(
        "--property",
        "--formatter-property",
        help="What is printed, name=value: print.key, print.value, print.timestamp, print.partition, print.offset, "
        "print.epoch, print.headers, key.separator, line.separator, headers.separator, null.literal, "
        "key.deserializer, value.deserializer, headers.deserializer.",
        metavar="PROP",
    ),
]
FormatterConfigOption = Annotated[Path | None, typer.Option(help="A file with --property values.")]
ConsumerPropertyOption = Annotated[
    list[str] | None,
    typer.Option(help="A consumer property, such as fetch.min.bytes=1000; repeatable.", metavar="PROP"),
]
ConsumerConfigOption = Annotated[
    Path | None,
    typer.Option("--consumer.config", "--consumer-config", help="A file with client properties.", metavar="FILE"),
]
DeserializerOption = Annotated[
    str | None, typer.Option(help="Short for the --property of the same name.", metavar="CLASS")
]


def named_group(group: str | None, properties: Mapping[str, str]) -> str | None:
    """Return the group ID from `--group` or `group.id`. Raises LabError (usage) if they differ."""
    if group is not None and properties.get("group.id", group) != group:
        raise usage(
            f"The group ids provided in different places do not match: {group}, {properties['group.id']}.",
            "Set it only with --group.",
        )
    return group or properties.get("group.id")


def make_printer(
    class_name: str | None,
    config: Path | None,
    given: Sequence[str] | None,
    deserializers: Mapping[str, str | None],
    serialisations: tuple[Serialization, Serialization],
) -> Printer:
    """Build the record formatter. Options override the properties file. Raises LabError (usage).

    `serialisations` is the pair for keys and values.
    """
    from fencepost.tools.property_files import load_properties, parse_pairs
    from fencepost.tools.records.message_formatter import FORMATTERS, KNOWN
    from fencepost.tools.schemas.serialization import make_decoder

    chosen = {name: value for name, value in deserializers.items() if value}
    properties = {**load_properties(config), **chosen, **parse_pairs(given or [], "--property")}
    formatter = (class_name or "DefaultMessageFormatter").rpartition(".")[2]
    if formatter not in FORMATTERS:
        formats = [
            f"the format {serialisation.format}" for serialisation in serialisations if serialisation.format != "string"
        ]
        return _internal_printer(class_name or "", ignored=[*properties, *formats])
    prefixes = tuple(f"{side}.deserializer." for side in ("key", "value", "headers"))
    named = {name: value for name, value in properties.items() if not name.startswith(prefixes)}
    kafka_options.warn_of_unknown(named, KNOWN, "consumer")
    keys, values = serialisations
    return FORMATTERS[formatter](properties, make_decoder(keys), make_decoder(values))


def _internal_printer(class_name: str, ignored: Sequence[str]) -> Printer:
    from fencepost.tools.records.internal_formatters import INTERNAL_FORMATTERS, format_internal
    from fencepost.tools.records.message_formatter import FORMATTERS

    formatter = class_name.rpartition(".")[2]
    if formatter not in INTERNAL_FORMATTERS:
        raise usage(
            f"Unknown formatter {class_name}.",
            f"Use one of {', '.join([*FORMATTERS, *INTERNAL_FORMATTERS])}. Put a name with $ in single quotes.",
        )
    if ignored:
        say(f"{formatter} ignores {', '.join(ignored)}")
    return partial(format_internal, formatter)


def _unprintable(error: LabError | ValueError, *, has_skip_option: bool) -> LabError:
    if not isinstance(error, LabError):
        error = UnreadableRecord(f"Error processing message: {error}", "Check the deserializer.", FAILED)
    if has_skip_option and isinstance(error, UnreadableRecord):
        remedy = f"{error.remedy.removesuffix('.')}, or skip such records with --skip-message-on-error."
        return failure(error.cause, remedy)
    return error


def print_records(
    records: Iterator[ConsumedRecord], prints: Printer, *, has_skip_option: bool, skips_errors: bool = False
) -> None:
    """Print records until they end or Ctrl-C is pressed, then print their count. Raises LabError.

    `has_skip_option` is whether the tool has --skip-message-on-error, and `skips_errors` whether it was given.
    """
    count = 0
    try:
        for record in records:
            count += 1
            try:
                text = prints(record)
            except (LabError, ValueError) as error:
                if not skips_errors:
                    raise _unprintable(error, has_skip_option=has_skip_option) from error
                say(f"Error processing message, skipping this message: {error}")
                continue
            sys.stdout.buffer.write(text)
            sys.stdout.buffer.flush()
    except KeyboardInterrupt:
        pass
    except BrokenPipeError:
        say("Unable to write to standard out, closing consumer.")
        sys.stdout = None  # otherwise the flush at exit fails again
    finally:
        say(f"Processed a total of {count} messages")
