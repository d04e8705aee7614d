"""The validation error of a scenario."""

from __future__ import annotations

from collections.abc import Sequence


class ScenarioError(ValueError):
    """A scenario is invalid. `problems` has one line for each error.

    Each is one of the `causes`, after the `context`. `line` is the line of a text that is not valid as YAML.
    """

    def __init__(self, causes: Sequence[str], *, context: str = "", line: int | None = None) -> None:
        # keep the constructor's argument, because exceptions are pickled by their args
        super().__init__(tuple(causes))
        self.causes, self.line = tuple(causes), line
        self.problems = tuple(context + cause for cause in causes)

    def __str__(self) -> str:
        return "\n".join(self.problems)
