"""`fencepost consumer-perf-test`: measure consumer throughput, with Kafka's flags and output."""

from __future__ import annotations

import random
import time
from contextlib import closing
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from fencepost.cli.show import say
from fencepost.cli.tools import kafka_options
from fencepost.tools.errors import usage
from fencepost.tools.interrupts import Interrupts

if TYPE_CHECKING:
    from fencepost.tools.records.performance import ConsumerStatistics

CountOption = Annotated[
    int | None, typer.Option("--messages", "--num-records", help="Number of records to consume.", min=1)
]
GroupOption = Annotated[str | None, typer.Option(help="The consumer group. Default: a new one.")]
FetchSizeOption = Annotated[int, typer.Option(help="max.partition.fetch.bytes.")]
LatestOption = Annotated[
    bool, typer.Option("--from-latest", help="Start at the latest offset instead of the earliest.")
]
SocketOption = Annotated[int, typer.Option(help="receive.buffer.bytes.")]
ConsumerConfigOption = Annotated[
    Path | None, typer.Option("--consumer.config", "--consumer-config", help="A file of properties.", metavar="FILE")
]
DetailedOption = Annotated[bool, typer.Option("--show-detailed-stats", help="Show a line for each interval.")]
IdleTimeoutOption = Annotated[int, typer.Option("--timeout", help="Stop after this many ms without a record.", min=1)]
IntervalOption = Annotated[int, typer.Option(help="Reporting interval in ms.", min=1)]
DateOption = Annotated[str, typer.Option(help="Timestamp format, as in java.text.SimpleDateFormat.")]
HideOption = Annotated[bool, typer.Option("--hide-header", help="Omit the header line.")]

_POLL_S = 0.1
_BATCH = 500


def register(app: typer.Typer) -> None:
    app.command("consumer-perf-test")(consumer_perf_test)


def consumer_perf_test(
    *,
    bootstrap_server: kafka_options.BootstrapOption = None,
    broker_list: kafka_options.BrokerListOption = None,
    topic: kafka_options.TopicOption = None,
    include: kafka_options.IncludeOption = None,
    messages: CountOption = None,
    group: GroupOption = None,
    fetch_size: FetchSizeOption = 1024 * 1024,
    from_latest: LatestOption = False,
    socket_buffer_size: SocketOption = 2 * 1024 * 1024,
    consumer_config: ConsumerConfigOption = None,
    command_config: kafka_options.CommandConfigOption = None,
    command_property: kafka_options.CommandPropertyOption = None,
    show_detailed_stats: DetailedOption = False,
    timeout: IdleTimeoutOption = 10_000,
    reporting_interval: IntervalOption = 5_000,
    date_format: DateOption = "yyyy-MM-dd HH:mm:ss:SSS",
    hide_header: HideOption = False,
) -> None:
    """Measure consumer throughput, as kafka-consumer-perf-test does."""
    from fencepost.tools.client.clients import make_consumer
    from fencepost.tools.records.performance import (
        CONSUMER_DETAILED_HEADER,
        CONSUMER_HEADER,
        ConsumerStatistics,
        date_formatter,
    )
    from fencepost.tools.records.record_source import whole_name

    if (topic is None) == (include is None):
        raise usage("Exactly one of --include/--topic is required.", "For example: --topic orders.")
    if messages is None:
        raise usage('Missing required argument "[messages]"', "For example: --messages 1000.")
    given = kafka_options.client_properties([consumer_config, command_config], {"--command-property": command_property})
    properties = {
        "auto.offset.reset": "latest" if from_latest else "earliest",
        "check.crcs": "false",
        **kafka_options.with_servers(given, bootstrap_server, broker_list),
        "group.id": group or given.get("group.id") or f"perf-consumer-{random.randrange(100_000)}",
        "max.partition.fetch.bytes": str(fetch_size),
        "receive.buffer.bytes": str(socket_buffer_size),
    }
    if not hide_header:
        typer.echo(CONSUMER_DETAILED_HEADER if show_detailed_stats else CONSUMER_HEADER)
    consumer = make_consumer(properties, say)
    statistics = ConsumerStatistics(_now_ms(), date_formatter(date_format, None))
    interval_ms = reporting_interval if show_detailed_stats else None
    wanted = topic or whole_name(include or "")
    with Interrupts() as interrupts, closing(consumer):
        _consume(consumer, wanted, statistics, interrupts, count=messages, timeout_ms=timeout, interval_ms=interval_ms)
        end_ms = _now_ms()
    if not show_detailed_stats:
        typer.echo(statistics.total(end_ms))


def _consume(
    consumer: Any,
    topic: str,
    statistics: ConsumerStatistics,
    interrupts: Interrupts,
    *,
    count: int,
    timeout_ms: int,
    interval_ms: int | None,
) -> None:
    """Consume `count` records, or until idle for `timeout_ms`. Print statistics every `interval_ms`."""
    from fencepost.tools.errors import kafka_errors
    from fencepost.tools.records.record_source import report_error

    reported: set[str] = set()
    joining_ms = _now_ms()

    def assigned(*_: Any) -> None:
        statistics.assigned(_now_ms() - joining_ms)

    def revoked(*_: Any) -> None:
        nonlocal joining_ms
        joining_ms = _now_ms()

    with kafka_errors("Cannot consume"):
        consumer.subscribe([topic], on_assign=assigned, on_revoke=revoked)
        last_ms = reported_ms = _now_ms()
        while statistics.count < count:
            polled = interrupts.call(consumer.consume, _BATCH, _POLL_S)
            records = [message for message in polled if message.error() is None]
            for error in [message.error() for message in polled if message.error() is not None]:
                report_error(error, reported, say)
            now_ms = _now_ms()
            for record in records[: count - statistics.count]:
                statistics.record(len(record.key() or b"") + len(record.value() or b""))
            last_ms = now_ms if records else last_ms
            if interval_ms is not None and now_ms - reported_ms >= interval_ms:
                typer.echo(statistics.progress(now_ms))
                reported_ms = now_ms
            if now_ms - last_ms > timeout_ms:
                say(
                    "WARNING: Exiting before consuming the expected number of messages: timeout "
                    f"({timeout_ms} ms) exceeded. You can use the --timeout option to increase the timeout."
                )
                return


def _now_ms() -> int:
    return time.time_ns() // 1_000_000
