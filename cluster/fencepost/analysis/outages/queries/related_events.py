"""Indexes the events of a trace by the node or client that they are about."""

from __future__ import annotations

from bisect import bisect_left, bisect_right, insort
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from operator import attrgetter
from typing import NamedTuple

from fencepost.analysis.cluster.cluster_view import ClusterView
from fencepost.analysis.cluster.event_text import is_routine_error, phrase
from fencepost.analysis.cluster.wording import listed
from fencepost.analysis.outages.queries.active_steps import StepPeriod
from fencepost.analysis.outages.queries.obstacles import REASON_LENGTH_MAX, obstacle_of
from fencepost.analysis.outages.thresholds import HANDOVER_US
from fencepost.base.plain_text import shown
from fencepost.base.trace import clients, events, histories, restarts, waits
from fencepost.base.trace.event import Traced
from fencepost.base.trace.faults import ClientFaulted
from fencepost.base.trace.log_dirs import LogDirectoryChanged
from fencepost.base.trace.selection import select

_NO_ERRORS = ("", "cancelled", events.ABORTED, *events.CLIENT_EXITS)
_COORDINATOR_ERRORS = ("COORDINATOR_NOT_AVAILABLE", "NOT_COORDINATOR", "COORDINATOR_LOAD_IN_PROGRESS")
_WAITS = {
    waits.METADATA: "waits for metadata",
    waits.TRANSACTIONS: "waits to initialize transactions",
    waits.COMMIT: "waits for a commit of its offsets",
}
_time_of = attrgetter("time_us")


class RelatedEvent(NamedTuple):
    """An event of an outage's subject, and its text. See `OutageEvent` for `kind`."""

    time_us: int
    kind: str
    text: str
    source: object = None
    is_about_coordinator: bool = False
    obstacle: str = ""
    times: int = 1
    lasted_us: int = 0
    process: tuple[str, str] | None = None
    """The name and the new state of a process that a step has changed."""


def step_event(step: StepPeriod) -> RelatedEvent:
    """Return the event of a step's execution."""
    return RelatedEvent(step.fired_us, "fault", f"step {step.name}: {step.text}")


