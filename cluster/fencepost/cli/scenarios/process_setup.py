"""Prepares the process of a command that runs scenarios."""

from __future__ import annotations

import sys
from typing import Any


def quiet_clients() -> None:
    """Silence the logs of clients, and of nodes inside a simulation: lost connections are the point of the exercise."""
    import logging

    for name in ("aiokafka", "asyncio", "fencepost"):
        logging.getLogger(name).setLevel(logging.CRITICAL + 1)
    sys.unraisablehook = _report_unless_interrupted


def _report_unless_interrupted(unraisable: Any) -> None:
    """Ignore coroutines that Ctrl-C interrupted in a simulation, because they cannot finish their cleanup."""
    if str(unraisable.exc_value) != "coroutine ignored GeneratorExit":
        sys.__unraisablehook__(unraisable)


def prepare() -> None:
    """Silence client logs and make SIGTERM clean up."""
    from fencepost.scenario.explore.process_pool import end_in_order_on_sigterm

    quiet_clients()
    end_in_order_on_sigterm()
