"""Finds the workloads that cannot recover because of what their scenario does on purpose.

Such a stall is the experiment's result, so it fails a run only if the scenario checks `clients-recover`.
"""

from __future__ import annotations

from collections.abc import Collection

from fencepost.scenario.language.client_schema import Client

_MAX_POLL_RECORDS = 500
_MAX_POLL_INTERVAL_MS = 300_000


def intended_cause(name: str, client: Client, locked_out: Collection[str], lost_from: Collection[str]) -> str:
    """Return why the scenario itself keeps a client from recovering, or an empty string.

    `locked_out` has the users that lost a password or a permission, and `lost_from` the topics that lost records.
    """
    if name in locked_out:
        return "a step changed its password or revoked a permission"
    if client.group and _batch_exceeds_poll_interval(client):
        return "its work on a full batch exceeds max.poll.interval.ms"
    if client.produce in lost_from and client.is_idempotent and client.library == "aiokafka":
        return "the cluster lost acknowledged records, and aiokafka does not reset its sequence numbers"
    return ""


def _batch_exceeds_poll_interval(client: Client) -> bool:
    batch_us = client.work * int(client.config.get("max.poll.records", _MAX_POLL_RECORDS))
    return batch_us >= 1000 * int(client.config.get("max.poll.interval.ms", _MAX_POLL_INTERVAL_MS))
