"""The connections that a `blackhole` with `idle` has silenced. One causes a wait only once it has dropped data."""

from __future__ import annotations

from collections.abc import Iterator

from fencepost.analysis.account.reason import Now, Reason
from fencepost.analysis.account.run import IndexedRun
from fencepost.analysis.outages.outage import duration_text
from fencepost.base.trace.clients import ClientConnected
from fencepost.base.trace.events import StepEnded, StepFired, Traced
from fencepost.base.trace.faults import IdleTimeoutBegan, SilentConnectionUsed
from fencepost.base.trace.waits import ConnectionFailed
from fencepost.base.units import US_PER_SECOND

_MAX_IDLE = "connections.max.idle.ms"
_SLACK_US = 10_000
"""Clients measure their timeouts in whole milliseconds."""


def is_idle_timeout(run: IndexedRun, fault: StepFired) -> bool:
    """Whether a fault affects only the connections that fall silent, and not the link that it names."""
    return bool(run.of(IdleTimeoutBegan, step=fault.step))


def silent_connections(run: IndexedRun, now: Now, one: str, other: str) -> Iterator[Reason]:
    """Yield each silent connection between two parties that has dropped data, and that the client still relies on."""
    for client, broker in ((one, other), (other, one)):
        for use in now.past(run.of(SilentConnectionUsed, client=client)):
            if use.event.broker == broker and now.is_before(_abandoned_us(run, use)):
                yield _reason(run, use)


def _abandoned_us(run: IndexedRun, use: Traced[SilentConnectionUsed]) -> int | None:
    """Return when the client gave up the connection, if it did. One that reports no failures reconnects then."""
    event, then = use.event, Now(use.time_us, 0)

    def is_timeout(failure: Traced[ConnectionFailed]) -> bool:
        was_waiting = failure.time_us - failure.event.waited_us <= use.time_us + _SLACK_US
        is_bootstrap = failure.event.broker < 0  # the client does not know which broker that is
        is_of_broker = is_bootstrap or run.name(failure.event.broker) == event.broker
        return is_of_broker and was_waiting and failure.time_us > use.time_us

    if timeouts := [failure for failure in run.of(ConnectionFailed, node=event.client) if is_timeout(failure)]:
        return timeouts[-1].time_us  # an earlier one was of another connection to that broker
    reconnect = then.next(run.of(ClientConnected, client=event.client), lambda one: one.node == event.broker)
    ends = filter(None, (reconnect, then.next(run.of(StepEnded, step=event.step))))
    return min((end.time_us for end in ends), default=None)


def _reason(run: IndexedRun, use: Traced[SilentConnectionUsed]) -> Reason:
    """A client's idle timer does not help while it awaits a response, so only a lost request names that config."""
    event = use.event
    idle_s = run.of(IdleTimeoutBegan, step=event.step)[0].event.idle_us / US_PER_SECOND
    kind = "request-on-silent-connection" if event.is_request else "response-on-silent-connection"
    configs = run.client_configs(event.client, _MAX_IDLE) if event.is_request else ()
    detail = f"{duration_text(idle_s)} without traffic"
    if event.is_request and not configs:
        detail += f", so its {_MAX_IDLE} must be lower than that"
    return Reason(kind, event.client, (event.broker,), (), configs, detail, steps=(event.step,), evidence=(use,))
