"""Report the stored records of users' clients that a later record of the same producer overtook."""

from __future__ import annotations

from dataclasses import replace

from fencepost.analysis.clients.ledger import LedgerBatch
from fencepost.analysis.outcomes.accounting.logs import batch_finding, inconclusive_batch
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.base.plain_text import shown


def find_reordering(evidence: Evidence) -> None:
    """Add a finding or an inconclusive reason for each batch that was overtaken."""
    reported: set[LedgerBatch] = set()
    for late in evidence.overtaken:
        if late.uncertainty:
            evidence.findings.add_inconclusive(
                "nonmonotonic-send", inconclusive_batch(evidence, late.uncertainty, late.batch)
            )
        elif late.batch not in reported:
            reported.add(late.batch)
            early, previous = late.overtaker_offsets[0], late.offsets[0]
            client = shown(late.batch.event.client)
            message = f"{client} sent {late.batch.log.key}@{early} after @{previous}, which it overtook"
            finding = batch_finding(evidence, "nonmonotonic-send", message, late.overtaker, [early])
            repetition = late.repetition and evidence.ledger.repetitions.of_late_record(late.repetition, late.batch)
            evidence.findings.add(replace(finding, previous=previous, repetition=repetition, send=late.send))
