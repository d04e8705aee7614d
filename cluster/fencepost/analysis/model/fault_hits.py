"""Find the steps of a trace that affected nothing or did not finish."""

from __future__ import annotations

from collections.abc import Iterable

from fencepost.base.plain_text import shown
from fencepost.base.trace.event import Traced
from fencepost.base.trace.faults import FaultHits


def missed_faults(trace: Iterable[Traced]) -> dict[str, FaultHits]:
    """Return the steps whose fault ended without a hit. A repeated step counts as one."""
    totals: dict[str, FaultHits] = {}
    for traced in trace:
        event = traced.event
        if isinstance(event, FaultHits) and event.final:
            step = event.step.partition("/")[0]
            before = totals.get(step, FaultHits(step, 0))
            seen = tuple(dict.fromkeys((*before.clients_seen, *event.clients_seen)))
            totals[step] = FaultHits(step, before.hits + event.hits, clients_seen=seen, final=True, reason=event.reason)
    return {step: total for step, total in totals.items() if not total.hits}


def describe_miss(event: FaultHits) -> str:
    """Return a clause such as `lag hit nothing (clients seen: p1, rdkafka)`."""
    if event.reason:
        return f"{event.step} {event.reason}"
    seen = ", ".join(shown(client) for client in event.clients_seen) or "none"
    return f"{event.step} hit nothing (clients seen: {seen})"
