"""Defers Ctrl-C and SIGTERM during calls into the client library.

The library runs Python callbacks while it blocks. A KeyboardInterrupt in a callback turns into a SystemError, and one
raised as a record arrives loses that record although its offset is stored. An interrupt is therefore deferred until the
library returns, and raised before the next call.

Some calls never return while the brokers are down, such as a consumer's `close`. So that one signal is always enough,
a thread ends the process if the tool has not finished some seconds after it.
"""

from __future__ import annotations

import os
import signal
import socket
import threading
from collections.abc import Callable
from types import FrameType
from typing import ParamSpec, TypeVar

_Given = ParamSpec("_Given")
_Result = TypeVar("_Result")

_GRACE_PERIOD_S = 10.0
_INTERRUPTED = 130
_SIGNALS = (signal.SIGINT, signal.SIGTERM)


class Interrupts:
    """Turns SIGINT and SIGTERM into KeyboardInterrupt, but never within a `call`. Use it in a `with` statement."""

    def __init__(self, grace_period_s: float = _GRACE_PERIOD_S) -> None:
        self._grace_period_s = grace_period_s
        self._has_finished = threading.Event()
        self._is_calling = False
        self._is_pending = False

    def __enter__(self) -> Interrupts:
        self._previous_handlers = {number: signal.signal(number, self._on_signal) for number in _SIGNALS}
        # Python's handlers do not run while the library blocks, but the signal's number is written here at once.
        arrivals, self._wakeup = socket.socketpair()
        self._wakeup.setblocking(False)
        self._previous_wakeup = signal.set_wakeup_fd(self._wakeup.fileno(), warn_on_full_buffer=False)
        threading.Thread(target=self._exit_after_grace_period, args=(arrivals,), daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        for number, handler in self._previous_handlers.items():
            signal.signal(number, handler)
        signal.set_wakeup_fd(self._previous_wakeup)
        self._has_finished.set()
        self._wakeup.close()

    def _exit_after_grace_period(self, arrivals: socket.socket) -> None:
        with arrivals:
            while (number := arrivals.recv(1)) and number[0] not in _SIGNALS:
                pass
            if not self._has_finished.wait(self._grace_period_s):
                os.write(2, b"Exiting without waiting any longer for the brokers.\n")
                os._exit(_INTERRUPTED)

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
