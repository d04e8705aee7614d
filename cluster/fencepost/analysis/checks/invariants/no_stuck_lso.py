"""no-stuck-lso: no transaction stays open after healing, blocking read_committed consumers.

A transaction that will never end (KIP-664 calls it hanging) stops them for good. Judged on the last stable
offsets when everything was read back, against the high watermarks.
"""

from __future__ import annotations

from fencepost.analysis.checks.evidence import Evidence
from fencepost.analysis.checks.history import Doubt
from fencepost.analysis.checks.invariant import Invariant, Violation
from fencepost.analysis.checks.subjects import TRANSACTIONAL


class NoStuckLso(Invariant):
    """Every partition's last stable offset has reached its high watermark."""

    name = "no-stuck-lso"
    subject = TRANSACTIONAL
    needs_read_back = True
    needs_insight = False

    def at_end(self, evidence: Evidence) -> None:
        """Compare the two ends."""
        for batch in evidence.observed:
            if batch.log.key not in evidence.stable_offsets and evidence.ledger.writes.is_visible(batch) is None:
                self.doubts.append(Doubt(f"a transaction is still open in {batch.log.key}", is_pending=True))
        for partition, stable in evidence.stable_offsets.items():
            end = evidence.high_watermarks.get(partition, stable)
            if stable < end:
                message = f"{partition} is stable up to {stable} of {end}: a transaction is still open"
                self.violated(Violation(evidence.time_us, message, partition, stable))
