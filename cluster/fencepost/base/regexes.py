"""Client-supplied regular expressions: subscriptions (KIP-848) and list filters (KIP-1152).

Kafka uses RE2/J, and this uses RE2. Matching takes linear time, so no expression can stall a broker. Backreferences and
lookaround are not supported.
"""

from __future__ import annotations

from collections.abc import Iterable

import re2

from fencepost.base.errors import ErrorCode, KafkaError


def _options() -> re2.Options:
    options = re2.Options()
    options.log_errors = False
    return options


_OPTIONS = _options()


def check_regex(name: str, regex: str) -> None:
    """Raise KafkaError(INVALID_REGULAR_EXPRESSION), with the reason, if RE2 cannot compile the expression.

    `name` is the request field that contained it.
    """
    try:
        re2.compile(regex, _OPTIONS)
    except re2.error as error:
        reason = error.args[0] if error.args else error
        text = reason.decode(errors="replace") if isinstance(reason, bytes) else str(reason)
        message = f"{name} `{regex}` is not a valid regular expression: {text}."
        raise KafkaError(ErrorCode.INVALID_REGULAR_EXPRESSION, message) from None


def matching(regex: str, names: Iterable[str]) -> tuple[str, ...]:
    """Return the names that fully match an expression, or none if it is invalid."""
    try:
        compiled = re2.compile(regex, _OPTIONS)
    except re2.error:  # stored by another version; new expressions are validated on arrival
        return ()
    return tuple(name for name in names if compiled.fullmatch(name) is not None)
