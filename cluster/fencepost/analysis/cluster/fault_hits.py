"""Describe a step that affected nothing or did not finish."""

from __future__ import annotations

from fencepost.base.plain_text import shown
from fencepost.base.trace.faults import FaultHits


def describe_miss(event: FaultHits) -> str:
    """Return a clause such as `lag hit nothing (clients seen: p1, rdkafka)`."""
    if event.reason:
        return f"{event.step} {event.reason}"
    seen = ", ".join(shown(client) for client in event.clients_seen) or "none"
    return f"{event.step} hit nothing (clients seen: {seen})"
