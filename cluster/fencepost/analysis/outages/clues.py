"""Indexes the events of a trace that can explain an outage, by the node, client or group that they are about."""

from __future__ import annotations

from bisect import bisect_left, bisect_right, insort
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from operator import attrgetter
from typing import NamedTuple

from fencepost.analysis.cluster.cluster_view import ClusterView
from fencepost.analysis.cluster.event_text import is_routine_error, phrase, step_text
from fencepost.analysis.cluster.faults import sides_of
from fencepost.analysis.cluster.steps import Firing, Steps
from fencepost.analysis.cluster.wording import listed
from fencepost.analysis.outages.obstacles import REASON_LENGTH_MAX, obstacle_of
from fencepost.analysis.outages.thresholds import HANDOVER_US
from fencepost.base.fault_catalogue import BY_VERB, kind_of
from fencepost.base.plain_text import shown
from fencepost.base.trace import clients, events, groups, histories, restarts, shares, waits
from fencepost.base.trace.event import Traced
from fencepost.base.trace.faults import ClientFaulted, FaultHits
from fencepost.base.trace.log_dirs import LogDirectoryChanged
from fencepost.base.trace.selection import select

_NO_ERRORS = ("", "cancelled", events.ABORTED, *events.CLIENT_EXITS)
_COORDINATOR_ERRORS = ("COORDINATOR_NOT_AVAILABLE", "NOT_COORDINATOR", "COORDINATOR_LOAD_IN_PROGRESS")
_AT_REST = ("Stable", "Empty", "Dead")
_WAITS = {
    waits.METADATA: "waits for metadata",
    waits.TRANSACTIONS: "waits to initialize transactions",
    waits.COMMIT: "waits for a commit of its offsets",
}
_time_of = attrgetter("time_us")


class Clue(NamedTuple):
    """An event and its text. `partitions` and `broker` are what it names, if it names any."""

    time_us: int
    kind: str
    text: str
    source: object = None
    partitions: tuple[str, ...] = ()
    broker: str = ""
    needs_coordinator: bool = False
    obstacle: str = ""
    times: int = 1
    lasted_us: int = 0
    process: tuple[str, str] | None = None
    """The name and the new state of a process that a step has changed."""


