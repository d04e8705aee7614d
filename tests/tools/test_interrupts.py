"""Ctrl-C waits until the client library has returned, and loses no record that it returns."""

from __future__ import annotations

import signal

import pytest

from fencepost.tools.interrupts import Interrupts


def test_an_interrupt_during_a_call_is_raised_before_the_next_one() -> None:
    before = signal.getsignal(signal.SIGINT)

    def poll() -> str:
        signal.raise_signal(signal.SIGINT)
        return "record"

    with Interrupts() as interrupts:
        assert interrupts.call(poll) == "record"
        with pytest.raises(KeyboardInterrupt):
            interrupts.call(poll)
        assert interrupts.call(int, "7") == 7  # cleanup code can still make calls
        with pytest.raises(KeyboardInterrupt):
            signal.raise_signal(signal.SIGTERM)
    assert signal.getsignal(signal.SIGINT) is before
