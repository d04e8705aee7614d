"""Finds where the account of a wait contradicts the run that it describes."""

from math import inf

from fencepost.analysis.report.run_clock import RunClock
from fencepost.base.trace.events import (
    RecordAcknowledged,
    RecordConsumed,
    RecordFailed,
    RecordSent,
    RecordUnknown,
)
from fencepost.base.trace.selection import select

ROUNDING_S = 0.02
SHRINKAGE = 0.1
"""The least share by which a wait shrinks without its steps."""
NEIGHBORHOOD_S = 0.7
"""Another run may put a record in another partition, so the records that are sent this soon after it count too."""

LEADER, FOLLOWER = "leader(orders-0)", "one(followers(orders-0))"


def reported_waits(run, harm):
    """Return when each record was sent and how long it waited, by its value, as the clients reported that.

    A record that no client finished has waited for ever.
    """
    clock, ends_s = RunClock.of(run.trace), {}
    kinds = (RecordConsumed,) if harm.kind == "read-wait" else (RecordAcknowledged, RecordFailed, RecordUnknown)
    for end in select(run.trace, *kinds):
        if end.node.startswith(("shop", "w")):
            ends_s.setdefault(end.event.value, clock.seconds(end.time_us))
    sent_s = {send.event.value: clock.seconds(send.time_us) for send in select(run.trace, RecordSent)}
    return {value: (at_s, ends_s.get(value, inf) - at_s) for value, at_s in sent_s.items()}


def inconsistencies(run, account):
    if abs((total_s := sum(part.wait_s for part in account.parts)) - account.wait_s) > ROUNDING_S:
        yield f"sum: the parts add up to {total_s:.3f} s, and not to {account.wait_s} s"
    _, reported_s = reported_waits(run, account.harm).get(account.harm.value, (0, 0))
    if reported_s < inf and abs(reported_s - account.wait_s) > ROUNDING_S:
        yield f"sum: the clients reported a wait of {reported_s:.3f} s, and not of {account.wait_s} s"
    evidence = [event for link in account.links for event in link.events]
    times_us = {event["t"] for event in evidence}
    traced = [each.to_json() for each in run.trace if each.time_us in times_us]
    yield from (f"evidence: the trace lacks {event}" for event in evidence if event not in traced)
