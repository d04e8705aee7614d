"""A pair of stored records that are out of order."""

from __future__ import annotations

from dataclasses import dataclass

from fencepost.analysis.clients.ledger import LedgerBatch
from fencepost.analysis.clients.model import Send
from fencepost.analysis.logs.attempts import Repetition


@dataclass(frozen=True, slots=True)
class Overtaken:
    """Records of `batch` were sent before those of `overtaker` but stored after them, unless `uncertainty` is set.

    `has_other_overtakers`: batches that are not listed may have overtaken it too.
    """

    batch: LedgerBatch
    offsets: range
    overtaker: LedgerBatch
    overtaker_offsets: range
    uncertainty: str = ""
    repetition: Repetition | None = None
    has_other_overtakers: bool = False
    send: Send | None = None
    """The call that gives the record its place in the order, if a history has it."""

    @property
    def has_untraced_records(self) -> bool:
        """Whether other records of the failed batch may have been resent late too, anywhere in the log."""
        return (
            self.repetition is not None and self.repetition.kind == "resend" and self.repetition.earlier.event.count > 1
        )
