"""Read and validate a fault's options, the same way for scenarios, the command line, Python and HTTP."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from fencepost.base.capacity import check_capacity
from fencepost.base.fault_catalogue import CHOICES, DISK_OPERATIONS, OPTIONS, FaultKind
from fencepost.base.features import parse_version
from fencepost.base.retriable_errors import ERROR_SETS
from fencepost.lab.faults.topic_scope import parse_partitions, topic_scope
from fencepost.lab.quantities import (
    parse_bandwidth,
    parse_drift,
    parse_duration_us,
    parse_flag,
    parse_offset_us,
    parse_share,
    parse_size_bytes,
)
from fencepost.lab.selectors import did_you_mean

_COUNT_MAX = 2**31 - 1


def parse_option(name: str, given: object) -> Any:
    """Return an option's value: microseconds, a fraction of 1, bytes, bytes per second. Raises ValueError."""
    kind = OPTIONS[name].kind
    if kind not in CHOICES:
        return _PARSERS[kind](given)
    if given not in CHOICES[kind]:
        raise ValueError(f"write {', '.join(CHOICES[kind][:-1])} or {CHOICES[kind][-1]}, not {given!r}")
    return given


def check_option_names(
    verb: str, allowed: Sequence[str], names: Sequence[str], spell: Callable[[str], str] = str
) -> None:
    """Raise ValueError for an option that a verb does not have."""
    for name in names:
        if name not in allowed:
            raise ValueError(f"{spell(name)} is not an option of {verb}{did_you_mean(name, allowed)}")


def check_settings(kind: FaultKind, settings: Mapping[str, Any], spell: Callable[[str], str] = str) -> None:
    """Raise ValueError for an option that is missing or cannot take effect. `spell` formats an option's name."""
    check_option_names(kind.verb, kind.options, list(settings), spell)
    if kind.needs and not any(name in settings for name in kind.needs):
        raise ValueError(f"{kind.verb} needs {' or '.join(map(spell, kind.needs))}, such as in {kind.example}")
    for name, required in (("period", "strobe"), ("distribution", "jitter")):
        if name in settings and required not in settings:
            raise ValueError(f"{spell(name)} has no effect without {spell(required)}")
    if "bump" in settings and "strobe" in settings:
        raise ValueError(f"{spell('bump')} has no effect together with {spell('strobe')}: use two clock faults")
    for name in ("rate", "count"):
        if name in settings and "nth" in settings:
            raise ValueError(f"{spell('nth')} affects one message: leave out {spell(name)}")
    if kind.verb == "limit":
        check_capacity(settings.get("request-time"), settings.get("handler-rate"), settings.get("bandwidth"))
    if kind.verb == "fail":
        topic_scope(settings)
    if settings.get("rate") == 0:
        raise ValueError(f"a {spell('rate')} of 0% affects nothing")
    if settings.get("idle") == 0:
        raise ValueError(f"{spell('idle')} must be longer than 0s: leave it out to silence open connections at once")
    if (error := settings.get("error")) in ERROR_SETS and (settings.get("topics") or settings.get("partitions")):
        raise ValueError(f"{error} fails whole requests: leave out {spell('topics')} and {spell('partitions')}")
    if settings.get("error") == "NONE":
        raise ValueError("NONE is not an error: name one such as NOT_LEADER_OR_FOLLOWER")
    for name in settings.get("operations", ()):
        if name not in DISK_OPERATIONS:
            raise ValueError(f"operations: unknown operation {name!r}{did_you_mean(name, DISK_OPERATIONS)}")


def _fraction(given: object) -> float:
    """Read `20%` or `0.2`."""
    try:
        value = float(str(given))
    except ValueError:
        return parse_share(given)
    return value if 0 <= value <= 1 else parse_share(given)


def _count(given: object) -> int:
    if not str(given).isdecimal() or not 1 <= int(str(given)) <= _COUNT_MAX:
        raise ValueError(f"write a whole number from 1 to {_COUNT_MAX}, not {given!r}")
    return int(str(given))


def _word(given: object) -> str:
    if not isinstance(given, str):
        raise ValueError(f"write a name, not {given!r}")
    return given


def _words(given: object) -> list[str]:
    return [_word(word) for word in (given if isinstance(given, list | tuple) else [given])]


_PARSERS: Mapping[str, Callable[[object], Any]] = {
    "duration": parse_duration_us,
    "offset": parse_offset_us,
    "share": _fraction,
    "drift": parse_drift,
    "bandwidth": parse_bandwidth,
    "size": parse_size_bytes,
    "count": _count,
    "words": _words,
    "word": _word,
    "partitions": parse_partitions,
    "version": parse_version,
    "flag": parse_flag,
}
