"""Name the waits that made a recovery slow, from the events with which they ended."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import pairwise
from typing import NamedTuple

from fencepost.base.cause_codes import CauseCode
from fencepost.base.config.configs import Configs, configs_by_name
from fencepost.base.trace.clients import ClientConnected, ShareRecordsFetched
from fencepost.base.trace.event import Traced
from fencepost.base.trace.events import BrokerStateChanged, NodeConfigured, NodeFaulted
from fencepost.base.trace.groups import GroupStateChanged, JoinRequested, MemberRemoved, RebalanceAwaited
from fencepost.base.trace.programs import ProgramExited, ProgramStarted
from fencepost.base.units import US_PER_SECOND
from fencepost.service.recording.activity import Activity
from fencepost.service.result import Cause
from fencepost.service.verdict.evidence.shutdowns import Shutdown

_SIGKILL_STATUSES = (-9, 137)
"""The exit status of a killed process, and of a killed container."""
_SESSION_MIN_MS = 6000
"""Kafka's default for group.min.session.timeout.ms."""
_POLL_LAG_US = 500_000
"""Groups on Apache Kafka are polled, so a removal may be seen only after the service has resumed."""
_MAJOR_SHARE = 0.15
_OVERLAP_US = 250_000
"""A wait that follows another may seem to start this much earlier, because other nodes report it."""
_STATIC_MEMBER = (
    "set group.instance.id, so that a restart skips that wait. Brokers reject a shorter session by default."
)
_EXIT_SOONER = "make the service close its clients and exit sooner after SIGTERM."
_PRODUCTION_VALUE = "if your brokers have a lower {0}, state it with --broker-config {0}=MS."


class _Wait(NamedTuple):
    code: CauseCode
    start_us: int
    end_us: int
    text: str
    fix: str

    @property
    def length_s(self) -> float:
        return (self.end_us - self.start_us) / US_PER_SECOND


def explain_slow_recovery(
    activity: Activity, start_us: int, end_us: int, limit_s: float, shutdown: Shutdown | None
) -> Cause:
    """Explain a recovery that consists of a period and, if there is one, of the `shutdown` before it."""
    waits, length_us = _main_waits(activity, start_us, end_us), end_us - start_us
    if shutdown is None:
        return _cause_of(waits, length_us, limit_s)
    length_us += shutdown.length_us
    if shutdown.length_us >= _MAJOR_SHARE * length_us:
        wait = _Wait("slow-shutdown", shutdown.start_us, shutdown.end_us, "the service was shutting down", _EXIT_SOONER)
        waits = sorted([wait, *waits], key=lambda wait: wait.length_s, reverse=True)
    cause = _cause_of(waits, length_us, limit_s)
    if shutdown.expired_grace_s is None:
        return cause
    killed = f"shutdown outlasted the grace period of {shutdown.expired_grace_s:g} s, so the service got SIGKILL"
    is_due_to_shutdown = cause.code in ("slow-shutdown", "member-timeout")  # a killed member cannot leave its group
    if is_due_to_shutdown:
        return Cause("slow-shutdown", f"the {killed}. {cause.text[0].upper()}{cause.text[1:]}", _EXIT_SOONER)
    return replace(cause, text=f"{cause.text} Its {killed}.")


def _cause_of(waits: Sequence[_Wait], length_us: int, limit_s: float) -> Cause:
    """The main waits are the cause of a recovery only if the rest of it is shorter, or within the limit."""
    if not waits:
        return Cause("unknown", "unknown. No timeout of the brokers explains that time; see the service's log.")
    known = ", and ".join(f"for {wait.length_s:.1f} s, {wait.text}" for wait in waits) + "."
    fix = " Or ".join(dict.fromkeys(wait.fix for wait in waits if wait.fix))
    known_s = sum(wait.length_s for wait in waits)
    rest_s = length_us / US_PER_SECOND - known_s
    if rest_s <= limit_s:
        return Cause(waits[0].code, known, fix)
    rest = f"The other {rest_s:.1f} s also exceed the limit; see the service's log."
    if rest_s < known_s:
        return Cause(waits[0].code, f"{known} {rest}", fix)
    return Cause("unknown", f"mostly unknown. It is known that {known} {rest}")


def _main_waits(activity: Activity, start_us: int, end_us: int) -> list[_Wait]:
    """Return the waits that ended in a period, the longest first. One that ran beside a longer one is left out."""
    finders = (_removals, _polled_removals, _broker_sessions, _initial_delays, _starts)
    found = (wait for find in finders for wait in find(activity) if start_us < wait.end_us <= end_us)
    clipped = [wait._replace(start_us=max(start_us, wait.start_us)) for wait in found]
    waits: list[_Wait] = []
    for wait in sorted(clipped, key=lambda wait: wait.length_s, reverse=True):
        is_major = wait.end_us - wait.start_us >= _MAJOR_SHARE * (end_us - start_us)
        overlaps_us = (min(wait.end_us, other.end_us) - max(wait.start_us, other.start_us) for other in waits)
        if is_major and max(overlaps_us, default=0) <= _OVERLAP_US:
            waits.append(wait)
    return waits


