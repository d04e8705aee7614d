"""no-duplicates: no record is stored twice.

A producer retries a request that got no response, so Kafka guarantees this only with `enable.idempotence`. This is
Jepsen's "duplicate": one value at two or more offsets of a partition.
"""

from __future__ import annotations

from fencepost.analysis.invariants.client_invariant import ClientInvariant
from fencepost.analysis.invariants.invariant import Violation
from fencepost.analysis.invariants.subjects import STORED


class NoDuplicates(ClientInvariant):
    """Every value has one offset."""

    name = "no-duplicates"
    subject = STORED
    scopes = ("topic", "client")
    anomalies = ("duplicate",)
    needs_read_back = True

    def may_have_happened(self, violation: Violation, start_us: int, end_us: int) -> bool:
        """Whether a duplicate may belong to a period. It may have the time at which it was read, which came later."""
        return start_us <= violation.time_us