class Clues:
    """The clues of one trace."""

    def __init__(self, trace: Sequence[Traced], state: ClusterView) -> None:
        self._state = state
        steps = Steps.of(trace)
        self.firings = [one for one in steps.firings.values() if one.event.action in (*BY_VERB, "reconfigure")]
        self.firings = [one for one in self.firings if events.base_step(one.event.step) not in steps.refused]
        self._operations = {one.event.step: one.event for one in select(trace, waits.OperationRequested)}
        self._hits = {one.event.step: one.event for one in select(trace, FaultHits)}
        self.processes: defaultdict[str, list[Clue]] = defaultdict(list)
        self.errors: defaultdict[str, list[Clue]] = defaultdict(list)
        self.connections: defaultdict[str, list[Clue]] = defaultdict(list)
        self.rebalances: defaultdict[str, list[Clue]] = defaultdict(list)
        self.expiries: defaultdict[str, list[Clue]] = defaultdict(list)
        """By group: when it went on without the member of a killed process."""
        self.session_timeouts_ms = {
            one.event.client: one.event.session_timeout_ms for one in select(trace, groups.JoinRequested)
        }
        self._healthy_us: defaultdict[str, list[int]] = defaultdict(list)
        self._index_processes(trace)
        self._index_clients(trace)
        self._index_groups(trace)
        self._index_expiries(trace)

    def of_process(self, name: str, missing_us: int, until_us: int) -> list[Clue]:
        """Return what happened to a node or client that was missing at a time, since it last became healthy."""
        healthy = self._healthy_us[name]
        index = bisect_left(healthy, missing_us)
        return between(self.processes[name], healthy[index - 1] + 1 if index else 0, until_us)

    def has_returned(self, name: str, since_us: int, until_us: int) -> bool:
        """Whether a node or client became healthy in a period."""
        return any(since_us <= time_us <= until_us for time_us in self._healthy_us[name])

    def of_step(self, firing: Firing) -> Clue:
        """Describe the firing of a step."""
        operation = self._operations.get(firing.event.step)
        text = f"{step_text(firing.event)} {operation.arguments if operation else firing.event.options}".strip(" →")
        return Clue(firing.fired_us, "fault", f"step {events.base_step(firing.event.step)}: {shown(text)}")

    def touches(self, firing: Firing, names: Collection[str], peers: Collection[str] | None = None) -> bool:
        """Whether a step acts on one of `names`. With `peers`, a fault on links must lie between the two."""
        event = firing.event
        if event.step in self._operations:
            return any(name in names for name in self._operations[event.step].subjects)
        hits = self._hits.get(event.step, FaultHits(event.step, 0))
        if hits.final and not hits.hits and kind_of(event.action).group != "process":
            return False
        sides = sides_of(event) or [list(event.targets)]
        own = [side for side in sides if any(name in names for name in side)]
        if peers is not None and len(sides) > 1:
            return any(name in peers for one in own for side in sides if side is not one for name in side)
        return bool(own) or any(name in names for name in hits.clients_hit)

    def _index_processes(self, trace: Sequence[Traced]) -> None:
        of_restarts = restarts.BrokerPhaseBegan, restarts.RegistrationRejected, restarts.GracePeriodExpired
        of_disks = events.DiskFailed, LogDirectoryChanged
        for traced in select(trace, events.NodeFaulted, ClientFaulted, events.NodeReady, *of_restarts, *of_disks):
            event, described = traced.event, phrase(traced.event, self._state.name)
            name, text, kind = (described and described.subject) or traced.node, str(described), "cluster"
            match event:
                case events.NodeReady():
                    self._healthy_us[name].append(traced.time_us)
                    continue
                case LogDirectoryChanged(is_online=True):
                    continue
                case events.NodeFaulted() | ClientFaulted() if event.state in ("started", "resumed"):
                    kind = "recovery"
                    if event.state == "resumed" or name not in self._state.brokers:
                        self._healthy_us[name].append(traced.time_us)
                case events.NodeFaulted(reason="") | ClientFaulted():
                    kind = "fault"
            time_us = (
                self._stop_us(name, traced.time_us) if getattr(event, "state", "") == "stopped" else traced.time_us
            )
            clue = Clue(
                time_us,
                kind,
                shown(f"{name} {text}" if described else obstacle_of(traced), REASON_LENGTH_MAX),
                event,
                obstacle=obstacle_of(traced),
            )
            if isinstance(event, events.NodeFaulted) and not event.reason:
                clue = clue._replace(process=(name, event.state))
            insort(self.processes[name], clue, key=_time_of)

    def _stop_us(self, name: str, exited_us: int) -> int:
        """Return when a step began a graceful shutdown, whose effects precede the exit."""
        started_us = max((one.time_us for one in self.processes[name] if one.kind == "recovery"), default=0)
        stops = (one for one in self.firings if one.event.action in ("stop", "restart") and name in one.event.targets)
        return next((one.fired_us for one in stops if started_us <= one.fired_us <= exited_us), exited_us)

    def _index_clients(self, trace: Sequence[Traced]) -> None:
        reported = waits.WorkloadBlocked, waits.WorkloadFailed, histories.CallFailed, histories.CommitEnded
        outcomes = events.RecordFailed, events.RecordUnknown, histories.SendEnded
        for traced in select(trace, clients.RequestFailed, clients.LoginFailed, *reported, *outcomes):
            if (clue := _client_clue(traced)) is not None:
                name = getattr(traced.event, "client", traced.node)
                self.errors[name].append(clue._replace(text=f"{shown(name)} {clue.text}", source=traced.event))
        for failed in select(trace, waits.ConnectionFailed):
            broker = self._state.name(failed.event.broker) if failed.event.broker >= 0 else ""
            text = f"{failed.node}'s connection to {broker or 'a bootstrap server'} fails: {shown(failed.event.reason)}"
            self.connections[failed.node].append(Clue(failed.time_us, "client", text, broker=broker))

    def _index_groups(self, trace: Sequence[Traced]) -> None:
        latest: dict[str, groups.GroupStateChanged] = {}
        for traced in select(trace, groups.GroupStateChanged):
            event, before = traced.event, latest.get(traced.event.group)
            latest[event.group] = event
            if before is not None and before.members and not event.members:
                text = "has no members left"
            elif event.state not in _AT_REST and (before is None or before.state in _AT_REST):
                text = "begins to rebalance"
            else:
                continue
            self.rebalances[event.group].append(Clue(traced.time_us, "cluster", f"{shown(event.group)} {text}"))

    def _index_expiries(self, trace: Sequence[Traced]) -> None:
        members: dict[str, tuple[str, ...]] = {}
        latest: dict[str, tuple[str, str]] = {}
        killed: dict[tuple[str, str], str] = {}
        assignments = groups.GroupAssigned, groups.ConsumerAssigned, shares.ShareMemberAssigned
        for traced in select(trace, groups.GroupStateChanged, ClientFaulted, *assignments):
            match event := traced.event:
                case groups.GroupAssigned() | groups.ConsumerAssigned() | shares.ShareMemberAssigned():
                    latest[event.client] = event.group, event.member
                case ClientFaulted(state="killed") if event.client in latest:
                    killed[latest.pop(event.client)] = event.client
                case groups.GroupStateChanged():
                    for member in members.get(event.group, ()):
                        if (event.group, member) in killed and member not in event.members:
                            client = killed.pop((event.group, member))
                            text = f"{shown(event.group)} stops waiting for the killed process of {shown(client)}"
                            self.expiries[event.group].append(Clue(traced.time_us, "recovery", text))
                    members[event.group] = event.members


