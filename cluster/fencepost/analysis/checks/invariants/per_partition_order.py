"""per-partition-order: each producer's records are stored in a partition in the order of sending.

Of a value that was stored more than once, the first place counts. Jepsen's "nonmonotonic send". Kafka promises it to an
idempotent producer, and to one that has a single request in flight as long as no request outlives its connection.
"""

from __future__ import annotations

from fencepost.analysis.checks.client_invariant import ClientInvariant
from fencepost.analysis.checks.subjects import STORED


class PerPartitionOrder(ClientInvariant):
    """First places of one producer's values rise with their order of sending."""

    name = "per-partition-order"
    subject = STORED
    scopes = ("topic", "client")
    anomalies = ("nonmonotonic-send", "int-nonmonotonic-send")
    needs_read_back = True
