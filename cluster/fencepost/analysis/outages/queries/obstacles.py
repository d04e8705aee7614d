"""The failures that a result names even if they led to no outage, such as a rejected login or a full disk."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from math import inf

from fencepost.analysis.outages.queries.saturation import saturations
from fencepost.analysis.wording import count
from fencepost.base.own_clients import OWN_CLIENTS
from fencepost.base.plain_text import shown
from fencepost.base.trace.clients import HandshakeFailed, LoginFailed, RequestFailed
from fencepost.base.trace.event import Traced
from fencepost.base.trace.events import (
    DiskFailed,
    NodeFaulted,
    PartitionMetadataApplied,
    PhaseBegan,
    TopicCreationFailed,
)
from fencepost.base.trace.log_dirs import LogDirectoryChanged
from fencepost.base.trace.restarts import GracePeriodExpired, RegistrationRejected
from fencepost.base.trace.selection import select
from fencepost.base.trace.waits import WorkloadBackedOff, WorkloadFailed, WorkloadStarted
from fencepost.base.units import US_PER_SECOND

REASON_LENGTH_MAX = 2000
"""A broker's reason for exiting ends with its remedy, so it is shown whole."""

_LISTED_MAX = 8
_REJECTIONS = (
    "MESSAGE_TOO_LARGE",
    "RECORD_LIST_TOO_LARGE",
    "INVALID_RECORD",
    "INVALID_TIMESTAMP",
    "INVALID_TOPIC_EXCEPTION",
    "NOT_ENOUGH_REPLICAS",
    "INCONSISTENT_GROUP_PROTOCOL",
    "INVALID_SESSION_TIMEOUT",
    "INVALID_TRANSACTION_TIMEOUT",
    "GROUP_MAX_SIZE_REACHED",
    "FENCED_INSTANCE_ID",
    "UNRELEASED_INSTANCE_ID",
    "UNSUPPORTED_ASSIGNOR",
)
"""Error codes that identify the cause, which clients often hide behind a timeout."""


def obstacles(trace: Sequence[Traced], since_us: int, start_us: int) -> dict[str, str]:
    """Return the failures since a time: for the text of each, a sentence that adds how often and when it happened.

    Failures of a node's process, saturated resources and missing topics are all listed. Of the other failures,
    only the first few are. Times count from `start_us`.
    """
    process_failures = _summarize(
        select(trace, NodeFaulted, GracePeriodExpired, RegistrationRejected), since_us, start_us
    )
    # A member that cannot join its group during set-up starts again at time 0, and then meets its error again.
    has_early_members = any(started.time_us < start_us for started in select(trace, WorkloadStarted))
    others = _summarize(
        select(trace, LoginFailed, HandshakeFailed, RequestFailed, DiskFailed, LogDirectoryChanged, WorkloadFailed),
        max(since_us, start_us) if has_early_members else since_us,
        start_us,
    )
    hastened = _failures_without_backoff(trace)
    others = [(text, sentence + _without_backoff_clause(hastened[text])) for text, sentence in others]
    lasting_problems = (*saturations(trace, since_us, start_us), *_uncreated_topics(trace, since_us))
    return dict((*process_failures, *((text, text) for text in lasting_problems), *others[:_LISTED_MAX]))


def _failures_without_backoff(trace: Sequence[Traced]) -> Counter[str]:
    """Count the failures that a client's `restart-backoff` would have spaced out, had the run not been ending."""
    clients = {traced.node for traced in select(trace, WorkloadBackedOff)}
    healing_us = next((one.time_us for one in select(trace, PhaseBegan) if one.event.phase == "heal"), inf)
    failures = (one for one in select(trace, WorkloadFailed) if one.node in clients and one.time_us > healing_us)
    return Counter(map(obstacle_of, failures))


def _without_backoff_clause(times: int) -> str:
    return f", including {times:,} times after the final healing had ended its backoff" if times > 1 else ""


def rejections(trace: Sequence[Traced]) -> list[str]:
    """Return the errors with which brokers rejected a client's settings. Too few replicas is a state, and not one."""
    failures = (traced.event for traced in select(trace, RequestFailed) if obstacle_of(traced))
    return list(dict.fromkeys(event.error for event in failures if event.error != "NOT_ENOUGH_REPLICAS"))


def _uncreated_topics(trace: Sequence[Traced], since_us: int) -> list[str]:
    """Describe each topic that brokers tried to create for a client, and that never came to exist."""
    failures = {one.event.topic: one.event for one in select(trace, TopicCreationFailed) if one.time_us >= since_us}
    created = {traced.event.topic for traced in select(trace, PartitionMetadataApplied)} if failures else set()
    return [
        f"Topic {shown(topic)} was never created: "
        + (f"{event.limit}, with {count(event.brokers, 'broker')}" if event.limit else shown(event.reason, 200))
        for topic, event in failures.items()
        if topic not in created
    ][:_LISTED_MAX]


def _summarize(events: Iterable[Traced], since_us: int, start_us: int) -> list[tuple[str, str]]:
    """Return the text of each obstacle, with a sentence that adds how often and from when it happened.

    An obstacle is a failure that a result names, such as a full disk. Those before `since_us` are left out, and
    times count from `start_us`.
    """
    times_us: dict[str, list[int]] = {}
    for traced in events:
        if traced.time_us >= since_us and (text := obstacle_of(traced)):
            times_us.setdefault(text, []).append(traced.time_us)
    sentences = []
    for text, times in times_us.items():
        how_often = f"{len(times):,} times from" if len(times) > 1 else "at"
        sentences.append((text, f"{text} ({how_often} {(times[0] - start_us) / US_PER_SECOND:.1f}s)"))
    return sentences


def obstacle_of(traced: Traced) -> str:
    """Describe an event if it is a failure that a result names, or else return an empty string.

    Errors that a fault has injected do not count, nor do the failed requests and logins of the lab's own clients.
    """
    match event := traced.event:
        case NodeFaulted() if event.reason:
            return f"{event.target} exited: {shown(event.reason, REASON_LENGTH_MAX)}"
        case GracePeriodExpired():
            return f"{event.target} was killed after its grace period of {event.grace_us / US_PER_SECOND:g}s"
        case RegistrationRejected():
            return f"{traced.node} could not register: {event.reason}"
        case DiskFailed():
            return f"The disk of {traced.node} {'was full' if event.is_full else 'returned an error'}"
        case LogDirectoryChanged(is_online=False):
            return f"{traced.node} took its log directory {shown(event.directory, 200)} offline"
        case WorkloadFailed():
            return f"{traced.node} {shown(event.problem)}"
        case HandshakeFailed():
            return f"A TLS handshake failed: {shown(event.reason, 200)}"
        case LoginFailed() if event.client not in OWN_CLIENTS:
            return f"{shown(event.client)} could not log in: {shown(event.reason or event.error, 200)}"
        case RequestFailed(injected=False) if event.client not in OWN_CLIENTS:
            is_obstacle = event.error in _REJECTIONS or event.error.endswith("_AUTHORIZATION_FAILED")
            return rejection_text(event.client, event.api, event.error) if is_obstacle else ""
    return ""


def rejection_text(client: str, api: str, error: str) -> str:
    """Return the text of a rejected request, which is its key among the `obstacles`."""
    return f"{shown(client)} was sent {error} for {api}"
