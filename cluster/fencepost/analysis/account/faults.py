"""The root of every chain: the step that took a process or a link away, however long ago it fired."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from itertools import combinations, permutations
from typing import Any

from fencepost.analysis.account.idle_connections import is_idle_timeout, silent_connections
from fencepost.analysis.account.of_topic import filled_disk
from fencepost.analysis.account.reason import Events, Now, Reason, between, last_by
from fencepost.analysis.account.run import IndexedRun
from fencepost.analysis.cluster.event_text import step_text
from fencepost.analysis.cluster.faults import sides_of
from fencepost.analysis.cluster.network import Network, whole_cuts
from fencepost.analysis.cluster.processes import BACK, exit_reason, process_name
from fencepost.analysis.cluster.steps import StepExecution
from fencepost.base.fault_catalogue import kind_of
from fencepost.base.trace.events import (
    BrokerStateChanged,
    DiskFailed,
    NodeStarted,
    StepEnded,
    StepFired,
    Traced,
)
from fencepost.base.trace.faults import ShutdownTimedOut
from fencepost.base.trace.waits import OperationRequested

PLAIN_ACTIONS = ("kill", "stop", "start", "restart", "pause", "resume", "power-off")
"""The change of the process says all about these."""
SILENT = ("paused", "powered-off", "fault")
"""A broker in these states does not close its connections, so only a timeout tells a client."""
_PROMPT_US = 250_000


def processes(run: IndexedRun, name: str) -> Events:
    """Return the changes of a node's or a client's process."""
    return run.processes.changes[name]


def process_event(run: IndexedRun, change: Traced[Any]) -> Reason:
    """Return a change of a process, with the step that took it away. A node can also exit by itself."""
    event = change.event
    name = process_name(event)
    if exit_reason(event):
        steps = steps_of(local_faults(run, Now(change.time_us, 0), name))
        return Reason("exited", name, detail=event.reason, steps=steps, evidence=(change,))
    if event.state in BACK:
        return Reason(event.state, name, evidence=(change,))
    steps = interrupting_steps(run, name, change.time_us)
    actions = [step.event.action for step in run.steps if step.event.step in steps]
    detail = "".join(action for action in actions if action not in PLAIN_ACTIONS)
    if between(run.of(ShutdownTimedOut, client=name), change.time_us - _PROMPT_US, change.time_us):
        detail = "its shutdown took longer than the grace period"
    return Reason(event.state, name, detail=detail, steps=steps, evidence=(*_handover(run, change, name), change))


def _handover(run: IndexedRun, change: Traced[Any], name: str) -> Events:
    """Return the start of the controlled shutdown that a stop ended, because a broker leaves the ISRs then."""
    if change.event.state != "stopped":
        return []
    previous = last_by(processes(run, name), change.time_us - 1)
    states = run.of(BrokerStateChanged, state="shutting-down")
    since_start = between(states, previous.time_us if previous else 0, change.time_us)
    return [state for state in since_start if run.name(state.event.broker) == name][:1]


def shutdown(run: IndexedRun, now: Now, name: str) -> list[Reason]:
    """Return the stop of a broker that is in its controlled shutdown. It hands its partitions over before it exits."""
    change = now.next(processes(run, name))
    if change is None or change.event.state != "stopped":
        return []
    stop = process_event(run, change)
    return [] if now.is_before(stop.time_us) else [stop]


def ending(run: IndexedRun, cause: Reason, time_us: int) -> list[Reason]:
    """Return the end of a fault, or the return of a process, if that came at about a time."""
    period = time_us - _PROMPT_US, time_us + 1000
    if cause.kind == "fault":
        ends = between(run.of(StepEnded, step=cause.steps[0]), *period)
        return [Reason("healed", detail=step_text(cause.evidence[0].event), evidence=(end,)) for end in ends]
    was_taken_away = bool(cause.steps)
    changes = between(processes(run, cause.subject), *period) if was_taken_away else ()
    return [process_event(run, change) for change in changes if change.event.state in BACK]


def interrupting_steps(run: IndexedRun, name: str, time_us: int) -> tuple[str, ...]:
    """Return the last step up to a time that ends or freezes a process, if there is one."""
    own = [step for step in run.steps if name in step.event.targets and step.fired_us <= time_us]
    stopping = [step for step in own if kind_of(step.event.action).interrupts_process or _retires(run, step, name)]
    return tuple(step.event.step for step in stopping)[-1:]


def _retires(run: IndexedRun, step: StepExecution, name: str) -> bool:
    """Whether a step scaled an instance away. Its targets also include those that it started."""
    if step.event.action != "scale":
        return False
    later = [change.event.state for change in processes(run, name) if change.time_us >= step.fired_us]
    return bool(later) and later[0] != "started"


def added_load(run: IndexedRun, now: Now) -> list[Reason]:
    """Return the events that may have given the brokers more work: lost brokers, moved replicas and new load."""
    absences = [event for name in run.names.values() for event in last_absence(run, now, name)]
    actions = "reassign", "reconfigure", "scale", "start", "add-broker", "reset-offsets"
    return [*absences, *(step for action in actions for step in operations(run, now.time_us, action))]


def absence(run: IndexedRun, now: Now, name: str) -> list[Reason]:
    """Return the event since which a process has been down or paused, if it is, and the logs that made it exit."""
    change = now.last(processes(run, name))
    if change is None or change.event.state in BACK:
        return []
    return _with_filled_disk(run, change)


def _with_filled_disk(run: IndexedRun, change: Traced[Any]) -> list[Reason]:
    event = process_event(run, change)
    failures = disk_failure(run, Now(change.time_us, 0), event.subject) if event.kind == "exited" else []
    return [event, *(failure for failure in failures if failure.kind == "disk-filled")]


def last_absence(run: IndexedRun, now: Now, name: str, since_us: int = 0) -> list[Reason]:
    """Return a process's latest absence and its return, unless that was before `since_us`."""
    changes = processes(run, name)
    if (last := now.last(changes)) is None or last.event.state not in BACK:
        return absence(run, now, name)
    if last.time_us < since_us:
        return []
    return [event for change in between(changes, 0, last.time_us)[-2:] for event in _with_filled_disk(run, change)]


