"""Records the history of aiokafka's producers and consumers, by wrapping their public methods.

A wrapper passes on the arguments, the result and any error, and awaits nothing else. Other methods, such as
`send_and_wait`, `transaction()` and iteration, call the wrapped ones. Automatic commits and resets are not public, so
only the brokers report them.
"""

from __future__ import annotations

import asyncio
import inspect
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from functools import partial, wraps
from types import MethodType
from typing import Any, Literal

from fencepost.base.trace.histories import EARLIEST, LATEST
from fencepost.base.trace.recorder import (
    Partition,
    PolledRecord,
    Recorder,
    checksum_of,
    checksum_of_data,
    checksum_of_send,
)
from fencepost.testing.future_error import error_of

Method = Callable[..., Any]

_ATTRIBUTE = "_fencepost_calls"
_APPENDED = "_fencepost_checksums"
_SEND_PARAMETERS = "topic", "value", "key", "partition", "timestamp_ms", "headers"
_serialized: ContextVar[dict[str, Any] | None] = ContextVar("serialized", default=None)
"""The arguments of the current task's send, in which a serializer replaces the key or the value by its result."""


def attach(client: Any, recorder: Recorder, *, has_serializer: bool = False) -> Calls:
    """Give a recorder to a client whose methods are replaced by `wrappers`."""
    is_producer = recorder.opened.role == "producer"
    calls = ProducerCalls(recorder, has_serializer=has_serializer) if is_producer else ConsumerCalls(recorder)
    setattr(client, _ATTRIBUTE, calls)
    return calls


def wrappers(client_class: type, calls_class: type[Calls]) -> Iterator[tuple[str, Method]]:
    """Yield the name of each recorded method, and its replacement."""
    for name in dir(calls_class):
        if not name.startswith("_"):
            yield name, _wrapper(name, getattr(client_class, name))


def _wrapper(name: str, real: Method) -> Method:
    def call(client: Any, /, *arguments: Any, **keywords: Any) -> Any:
        calls = getattr(client, _ATTRIBUTE, None)
        if calls is None:
            return real(client, *arguments, **keywords)
        return getattr(calls, name)(MethodType(real, client), *arguments, **keywords)

    async def call_and_wait(client: Any, /, *arguments: Any, **keywords: Any) -> Any:
        return await call(client, *arguments, **keywords)

    return wraps(real)(call_and_wait if inspect.iscoroutinefunction(real) else call)


def observed_serializer(part: str, serializer: Method) -> Method:
    """Return a serializer of the `key` or the `value` that shows its result to the send that called it."""

    def serialize(data: object) -> Any:
        result = serializer(data)
        if (record := _serialized.get()) is not None:
            record[part] = result
        return result

    return serialize


@contextmanager
def _on_error(report: Callable[[str], None]) -> Iterator[None]:
    """Report the name of an error or a cancellation. A killed process gets GeneratorExit, and reports nothing."""
    try:
        yield
    except (Exception, asyncio.CancelledError) as error:
        report(type(error).__name__)
        raise


class Calls:
    """Each public method records the client's method of the same name, which it gets as `call`."""

    def __init__(self, recorder: Recorder) -> None:
        self._recorder = recorder

    async def start(self, call: MethodType) -> Any:
        with _on_error(partial(self._recorder.call_failed, "start")):
            return await call()

    async def stop(self, call: MethodType) -> Any:
        with _on_error(lambda _: self._recorder.closed()):
            result = await call()
        self._recorder.closed()
        return result


