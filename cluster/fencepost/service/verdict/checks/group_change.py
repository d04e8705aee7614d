"""Warn about a service that returns from a restart in another consumer group.

At-least-once allows its duplicates, and a test has few. In production, each restart would repeat the whole topic.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from itertools import pairwise

from fencepost.base.plain_text import shown
from fencepost.base.trace.groups import OffsetCommitted
from fencepost.base.trace.programs import ProgramStarted
from fencepost.service.recording.activity import Activity
from fencepost.service.result import Cause, ServiceFinding

_CAUSE = Cause(
    "group-changed",
    "a new group has no committed offsets, so it starts where auto.offset.reset says.",
    "use the same group.id at every start.",
)


def group_change_findings(activity: Activity, input_topics: Collection[str]) -> Iterator[ServiceFinding]:
    """Report the first input topic that one group committed only before a restart, and another only after it."""
    starts_us = [start.time_us for start in activity.select(ProgramStarted)]
    for topic in sorted(input_topics):
        commits_us: dict[str, list[int]] = {}
        for commit in activity.select(OffsetCommitted):
            if commit.event.topic == topic:
                commits_us.setdefault(commit.event.group, []).append(commit.time_us)
        for old, new in pairwise(commits_us):
            if any(commits_us[old][-1] < start_us < commits_us[new][0] for start_us in starts_us):
                evidence = f"group {shown(old)} committed {topic} before a restart, and group {shown(new)} after it."
                yield ServiceFinding("group-change", "warn", 1, "restarted in another group", _CAUSE, evidence)
                return
