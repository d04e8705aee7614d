"""Warn about offset commits that go backwards.

A commit of offset 5 says that every earlier record is finished. If offset 3 follows, record 2 was probably not, and a
crash between the two would have lost it. That window is often too short for a fault to hit, but the commits show it.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import pairwise

from fencepost.base.ids import TopicPartition
from fencepost.base.plain_text import shown
from fencepost.base.trace.clients import ClientDisconnected, RecordsFetched, RequestFailed
from fencepost.base.trace.events import NodeFaulted, Traced
from fencepost.base.trace.groups import GroupStateChanged, OffsetCommitted
from fencepost.service.recording.activity import NEVER_US, Activity
from fencepost.service.result import Cause, ServiceFinding, counted

_SHOWN_MAX = 6
_CAUSE = Cause(
    "commits-out-of-order",
    "a commit covers all earlier records. If some were unfinished, a crash after the higher commit would lose them.",
    "commit a partition's offsets in order, and only up to its first unfinished record.",
)

_Commit = Traced[OffsetCommitted]


def commit_order_findings(activity: Activity) -> Iterator[ServiceFinding]:
    """Report the commits that are below the previous one of their generation, unless a retry or a seek explains it."""
    examples = [
        commits[index : index + _SHOWN_MAX]
        for commits in _commits_by_generation(activity)
        for index, (earlier, later) in enumerate(pairwise(commits))
        if later.event.offset < earlier.event.offset and not _is_explained(activity, earlier, later)
    ]
    if not examples:
        return
    first, offsets = examples[0][0].event, ", ".join(str(commit.event.offset) for commit in examples[0])
    partition = TopicPartition(first.topic, first.partition)
    evidence = (
        f"in generation {first.generation}, group {shown(first.group)} committed offsets {offsets} of {partition}."
    )
    summary = f"{counted(len(examples), 'commit')} went backwards"
    yield ServiceFinding("commit-order", "warn", len(examples), summary, _CAUSE, evidence)


def _commits_by_generation(activity: Activity) -> Sequence[Sequence[_Commit]]:
    """Return each client's commits of one partition in one generation, during which the partition has one owner."""
    commits: dict[tuple[str, str, int, str, int], list[_Commit]] = defaultdict(list)
    for commit in activity.select(OffsetCommitted):
        event = commit.event
        if event.generation >= 0:
            commits[event.client, event.group, event.generation, event.topic, event.partition].append(commit)
    return list(commits.values())


def _is_explained(activity: Activity, higher: _Commit, lower: _Commit) -> bool:
    """Whether a commit of a lower offset after a higher one has a harmless explanation.

    Suppose that 3 is committed after 5. The consumer may have sought back: it fetched from 3 or below after it had
    committed 5, and before the next rebalance. Or the commit may be a retry: something failed since offset 2 was
    fetched.
    """
    commit = lower.event
    fetches = [
        fetch
        for fetch in activity.select(RecordsFetched)
        if (fetch.event.client, fetch.event.topic, fetch.event.partition)
        == (commit.client, commit.topic, commit.partition)
    ]
    reassigned_us = _next_generation_us(activity, lower)  # the next owner fetches from the lower offset without a seek
    has_sought_back = any(
        higher.time_us < fetch.time_us < reassigned_us and fetch.event.first_offset <= commit.offset
        for fetch in fetches
    )
    # A client library may retry an asynchronous commit after a later one. Its first attempt followed this fetch.
    fetched_us = next((fetch.time_us for fetch in fetches if fetch.event.last_offset >= commit.offset - 1), 0)
    return has_sought_back or _may_have_failed(activity, fetched_us, lower.time_us)


def _next_generation_us(activity: Activity, commit: _Commit) -> int:
    for change in activity.select(GroupStateChanged):
        is_newer = change.time_us > commit.time_us and change.event.generation > commit.event.generation
        if change.event.group == commit.event.group and is_newer:
            return change.time_us
    return NEVER_US


def _may_have_failed(activity: Activity, start_us: int, end_us: int) -> bool:
    """Whether a commit in a period may have been rejected, lost or delayed."""
    rejections = [failure for failure in activity.select(RequestFailed) if failure.event.api == "OffsetCommit"]
    failures: list[Traced] = [*rejections, *activity.select(ClientDisconnected), *activity.select(NodeFaulted)]
    has_failure = any(start_us <= failure.time_us <= end_us for failure in failures)
    has_fault = any(fault.start_us <= end_us and start_us <= (fault.end_us or NEVER_US) for fault in activity.faults)
    return has_failure or has_fault
