"""Find the delivery callback that a confluent-kafka producer was created with.

A watched producer gives every record a callback, which replaces the producer's own. So it must call that one itself.
"""

from __future__ import annotations

import gc
import inspect
from collections.abc import Callable, Mapping
from typing import Any

_OTHER_CALLBACKS = ("error_cb", "throttle_cb", "stats_cb", "oauth_cb", "logger")


def default_delivery_callback(producer: object, config: Mapping[str, Any]) -> Callable[..., Any] | None:
    """Return the producer's `on_delivery`, which a wrapper may have added to `config`. Raises TypeError if unsure."""
    callback = _first_callback(producer)
    if callback is None or callback == config.get("on_delivery"):
        return callback
    if any(callback == config.get(name) for name in _OTHER_CALLBACKS):
        return None
    # A delivery callback gets an error and a message. Every other callback gets one argument.
    if not _accepts(callback, 2):
        return None
    if not _accepts(callback, 1):
        return callback
    raise TypeError(
        f"this producer has the callback {callback!r}, which may be its on_delivery. "
        "Pass the whole config that it was created with, including callbacks: watch(producer, config)"
    )


def _first_callback(producer: object) -> Callable[..., Any] | None:
    """Return `on_delivery` if the producer has one, and otherwise any of its other callbacks.

    The producer has no method for this, but it lists its callbacks for the garbage collector, `on_delivery` first. An
    instance of a subclass lists its own attributes and then its class before them.
    """
    referents = gc.get_referents(producer)
    after_class = max((index + 1 for index, value in enumerate(referents) if value is type(producer)), default=0)
    return next(filter(callable, referents[after_class:]), None)


def _accepts(callback: Callable[..., Any], count: int) -> bool:
    try:
        inspect.signature(callback).bind(*range(count))
    except TypeError:
        return False
    except ValueError:  # a built-in function without a signature
        return True
    return True
