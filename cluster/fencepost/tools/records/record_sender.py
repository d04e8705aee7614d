"""Sends the console producer's records and reports failures (Kafka: `ErrorLoggingCallback`).

A thread polls for delivery reports, so that errors appear while the tool waits for input. With `sync` there is no such
thread: nothing is in flight then, and two pollers would block each other.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from fencepost.analysis.wording import count
from fencepost.tools.client.clients import Say
from fencepost.tools.errors import kafka_errors
from fencepost.tools.interrupts import Interrupts

if TYPE_CHECKING:
    from confluent_kafka import Producer

POLL_S = 0.1
TIMEOUT_S = 2.0
"""How long a flush may block before a waiting message is printed."""


class RecordSender:
    """Sends records to one topic. Call `close` to flush the records in flight."""

    def __init__(self, producer: Producer, topic: str, interrupts: Interrupts, *, sync: bool, say: Say) -> None:
        self.failed = 0
        """How many records were not delivered."""
        self._sent = self._reported = 0
        self._producer = producer
        self._topic = topic
        self._interrupts = interrupts
        self._sync = sync
        self._say = say
        self._closing = threading.Event()
        self._reports = threading.Thread(target=self._poll_delivery_reports, daemon=True)
        if not sync:
            self._reports.start()

    def send(self, key: bytes | None, value: bytes | None, headers: Sequence[tuple[str, bytes | None]] = ()) -> None:
        """Send a record. Blocks while the buffer is full, and with `sync` until the record is acknowledged."""
        from confluent_kafka import KafkaException

        with kafka_errors(f"Cannot send to topic {self._topic}"):
            while True:
                try:
                    self._producer.produce(
                        self._topic, value=value, key=key, headers=list(headers), on_delivery=self._on_delivery
                    )
                    self._sent += 1
                    break
                except BufferError:
                    self._interrupts.call(self._producer.poll, POLL_S)
                except KafkaException as error:
                    if error.args[0].name() != "MSG_SIZE_TOO_LARGE":
                        raise
                    self._report_failure(key, value, "RECORD_TOO_LARGE: it is larger than max.request.size permits")
                    break
        if self._sync:
            self._flush()

    def give_up(self, after_s: float = 0) -> None:
        """Fail the records that are still in flight after a time, so that `close` does not block."""
        deadline_s = time.monotonic() + after_s
        try:
            while time.monotonic() < deadline_s and self._interrupts.call(self._producer.flush, POLL_S):
                pass
        finally:
            self._producer.purge()

    def close(self) -> None:
        """Wait until every record is delivered or has failed."""
        try:
            self._flush()
        except KeyboardInterrupt:
            self.give_up()
            self._flush()  # reports the records that were given up
            raise
        finally:
            self._closing.set()
            if not self._sync:
                self._reports.join()

    def _flush(self) -> None:
        began_s = time.monotonic()
        is_reported = False
        while self._interrupts.call(self._producer.flush, POLL_S):
            remaining = self._sent - self._reported  # the client's own count includes its log lines
            if remaining and not is_reported and time.monotonic() - began_s > TIMEOUT_S:
                is_reported = True
                self._say(f"Waiting for {count(remaining)} to be acknowledged. Press Ctrl-C to give up.")

    def _poll_delivery_reports(self) -> None:
        while not self._closing.is_set():
            self._producer.poll(POLL_S)

    def _on_delivery(self, error: Any, message: Any) -> None:
        self._reported += 1
        if error is not None:
            key, name = message.key(), error.name()
            keyless = "; a compacted topic requires a key" if key is None and name == "INVALID_RECORD" else ""
            self._report_failure(key, message.value(), f"{name.lstrip('_')}: {error.str()}{keyless}")

    def _report_failure(self, key: bytes | None, value: bytes | None, reason: str) -> None:
        """Report a failed record without stopping the others."""
        self.failed += 1
        self._say(
            f"Error when sending message to topic {self._topic} with key: {_size(key)}, value: {_size(value)} "
            f"with error: {reason}"
        )


def _size(content: bytes | None) -> str:
    return "null" if content is None else f"{len(content)} bytes"
