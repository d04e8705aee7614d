"""Resolves a consumer group's regular expressions to topics (Kafka: `maybeUpdateRegularExpressions`).

A heartbeat starts the resolution, and a later one returns the new partitions. A group resolves its expressions at most
once in ten seconds, so a new topic can take that long, and a heartbeat interval more, to be assigned. As in Kafka, the
heartbeats of classic members start no resolution.
"""

from __future__ import annotations

from collections.abc import Callable

from msgspec.structs import replace

from fencepost.server.groups.consumer.group import ConsumerGroup, ResolvedRegex
from fencepost.server.groups.operation import GroupOperation
from fencepost.server.regexes import matching

MIN_INTERVAL_MS = 10_000


def refresh_regexes(operation: GroupOperation[ConsumerGroup], may_describe: Callable[[str], bool]) -> None:
    """Resolve all expressions if that is due, to the topics that the sender of the heartbeat may describe."""
    group, image = operation.group, operation.topics.image
    subscribed = sorted({member.regex for member in group.members.values() if member.regex})
    if not subscribed or not _is_due(operation, subscribed):
        return
    regexes = {
        regex: ResolvedRegex(
            tuple(filter(may_describe, matching(regex, image.topics))), image.offset, operation.now.wall_ms
        )
        for regex in subscribed
    }
    previous_topics = {regex: resolved.topics for regex, resolved in group.regexes.items()}
    has_changed = any(resolved.topics != previous_topics.get(regex, ()) for regex, resolved in regexes.items())
    operation.group = replace(group, regexes=regexes).with_topics(operation.topics, has_changed=has_changed)


def _is_due(operation: GroupOperation[ConsumerGroup], subscribed: list[str]) -> bool:
    resolved, settings = operation.group.regexes, operation.settings
    last = next(iter(resolved.values()), None)  # all were resolved together
    if last is None:
        return True
    age_ms = operation.now.wall_ms - last.timestamp_ms
    if age_ms <= MIN_INTERVAL_MS and not settings.assigns_at_once:
        return False
    has_new_regex = any(regex not in resolved for regex in subscribed)
    has_new_topic = last.version < operation.topics.created_offset
    return has_new_regex or has_new_topic or age_ms > settings.regex_refresh_ms
