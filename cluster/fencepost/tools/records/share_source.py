"""Polls and acknowledges records for the console share consumer (KIP-932)."""

from __future__ import annotations

import time
from collections.abc import Iterator
from dataclasses import replace
from typing import TYPE_CHECKING

from fencepost.tools.client.clients import Say
from fencepost.tools.errors import kafka_errors
from fencepost.tools.interrupts import Interrupts
from fencepost.tools.records.message_formatter import ConsumedRecord
from fencepost.tools.records.record_source import POLL_S, record_of, report_error

if TYPE_CHECKING:
    from confluent_kafka import AcknowledgeType, ShareConsumer


def consume_shared(
    consumer: ShareConsumer, acknowledge_type: AcknowledgeType, until: tuple[int, int], say: Say, interrupts: Interrupts
) -> Iterator[ConsumedRecord]:
    """Yield records until a limit in `until` is reached: (record count, idle timeout in ms), -1 for no limit.

    A record is acknowledged when the next one is requested. Raises LabError.
    """
    max_messages, timeout_ms = until
    count = 0
    last_s = time.monotonic()
    reported: set[str] = set()
    while count != max_messages:
        with kafka_errors("Cannot consume"):
            messages = list(interrupts.call(consumer.poll, POLL_S))
        for message in messages:
            error = message.error()
            if error is not None:
                report_error(error, reported, say)
                continue
            yield replace(record_of(message), delivery_count=message.delivery_count())
            with kafka_errors("Cannot acknowledge"):
                consumer.acknowledge(message, acknowledge_type)
            count += 1
            last_s = time.monotonic()
            if count == max_messages:
                return
        if not messages and timeout_ms >= 0 and (time.monotonic() - last_s) * 1000 > timeout_ms:
            return
