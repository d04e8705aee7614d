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
_LOOK_S = 0.5

_AFTER = re.compile(r" \(after \d+ms in state \w+\)")

Say = Callable[[str], None]
"""Tells the person something, on standard error."""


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
    """Make a share consumer that says of each record what becomes of it. Raises LabError (usage)."""
    from confluent_kafka import ShareConsumer

    explicit = {**properties, "share.acknowledgement.mode": "explicit"}
    consumer: ShareConsumer = _make(ShareConsumer, explicit, Role.SHARE_CONSUMER, say)
    return consumer


def make_admin(properties: Mapping[str, str], say: Say) -> AdminClient:
    """Make an admin client. Raises LabError when a property is not accepted, or nothing listens at any address.

    The library would try until the time is up, and cannot be interrupted meanwhile.
    """
    from confluent_kafka.admin import AdminClient

    reason = why_unreachable(properties["bootstrap.servers"])
    if reason is not None:
        raise failure(f"No response from a broker at {reason}.", remedy_for("_ALL_BROKERS_DOWN"))
    refusals: list[str] = []
    admin: AdminClient = _make(AdminClient, properties, Role.ADMIN, say, refusals.append)
    if properties.get("security.protocol", "PLAINTEXT").upper() != "PLAINTEXT":
        _check_login(admin, refusals)
    return admin


def _check_login(admin: AdminClient, refusals: list[str]) -> None:
    """Raise LabError when brokers refuse the client. The library would try again and tell of time that is up."""
    from confluent_kafka import KafkaException

    for _ in range(round(CONNECT_S)):
        try:
            admin.list_topics(timeout=1)
        except KafkaException:
            admin.poll(0)  # hands over what the library complains about
        else:
            return
        refusal = next((each for each in refusals if each.startswith(("AUTHENTICATION", "SSL"))), None)
        if refusal is not None:
            raise failure(f"The broker rejected the login: {refusal}.", "Check the credentials and the certificates.")


def why_unreachable(servers: str, timeout_s: float = CONNECT_S) -> str | None:
    """Return the addresses with their reasons when nothing accepts connections at any; None when something does."""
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
    complain: Say | None = None,
) -> Any:
    """Make a client; `complain`, or else `say`, is told of its errors."""
    from confluent_kafka import KafkaException

    translated = translate(properties, role)
    for note in translated.notes:
        say(note)
    # librdkafka's own log lines repeat what the callback is told, in another style.
    config = {
        "log_level": "0",
        **translated.properties,
        "error_cb": _ClientErrors(complain or say, properties["bootstrap.servers"]),
    }
    while True:
        try:
            return kind(config)
        except (KafkaException, ValueError, TypeError) as error:
            reason = str(error.args[0].str() if hasattr(error.args[0], "str") else error.args[0])
            taken = nearest(reason, translated.properties)
            if taken is None or config[taken[0]] == taken[1]:
                raise not_accepted(reason, translated.properties) from error
            name, value = taken
            if config[name] != "-1":  # which stands for a default
                given = f"{kafka_name(name, properties)}={config[name]}"
                say(f"{given} is clamped to {value}: that is the limit of librdkafka's range.")
            config[name] = value


class _ClientErrors:
    """Tells each error once, until another one comes: a broker that is down is complained about every second."""

    def __init__(self, say: Say, servers: str) -> None:
        self._say = say
        self._servers = servers
        self._last = ""

    def __call__(self, error: Any) -> None:
        if error.name() == "_TRANSPORT":  # followed by _ALL_BROKERS_DOWN when it matters
            return
        if error.name() == "_ALL_BROKERS_DOWN":
            text = f"No response from a broker at {self._servers}; retrying."
            if why_unreachable(self._servers, _LOOK_S) is None:
                text += " The port is open: check whether it requires TLS or a login (security.protocol)."
        else:
            text = f"{error.name().lstrip('_')}: {_AFTER.sub('', error.str())}"
        if text != self._last:
            self._last = text
            self._say(text)
