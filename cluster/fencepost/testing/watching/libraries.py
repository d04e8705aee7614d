"""Select the wrapper for a client's library, which is imported only if the application has imported it."""

from __future__ import annotations

import inspect
import sys
from collections.abc import Callable, Mapping
from typing import Any

from fencepost.base.trace.histories import ClientOpened
from fencepost.base.trace.recorder import Recorder
from fencepost.testing import aiokafka_history
from fencepost.testing.watching import kafka_python
from fencepost.testing.watching.delivery_callback import default_delivery_callback
from fencepost.testing.watching.in_place import library_class, record_in_place

_CLASSES = (
    ("confluent_kafka", "Producer", "producer"),
    ("confluent_kafka", "Consumer", "consumer"),
    ("confluent_kafka.aio", "AIOProducer", "producer"),
    ("confluent_kafka.aio", "AIOConsumer", "consumer"),
    ("kafka", "KafkaProducer", "producer"),
    ("kafka", "KafkaConsumer", "consumer"),
    ("aiokafka", "AIOKafkaProducer", "producer"),
    ("aiokafka", "AIOKafkaConsumer", "consumer"),
)
_RESET_SYNONYMS = {
    "smallest": "earliest",
    "beginning": "earliest",
    "largest": "latest",
    "end": "latest",
    "error": "none",
}


def watched(client: Any, config: Mapping[str, Any] | None, open_recorder: Callable[[ClientOpened], Recorder]) -> Any:
    """Return the client to use from now on. Raises TypeError."""
    library, role = _kind_of(client)
    if config is not None and not isinstance(config, Mapping):
        raise TypeError(f"watch() takes the client's config as a dictionary, not {type(config).__name__}")
    if inspect.getattr_static(client, "_fencepost", None):  # a subclass's __getattr__ may accept any name
        return client
    config = client.config if library == "kafka" else config or {}
    opened = _opening(library, role, config)
    if library == "confluent_kafka":
        from fencepost.testing.watching import confluent

        if role == "consumer":
            return confluent.watch_consumer(client, open_recorder(opened))
        default_callback = default_delivery_callback(client, config)
        return confluent.watch_producer(client, open_recorder(opened), default_callback)
    if library == "confluent_kafka.aio":
        from fencepost.testing.watching import confluent_asyncio

        confluent_asyncio.watch(client, open_recorder(opened))
    elif library == "kafka":
        kafka_python.watch(client, open_recorder(opened))
    else:
        _watch_aiokafka(client, open_recorder(opened))
    return client


def _watch_aiokafka(client: Any, recorder: Recorder) -> None:
    library, calls = library_class(client, "aiokafka"), aiokafka_history.attach(client, recorder)
    methods = dict(aiokafka_history.wrappers(library, type(calls)))
    record_in_place(client, library, recorder, methods)


def _kind_of(client: object) -> tuple[str, str]:
    for library, name, role in _CLASSES:
        if isinstance(client, getattr(sys.modules.get(library), name, ())):
            return library, role
    raise TypeError(f"watch() takes a client of confluent-kafka, kafka-python or aiokafka, not {type(client).__name__}")


def _opening(library: str, role: str, config: Mapping[str, Any]) -> ClientOpened:
    def setting(name: str) -> str:
        return str(config.get(name) or config.get(name.replace(".", "_")) or "")

    if role == "producer":
        transactional_id, defers_reports = setting("transactional.id"), library.startswith("confluent_kafka")
        return ClientOpened(
            role, setting("client.id"), transactional_id=transactional_id, defers_reports=defers_reports
        )
    reset = setting("auto.offset.reset").lower()
    return ClientOpened(role, setting("client.id"), setting("group.id"), reset_policy=_RESET_SYNONYMS.get(reset, reset))
