"""no-lost-acks: every acknowledged record is still in the log at the end.

Kafka promises this "as long as at least one in sync replica is alive" for acks=all. A scenario may expect it to
fail: that is how acks=1 is shown. Jepsen calls the anomaly "unseen".

A record that retention, compaction or an operator removed is not lost, nor is one behind an open transaction.
"""

from __future__ import annotations

from fencepost.analysis.checks.client_invariant import ClientInvariant
from fencepost.analysis.checks.history import Finding
from fencepost.analysis.checks.subjects import ACKNOWLEDGED


class NoLostAcks(ClientInvariant):
    """Every acknowledged value is in the final reading back of its partition, or may have been compacted."""

    name = "no-lost-acks"
    subject = ACKNOWLEDGED
    scopes = ("topic", "client")
    anomalies = ("unseen", "vanished")
    needs_read_back = True

    def concerns(self, finding: Finding) -> bool:
        """A value that vanished need not have been acknowledged."""
        return finding.acknowledged
