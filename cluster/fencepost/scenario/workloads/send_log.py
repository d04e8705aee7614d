"""Tracks the records that a workload sends without a transaction, and traces the outcome of each."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from functools import partial
from typing import Any

from fencepost.base.errors import ErrorCode
from fencepost.base.trace.events import RecordAcknowledged, RecordFailed, RecordSent, RecordUnknown
from fencepost.base.trace.waits import METADATA
from fencepost.client.errors import BEFORE_APPEND, ClientError
from fencepost.lab.targets.producers import REJECTIONS
from fencepost.scenario.workloads.base import Workload
from fencepost.scenario.workloads.libraries import error_name
from fencepost.scenario.workloads.records import Outgoing

OnOutcome = Callable[[RecordSent, BaseException | None], None]
"""Gets a record that has an outcome, and its error unless it was acknowledged."""


class SendLog:
    """The sends of one workload, across its restarts."""

    def __init__(self, workload: Workload, on_outcome: OnOutcome) -> None:
        self._workload, self._on_outcome = workload, on_outcome
        self.pending: dict[str, RecordSent] = {}
        """By name: the records without an outcome."""
        self.partitions = next((one.partitions for one in workload.target.spec.topics if one.name == self._topic), 1)
        """The number of partitions, as far as the producer knows."""

    @property
    def _topic(self) -> str:
        """The sample producer can move to another one."""
        return self._workload.client.writes or ""

    async def send(self, producer: Any, make: Callable[[bool], Outgoing]) -> tuple[RecordSent, Exception | None]:
        """Send a record. Return it, with the error if the producer did not queue it.

        `make` is called once the metadata has arrived, or with False if it has not.
        """
        workload, record = self._workload, None
        called_us = workload.target.now_us()
        try:
            known = await workload.calls.watch(METADATA, producer.partitions_for(self._topic))
            self.partitions = len(known) or self.partitions
            record = self._begin(make(True))
            if record.event.partition >= self.partitions:
                raise workload.library.error_for(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
            future = await producer.send(self._topic, **record.arguments)
        except workload.library.error as error:  # no metadata, or no room in a batch: the record was never sent
            blocked_us = 0 if record else workload.target.now_us() - called_us
            sent = (record or self._begin(make(False))).event
            name, limits = error_name(error), workload.limits_of(error)
            self._complete(RecordFailed(sent.topic, sent.partition, sent.value, name, blocked_us, limits), error)
            return sent, error
        future.add_done_callback(partial(self._on_response, record.event))
        return record.event, None

    async def flush(self, producer: Any) -> None:
        """Wait for the outcome of every record."""
        await producer.flush()
        if self.pending:  # flush may return before the callbacks of the last outcomes have run
            await asyncio.sleep(0)

    def abandon(self, reason: str) -> None:
        """Report the records that were still in flight."""
        for sent in self.pending.values():
            self._workload.emit(RecordUnknown(sent.topic, sent.partition, sent.value, reason))
        self.pending.clear()

    def _begin(self, record: Outgoing) -> Outgoing:
        self.pending[record.event.value] = record.event
        self._workload.emit(record.event)
        return record

    def _on_response(self, sent: RecordSent, future: asyncio.Future[Any]) -> None:
        record = (sent.topic, sent.partition, sent.value)
        try:
            metadata = future.result()
        except (Exception, asyncio.CancelledError) as error:  # noqa: BLE001  # every error is the record's outcome
            kind = RecordFailed if self._is_never_stored(error) else RecordUnknown
            self._complete(kind(*record, error_name(error), limits=self._workload.limits_of(error)), error)
        else:
            self._complete(RecordAcknowledged(*record, -1 if metadata is None else metadata.offset), None)

    def _is_never_stored(self, error: BaseException) -> bool:
        """aiokafka does not report how its earlier attempts ended."""
        code = self._workload.library.code_of(error)
        if code in REJECTIONS:
            return True
        if isinstance(error, ClientError):
            return error.is_never_stored
        return code in BEFORE_APPEND and self._workload.client.config.get("retries") == "0"

    def _complete(
        self, outcome: RecordAcknowledged | RecordFailed | RecordUnknown, error: BaseException | None
    ) -> None:
        if (sent := self.pending.pop(outcome.value, None)) is not None:
            self._workload.emit(outcome)
            self._on_outcome(sent, error)
