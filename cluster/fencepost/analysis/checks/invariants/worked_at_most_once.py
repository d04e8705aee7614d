"""worked-at-most-once: a consumer group processes no record twice.

Kafka's at-most-once delivery, which a group has when its members commit before their work.
"""

from __future__ import annotations

from fencepost.analysis.checks.client_invariant import ClientInvariant
from fencepost.analysis.checks.subjects import DELIVERED


class WorkedAtMostOnce(ClientInvariant):
    """No two members, and no member twice, worked on one record."""

    name = "worked-at-most-once"
    subject = DELIVERED
    scopes = ("topic", "client", "group")
    anomalies = ("group-repeat",)