class ProducerCalls(Calls):
    """Records an AIOKafkaProducer. `has_serializer`: it was created with an `observed_serializer`."""

    def __init__(self, recorder: Recorder, *, has_serializer: bool) -> None:
        super().__init__(recorder)
        self._has_serializer = has_serializer
        self._unserialized: list[tuple[int, tuple[object, object]]] = []
        """The serial, key and value of each send that failed without a checksum. Its resend will have one."""

    async def send(self, call: MethodType, /, *arguments: Any, **keywords: Any) -> Any:
        record = dict(zip(_SEND_PARAMETERS, arguments, strict=False)) | keywords
        partition, timestamp = _number(record.get("partition")), _number(record.get("timestamp_ms"))
        checksum = -1 if self._has_serializer else checksum_of_data(record.get("key"), record.get("value"))
        serial = self._recorder.send(str(record.get("topic")), partition, checksum, timestamp)
        given = record.get("key"), record.get("value")
        _serialized.set(record)

        def fail(error: str) -> None:
            self._fail([serial], error)
            self._show_failed(record, error)
            if self._has_serializer:
                self._unserialized.append((serial, given))

        with _on_error(fail):
            future = await call(*arguments, **keywords)
        if self._has_serializer:
            self._on_serialized(serial, given, checksum_of_send(record.get("key"), record.get("value")))
        else:
            self._recorder.queued(serial)
        future.add_done_callback(partial(self._on_outcome, [serial], record=record))
        return future

    def _show_failed(self, record: Mapping[str, Any], error: str) -> None:
        headers = _headers(record.get("headers"))
        self._recorder.failed_record(str(record.get("topic")), error, record.get("key"), record.get("value"), headers)

    def _on_serialized(self, serial: int, given: tuple[object, object], checksum: int) -> None:
        same = [earlier for earlier, failed in self._unserialized if _are_equal(failed, given)]
        self._unserialized = [pending for pending in self._unserialized if pending[0] not in same]
        for queued_serial in (*same, serial):
            self._recorder.queued(queued_serial, checksum)

    def create_batch(self, call: MethodType) -> Any:
        batch = call()
        append = batch.append
        checksums: list[int] = []
        setattr(batch, _APPENDED, checksums)

        @wraps(append)
        def append_and_record(**record: Any) -> Any:
            token = _serialized.set(record)
            try:
                metadata = append(**record)
            finally:
                _serialized.reset(token)
            if metadata is not None:
                checksums.append(checksum_of_data(record["key"], record["value"]))
            return metadata

        batch.append = append_and_record
        return batch

    async def send_batch(self, call: MethodType, batch: Any, topic: str, *, partition: int) -> Any:
        checksums = getattr(batch, _APPENDED, None) or [-1] * batch.record_count()
        serials = [self._recorder.send(str(topic), _number(partition), checksum) for checksum in checksums]
        with _on_error(partial(self._fail, serials)):
            future = await call(batch, topic, partition=partition)
        for serial in serials:
            self._recorder.queued(serial)
        future.add_done_callback(partial(self._on_outcome, serials))
        return future

    def _fail(self, serials: Iterable[int], error: str, *, may_be_stored: bool = False) -> None:
        for serial in serials:
            self._recorder.send_failed(serial, error, may_be_stored=may_be_stored)

    def _on_outcome(
        self, serials: Sequence[int], future: asyncio.Future[Any], record: Mapping[str, Any] | None = None
    ) -> None:
        error = error_of(future)
        if error is not None:
            self._fail(serials, type(error).__name__, may_be_stored=True)
            if record is not None:
                self._show_failed(record, type(error).__name__)
            return
        stored = future.result()
        for index, serial in enumerate(serials):
            if stored is None:  # acks=0
                self._recorder.acknowledged(serial)
            else:
                self._recorder.acknowledged(serial, stored.partition, stored.offset + index)

    async def begin_transaction(self, call: MethodType) -> None:
        with _on_error(partial(self._recorder.call_failed, "begin_transaction")):
            await call()
        self._recorder.transaction_began()

    async def send_offsets_to_transaction(self, call: MethodType, offsets: Any, group_id: str) -> None:
        self._recorder.offsets_sent(str(group_id), _offsets(offsets))
        with _on_error(partial(self._recorder.call_failed, "send_offsets_to_transaction")):
            await call(offsets, group_id)

    async def commit_transaction(self, call: MethodType) -> None:
        await self._finish(call, "committed")

    async def abort_transaction(self, call: MethodType) -> None:
        await self._finish(call, "aborted")

    async def _finish(self, call: MethodType, outcome: Literal["committed", "aborted"]) -> None:
        with _on_error(partial(self._recorder.transaction_finished, "unknown")):
            await call()
        self._recorder.transaction_finished(outcome)


