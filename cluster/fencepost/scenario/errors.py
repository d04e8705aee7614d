"""The validation error of a scenario."""

from __future__ import annotations

from collections.abc import Sequence


class ScenarioError(ValueError):
    """A scenario is invalid. `problems` has one line for each error."""

    def __init__(self, problems: Sequence[str]) -> None:
        # keep the constructor's argument, because exceptions are pickled by their args
        super().__init__(tuple(problems))
        self.problems = tuple(problems)

    def __str__(self) -> str:
        return "\n".join(self.problems)
