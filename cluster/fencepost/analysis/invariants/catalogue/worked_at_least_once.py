"""worked-at-least-once: a consumer group skips no record.

This is Kafka's at-least-once delivery, which a group has if its members commit after processing. Records after both its
last processed record and its committed offset are lag.

A share group skips a record that it gives up, as at the delivery limit, unless a member rejected it.
"""

from __future__ import annotations

from fencepost.analysis.invariants.client_invariant import ClientInvariant
from fencepost.analysis.invariants.subjects import DELIVERED_AT_LEAST_ONCE


class WorkedAtLeastOnce(ClientInvariant):
    """Some member processed every record between where the group started and where it is now."""

    name = "worked-at-least-once"
    subject = DELIVERED_AT_LEAST_ONCE
    scopes = ("topic", "client", "group")
    anomalies = ("group-skip", "share-archived", "share-skip", "share-removed", "share-unprocessed")
    needs_read_back = True
