"""Adds what the users' clients did to the evidence of a run."""

from __future__ import annotations

from dataclasses import replace

from fencepost.analysis.clients.recorded.run import RecordedRun
from fencepost.analysis.clients.sources import client_activity
from fencepost.analysis.outcomes.accounting.groups import group_cursors
from fencepost.analysis.outcomes.evidence import Evidence


def with_client_activity(evidence: Evidence) -> Evidence:
    """Return the evidence with what the users' clients did.

    That is the records that they `sent`, those that were `overtaken` by later ones, each group's progress in each
    partition (`cursors`), and the work that was reported before a transaction's abort.
    """
    run = RecordedRun(
        ledger=evidence.ledger,
        trace=evidence.trace,
        records=evidence.records,
        since_us=evidence.since_us,
        time_us=evidence.time_us,
        is_running=evidence.is_running,
        add_inconclusive=evidence.findings.add_inconclusive,
    )
    sent, overtaken, cursors, before_abort = client_activity(run, evidence.observed, group_cursors(evidence.ledger))
    return replace(evidence, sent=sent, overtaken=overtaken, cursors=cursors, before_abort=before_abort)
