"""Record an AIOProducer or an AIOConsumer of confluent-kafka in place."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable
from functools import partial
from typing import Any, Literal

from confluent_kafka.aio import AIOProducer

from fencepost.base.trace.recorder import Recorder, checksum_of_data
from fencepost.testing.future_error import error_of
from fencepost.testing.watching.calls import RecordingClass, argument, error_name, number, on_error
from fencepost.testing.watching.confluent_calls import (
    assignment_lookup,
    keys_of,
    offsets_of,
    record_commit,
    record_delivery,
    record_messages,
    record_poll_error,
    record_seeks,
)
from fencepost.testing.watching.confluent_consumer import ConsumerState
from fencepost.testing.watching.in_place import library_class, methods_of, record_in_place


def watch(client: Any, recorder: Recorder) -> None:
    """Record one producer or consumer from now on."""
    library: Any = library_class(client, "confluent_kafka")
    if recorder.opened.role == "producer":
        is_plain = library.produce is AIOProducer.produce  # AsyncSerializingProducer has other parameters
        methods = methods_of(_RecordedProducer)
        record_in_place(client, library, recorder, methods, _fencepost_is_plain=is_plain, _fencepost_futures={})
    else:
        record_in_place(client, library, recorder, methods_of(_RecordedConsumer), _fencepost_state=ConsumerState())


class _RecordedClient(RecordingClass):
    async def close(self, *arguments: Any, **keywords: Any) -> Any:
        try:
            return await self._unwatched.close(*arguments, **keywords)
        finally:
            self._fencepost.closed()


class _RecordedProducer(_RecordedClient):
    _fencepost_is_plain: bool
    _fencepost_futures: dict[int, asyncio.Future[Any]]
    """By serial: the futures without a callback, whose outcomes are recorded after a poll or a flush."""

    async def produce(self, *arguments: Any, **keywords: Any) -> Any:
        recorder, is_plain = self._fencepost, self._fencepost_is_plain
        given = partial(argument, arguments, keywords)
        checksum = checksum_of_data(given(2 if is_plain else 1, "key"), given(1 if is_plain else 2, "value"))
        partition = keywords.get("partition") if is_plain else given(3, "partition")
        serial = recorder.send(str(given(0, "topic")), number(partition), checksum)
        try:
            future = await self._unwatched.produce(*arguments, **keywords)
        except BaseException as error:  # it may have buffered the record before it failed to flush the buffer
            recorder.send_failed(serial, error_name(error))
            raise
        recorder.queued(serial)
        # The library completes the future in another thread. In debug mode, that raises an error if it has a callback.
        if future.get_loop().get_debug():
            self._fencepost_futures[serial] = future
        else:
            future.add_done_callback(partial(_record_outcome, recorder, serial))
        return future

    async def poll(self, *arguments: Any, **keywords: Any) -> Any:
        served = await self._unwatched.poll(*arguments, **keywords)
        self._fencepost_served()
        return served

    async def flush(self, *arguments: Any, **keywords: Any) -> Any:
        remaining = await self._unwatched.flush(*arguments, **keywords)
        self._fencepost_served()
        return remaining

    def _fencepost_served(self) -> None:
        for serial, future in list(self._fencepost_futures.items()):
            if future.done():
                _record_outcome(self._fencepost, serial, self._fencepost_futures.pop(serial))
        self._fencepost.reports_served()

    async def begin_transaction(self, *arguments: Any, **keywords: Any) -> Any:
        with on_error(partial(self._fencepost.call_failed, "begin_transaction")):
            result = await self._unwatched.begin_transaction(*arguments, **keywords)
        self._fencepost.transaction_began()
        return result

    async def send_offsets_to_transaction(self, *arguments: Any, **keywords: Any) -> Any:
        self._fencepost.offsets_sent("", offsets_of(argument(arguments, keywords, 0, "offsets")))
        with on_error(partial(self._fencepost.call_failed, "send_offsets_to_transaction")):
            return await self._unwatched.send_offsets_to_transaction(*arguments, **keywords)

    async def commit_transaction(self, *arguments: Any, **keywords: Any) -> Any:
        return await self._fencepost_end("committed", self._unwatched.commit_transaction(*arguments, **keywords))

    async def abort_transaction(self, *arguments: Any, **keywords: Any) -> Any:
        return await self._fencepost_end("aborted", self._unwatched.abort_transaction(*arguments, **keywords))

    async def _fencepost_end(self, outcome: Literal["committed", "aborted"], call: Awaitable[Any]) -> Any:
        try:
            result = await call
        except BaseException as error:  # a cancelled call continues in the library's thread
            self._fencepost.transaction_finished("unknown", error_name(error))
            raise
        self._fencepost.transaction_finished(outcome)
        return result


def _record_outcome(recorder: Recorder, serial: int, future: asyncio.Future[Any]) -> None:
    if (error := error_of(future)) is None:
        record_delivery(recorder, serial, future.result())
    else:
        name = error_name(error)
        recorder.send_failed(serial, name, may_be_stored=name != "_QUEUE_FULL")


class _RecordedConsumer(_RecordedClient):
    """Awaits nothing after a poll, because a cancellation there would keep its records from the application."""

    _fencepost_state: ConsumerState

    async def poll(self, *arguments: Any, **keywords: Any) -> Any:
        await self._fencepost_look_up()
        try:
            message = await self._unwatched.poll(*arguments, **keywords)
        except Exception as error:
            record_poll_error(self._fencepost, error)
            raise
        record_messages(self._fencepost, [] if message is None else [message])
        return message

    async def consume(self, *arguments: Any, **keywords: Any) -> Any:
        await self._fencepost_look_up()
        try:
            messages = await self._unwatched.consume(*arguments, **keywords)
        except Exception as error:
            record_poll_error(self._fencepost, error)
            raise
        record_messages(self._fencepost, messages)
        return messages

    async def _fencepost_look_up(self) -> None:
        if self._fencepost_state.is_lookup_due():
            with assignment_lookup(self._fencepost):
                self._fencepost.assigned(keys_of(await self._unwatched.assignment()))

    async def assign(self, *arguments: Any, **keywords: Any) -> Any:
        result = await self._unwatched.assign(*arguments, **keywords)
        self._fencepost.assigned(keys_of(arguments[0]))
        record_seeks(self._fencepost, arguments[0])
        return result

    async def incremental_assign(self, *arguments: Any, **keywords: Any) -> Any:
        result = await self._unwatched.incremental_assign(*arguments, **keywords)
        record_seeks(self._fencepost, arguments[0])
        return result

    async def seek(self, *arguments: Any, **keywords: Any) -> Any:
        result = await self._unwatched.seek(*arguments, **keywords)
        record_seeks(self._fencepost, [argument(arguments, keywords, 0, "partition")])
        return result

    async def commit(self, *arguments: Any, **keywords: Any) -> Any:
        with on_error(partial(self._fencepost.committed, offsets_of(argument(arguments, keywords, 1, "offsets")))):
            results = await self._unwatched.commit(*arguments, **keywords)
        record_commit(self._fencepost, results)
        return results
