"""The arguments and the exceptions of `check(...)`, which are the same on real and on simulated brokers."""

from __future__ import annotations

import re
import warnings
from collections.abc import Mapping, Sequence
from typing import Any, Literal, Required, TypedDict

from fencepost.lab.faults.verbs import scenario_keys

DEFAULT_CHECK = "no-lost-acks"

extents: dict[str, None] = {}
"""What passing invariants stated about their extent, such as fetches only. The pytest plugin takes and prints them."""


class CheckKeys(TypedDict, total=False):
    """The keywords of `check`: the keys of an entry of a scenario's `expect:`."""

    always: str
    never: str
    sometimes: str
    eventually: str
    finally_: str
    within: str
    of: str
    between: Sequence[str]
    verdict: str
    optional: bool
    topic: str
    client: str
    group: str


class GoalKeys(TypedDict, total=False):
    """The keywords of `verify`. Those from `expect` on are the contract of `fencepost test`."""

    group: Required[str]
    input: Required[str | list[str]]
    output: str | list[str]
    guarantee: Literal["at-least-once", "at-most-once", "exactly-once"]
    ordered: bool
    id: str
    output_id: str
    id_pattern: str
    expect: Mapping[str, int | list[int]]
    one_of: list[Any]
    pattern: list[int]
    ignore: Mapping[str, Any]
    first_per: str | list[str]
    dead_letter: str | list[str]
    dead_letter_id: str
    dead_letter_encoding: Literal["base64", "hex"]
    latest: Mapping[str, Any] | list[Any]
    require: Mapping[str, Any] | list[Any]
    totals: Mapping[str, Any] | list[Any]


class CheckFailed(AssertionError):
    """A check was violated. `result` has the fields of a run's result.json, if a run was evaluated."""

    __module__ = "fencepost"
    result: Mapping[str, Any] = {}


class Inconclusive(AssertionError):
    """A check had no evidence, or a fault had no effect. Not a CheckFailed, so tests cannot mistake it for one."""

    __module__ = "fencepost"
    result: Mapping[str, Any] = {}


class UnplannedFailover(UserWarning):
    """A broker was fenced, or a controller was elected, although no fault caused that."""

    __module__ = "fencepost"


class FaultMissed(Inconclusive, UserWarning):  # also a warning category, because pytest rejects a filter for any other
    """A fault on real brokers had no effect, and no check has reported that."""

    __module__ = "fencepost"


class PartialPass(UserWarning):
    """A check passed, but shows less than its name suggests, as when a config is ignored."""

    __module__ = "fencepost"


def warn(message: str, category: type[Warning], stacklevel: int) -> None:
    """Warn. Only a filter that names the category makes it an error: a general `-W error` must change no verdict."""
    __tracebackhide__ = True
    try:
        warnings.warn(message, category, stacklevel=stacklevel + 1)
    except category as warning:
        action = next((action for action, _, named, _, _ in warnings.filters if named is category), "default")
        if action == "error":
            raise
        if action != "ignore":
            warnings.showwarning(warning, category, "fencepost", 0)


def require_pass(result: Mapping[str, Any], text: str) -> Mapping[str, Any]:
    """Return a result that is as expected, and warn about its findings. Raises CheckFailed or Inconclusive."""
    __tracebackhide__ = True
    if (error := verdict_error(result, text)) is not None:
        raise error
    for remark in result["remarks"]:
        if remark["kind"] == "finding":
            warn(remark["text"], PartialPass, stacklevel=3)
    return result


def note_extents(result: Mapping[str, Any]) -> None:
    """Keep what the invariants that hold were checked on. A passing test would otherwise not show it."""
    invariants = (check for check in result["checks"] if check["evidence_count"] is not None)
    for check in invariants:
        if check["outcome"] == "holds" and check["detail"]:
            extents[f"{check['statement']} holds. {check['detail']}"] = None


def verdict_error(result: Mapping[str, Any], text: str) -> AssertionError | None:
    """Return the exception for a result, or None if it is as expected."""
    if result["verdict"] == "as-expected":
        return None
    error = Inconclusive(text) if result["verdict"] == "inconclusive" else CheckFailed(text)
    error.result = result
    return error


def expectations(statements: Sequence[str], keywords: Mapping[str, Any]) -> list[dict[str, Any]]:
    """Convert the arguments of `check` to entries of a scenario's `expect:`. Raises TypeError."""
    if not all(isinstance(statement, str) for statement in statements):
        raise TypeError('check() takes invariants or conditions as strings, such as check("no-lost-acks")')
    if keywords.keys() <= {"topic", "client", "group"}:
        scope = "".join(f" {key} {value}" for key, value in keywords.items())
        texts = dict.fromkeys(statements or (DEFAULT_CHECK,))
        return [{"id": _id(text + scope), "finally": text, **keywords} for text in texts]
    if len(statements) > 1:
        raise TypeError('with keywords, check() takes one name, such as check("durable", finally_="no-lost-acks")')
    name = statements[0] if statements else _id(" ".join(f"{key} {value}" for key, value in keywords.items()))
    return [{"id": name, **scenario_keys(keywords)}]


def _id(statement: str) -> str:
    for operator, word in (("==", "eq"), ("!=", "ne"), ("<=", "le"), (">=", "ge"), ("<", "lt"), (">", "gt")):
        statement = statement.replace(operator, f" {word} ")
    return "-".join(re.findall(r"[a-z0-9]+", statement.lower())).lstrip("-0123456789") or "check"
