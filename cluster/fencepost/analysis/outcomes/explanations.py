"""What outcomes need to know about causes, which `analysis.causes` provides.

A missing record is `removed` if it was deleted on purpose, and `lost` otherwise. So its outcome depends on its cause.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Protocol

from fencepost.analysis.logs.batch import LedgerBatch
from fencepost.analysis.outcomes.findings import Finding
from fencepost.base.cause_codes import CauseCode

REMOVALS: tuple[CauseCode, ...] = ("retention", "delete-records", "topic-deleted")
"""The causes by which a record is removed on purpose, and is not lost."""


class Cause(Protocol):
    """The cause of an anomaly, as a code for programs and as text."""

    @property
    def code(self) -> CauseCode: ...
    @property
    def reason(self) -> str: ...


Explain = Callable[[Finding], Cause | None]


class Deletions(Protocol):
    """Finds the deletion that removed a stored record on purpose."""

    def deleted(self, batch: LedgerBatch, offset: int, now_us: int, /) -> Cause | None: ...
