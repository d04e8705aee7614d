"""The reason why a check is inconclusive."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class InconclusiveReason:
    """Why an anomaly can be neither shown nor ruled out. One that `is_pending` may resolve as the cluster settles."""

    reason: str
    is_pending: bool = False
    topic: str = ""
    clients: tuple[str, ...] = ()
    group: str = ""
