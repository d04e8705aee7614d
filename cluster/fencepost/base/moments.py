"""The clock readings that are passed to coordinator handlers."""

from __future__ import annotations

from typing import NamedTuple


class Moment(NamedTuple):
    """The monotonic and wall-clock time of a decision, in milliseconds."""

    monotonic_ms: int
    wall_ms: int
