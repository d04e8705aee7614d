"""The errors that each client got, and the calls in which it was blocked. Its outages list them."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from operator import attrgetter

from fencepost.analysis.cluster.event_text import is_routine_error
from fencepost.base.plain_text import shown
from fencepost.base.trace import events, histories, waits
from fencepost.base.trace.clients import LoginFailed, RequestFailed
from fencepost.base.trace.event import Traced
from fencepost.base.trace.selection import select

_NO_ERRORS = ("", "cancelled", events.ABORTED, *events.CLIENT_EXITS)
_COORDINATOR_ERRORS = ("COORDINATOR_NOT_AVAILABLE", "NOT_COORDINATOR", "COORDINATOR_LOAD_IN_PROGRESS")
_WAITS = {
    waits.METADATA: "waits for metadata",
    waits.TRANSACTIONS: "waits to initialize transactions",
    waits.COMMIT: "waits for a commit of its offsets",
}
_time_of = attrgetter("time_us")


class ClientErrors:
    """The errors in one trace, by client. `broker_name` gives the name of a node ID."""

    def __init__(self, trace: Sequence[Traced], broker_name: Callable[[int], str]) -> None:
        self._broker_name = broker_name
        self._events: defaultdict[str, list[Traced]] = defaultdict(list)
        reported = waits.WorkloadBlocked, waits.WorkloadFailed, histories.CallFailed, histories.CommitEnded
        outcomes = events.RecordFailed, events.RecordUnknown, histories.SendEnded
        for traced in select(trace, RequestFailed, LoginFailed, waits.ConnectionFailed, *reported, *outcomes):
            if _is_error(traced):
                self._events[_client_of(traced)].append(traced)

    def between(self, clients: Iterable[str], since_us: int, until_us: int) -> list[Traced]:
        """Return the errors of some clients in a period, including both ends."""
        errors = []
        for client in clients:
            own = self._events[client]
            errors += own[bisect_left(own, since_us, key=_time_of) : bisect_right(own, until_us, key=_time_of)]
        return sorted(errors, key=_time_of)

    def text(self, error: Traced) -> str:
        """Describe an error, as in `shop gets NOT_ENOUGH_REPLICAS from Produce`."""
        client = shown(_client_of(error))
        match event := error.event:
            case RequestFailed():
                return f"{client} gets {event.error} from {event.api}"
            case LoginFailed():
                return f"{client} cannot log in: {shown(event.reason or event.error)}"
            case waits.ConnectionFailed():
                broker = self._broker_name(event.broker) if event.broker >= 0 else "a bootstrap server"
                return f"{client}'s connection to {broker} fails: {shown(event.reason)}"
            case waits.WorkloadBlocked():
                return f"{client} {_WAITS[event.what]}"
            case waits.WorkloadFailed():
                return f"{client} {shown(event.problem)}"
            case histories.CallFailed():
                return f"{client} gets {shown(event.error)} from {shown(event.call)}"
            case histories.CommitEnded():
                return f"{client} cannot commit: {shown(event.error)}"
            case events.RecordFailed() | events.RecordUnknown() | histories.SendEnded():
                return f"{client} gives up a send with {shown(event.error)}"
        raise AssertionError(f"not an error of a client: {event}")


def is_about_coordinator(error: Traced) -> bool:
    """Whether an error shows that its client could not use its coordinator."""
    match event := error.event:
        case RequestFailed(injected=False):
            is_group_timeout = bool(event.group) and event.error == "REQUEST_TIMED_OUT"
            return is_group_timeout or event.error in _COORDINATOR_ERRORS
        case waits.WorkloadBlocked():
            return event.what != waits.METADATA
    return False


def _client_of(error: Traced) -> str:
    return getattr(error.event, "client", error.node)


def _is_error(traced: Traced) -> bool:
    match event := traced.event:
        case RequestFailed(error="SASL_AUTHENTICATION_FAILED", injected=False):
            return False  # LoginFailed has the reason
        case RequestFailed():
            return not is_routine_error(event)
        case events.RecordFailed() | events.RecordUnknown() | histories.SendEnded() | histories.CommitEnded():
            return event.error not in _NO_ERRORS
    return True
