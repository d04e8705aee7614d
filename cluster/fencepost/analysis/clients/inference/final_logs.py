"""What the rules that run at the end of a test may read."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from fencepost.analysis.clients.ledger import Ledger, LedgerBatch
from fencepost.analysis.logs.attempts import StoredRecords


class FinalLogs(NamedTuple):
    """The batches that users' clients have written since `since_us`, and their records as far as they are on disk."""

    ledger: Ledger
    observed: Sequence[LedgerBatch]
    records: StoredRecords
    since_us: int
