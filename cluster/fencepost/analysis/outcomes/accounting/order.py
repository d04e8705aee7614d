"""Report the stored records of users' clients that a later record of the same producer overtook."""

from __future__ import annotations

from dataclasses import replace

from fencepost.analysis.clients.ledger import LedgerBatch
from fencepost.analysis.outcomes.accounting.logs import batch_finding, inconclusive_batch
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.base.plain_text import shown


def find_reordering(evidence: Evidence) -> None:
    """Add one finding for each batch that was overtaken, or an inconclusive reason if that is uncertain.

    A batch was overtaken if its producer sent another one later, and that is stored at a lower offset.
    """
    batches_with_finding: set[LedgerBatch] = set()
    for late in evidence.overtaken:
        if late.uncertainty:
            inconclusive = inconclusive_batch(evidence, late.uncertainty, late.batch)
            evidence.findings.add_inconclusive("nonmonotonic-send", inconclusive)
        elif late.batch not in batches_with_finding:
            batches_with_finding.add(late.batch)
            overtaker_offset, late_offset = late.overtaker_offsets[0], late.offsets[0]
            client = shown(late.batch.event.client)
            message = f"{client} sent {late.batch.log.key}@{overtaker_offset} after @{late_offset}, which it overtook"
            finding = batch_finding(evidence, "nonmonotonic-send", message, late.overtaker, [overtaker_offset])
            # If the late record was sent more than once, find out whether the library or the application did that.
            repetition = late.repetition and evidence.ledger.repetitions.of_late_record(late.repetition, late.batch)
            evidence.findings.add(replace(finding, previous=late_offset, repetition=repetition, send=late.send))
