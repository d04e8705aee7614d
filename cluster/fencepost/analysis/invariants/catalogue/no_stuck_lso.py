"""no-stuck-lso: no transaction stays open after healing, blocking read_committed consumers.

A hanging transaction (KIP-664) blocks them permanently. After the read-back, each partition's last stable offset is
compared with its high watermark.
"""

from __future__ import annotations

from fencepost.analysis.clients import remedies
from fencepost.analysis.clients.inconclusive import InconclusiveReason
from fencepost.analysis.invariants.invariant import Invariant, Violation
from fencepost.analysis.invariants.subjects import TRANSACTIONAL
from fencepost.analysis.outcomes.evidence import Evidence


class NoStuckLso(Invariant):
    """Every partition's last stable offset has reached its high watermark."""

    name = "no-stuck-lso"
    subject = TRANSACTIONAL
    needs_read_back = True
    needs_insight = False

    def at_end(self, evidence: Evidence) -> None:
        """Report each partition whose last stable offset is below its high watermark.

        If a partition's last stable offset was not read, an open transaction in it is only inconclusive.
        """
        for batch in evidence.observed:
            # A batch's visibility is None while its transaction is open.
            if batch.log.key not in evidence.stable_offsets and evidence.ledger.transactions.is_visible(batch) is None:
                self.inconclusive.append(
                    InconclusiveReason(
                        f"a transaction is still open in {batch.log.key}. {remedies.END_TRANSACTION}", is_pending=True
                    )
                )
        for partition, stable in evidence.stable_offsets.items():
            end = evidence.high_watermarks.get(partition, stable)
            # A marker that hides no record can be committed after the read-back has looked up the stable offset.
            observed = self.model.partitions.get(partition)
            markers = () if observed is None else observed.markers
            if any(offset not in markers for offset in range(stable, end)):
                message = f"{partition} is stable up to {stable} of {end}: a transaction is still open"
                self.violated(Violation(evidence.time_us, message, partition, stable))