class ConsumerCalls(Calls):
    """Records an AIOKafkaConsumer. A rebalance listener would replace the application's, so each call looks instead."""

    async def getone(self, call: MethodType, /, *arguments: Any, **keywords: Any) -> Any:
        with self._polling(call):
            record = await call(*arguments, **keywords)
        self._recorder.polled([_polled(record)])
        return record

    async def getmany(self, call: MethodType, /, *arguments: Any, **keywords: Any) -> Any:
        with self._polling(call):
            batches = await call(*arguments, **keywords)
        self._recorder.polled(_polled(record) for records in batches.values() for record in records)
        return batches

    @contextmanager
    def _polling(self, call: MethodType) -> Iterator[None]:
        self._assignment(call)
        try:
            yield
        except Exception as error:  # a cancelled poll is the usual way to time out, and no error
            self._recorder.call_failed("poll", type(error).__name__)
            raise
        self._assignment(call)

    def _assignment(self, call: MethodType) -> set[Partition]:
        consumer: Any = call.__self__
        partitions: set[Partition] = consumer.assignment()
        self._recorder.assigned(partitions)
        if self._recorder.pauses:  # a rebalance ends them
            self._record_pauses(call)
        return partitions

    def pause(self, call: MethodType, *partitions: Any) -> None:
        call(*partitions)
        self._record_pauses(call)

    def resume(self, call: MethodType, *partitions: Any) -> None:
        call(*partitions)
        self._record_pauses(call)

    def _record_pauses(self, call: MethodType) -> None:
        consumer: Any = call.__self__
        self._recorder.paused(consumer.paused())

    async def commit(self, call: MethodType, /, *arguments: Any, **keywords: Any) -> Any:
        offsets = _offsets(arguments[0] if arguments else keywords.get("offsets"))
        with _on_error(partial(self._recorder.committed, offsets)):
            result = await call(*arguments, **keywords)
        self._recorder.committed(offsets)
        return result

    def seek(self, call: MethodType, partition: Partition, offset: int) -> None:
        call(partition, offset)
        self._assignment(call)
        self._recorder.seek(*partition, offset)

    async def seek_to_beginning(self, call: MethodType, *partitions: Any) -> Any:
        return await self._seek_to(EARLIEST, call, partitions)

    async def seek_to_end(self, call: MethodType, *partitions: Any) -> Any:
        return await self._seek_to(LATEST, call, partitions)

    async def _seek_to(self, end: int, call: MethodType, partitions: Sequence[Any]) -> Any:
        assigned = sorted(self._assignment(call))
        if all(partition in assigned for partition in partitions):  # or else the call raises an error
            for topic, partition in partitions or assigned:
                self._recorder.seek(topic, partition, end)
        return await call(*partitions)

    async def seek_to_committed(self, call: MethodType, *partitions: Any) -> Any:
        committed = await call(*partitions)
        for (topic, partition), offset in committed.items():
            if offset:  # aiokafka does not seek to a committed offset of 0
                self._recorder.seek(topic, partition, offset)
        return committed


def _are_equal(first: object, other: object) -> bool:
    try:
        return first == other
    except (TypeError, ValueError):  # the comparison of two arrays has no truth value
        return False


def _polled(record: Any) -> PolledRecord:
    checksum = checksum_of(record.key, record.value)
    return PolledRecord(record.topic, record.partition, record.offset, _number(record.timestamp), checksum)


def _number(value: object) -> int:
    return value if isinstance(value, int) else -1


def _headers(headers: object) -> dict[str, object]:
    """Return the valid headers of a send, which may have failed because of the others."""
    by_name = {}
    for header in headers if isinstance(headers, Sequence) else ():
        match header:
            case str(name), value:
                by_name[name] = value
    return by_name


def _offsets(offsets: object) -> dict[Partition, int]:
    """Return the offsets of a commit without their metadata. It is left to aiokafka to reject invalid ones."""
    by_partition = {}
    for entry in offsets.items() if isinstance(offsets, Mapping) else ():
        match entry:
            case (str(topic), int(partition)), int(offset) | (int(offset), _):
                by_partition[topic, partition] = offset
    return by_partition