def step_event(run: IndexedRun, step: StepExecution) -> Reason:
    """Return the firing of a step that is not told as a change of a process."""
    event = step.event
    arguments = [request.event.arguments for request in run.of(OperationRequested, step=event.step)]
    text = " ".join(filter(None, (step_text(event).strip(" →"), *(arguments or [event.options]))))
    kind = "fault" if kind_of(event.action).is_lasting else "step"
    evidence = tuple(run.of(StepFired, step=event.step))
    return Reason(kind, parties=event.targets, detail=text, steps=(event.step,), evidence=evidence)


def operations(run: IndexedRun, time_us: int, action: str, subject: str = "") -> list[Reason]:
    """Return the last operator step of some kind up to a time, if there is one on a subject."""

    def is_about_subject(step: StepExecution) -> bool:
        requests = run.of(OperationRequested, step=step.event.step)
        return not subject or subject in step.event.targets or any(subject in one.event.subjects for one in requests)

    steps = [step for step in run.steps if step.event.action == action and step.fired_us <= time_us]
    return [step_event(run, step) for step in steps if is_about_subject(step)][-1:]


def cuts(run: IndexedRun, now: Now, one: str, other: str) -> list[Reason]:
    """Return the active faults that stop all traffic between two nodes or clients."""
    return _active(run, now, lambda fault: not Network([fault], run.names.values()).can_call(one, other))


