"""Turns the properties of a producer or consumer into the keys of a workload, with a note on each that is left out."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from fencepost.base.config.configs import DEFINITIONS
from fencepost.client.producer.config import ProducerConfig
from fencepost.importer.configs import invalid_value, without_secrets
from fencepost.importer.inventory import Library
from fencepost.importer.notes import Notes
from fencepost.scenario.language.keys.client_configs import (
    JAVA_CONSUMER,
    JAVA_PRODUCER,
    accepted_configs,
    check_client,
    unmodeled_configs,
)
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.language.keys.library_configs import counterpart, definition, value_in_effect
from fencepost.scenario.language.keys.librdkafka_configs import COUNTERPARTS, PROPERTIES

_JAVA_NAMES = {*JAVA_PRODUCER, *JAVA_CONSUMER, "client.dns.lookup", "enable.metrics.push"}
LIBRDKAFKA_ONLY = frozenset(
    {*PROPERTIES, "request.required.acks", "metadata.broker.list"} - _JAVA_NAMES - {*DEFINITIONS}
)
"""The names that neither a Java client nor a broker has."""

_DURABILITY = re.compile(r"acks|idempoten|retries|replication|transaction|processing\.guarantee")
_DECISIVE_DEFAULTS = ("enable.idempotence", "request.timeout.ms", "delivery.timeout.ms")
"""Java's names of the configs whose defaults in librdkafka change a wait or what becomes of a record."""

_UNLIMITED_MS = 2**31 - 1
_WITH_EQUAL_VALUES = ("max.request.size",)
"""The configs that librdkafka has under another name, with the same unit and meaning."""


def client_settings(given: Mapping[str, str], role: str, library: Library, notes: Notes) -> dict[str, Any]:
    """Return the scenario keys for a `produce` or `consume` client, except its topic. Raises LabError."""
    given = dict(given)
    settings = _producer_keys(given, notes) if role == "produce" else _consumer_keys(given)
    given = without_secrets(given, notes)
    if library == "librdkafka":
        keys = {role: "topic", "library": library, **settings}
        client = Client.model_validate(keys | {"config": _usable(_of_librdkafka(given, notes), keys, notes)})
        for name in unmodeled_configs(client):
            notes.cannot_apply("the simulator's model of librdkafka lacks it", name)
        if not client.is_transactional:
            return _with_config({"library": library, **settings}, _simulated(client, notes))
        notes.assume(
            "Kept library: java for a producer, with librdkafka's timeouts, "
            "because the simulator's model of librdkafka has no transactions"
        )
        given = _in_java_terms(client, notes)
    elif settings.get("acks") == "all" and "enable.idempotence" not in given:
        notes.assume("Assumed the Java producer's defaults, such as enable.idempotence=true; librdkafka's differ")
    elif settings.get("acks") in (0, 1) and "max.in.flight.requests.per.connection" in given:
        given.setdefault("enable.idempotence", "false")  # Kafka 4 needs it spelled out for more than 5
    return _with_config(settings, _usable(given, {role: "topic", "library": "java", **settings}, notes))


def _with_config(settings: dict[str, Any], config: Mapping[str, str]) -> dict[str, Any]:
    return settings | ({"config": config} if config else {})


def _producer_keys(given: dict[str, str], notes: Notes) -> dict[str, Any]:
    """Remove the properties that a scenario has keys for, and return those keys."""
    acks = given.pop("acks", given.pop("request.required.acks", "all")).lower()
    if acks in ("0", "1"):
        return {"acks": int(acks)}
    if acks not in ("-1", "all"):
        raise invalid_value("acks")
    if not given.pop("transactional.id", ""):
        return {"acks": "all"}
    notes.assume("Assumed that each transaction stays open for 1 s")
    return {"acks": "all", "transactional-id": "imported", "transaction": "1s"}


def _consumer_keys(given: dict[str, str]) -> dict[str, Any]:
    group = given.pop("group.id", "")
    return {"group": group, "committed": "end"} if group else {}  # a group in production has offsets


def _of_librdkafka(given: Mapping[str, str], notes: Notes) -> dict[str, str]:
    """Leave out the names that only Java has. Of a config's aliases, keep the last, which librdkafka applies last."""
    kept: dict[str, tuple[str, str]] = {}
    for name, value in given.items():
        if name in PROPERTIES:
            kept[PROPERTIES[name].names[0]] = name, value
        elif name in COUNTERPARTS:
            notes.cannot_apply("configs of the Java client", f"{name} (librdkafka has {COUNTERPARTS[name]})")
        else:
            kept[name] = name, value
    return dict(kept.values())


def _simulated(client: Client, notes: Notes) -> dict[str, str]:
    """Leave out the configs that librdkafka's model would ignore."""
    kept = {}
    for name, value in client.config.items():
        if (own := definition("librdkafka", name)) is not None and own.is_simulated:
            kept[name] = value
        elif name not in unmodeled_configs(client):
            notes.omit("no effect in the simulator", name)
    return kept


def _in_java_terms(client: Client, notes: Notes) -> dict[str, str]:
    """Return the Java configs that come nearest to those of a transactional librdkafka producer.

    Copying them would not do: a short `request.timeout.ms` ends Java's wait for a silent broker, but not librdkafka's.
    """
    config, translated = {}, set()
    for name in dict.fromkeys([*_DECISIVE_DEFAULTS, *sorted(JAVA_PRODUCER)]):
        own = counterpart("librdkafka", name) or name
        has_equal_values = name in PROPERTIES or name in _WITH_EQUAL_VALUES
        if not has_equal_values or name not in accepted_configs(client, "java"):
            continue
        if name in _DECISIVE_DEFAULTS or client.librdkafka.is_stated(own):
            config[name] = value_in_effect(client, own) or ""
            translated.add(client.librdkafka.spelling(own))
    for name in client.config:
        if name not in translated:
            notes.omit("the Java client has no such setting", name)
    return config | _java_timeouts(client)


def _java_timeouts(producer: Client) -> dict[str, str]:
    """librdkafka ends a request when its record expires. Java rejects a request timeout that could outlast a record."""
    settings = producer.librdkafka
    delivery_ms = settings.number("message.timeout.ms") or _UNLIMITED_MS
    linger_ms = max(settings.number("linger.ms"), ProducerConfig.linger_ms)
    request_ms = min(settings.number("socket.timeout.ms"), max(delivery_ms - linger_ms, 1))
    return {"delivery.timeout.ms": str(delivery_ms), "request.timeout.ms": str(request_ms)}


def _usable(given: Mapping[str, str], keys: Mapping[str, Any], notes: Notes) -> dict[str, str]:
    """Return the configs that a client with these keys can apply together."""

    def is_valid(config: Mapping[str, str]) -> bool:
        try:
            check_client(Client.model_validate({**keys, "config": config}), {"topic": 1})
        except ValueError:
            return False
        return True

    supported = {"transactional.id", *accepted_configs(Client.model_validate(keys), keys["library"])}
    config: dict[str, str] = {}
    # A value can depend on later ones, as the delivery timeout does on the request timeout.
    size = -1
    while size < len(config):
        size = len(config)
        for name, value in given.items():
            if name in supported and name not in config and is_valid(config | {name: value}):
                config[name] = value
    for name in given:
        record = notes.cannot_apply if _DURABILITY.search(name) else notes.omit
        if name in supported and name not in config:
            record("the value is invalid, or does not fit the other configs", name)
        elif name not in supported and not (keys["library"] == "java" and name in LIBRDKAFKA_ONLY):
            record("not supported by the built-in clients", name)
    return {name: value for name, value in given.items() if name in config}
