"""One simulated run of a search. An error is a result, so that one crash does not end the search."""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import dataclass
from typing import TypeVar

from fencepost.lab.errors import COULD_NOT_START, USAGE, LabError
from fencepost.runtime.collector import is_out_of_memory
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.run.backends.launch import run_in_simulation
from fencepost.scenario.run.phases.runner import Run

_Summary = TypeVar("_Summary")


@dataclass(frozen=True, slots=True)
class Crash:
    """The error that ended a run."""

    error: Exception

    @property
    def is_rejection(self) -> bool:
        """Whether the scenario or the cluster did not accept the settings. Any other error is a bug, or a limit."""
        return isinstance(self.error, ScenarioError | LabError)

    @property
    def text(self) -> str:
        """The cause in one line."""
        error = self.error
        if isinstance(error, LabError):
            cause = error.cause
        elif isinstance(error, ScenarioError):
            cause = error.problems[0]
        elif is_out_of_memory(error):
            cause = "Out of memory. Raise the limit, or send fewer records."
        else:
            cause = f"{type(error).__name__}: {error}"
        return cause.partition("\n")[0]

    @property
    def exit_code(self) -> int:
        """That of a command which ends with this error."""
        if isinstance(self.error, LabError):
            return self.error.exit_code
        return USAGE if isinstance(self.error, ScenarioError) else COULD_NOT_START


def run_trial(
    plan: Plan,
    seed: int,
    summarize: Callable[[Run], _Summary],
    *,
    replay: str = "",
    is_hashing: bool = False,
    narrated: Collection[str] = (),
) -> _Summary | Crash:
    """Simulate a plan, and return what `summarize` keeps of the run. The options are those of `run_in_simulation`."""
    try:
        return summarize(run_in_simulation(plan, seed, replay, is_hashing=is_hashing, narrated=narrated))
    except Exception as error:  # noqa: BLE001 - every caller reports it
        return Crash(error)
