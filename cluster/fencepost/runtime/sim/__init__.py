"""The simulated runtime: one process, virtual time, machines that die, one seed.

The face: `run_simulation` runs a coroutine in it; `Simulation` is what that coroutine works with.
"""

from fencepost.runtime.sim.errors import (
    SimDeadlock,
    SimEscape,
    SimLivelock,
    SimProcessFailed,
    SimTimeExhausted,
    SimulationError,
)
from fencepost.runtime.sim.machines import Machine, Process, ProcessState
from fencepost.runtime.sim.network import Latency
from fencepost.runtime.sim.runtime import SimRuntime
from fencepost.runtime.sim.simulation import Simulation, SimulationResult, run_simulation

__all__ = [
    "Latency",
    "Machine",
    "Process",
    "ProcessState",
    "SimDeadlock",
    "SimEscape",
    "SimLivelock",
    "SimProcessFailed",
    "SimRuntime",
    "SimTimeExhausted",
    "Simulation",
    "SimulationError",
    "SimulationResult",
    "run_simulation",
]
