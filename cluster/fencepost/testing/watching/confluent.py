"""Watch a blocking client of confluent-kafka.

`Producer` and `Consumer` are written in C, and an instance cannot change its class. It gets a proxy. An instance of any
subclass is recorded in place, so that its own methods, and the calls that they make, work as before.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any, Self

from confluent_kafka import Consumer, Producer

from fencepost.base.trace.recorder import Recorder
from fencepost.testing.watching.calls import RecordedClient
from fencepost.testing.watching.confluent_consumer import ConsumerState, RecordedConsumer
from fencepost.testing.watching.confluent_producer import ProducerState, RecordedProducer
from fencepost.testing.watching.in_place import library_class, methods_of, record_in_place


def watch_producer(client: Any, recorder: Recorder, default_callback: Callable[..., Any] | None) -> Any:
    """Return the producer to use from now on."""
    library = _library_class(client)
    state = ProducerState(library, default_callback)
    if type(client) is Producer:
        return _ProducerProxy(client, recorder, state)
    record_in_place(client, library, recorder, methods_of(RecordedProducer), _fencepost_state=state)
    return client


def watch_consumer(client: Any, recorder: Recorder) -> Any:
    """Return the consumer to use from now on."""
    state = ConsumerState()
    if type(client) is Consumer:
        return _ConsumerProxy(client, recorder, state)
    record_in_place(client, _library_class(client), recorder, methods_of(RecordedConsumer), _fencepost_state=state)
    return client


def _library_class(client: object) -> type:
    return library_class(client, "confluent_kafka", "cimpl")


class _Proxy(RecordedClient):
    def __init__(self, client: Any, recorder: Recorder, state: object) -> None:
        vars(self).update(_unwatched=client, _fencepost=recorder, _fencepost_state=state)

    @property  # type: ignore[misc]
    def __class__(self) -> type:  # for isinstance()
        return type(self._unwatched)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._unwatched, name)

    def __setattr__(self, name: str, value: object) -> None:
        setattr(self._unwatched, name, value)

    def __dir__(self) -> Iterable[str]:
        return dir(self._unwatched)

    def __repr__(self) -> str:
        return repr(self._unwatched)

    def __bool__(self) -> bool:
        return bool(self._unwatched)

    def __enter__(self) -> Self:
        self._unwatched.__enter__()
        return self


class _ProducerProxy(_Proxy, RecordedProducer):
    def __len__(self) -> int:
        return len(self._unwatched)


class _ConsumerProxy(_Proxy, RecordedConsumer):
    def subscribe(self, *arguments: Any, **keywords: Any) -> Any:
        """Pass the proxy to rebalance callbacks, so that their seeks and commits are recorded."""

        def with_proxy(value: Any) -> Any:
            return (lambda _, partitions: value(self, partitions)) if callable(value) else value

        named = {name: with_proxy(value) for name, value in keywords.items()}
        return self._unwatched.subscribe(*map(with_proxy, arguments), **named)
