"""Simulation errors. Each includes the await chain of every task."""

from __future__ import annotations

from collections.abc import Mapping


class SimulationError(Exception):
    """The simulation cannot continue, and the run has no result."""


class SimDeadlock(SimulationError):
    """Tasks are still waiting, but no callback is ready and no timer is set."""


class SimLivelock(SimulationError):
    """Too many steps at one instant: code spins without letting time pass."""


class SimHang(SimulationError):
    """A node loops without yielding. The message has its stack instead of the await chains."""


class SimTimeExhausted(SimulationError):
    """The run used up its budget of virtual time or of steps. `waits` has the await chains of each machine."""

    def __init__(self, message: str, waits: Mapping[str, str] | None = None) -> None:
        super().__init__(message)
        self.waits = waits or {}


class SimEscape(SimulationError):
    """Code used something that is not simulated, such as a socket, a thread or a blocking sleep."""


class SimProcessFailed(SimulationError):
    """A process that the run depends on ended with an exception; it is the `__cause__`."""