def _removals(activity: Activity) -> Iterator[_Wait]:
    classic_groups = {join.group for join in activity.events(JoinRequested)}
    for removal in activity.select(MemberRemoved):
        event = removal.event
        if event.reason == "rebalance":
            config = "max.poll.interval.ms"
        elif event.reason != "session":
            continue
        elif event.group in classic_groups:
            config = "session.timeout.ms"
        elif activity.select(ShareRecordsFetched):
            config = "group.share.session.timeout.ms"
        else:
            config = "group.consumer.session.timeout.ms"
        yield _member_wait(activity, config, event.timeout_ms, removal.time_us)


def _polled_removals(activity: Activity) -> Iterator[_Wait]:
    """Apache Kafka reports no reason. A member that was killed cannot leave, so its shorter timeout has expired."""
    if activity.select(MemberRemoved):
        return
    kills_us = [end.time_us for end in activity.select(ProgramExited) if end.event.status in _SIGKILL_STATUSES]
    for group, join in {join.group: join for join in activity.events(JoinRequested)}.items():
        states = [state for state in activity.select(GroupStateChanged) if state.event.group == group]
        for killed_us in kills_us:
            members = next((set(state.event.members) for state in states[::-1] if state.time_us < killed_us), set())
            if removed_us := _first_removal_us(states, members, after_us=killed_us):
                timeout_ms = min(join.session_timeout_ms, join.rebalance_timeout_ms)
                config = "session.timeout.ms" if timeout_ms == join.session_timeout_ms else "max.poll.interval.ms"
                has_expired = removed_us - killed_us > 1000 * timeout_ms / 2  # a static member is replaced sooner
                if has_expired:
                    yield _member_wait(activity, config, timeout_ms, removed_us - _POLL_LAG_US)


def _first_removal_us(states: Sequence[Traced[GroupStateChanged]], members: set[str], *, after_us: int) -> int | None:
    """Return when a group first lost one of some members, after a time."""
    for before, after in pairwise(states):
        removed = members.intersection(before.event.members).difference(after.event.members)
        if removed and after.time_us > after_us:
            return after.time_us
    return None


def _member_wait(activity: Activity, config: str, timeout_ms: int, end_us: int) -> _Wait:
    start_us = end_us - 1000 * timeout_ms
    awaited = "an old member to rejoin" if config == "max.poll.interval.ms" else "an old member's session to expire"
    fix = _PRODUCTION_VALUE.format(config) if config.startswith("group.") else f"lower the consumer's {config}."
    if config == "session.timeout.ms" and timeout_ms <= _SESSION_MIN_MS:
        has_restarted = any(start_us < started.time_us < end_us for started in activity.select(ProgramStarted))
        fix = _STATIC_MEMBER if has_restarted else ""
    text = f"the group waited for {awaited} ({config}={timeout_ms})"
    return _Wait("member-timeout", start_us, end_us, text, fix)


def _broker_sessions(activity: Activity) -> Iterator[_Wait]:
    config = "broker.session.timeout.ms"
    # Every node reports each change, and does so again when it replays the metadata log.
    first_us = {change.event: change.time_us for change in reversed(activity.select(BrokerStateChanged))}
    fencings = [(f"b{change.broker}", time_us) for change, time_us in first_us.items() if change.state == "fenced"]
    for fault in activity.select(NodeFaulted):
        fenced_us = (time_us for broker, time_us in fencings if broker == fault.event.target)
        end_us = min((time_us for time_us in fenced_us if time_us > fault.time_us), default=None)
        if end_us and fault.event.state in ("killed", "powered-off", "paused"):
            text = f"the controller waited for a failed broker's session to expire ({_setting(activity, config)})"
            yield _Wait("broker-session", fault.time_us, end_us, text, _PRODUCTION_VALUE.format(config))


def _setting(activity: Activity, config: str) -> str:
    """Return a static config with its value, or only its name unless the nodes reported one and the same value."""
    values = {Configs(configs_by_name(node.configs)).text(config) for node in activity.events(NodeConfigured)}
    return f"{config}={values.pop()}" if len(values) == 1 else config


def _initial_delays(activity: Activity) -> Iterator[_Wait]:
    config = "group.initial.rebalance.delay.ms"
    joined = [state for state in activity.select(GroupStateChanged) if state.event.state == "CompletingRebalance"]
    for awaited in activity.select(RebalanceAwaited):
        later = (state for state in joined if state.time_us > awaited.time_us)
        end = next((state for state in later if state.event.group == awaited.event.group), None)
        if end and awaited.event.phase == "initial-delay":
            text = f"the first rebalance of the empty group waited for more members ({_setting(activity, config)})"
            yield _Wait("initial-delay", awaited.time_us, end.time_us, text, _PRODUCTION_VALUE.format(config))


def _starts(activity: Activity) -> Iterator[_Wait]:
    connections_us = [connected.time_us for connected in activity.select(ClientConnected)]
    for started in activity.select(ProgramStarted):
        if end_us := min((time_us for time_us in connections_us if time_us > started.time_us), default=None):
            text = "the service was starting, and had not connected to Kafka"
            yield _Wait("slow-start", started.time_us, end_us, text, "shorten the service's start-up.")
