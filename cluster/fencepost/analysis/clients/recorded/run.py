"""The input of this package."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass

from fencepost.analysis.clients.inconclusive import InconclusiveReason
from fencepost.analysis.clients.ledger import Ledger, LedgerBatch
from fencepost.base.trace.events import Traced
from fencepost.protocol.records import Record


@dataclass(frozen=True, slots=True)
class RecordedRun:
    """A run from `since_us` to `time_us`, with the records that were found on the brokers' disks.

    `is_running`: the cluster is still in use. `add_inconclusive` receives an anomaly that cannot be decided.
    """

    ledger: Ledger
    trace: Sequence[Traced]
    records: Mapping[LedgerBatch, Sequence[Record]]
    since_us: int
    time_us: int
    is_running: bool
    add_inconclusive: Callable[[str, InconclusiveReason], None]
