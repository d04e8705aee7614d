"""Creates the tools' librdkafka clients and reports their errors on standard error."""

from __future__ import annotations

import re
import socket
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any

from fencepost.tools.client.client_properties import Role, kafka_name, nearest, not_accepted, translate
from fencepost.tools.errors import failure, remedy_for

if TYPE_CHECKING:
    from confluent_kafka import Consumer, Producer, ShareConsumer
    from confluent_kafka.admin import AdminClient

CONNECT_S = 5.0
_PROBE_TIMEOUT_S = 0.5

_AFTER = re.compile(r" \(after \d+ms in state \w+\)")

Say = Callable[[str], None]
"""Prints a message on standard error."""


def make_producer(properties: Mapping[str, str], say: Say) -> Producer:
    """Make a producer. Raises LabError (usage) when a property is not accepted."""
    from confluent_kafka import Producer

    producer: Producer = _make(Producer, properties, Role.PRODUCER, say)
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


def make_admin(properties: Mapping[str, str], say: Say) -> AdminClient:
    """Create an admin client. Raises LabError if a property is rejected or no broker is reachable.

    Reachability is checked first because librdkafka would retry until the timeout and cannot be interrupted.
    """
    from confluent_kafka.admin import AdminClient

    reason = why_unreachable(properties["bootstrap.servers"])
    if reason is not None:
        raise failure(f"No response from a broker at {reason}.", remedy_for("_ALL_BROKERS_DOWN"))
    errors: list[str] = []
    admin: AdminClient = _make(AdminClient, properties, Role.ADMIN, say, errors.append)
    if properties.get("security.protocol", "PLAINTEXT").upper() != "PLAINTEXT":
        _check_login(admin, errors)
    return admin


def _check_login(admin: AdminClient, errors: list[str]) -> None:
    """Raise LabError if authentication fails. librdkafka would retry and report only a timeout."""
    from confluent_kafka import KafkaException

    for _ in range(round(CONNECT_S)):
        try:
            admin.list_topics(timeout=1)
        except KafkaException:
            admin.poll(0)  # runs the error callback
        else:
            return
        login_error = next((each for each in errors if each.startswith(("AUTHENTICATION", "SSL"))), None)
        if login_error is not None:
            raise failure(
                f"The broker rejected the login: {login_error}.", "Check the credentials and the certificates."
            )


def why_unreachable(servers: str, timeout_s: float = CONNECT_S) -> str | None:
    """Return the connection error for each address, or None if any address accepts a connection."""
    reasons = []
    for address in servers.split(","):
        host, _, port = address.strip().rpartition(":")
        try:
            socket.create_connection((host.strip("[]"), int(port)), timeout=timeout_s).close()
        except OSError as error:
            reasons.append(f"{address.strip()} ({error.strerror or error})")
        else:
            return None
    return ", ".join(reasons)


def _make(
    kind: Callable[[dict[str, Any]], Any],
    properties: Mapping[str, str],
    role: Role,
    say: Say,
    on_error: Say | None = None,
) -> Any:
    """Create a client whose errors go to `on_error`, or by default to `say`."""
    from confluent_kafka import KafkaException

    translated = translate(properties, role)
    for note in translated.notes:
        say(note)
    # librdkafka's own log lines would duplicate the error callback's.
    config = {
        "log_level": "0",
        **translated.properties,
        "error_cb": _ClientErrors(on_error or say, properties["bootstrap.servers"]),
    }
    while True:
        try:
            return kind(config)
        except (KafkaException, ValueError, TypeError) as error:
            reason = str(error.args[0].str() if hasattr(error.args[0], "str") else error.args[0])
            clamped = nearest(reason, translated.properties)
            if clamped is None or config[clamped[0]] == clamped[1]:
                raise not_accepted(reason, translated.properties) from error
            name, value = clamped
            if config[name] != "-1":  # -1 selects the default
                given = f"{kafka_name(name, properties)}={config[name]}"
                say(f"{given} is clamped to {value}: that is the limit of librdkafka's range.")
            config[name] = value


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
