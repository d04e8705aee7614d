"""leader-candidate-completeness: every replica that may be elected holds every committed record.

LeaderCandidateCompleteness of the KIP-966 specification. It extends `isr-has-all-committed` from the ISR to the
eligible leader replicas.
"""

from __future__ import annotations

from fencepost.analysis.invariants.catalogue.isr_has_all_committed import IsrHasAllCommitted


class LeaderCandidateCompleteness(IsrHasAllCommitted):
    """Compare the logs of the ISR and the ELR with the committed records."""

    name = "leader-candidate-completeness"
    with_elr = True