def network(run: IndexedRun, now: Now, names: Iterable[str]) -> Network:
    """Return the network under the active faults that affect a link between some nodes."""
    pairs = list(combinations(names, 2))
    among = (step for step in run.lasting_faults if any(_is_between(run, step.event, *pair) for pair in pairs))
    return Network([step.event for step in among if now.is_within(step.fired_us, step.ended_us)], run.names.values())


def link_faults(run: IndexedRun, now: Now, one: str, other: str) -> list[Reason]:
    """Return the faults that stop the traffic between two parties, or else those that delay or fail some of it."""
    if blocking := cuts(run, now, one, other):
        return blocking
    degrading = _active(run, now, lambda fault: _is_between(run, fault, one, other))
    return [*degrading, *silent_connections(run, now, one, other)]


def local_faults(run: IndexedRun, now: Now, node: str) -> list[Reason]:
    """Return the active faults of a node's disk."""
    return _active(run, now, lambda fault: kind_of(fault.action).group == "disk" and node in fault.targets)


def disk_failure(run: IndexedRun, now: Now, broker: str) -> list[Reason]:
    """Return the first failure of a broker's disk since its process started, and the fault behind it."""
    start = now.last(run.of(NodeStarted, node=broker))
    for failure in now.past(run.of(DiskFailed, node=broker), start.time_us if start else 0)[:1]:
        event = Reason("disk-full" if failure.event.is_full else "disk-error", broker, evidence=(failure,))
        injected = local_faults(run, Now(failure.time_us, 0), broker)
        return [*injected, event] if injected else [filled_disk(run, failure) or event]
    return []


def obstacles(run: IndexedRun, now: Now, name: str, peer: str) -> list[Reason]:
    """Return what keeps a process from serving a peer, or slows it down."""
    return absence(run, now, name) or [*link_faults(run, now, name, peer), *local_faults(run, now, name)]


def past_faults(run: IndexedRun, now: Now, one: str, other: str, since_us: int) -> list[Reason]:
    """Return the last fault between two parties that has ended since a time, and its end."""
    for step in reversed(run.steps):
        ended_us = step.ended_us or step.fired_us
        is_relevant = since_us <= ended_us and _is_between(run, step.event, one, other)
        if is_relevant and not now.is_before(ended_us):
            began, ends = step_event(run, step), run.of(StepEnded, step=step.event.step)
            if began.kind != "fault" or not ends:
                return [began]
            return [began, Reason("healed", detail=step_text(step.event), evidence=(ends[0],))]
    return []


def steps_of(reasons: Iterable[Reason]) -> tuple[str, ...]:
    """Return the steps behind some events."""
    return tuple(dict.fromkeys(step for reason in reasons for step in reason.steps))


def _active(run: IndexedRun, now: Now, matches: Callable[[StepFired], bool]) -> list[Reason]:
    matching = (step for step in run.lasting_faults if matches(step.event))
    return [step_event(run, step) for step in matching if now.is_within(step.fired_us, step.ended_us)]


def _is_between(run: IndexedRun, fault: StepFired, one: str, other: str) -> bool:
    """Whether a fault acts on the traffic between two parties, in either direction."""
    group = kind_of(fault.action).group
    if one == other or group not in ("network", "requests") or is_idle_timeout(run, fault):
        return False
    if whole_cuts(fault):
        return not Network([fault], run.names.values()).can_call(one, other)
    sides = sides_of(fault) or [list(fault.targets)]
    named = {name for side in sides for name in side}.union(fault.spared, run.names.values())

    def is_on(index: int, name: str) -> bool:
        return name in sides[index] or (index in fault.open_sides and name not in named)

    if len(sides) == 1:
        is_between_nodes = {one, other} <= {*run.names.values()}
        is_only_for_clients = group == "requests" and fault.action != "limit"
        is_spared = is_only_for_clients and is_between_nodes
        return not is_spared and (is_on(0, one) or is_on(0, other))
    return any(is_on(first, one) and is_on(second, other) for first, second in permutations(range(len(sides)), 2))