def _client_clue(traced: Traced) -> Clue | None:
    clue = Clue(traced.time_us, "client", "", obstacle=obstacle_of(traced))
    match event := traced.event:
        case clients.RequestFailed(error="SASL_AUTHENTICATION_FAILED", injected=False):
            return None  # LoginFailed has the reason
        case clients.RequestFailed() if not is_routine_error(event):
            is_timeout = bool(event.group) and event.error == "REQUEST_TIMED_OUT"
            needs_coordinator = not event.injected and (event.error in _COORDINATOR_ERRORS or is_timeout)
            text = f"gets {event.error} from {event.api}"
            return clue._replace(text=text, partitions=event.partitions, needs_coordinator=needs_coordinator)
        case clients.LoginFailed():
            text = f"cannot log in: {shown(event.reason or event.error)}"
        case waits.WorkloadBlocked():
            return clue._replace(text=_WAITS[event.what], needs_coordinator=event.what != waits.METADATA)
        case waits.WorkloadFailed():
            text = shown(event.problem)
        case histories.CallFailed():
            text = f"gets {shown(event.error)} from {shown(event.call)}"
        case histories.CommitEnded() if event.error:
            text = f"cannot commit: {shown(event.error)}"
        case events.RecordFailed() | events.RecordUnknown() | histories.SendEnded() if event.error not in _NO_ERRORS:
            text = f"gives up a send with {shown(event.error)}"
        case _:
            return None
    return clue._replace(text=text)


def between(clues: Sequence[Clue], since_us: int, until_us: int) -> list[Clue]:
    """Return the clues of a period, including both ends."""
    return list(clues[bisect_left(clues, since_us, key=_time_of) : bisect_right(clues, until_us, key=_time_of)])


def _merged(clues: Iterable[Clue]) -> Iterator[Clue]:
    """Join the clues about processes that changed together."""
    together: dict[tuple[int, str], dict[str, Clue]] = {}
    for clue in clues:
        if clue.process is None:
            yield clue
        else:
            together.setdefault((clue.time_us // HANDOVER_US, clue.process[1]), {})[clue.process[0]] = clue
    for (_, state), by_name in together.items():
        first = min(by_name.values(), key=_time_of)
        text = f"{listed(sorted(by_name))} are {state.replace('-', ' ')}"
        yield first._replace(text=text) if len(by_name) > 1 else first


def collapsed(clues: Iterable[Clue]) -> list[Clue]:
    """Sort clues, and replace repeats with a count on the first."""
    by_text: dict[str, dict[tuple[int, int], Clue]] = {}
    for clue in sorted(_merged(clues), key=lambda one: (one.time_us, one.kind != "fault")):
        by_text.setdefault(clue.text, {})[clue.time_us, id(clue.source) if clue.kind == "client" else 0] = clue
    return [
        next(iter(same.values()))._replace(
            text=text if len(same) == 1 else f"{text} ({len(same):,} times)", times=len(same)
        )
        for text, same in by_text.items()
    ]
