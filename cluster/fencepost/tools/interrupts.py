"""Handles Ctrl-C and termination signals during calls into the client library.

The library calls back into Python while it waits. It loses a KeyboardInterrupt that is raised in there, so that a
SystemError comes out; and one that is raised when a record arrives takes the record with it, whose offset is stored.
So an interrupt waits until the library has returned, and is raised before the library is called again.
"""

from __future__ import annotations

import signal
from collections.abc import Callable
from types import FrameType
from typing import ParamSpec, TypeVar

_Given = ParamSpec("_Given")
_Answer = TypeVar("_Answer")


class Interrupts:
    """Turns SIGINT and SIGTERM into KeyboardInterrupt, but never within a `call`. Use it in a `with` statement."""

    def __init__(self) -> None:
        self._is_calling = False
        self._has_come = False

    def __enter__(self) -> Interrupts:
        self._before = {number: signal.signal(number, self._arrive) for number in (signal.SIGINT, signal.SIGTERM)}
        return self

    def __exit__(self, *_: object) -> None:
        for number, handler in self._before.items():
            signal.signal(number, handler)

    def call(self, function: Callable[_Given, _Answer], *given: _Given.args, **named: _Given.kwargs) -> _Answer:
        """Call the library, for a short time. Raises KeyboardInterrupt when one came during the call before."""
        if self._has_come:
            self._has_come = False
            raise KeyboardInterrupt
        self._is_calling = True
        try:
            return function(*given, **named)
        finally:
            self._is_calling = False

    def _arrive(self, number: int, frame: FrameType | None) -> None:
        if not self._is_calling:
            raise KeyboardInterrupt
        self._has_come = True
