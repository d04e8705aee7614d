"""Limits on the whole input of an import. They are far above real clusters, and keep it within 2 GB of memory."""

from __future__ import annotations

from fencepost.lab.errors import LabError
from fencepost.tools.errors import usage

NODES_MAX = 2_000
PARTITIONS_MAX = 2_000_000
REPLICAS_MAX = 8_000_000

INPUT_BYTES_MAX = 256 << 20  # the description of about two million partitions
YAML_BYTES_MAX = 24 << 20
TERRAFORM_BYTES_MAX = 4 << 20
EXPANDED_BYTES_MAX = 64 << 20
"""The size of YAML with its aliases, or of a Compose project with its variables, written out."""


def too_large(what: str, most: int, unit: str, remedy: str = "Check the counts in the input.") -> LabError:
    """Return the error for an input above a limit."""
    return usage(f"The input is too large: {what} more than {most:,} {unit}.", remedy)


class Budget:
    """A total that several files or expressions share. `error` is raised once it is used up."""

    def __init__(self, total: float, error: LabError) -> None:
        self._remaining = total
        self._error = error

    def spend(self, amount: float) -> None:
        """Raises LabError."""
        self._remaining -= amount
        if self._remaining < 0:
            raise self._error
