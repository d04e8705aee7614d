"""Defers Ctrl-C and SIGTERM during calls into the client library.

The library runs Python callbacks while it blocks. A KeyboardInterrupt in a callback turns into a SystemError, and one
raised as a record arrives loses that record although its offset is stored. An interrupt is therefore deferred until the
library returns, and raised before the next call.
"""

from __future__ import annotations

import signal
from collections.abc import Callable
from types import FrameType
from typing import ParamSpec, TypeVar

_Given = ParamSpec("_Given")
_Result = TypeVar("_Result")


class Interrupts:
    """Turns SIGINT and SIGTERM into KeyboardInterrupt, but never within a `call`. Use it in a `with` statement."""

    def __init__(self) -> None:
        self._is_calling = False
        self._is_pending = False

    def __enter__(self) -> Interrupts:
        self._previous_handlers = {
            number: signal.signal(number, self._on_signal) for number in (signal.SIGINT, signal.SIGTERM)
        }
        return self

    def __exit__(self, *_: object) -> None:
        for number, handler in self._previous_handlers.items():
            signal.signal(number, handler)

    def call(self, function: Callable[_Given, _Result], *given: _Given.args, **named: _Given.kwargs) -> _Result:
        """Make a short call into the library. Raises KeyboardInterrupt if a signal arrived during the previous call."""
        if self._is_pending:
            self._is_pending = False
            raise KeyboardInterrupt
        self._is_calling = True
        try:
            return function(*given, **named)
        finally:
            self._is_calling = False

    def _on_signal(self, number: int, frame: FrameType | None) -> None:
        if not self._is_calling:
            raise KeyboardInterrupt
        self._is_pending = True
