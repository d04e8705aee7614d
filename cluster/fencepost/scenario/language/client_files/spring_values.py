"""The typed properties under `spring.kafka.producer` and `spring.kafka.consumer`, and how Spring converts them."""

from __future__ import annotations

import re
from datetime import timedelta

from pydantic import TypeAdapter, ValidationError

from fencepost.scenario.language.client_files.entries import Conversion
from fencepost.scenario.language.client_files.names import TRANSACTIONAL_ID, letters
from fencepost.scenario.language.client_files.placeholders import UnknownValueError
from fencepost.scenario.language.keys.config_from import Side

_NANOSECONDS = {"ns": 1, "us": 10**3, "ms": 10**6, "": 10**6, "s": 10**9}
_NANOSECONDS |= {"m": 60 * 10**9, "h": 3600 * 10**9, "d": 86_400 * 10**9}
_BYTES = {"": 1, "B": 1, "KB": 1 << 10, "MB": 1 << 20, "GB": 1 << 30, "TB": 1 << 40}
_BOOLEANS = dict.fromkeys(("true", "on", "yes", "1"), "true") | dict.fromkeys(("false", "off", "no", "0"), "false")
_QUANTITY = re.compile(r"([+-]?[0-9]{1,19})([a-zA-Z]{0,2})")


def _duration(text: str) -> str | None:
    if not text:
        return None
    if (match := _QUANTITY.fullmatch(text)) and match[2].lower() in _NANOSECONDS:
        return str(int(match[1]) * _NANOSECONDS[match[2].lower()] // _NANOSECONDS["ms"])
    problem = UnknownValueError("is not a duration, such as 500ms, 3s or PT3S")
    if not text.upper().startswith("P"):
        raise problem
    try:
        return str(TypeAdapter(timedelta).validate_python(text.upper()) // timedelta(milliseconds=1))
    except ValidationError:
        raise problem from None


def _size(text: str) -> str | None:
    if not text:
        return None
    if (match := _QUANTITY.fullmatch("".join(text.split()))) and match[2] in _BYTES:
        return str(int(match[1]) * _BYTES[match[2]])
    raise UnknownValueError("is not a size, such as 16384 or 16KB")


def _boolean(text: str) -> str | None:
    return _BOOLEANS.get(text.lower(), text) or None


def _isolation(text: str) -> str | None:
    return {"readcommitted": "read_committed", "readuncommitted": "read_uncommitted"}.get(letters(text), text) or None


def _optional(text: str) -> str | None:
    return text or None


TYPED: dict[Side, dict[str, tuple[str, Conversion]]] = {
    "producer": {
        "acks": ("acks", str),
        "batch-size": ("batch.size", _size),
        "buffer-memory": ("buffer.memory", _size),
        "compression-type": ("compression.type", str),
        "retries": ("retries", _optional),
        "transaction-id-prefix": (TRANSACTIONAL_ID, _optional),
    },
    "consumer": {
        "auto-commit-interval": ("auto.commit.interval.ms", _duration),
        "auto-offset-reset": ("auto.offset.reset", str),
        "enable-auto-commit": ("enable.auto.commit", _boolean),
        "fetch-max-wait": ("fetch.max.wait.ms", _duration),
        "fetch-min-size": ("fetch.min.bytes", _size),
        "heartbeat-interval": ("heartbeat.interval.ms", _duration),
        "isolation-level": ("isolation.level", _isolation),
        "max-poll-interval": ("max.poll.interval.ms", _duration),
        "max-poll-records": ("max.poll.records", _optional),
    },
}
"""The library's name for each property (Spring Boot: `KafkaProperties`). A number without a unit has the library's."""
