"""Record a client of kafka-python in place, by giving it a subclass that overrides public methods."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from functools import partial
from itertools import chain
from typing import Any

from fencepost.base.trace.histories import EARLIEST, LATEST
from fencepost.base.trace.recorder import Partition, PolledRecord, Recorder, checksum_of, checksum_of_data
from fencepost.testing.watching.calls import (
    RecordedClient,
    RecordedTransactions,
    argument,
    error_name,
    number,
    on_error,
)
from fencepost.testing.watching.in_place import library_class, methods_of, record_in_place


def watch(client: Any, recorder: Recorder) -> None:
    """Record one producer or consumer from now on."""
    recording = _RecordedProducer if recorder.opened.role == "producer" else _RecordedConsumer
    record_in_place(
        client, library_class(client, "kafka"), recorder, methods_of(recording), _fencepost_is_iterating=False
    )


class _RecordedProducer(RecordedTransactions):
    def send(self, *arguments: Any, **keywords: Any) -> Any:
        recorder, given = self._fencepost, partial(argument, arguments, keywords)
        checksum = checksum_of_data(given(2, "key"), given(1, "value"))
        partition, timestamp = number(given(4, "partition")), number(given(5, "timestamp_ms"))
        serial = recorder.send(str(given(0, "topic")), partition, checksum, timestamp)
        with on_error(partial(recorder.send_failed, serial, may_be_stored=False)):
            future = self._unwatched.send(*arguments, **keywords)
        recorder.queued(serial)
        future.add_callback(lambda stored: recorder.acknowledged(serial, stored.partition, number(stored.offset)))
        future.add_errback(lambda error: recorder.send_failed(serial, error_name(error)))
        return future

    def send_offsets_to_transaction(self, *arguments: Any, **keywords: Any) -> Any:
        offsets = argument(arguments, keywords, 0, "offsets")
        others = (value for value in chain(arguments, keywords.values()) if value is not offsets)
        group = next(others, "")  # an ID before version 3, and its metadata since
        self._fencepost.offsets_sent(str(getattr(group, "group_id", group)), _offsets(offsets))
        with on_error(partial(self._fencepost.call_failed, "send_offsets_to_transaction")):
            return self._unwatched.send_offsets_to_transaction(*arguments, **keywords)


class _RecordedConsumer(RecordedClient):
    config: Mapping[str, Any]
    _fencepost_is_iterating: bool

    def poll(self, *arguments: Any, **keywords: Any) -> Any:
        with on_error(partial(self._fencepost.call_failed, "poll")):
            batches = self._unwatched.poll(*arguments, **keywords)
        # The iterator polls ahead, and may discard records before the application gets them.
        self._fencepost_polled(() if self._fencepost_is_iterating else chain.from_iterable(batches.values()))
        return batches

    def __next__(self) -> Any:
        self._fencepost_is_iterating = True
        try:
            record = self._unwatched.__next__()
        finally:
            self._fencepost_is_iterating = False
        self._fencepost_polled([record])
        return record

    def _fencepost_polled(self, records: Iterable[Any]) -> None:
        is_raw = not self.config["key_deserializer"] and not self.config["value_deserializer"]
        self._fencepost.assigned(self._unwatched.assignment())
        self._fencepost.polled(
            PolledRecord(
                record.topic,
                record.partition,
                record.offset,
                number(record.timestamp),
                checksum_of(record.key, record.value) if is_raw else -1,
            )
            for record in records
        )

    def commit(self, *arguments: Any, **keywords: Any) -> Any:
        offsets = _offsets(argument(arguments, keywords, 0, "offsets"))
        with on_error(partial(self._fencepost.committed, offsets)):
            result = self._unwatched.commit(*arguments, **keywords)
        self._fencepost.committed(offsets)
        return result

    def seek(self, partition: Partition, offset: int) -> None:
        self._unwatched.seek(partition, offset)
        self._fencepost_sought([partition], offset)

    def seek_to_beginning(self, *partitions: Partition) -> None:
        self._unwatched.seek_to_beginning(*partitions)
        self._fencepost_sought(partitions, EARLIEST)

    def seek_to_end(self, *partitions: Partition) -> None:
        self._unwatched.seek_to_end(*partitions)
        self._fencepost_sought(partitions, LATEST)

    def _fencepost_sought(self, partitions: Sequence[Partition], offset: int) -> None:
        assigned = sorted(self._unwatched.assignment())
        self._fencepost.assigned(assigned)
        for topic, partition in partitions or assigned:
            self._fencepost.seek(topic, partition, offset)


def _offsets(offsets: object) -> dict[Partition, int]:
    entries = offsets.items() if isinstance(offsets, Mapping) else ()
    return {key: number(getattr(value, "offset", None)) for key, value in entries if hasattr(key, "topic")}