class EventIndex:
    """The related events of one trace. Each list is in the order of time."""

    def __init__(self, trace: Sequence[Traced], state: ClusterView, steps: Sequence[StepPeriod]) -> None:
        """Index the events that an outage may list, so that they can be found by subject and time."""
        self._state, self._steps = state, steps
        self._processes: defaultdict[str, list[RelatedEvent]] = defaultdict(list)
        """By node or client: its faults, restarts and disk failures."""
        self._errors: defaultdict[str, list[RelatedEvent]] = defaultdict(list)
        """By client: the errors that it got, and the calls in which it was blocked."""
        self._healthy_us: defaultdict[str, list[int]] = defaultdict(list)
        """By node or client: each time at which it started, resumed or, for a broker, became ready."""
        self._index_processes(trace)
        self._index_errors(trace)

    def of_process(self, name: str, missing_us: int, until_us: int) -> list[RelatedEvent]:
        """Return what happened to a node or client that was missing at a time, since it last became healthy."""
        healthy_us = self._healthy_us[name]
        index = bisect_left(healthy_us, missing_us)
        return _between(self._processes[name], healthy_us[index - 1] + 1 if index else 0, until_us)

    def of_client(self, name: str, since_us: int, until_us: int) -> list[RelatedEvent]:
        """Return the errors that a client got, and the calls in which it was blocked."""
        return _between(self._errors[name], since_us, until_us)

    def _index_processes(self, trace: Sequence[Traced]) -> None:
        """Index the faults, restarts and disk failures of each process, and the times at which it became healthy.

        An event's kind is `fault` if a step caused it, `recovery` for a start or a resumption, and otherwise `cluster`.
        """
        of_restarts = restarts.BrokerPhaseBegan, restarts.RegistrationRejected, restarts.GracePeriodExpired
        of_disks = events.DiskFailed, LogDirectoryChanged
        for traced in select(trace, events.NodeFaulted, ClientFaulted, events.NodeReady, *of_restarts, *of_disks):
            event, described = traced.event, phrase(traced.event, self._state.name)
            name, kind = (described and described.subject) or traced.node, "cluster"
            match event:
                case events.NodeReady():
                    self._healthy_us[name].append(traced.time_us)
                    continue
                case LogDirectoryChanged(is_online=True):
                    continue
                case events.NodeFaulted() | ClientFaulted() if event.state in ("started", "resumed"):
                    kind = "recovery"
                    if event.state == "resumed" or name not in self._state.brokers:  # a broker must get ready first
                        self._healthy_us[name].append(traced.time_us)
                # A node has a `reason` only if it exited by itself.
                case events.NodeFaulted(reason="") | ClientFaulted():
                    kind = "fault"
            is_stopped = getattr(event, "state", "") == "stopped"
            # A graceful shutdown is listed at its beginning, because clients notice it before the process exits.
            time_us = self._stop_us(name, traced.time_us) if is_stopped else traced.time_us
            text = shown(f"{name} {described}" if described else obstacle_of(traced), REASON_LENGTH_MAX)
            related = RelatedEvent(time_us, kind, text, event, obstacle=obstacle_of(traced))
            if isinstance(event, events.NodeFaulted) and not event.reason:
                related = related._replace(process=(name, event.state))
            insort(self._processes[name], related, key=_time_of)

    def _stop_us(self, name: str, exited_us: int) -> int:
        """Return when a step began a graceful shutdown, whose effects precede the exit.

        That is the first stop or restart step since the process last started. Without one, it is the time of the exit.
        """
        started_us = max((event.time_us for event in self._processes[name] if event.kind == "recovery"), default=0)
        stops = (step for step in self._steps if step.action in ("stop", "restart") and name in step.targets)
        return next((step.fired_us for step in stops if started_us <= step.fired_us <= exited_us), exited_us)

    def _index_errors(self, trace: Sequence[Traced]) -> None:
        """Index every error that a client reported or that a broker sent to it, by client.

        They are indexed so that an outage can list them. A producer's failed sends are counted elsewhere, by
        `ProducerWaits`.
        """
        reported = waits.WorkloadBlocked, waits.WorkloadFailed, histories.CallFailed, histories.CommitEnded
        outcomes = events.RecordFailed, events.RecordUnknown, histories.SendEnded
        failures = clients.RequestFailed, clients.LoginFailed, waits.ConnectionFailed
        for traced in select(trace, *failures, *reported, *outcomes):
            name = getattr(traced.event, "client", traced.node)
            if (error := self._client_error(traced, shown(name))) is not None:
                self._errors[name].append(error._replace(source=traced.event))

    def _client_error(self, traced: Traced, client: str) -> RelatedEvent | None:
        """Return a client's error as an event for its outages, or None if it is routine or no error."""
        error = RelatedEvent(traced.time_us, "client", "", obstacle=obstacle_of(traced))
        match event := traced.event:
            case clients.RequestFailed(error="SASL_AUTHENTICATION_FAILED", injected=False):
                return None  # LoginFailed has the reason
            case clients.RequestFailed() if not is_routine_error(event):
                is_group_timeout = bool(event.group) and event.error == "REQUEST_TIMED_OUT"
                is_about_coordinator = not event.injected and (event.error in _COORDINATOR_ERRORS or is_group_timeout)
                text = f"{client} gets {event.error} from {event.api}"
                return error._replace(text=text, is_about_coordinator=is_about_coordinator)
            case clients.LoginFailed():
                text = f"cannot log in: {shown(event.reason or event.error)}"
            case waits.ConnectionFailed():
                broker = self._state.name(event.broker) if event.broker >= 0 else "a bootstrap server"
                return error._replace(text=f"{client}'s connection to {broker} fails: {shown(event.reason)}")
            case waits.WorkloadBlocked():
                text = f"{client} {_WAITS[event.what]}"
                return error._replace(text=text, is_about_coordinator=event.what != waits.METADATA)
            case waits.WorkloadFailed():
                text = shown(event.problem)
            case histories.CallFailed():
                text = f"gets {shown(event.error)} from {shown(event.call)}"
            case histories.CommitEnded() if event.error:
                text = f"cannot commit: {shown(event.error)}"
            case events.RecordFailed() | events.RecordUnknown() | histories.SendEnded() if (
                event.error not in _NO_ERRORS
            ):
                text = f"gives up a send with {shown(event.error)}"
            case _:
                return None
        return error._replace(text=f"{client} {text}")


def _between(related: Sequence[RelatedEvent], since_us: int, until_us: int) -> list[RelatedEvent]:
    """Return the events of a period, including both ends."""
    return list(related[bisect_left(related, since_us, key=_time_of) : bisect_right(related, until_us, key=_time_of)])


def _merged(related: Iterable[RelatedEvent]) -> Iterator[RelatedEvent]:
    """Join the events of processes that changed to the same state at about the same time into one event.

    An event has a `process` if a step changed the state of one. Times count as the same within one interval of
    HANDOVER_US. The result reads like `b1 and b2 are killed`.
    """
    together: dict[tuple[int, str], dict[str, RelatedEvent]] = {}
    for event in related:
        if event.process is None:
            yield event
        else:
            name, state = event.process
            together.setdefault((event.time_us // HANDOVER_US, state), {})[name] = event
    for (_, state), by_name in together.items():
        first = min(by_name.values(), key=_time_of)
        text = f"{listed(sorted(by_name))} are {state.replace('-', ' ')}"
        yield first._replace(text=text) if len(by_name) > 1 else first


def collapsed(related: Iterable[RelatedEvent]) -> list[RelatedEvent]:
    """Sort events by time, and replace those with the same text by the first one, with a count such as `(3 times)`.

    At equal times, faults come first. Processes that changed to the same state together are joined into one event.
    """
    by_text: dict[str, dict[tuple[int, int], RelatedEvent]] = {}
    for event in sorted(_merged(related), key=lambda event: (event.time_us, event.kind != "fault")):
        # `related` may have the same event more than once, so equal texts at the same time count as one. But a client
        # can really get two equal errors at once, so those are told apart by the trace events that they come from.
        identity = event.time_us, id(event.source) if event.kind == "client" else 0
        by_text.setdefault(event.text, {})[identity] = event
    counted = []
    for text, repeats in by_text.items():
        first, times = next(iter(repeats.values())), len(repeats)
        counted.append(first._replace(text=text if times == 1 else f"{text} ({times:,} times)", times=times))
    return counted
