"""Creates the tools' librdkafka clients and reports their errors on standard error."""

from __future__ import annotations

import re
import socket
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any

from fencepost.base.addresses import (
    parse_bootstrap_server,
)
from fencepost.lab.topic_names import similar_topic
from fencepost.tools.client.client_properties import Role, kafka_name, nearest, not_accepted, translate
from fencepost.tools.client.openssl_config import LISTS
from fencepost.tools.client.rejections import RetriedErrors
from fencepost.tools.errors import reason_of

if TYPE_CHECKING:
    from confluent_kafka import Consumer, Producer, ShareConsumer

_PROBE_TIMEOUT_S = 0.5

_CAUSING_IO = (
    "bootstrap.servers",
    "metadata.broker.list",
    "security.protocol",
    "sasl.oauthbearer.method",
    "sasl.oauthbearer.metadata.authentication.type",
)
"""The properties with which librdkafka would connect, load keys or fetch a token."""

_NUMBERS = re.compile(r"\d+")
_AFTER = re.compile(r" \(after \d+ms in state \w+\)")

Say = Callable[[str], None]
"""Prints a message on standard error."""


def make_producer(properties: Mapping[str, str], say: Say, *, reports_retries: bool = False) -> Producer:
    """Make a producer. Raises LabError (usage) when a property is not accepted.

    One that `reports_retries` prints a broker's error at its first attempt, unless the user has chosen `debug` output.
    """
    from confluent_kafka import Producer

    has_retries = "0" not in (properties.get("retries"), properties.get("message.send.max.retries"))
    logging = RetriedErrors(say).config if reports_retries and has_retries and "debug" not in properties else {}
    producer: Producer = _make(lambda config: Producer({**config, **logging}), properties, Role.PRODUCER, say)
    return producer


def make_consumer(properties: Mapping[str, str], say: Say) -> Consumer:
    """Make a consumer. Raises LabError (usage) when a property is not accepted."""
    from confluent_kafka import Consumer

    consumer: Consumer = _make(Consumer, properties, Role.CONSUMER, say)
    return consumer


def make_share_consumer(properties: Mapping[str, str], say: Say) -> ShareConsumer:
    """Create a share consumer with explicit acknowledgement. Raises LabError (usage)."""
    from confluent_kafka import ShareConsumer

    explicit = {**properties, "share.acknowledgement.mode": "explicit"}
    consumer: ShareConsumer = _make(ShareConsumer, explicit, Role.SHARE_CONSUMER, say)
    return consumer


def check_admin_properties(properties: Mapping[str, str]) -> None:
    """Raise LabError (usage) for a name or value that librdkafka rejects, so that all tools accept the same files.

    librdkafka has no call that only validates, so this creates a client that has no servers and does not log in.
    """
    if inert := {name: value for name, value in properties.items() if name not in _CAUSING_IO}:
        from confluent_kafka.admin import AdminClient

        _create(AdminClient, inert, {**inert, "log_level": "0"}, on_clamped=lambda *_: None)


def check_algorithm_lists(properties: Mapping[str, str]) -> None:
    """Raise LabError (usage) for an unknown curve or signature algorithm, which OpenSSL's configuration may ignore."""
    from confluent_kafka.admin import AdminClient

    lists = {name: properties[name] for name in LISTS if properties.get(name)}
    _create(AdminClient, lists, {**lists, "security.protocol": "ssl", "log_level": "0"}, on_clamped=lambda *_: None)


def intended_topic(client: Producer | Consumer, topic: str) -> str | None:
    """Return the topic that a missing one is probably a misspelling of. One with another number is no such topic."""
    from confluent_kafka import KafkaException

    try:
        topics = client.list_topics(timeout=_PROBE_TIMEOUT_S).topics
    except KafkaException:  # the client's error callback reports unreachable brokers
        return None
    stem = _NUMBERS.sub("", topic)
    return (
        None if topic in topics else similar_topic(topic, (name for name in topics if _NUMBERS.sub("", name) != stem))
    )


def why_unreachable(servers: str, timeout_s: float) -> str | None:
    """Return the connection error for each address, or None if any address accepts a connection."""
    reasons = []
    for address in servers.split(","):
        try:
            socket.create_connection(parse_bootstrap_server(address), timeout=timeout_s).close()
        except OSError as error:
            reasons.append(f"{address.strip()} ({error.strerror or error})")
        else:
            return None
    return ", ".join(reasons)


def _make(kind: Callable[[dict[str, Any]], Any], properties: Mapping[str, str], role: Role, say: Say) -> Any:
    def on_clamped(name: str, value: str, limit: str) -> None:
        if value != "-1":  # -1 selects the default
            given = f"{kafka_name(name, properties)}={value}"
            say(f"{given} is clamped to {limit}: that is the limit of librdkafka's range.")

    translated = translate(properties, role)
    for note in translated.notes:
        say(note)
    # librdkafka's own log lines would duplicate the error callback's.
    config = {
        "log_level": "0",
        **translated.properties,
        "error_cb": _ClientErrors(say, properties["bootstrap.servers"]),
    }
    return _create(kind, translated.properties, config, on_clamped)


def _create(
    kind: Callable[[dict[str, Any]], Any],
    properties: Mapping[str, str],
    config: dict[str, Any],
    on_clamped: Callable[[str, str, str], None],
) -> Any:
    """Create a client from `config`, clamping those of the user's `properties` that are out of librdkafka's range."""
    from confluent_kafka import KafkaException

    while True:
        try:
            return kind(config)
        except (KafkaException, ValueError, TypeError) as error:
            reason = reason_of(error)
            clamped = nearest(reason, properties)
            if clamped is None or config[clamped[0]] == clamped[1]:
                raise not_accepted(reason, properties) from error
            name, limit = clamped
            on_clamped(name, config[name], limit)
            config[name] = limit


class _ClientErrors:
    """Reports errors without consecutive repeats: librdkafka reports a broker that is down every second."""

    def __init__(self, say: Say, servers: str) -> None:
        self._say = say
        self._servers = servers
        self._last = ""

    def __call__(self, error: Any) -> None:
        if error.name() == "_TRANSPORT":  # followed by _ALL_BROKERS_DOWN when it matters
            return
        if error.name() == "_ALL_BROKERS_DOWN":
            text = f"No response from a broker at {self._servers}; retrying."
            if why_unreachable(self._servers, _PROBE_TIMEOUT_S) is None:
                text += " The port is open: check whether it requires TLS or a login (security.protocol)."
        else:
            text = f"{error.name().lstrip('_')}: {_AFTER.sub('', error.str())}"
        if text != self._last:
            self._last = text
            self._say(text)
