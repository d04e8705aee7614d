"""safeguards-keep-records: no election drops a committed record that is on a replica that returned in time.

Kafka permits such a loss after enough disk faults. With the safeguards, nothing permits it.
"""

from __future__ import annotations

from fencepost.analysis.causes.safeguards import broken_promises
from fencepost.analysis.invariants.invariant import Invariant, Violation
from fencepost.analysis.invariants.subjects import LEADERS, Observations, Subject
from fencepost.analysis.outcomes.evidence import Evidence


def _safeguarded_elections(evidence: Evidence) -> Observations:
    return LEADERS.observations(evidence) if evidence.setting.has_safeguards else ()


class SafeguardsKeepRecords(Invariant):
    """Checked at the end, because a replica that was in time may show its log only after a premature election."""

    name = "safeguards-keep-records"
    subject = Subject("safeguarded election", _safeguarded_elections, persists=True)

    def at_end(self, evidence: Evidence) -> None:
        timeline = evidence.ledger.timeline
        for log in (log for logs in timeline.logs.values() for log in logs):
            for leader, offset, replica in broken_promises(timeline, log):
                message = (
                    f"{leader.node} leads {log.key} in epoch {leader.epoch} without the committed offset {offset}, "
                    f"although {replica} had it and was back in time"
                )
                self.violated(Violation(leader.began_us, message, log.key, offset))
