"""`fencepost producer-perf-test`: measure producer throughput and latency, with Kafka's flags and output."""

from __future__ import annotations

import random
import time
import uuid
from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from fencepost.analysis.plurals import noun_for
from fencepost.cli.show import say
from fencepost.cli.tools import kafka_options
from fencepost.lab.text_files import file_lines
from fencepost.tools.errors import failure, usage

if TYPE_CHECKING:
    from fencepost.tools.interrupts import Interrupts
    from fencepost.tools.records.performance import ProducerStatistics

_RECORD_BYTES_MAX = 1_000_000_000  # librdkafka's limit

CountOption = Annotated[int, typer.Option(help="Number of records to send.", min=1)]
SizeOption = Annotated[int | None, typer.Option(help="Each record's size, in bytes.", min=1, max=_RECORD_BYTES_MAX)]
ThroughputOption = Annotated[float, typer.Option(help="Maximum records per second; -1 for no limit.")]
PayloadOption = Annotated[Path | None, typer.Option(help="Take records from this file, at random.", metavar="FILE")]
DelimiterOption = Annotated[str, typer.Option(help="Delimiter between payloads in the file.")]
MonotonicOption = Annotated[bool, typer.Option("--payload-monotonic", help="Records are 0, 1, 2 and so on.")]
PropsOption = Annotated[
    list[str] | None, typer.Option(help="Producer properties, name=value name=value.", metavar="PROP...")
]
TransactionalOption = Annotated[str | None, typer.Option(help="Send in transactions with this ID.")]
DurationOption = Annotated[int | None, typer.Option(help="Transaction duration in ms. Default: 3000.", min=1)]
IntervalOption = Annotated[int, typer.Option(help="Reporting interval in ms.", min=1)]

_POLL_S = 0.1
_TRANSACTION_MS = 3_000
_LETTERS = bytes(65 + number % 26 for number in range(256))


def register(app: typer.Typer) -> None:
    parsed = kafka_options.kafka_command(several_values=("--producer-props",))
    app.command("producer-perf-test", cls=parsed)(producer_perf_test)


def producer_perf_test(
    *,
    topic: kafka_options.TopicOption = None,
    num_records: CountOption,
    throughput: ThroughputOption,
    record_size: SizeOption = None,
    payload_file: PayloadOption = None,
    payload_delimiter: DelimiterOption = "\\n",
    payload_monotonic: MonotonicOption = False,
    bootstrap_server: kafka_options.BootstrapOption = None,
    producer_props: PropsOption = None,
    producer_config: kafka_options.ProducerConfigOption = None,
    command_property: kafka_options.CommandPropertyOption = None,
    command_config: kafka_options.CommandConfigOption = None,
    transactional_id: TransactionalOption = None,
    transaction_duration_ms: DurationOption = None,
    reporting_interval: IntervalOption = 5_000,
) -> None:
    """Measure producer throughput and latency, as kafka-producer-perf-test does."""
    from fencepost.tools.client.clients import make_producer
    from fencepost.tools.interrupts import Interrupts
    from fencepost.tools.records.performance import ProducerStatistics

    name = kafka_options.required_topic(topic)
    if (record_size is not None) + (payload_file is not None) + payload_monotonic != 1:
        raise usage("Exactly one of --record-size, --payload-file, --payload-monotonic is required.", "Choose one.")
    texts = {"--producer-props": producer_props, "--command-property": command_property}
    given = kafka_options.client_properties([producer_config, command_config], texts)
    given = kafka_options.with_servers(given, bootstrap_server or given.get("bootstrap.servers", bootstrap_server))
    if transactional_id or transaction_duration_ms:
        fallback = given.get("transactional.id", f"performance-producer-{uuid.uuid4()}")
        given["transactional.id"] = transactional_id or fallback
    payloads = _payloads(record_size, payload_file, payload_delimiter)
    producer = make_producer({"client.id": "perf-producer-client", **given}, say)
    statistics = ProducerStatistics(num_records, _now_ms(), typer.echo, reporting_interval)
    transaction_ms = (transaction_duration_ms or _TRANSACTION_MS) if "transactional.id" in given else None
    with Interrupts() as interrupts:
        _PacedSender(producer, name, statistics, interrupts).send(payloads, num_records, throughput, transaction_ms)
    typer.echo(statistics.total(_now_ms()))


class _PacedSender:
    """Sends records at a given rate."""

    def __init__(self, producer: Any, topic: str, statistics: ProducerStatistics, interrupts: Interrupts) -> None:
        self._producer = producer
        self._interrupts = interrupts
        self._topic = topic
        self._statistics = statistics
        self._failed = 0

    def send(self, payloads: Iterator[bytes], count: int, per_s: float, transaction_ms: int | None) -> None:
        """Send `count` records, in transactions of `transaction_ms` when that is given. Raises LabError."""
        from fencepost.tools.errors import kafka_errors

        with kafka_errors("Cannot send"):
            if transaction_ms is not None:
                self._producer.init_transactions()
            began_s, transaction_began_s = time.monotonic(), None
            for number in range(count):
                if transaction_ms is not None and transaction_began_s is None:
                    self._producer.begin_transaction()
                    transaction_began_s = time.monotonic()
                self._send_one(next(payloads))
                if transaction_began_s is not None and (time.monotonic() - transaction_began_s) * 1000 >= (
                    transaction_ms or 0
                ):
                    self._commit()
                    transaction_began_s = None
                self._interrupts.call(self._producer.poll, 0)
                while per_s > 0 and (ahead_s := (number + 1) / per_s - (time.monotonic() - began_s)) > 0.001:
                    # Returns early on a delivery report.
                    self._interrupts.call(self._producer.poll, min(ahead_s, _POLL_S))
            if transaction_began_s is not None:
                self._commit()
            self._flush()
        if self._failed:
            raise failure(
                f"{self._failed} of {count} {noun_for(count, 'record was', 'records were')} not delivered.",
                "See the errors above.",
            )

    def _commit(self) -> None:
        self._flush()
        self._producer.commit_transaction()

    def _flush(self) -> None:
        while self._interrupts.call(self._producer.flush, _POLL_S):
            pass

    def _send_one(self, payload: bytes) -> None:
        began_s = time.monotonic()
        size = len(payload)

        def done(error: Any, _: Any) -> None:
            if error is None:
                self._statistics.record(int((time.monotonic() - began_s) * 1000), size, _now_ms())
                return
            self._failed += 1
            if self._failed == 1:
                say(f"{error.name().lstrip('_')}: {error.str()}")

        while True:
            try:
                self._producer.produce(self._topic, payload, on_delivery=done)
                return
            except BufferError:
                self._interrupts.call(self._producer.poll, _POLL_S)


def _payloads(size: int | None, path: Path | None, delimiter: str) -> Iterator[bytes]:
    """Return an endless stream of payloads: seeded random letters, random lines of a file, or numbers."""
    rng = random.Random(0)
    if path is not None:
        typer.echo(f"Reading payloads from: {path.absolute()}")
        lines = "\n".join(file_lines(path)).split("\n" if delimiter == "\\n" else delimiter)
        if lines and not lines[-1]:
            lines.pop()
        if not lines:
            raise usage(f"{path} is empty.", "Name a file with a payload on each line.")
        typer.echo(f"Number of messages read: {len(lines)}")
        return iter(lambda: rng.choice(lines).encode(), None)
    if size is not None:
        return iter(lambda: rng.randbytes(size).translate(_LETTERS), None)
    return (str(number).encode() for number in range(2**63))


def _now_ms() -> int:
    return time.time_ns() // 1_000_000
