"""Why a copier has not copied a record."""

from __future__ import annotations

from fencepost.analysis.account.harm import Harm
from fencepost.analysis.account.link import Account
from fencepost.analysis.account.of_wait import account_of_failure
from fencepost.analysis.account.run import IndexedRun
from fencepost.analysis.invariants.catalogue.copied_exactly_once import original_name
from fencepost.base.trace.events import RecordAcknowledged, RecordFailed, RecordUnknown
from fencepost.base.trace.waits import WorkloadStarted


def account_of_failed_copy(run: IndexedRun, harm: Harm) -> Account | None:
    """Return the account of a failed send, if a copier has tried to copy a harm's record and never succeeded."""
    starts = run.all(WorkloadStarted)
    outputs = {start.node: start.event.writes for start in starts if start.event.reads and start.event.writes}
    outcomes = [
        outcome
        for copier in outputs
        for outcome in run.of(RecordAcknowledged, RecordFailed, RecordUnknown, node=copier)
        if original_name(outcome.event.value) == harm.value
    ]
    copied_to = {outcome.event.topic for outcome in outcomes if isinstance(outcome.event, RecordAcknowledged)}
    failures = [outcome for outcome in outcomes if outcome.event.topic not in copied_to]
    if not failures:
        return None
    copier = failures[0].node
    errors = {failure.event.error for failure in failures if failure.node == copier}
    return account_of_failure(run, Harm("failed-send", harm.summary, copier), errors)
