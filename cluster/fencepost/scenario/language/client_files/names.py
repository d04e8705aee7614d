"""Decides what a name in a client's file is: a setting, something that a run does not need, or neither."""

from __future__ import annotations

import re
from difflib import get_close_matches

from fencepost.base.config.client_configs import BOOLEANS, NUMBERS, WORDS
from fencepost.scenario.language.keys.client_configs import CLIENT_CONFIGS, JAVA_CONSUMER, JAVA_PRODUCER, SHARE_CONSUMER
from fencepost.scenario.language.keys.config_from import Side
from fencepost.scenario.language.keys.librdkafka_configs import PROPERTIES, names_for

ACKS = ("acks", "request.required.acks")
TRANSACTIONAL_ID = "transactional.id"
GROUP_ID = "group.id"
ADDRESSES = ("bootstrap.servers", "metadata.broker.list")

_NOT_NEEDED = re.compile(
    r"bootstrap|broker[._-]?list|(?:client|group)[._-]?id$|^https|ssl|sasl|jaas|security|auth|principal|credential"
    r"|user[._-]?name|password|passwd|secret|token|api[._-]?key|certificate|keystore|truststore"
    r"|serializer|serde|schema|avro|subject[._-]?name|^use\.latest\.|^latest\.compatibility|^spring\.|^json\.",
    re.IGNORECASE,
)
"""Addresses, logins, identities, and serializers with their settings."""

_LOGINS = ("sasl.", "ssl.")
SETTINGS = frozenset(
    name
    for name in (*CLIENT_CONFIGS, *PROPERTIES, *NUMBERS, *WORDS, *BOOLEANS, *ACKS, TRANSACTIONAL_ID)
    if not name.startswith(_LOGINS)
)
"""The names that Java or librdkafka has, and that may matter to a run."""

_BY_LETTERS = {re.sub(r"[\W_]", "", name): name for name in sorted(SETTINGS)}
_NAMES_CLASS = re.compile(r"(?:\.class(?:es)?|^metric\.reporters|^config\.providers|^plugin\.library\.paths)$")
_NEAR_MISS_RATIO = 0.88
_DOTTED_NAME = re.compile(r"[a-z][a-z0-9_-]*(?:\.[a-z0-9_-]+)+")
_OF_THE_APPLICATION = re.compile(r"topic|^(?:app|application|go|dotnet)\.|\.port$")
_NUMBER_OR_BOOLEAN = re.compile(r"-?[0-9.]+|true|false|\$\{.*", re.IGNORECASE)
_FIRST_WORDS = {name.partition(".")[0] for name in SETTINGS} | {"processing"}  # of Kafka Streams' guarantee

_JAVA_PRODUCER = {*JAVA_PRODUCER, "partitioner.ignore.keys", "partitioner.availability.timeout.ms"}
_JAVA_PRODUCER |= {"metadata.max.idle.ms", "transaction.two.phase.commit.enable", "partitioner.class"}
_OF_SIDE: dict[str, dict[Side, set[str]]] = {
    "java": {"producer": {*_JAVA_PRODUCER, *ACKS, TRANSACTIONAL_ID}, "consumer": {*JAVA_CONSUMER, *SHARE_CONSUMER}},
    "librdkafka": {"producer": {*names_for("producer"), *ACKS, TRANSACTIONAL_ID}, "consumer": {*names_for("consumer")}},
}


def letters(name: str) -> str:
    """Return a name in lower case and without separators."""
    return re.sub(r"[\W_]", "", name).lower()


def is_not_needed(name: str) -> bool:
    """Whether a name is an address, a login, an identity or a serializer."""
    return name not in SETTINGS and _NOT_NEEDED.search(name) is not None


def names_class(name: str, value: str) -> bool:
    """Whether a setting names code that the built-in clients cannot load."""
    if name == "partition.assignment.strategy":
        return any("." in each and not each.strip().startswith("org.apache.kafka.") for each in value.split(","))
    return _NAMES_CLASS.search(name) is not None


def near_miss(name: str) -> str | None:
    """Return the setting that a name seems to mean, such as `linger.ms` for `linger_ms`."""
    matches = get_close_matches(letters(name), _BY_LETTERS, n=1, cutoff=_NEAR_MISS_RATIO)
    return _BY_LETTERS[matches[0]] if matches else None


def may_be_setting(name: str, value: str) -> bool:
    """Whether an unknown entry looks like a config of Kafka's. An application's own, such as `db.url`, does not."""
    if not _DOTTED_NAME.fullmatch(name) or _OF_THE_APPLICATION.search(name):
        return False
    return name.partition(".")[0] in _FIRST_WORDS or _NUMBER_OR_BOOLEAN.fullmatch(value) is not None


def only_side(name: str, library: str) -> Side | None:
    """Return the only side that has a setting. For a name that the library lacks, the other library decides."""
    for each in sorted(_OF_SIDE, key=lambda each: each != library):
        if sides := [side for side, names in _OF_SIDE[each].items() if name in names]:
            return sides[0] if len(sides) == 1 else None
    return None


def usual_name(name: str, library: str) -> str:
    """Return one name for all aliases of a setting."""
    if name in ACKS:
        return ACKS[0]
    return PROPERTIES[name].names[0] if library == "librdkafka" and name in PROPERTIES else name
