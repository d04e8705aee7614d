"""Finds the changes of configs after which brokers delete records or offsets that they would have kept."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import TYPE_CHECKING

from fencepost.base.config.configs import TOPIC_DEFINITIONS, Configs, canonical_value
from fencepost.base.ids import OFFSETS_TOPIC

if TYPE_CHECKING:
    from fencepost.lab.spec import TopicSpec
    from fencepost.project.state import CurrentState, DesiredState

CLEANUP_POLICY = "log.cleanup.policy"
RETENTION_LIMITS = ("log.retention.ms", "log.retention.bytes")
PREFIXES = ("log.retention.", "log.clean", "log.roll.", "log.segment.", "offsets.retention.")
"""Every broker config that matters here begins with one of these, and so do its synonyms."""

_OFFSETS_RETENTION = "offsets.retention.minutes"
_SEGMENT_LIMITS = ("log.roll.ms", "log.segment.bytes")
_COMPACTION_DELAYS = (
    "log.cleaner.min.compaction.lag.ms",
    "log.cleaner.max.compaction.lag.ms",
    "log.cleaner.delete.retention.ms",
    "log.cleaner.min.cleanable.ratio",
    *_SEGMENT_LIMITS,  # the active segment is never compacted
)


class ConfigChange:
    """Compares a cluster's effective configs with those under new `topics` and dynamic `broker_defaults`."""

    def __init__(
        self,
        state: CurrentState,
        desired: DesiredState,
        topics: Sequence[TopicSpec],
        broker_defaults: Mapping[str, str],
    ) -> None:
        old = new = desired.spec.properties
        if desired.stored_configs is not None:
            old = {name: value for name, value in new.items() if not name.startswith(PREFIXES)} | desired.stored_configs
        self._image = state.image
        self._before = Configs({**Configs.of(old, state.spec.profile).values, **state.image.broker_configs(None)})
        self._after = Configs({**Configs.of(new, desired.spec.profile).values, **broker_defaults})
        self._stated = {topic.name: topic.configs for topic in topics}

    def deleting_records(self, topic: str) -> list[str]:
        """Return the configs whose change could delete records of an existing topic, as a file would name them."""
        old = self._image.topic_configs(topic)
        new = {name: canonical_value(name, value) or "" for name, value in self._stated.get(topic, old).items()}
        before, after = self._before.for_topic(old), self._after.for_topic(new)
        changes = _retention_changes(before, after)
        if topic != OFFSETS_TOPIC:  # compaction keeps each group's latest offsets
            changes += _compaction_changes(before, after)
        own_names = {TOPIC_DEFINITIONS[name].name: name for name in (*old, *new) if name in TOPIC_DEFINITIONS}
        return [own_names.get(name, name) for name in changes]

    @cached_property
    def deleting_offsets(self) -> list[str]:
        """The configs whose change could delete the offsets of any group."""
        changes = self.deleting_records(OFFSETS_TOPIC) if OFFSETS_TOPIC in self._image.topics else []
        expire_sooner = is_lowered(_OFFSETS_RETENTION, self._before, self._after)
        return [*changes, _OFFSETS_RETENTION] if expire_sooner else changes


def is_lowered(name: str, before: Configs, after: Configs) -> bool:
    """Whether a limit becomes stricter. A negative one is no limit."""
    was_unlimited, is_limited = before.decimal(name) < 0, after.decimal(name) >= 0
    return is_limited and (was_unlimited or after.decimal(name) < before.decimal(name))


def _retention_changes(before: Configs, after: Configs) -> list[str]:
    """Return the broker-level names of a topic's configs whose change makes its records expire sooner."""
    if not _has_policy(after, "delete"):
        return []
    has_size_limit = after.integer("log.retention.bytes") >= 0
    if not _has_policy(before, "delete"):
        return [CLEANUP_POLICY] if has_size_limit or after.integer("log.retention.ms") >= 0 else []
    limits = (*RETENTION_LIMITS, *(_SEGMENT_LIMITS if has_size_limit else ()))  # only whole segments are deleted
    return [name for name in limits if is_lowered(name, before, after)]


def _compaction_changes(before: Configs, after: Configs) -> list[str]:
    """Return the broker-level names of a topic's configs whose change makes it compacted, or compacted sooner."""
    if not _has_policy(after, "compact"):
        return []
    if not _has_policy(before, "compact"):
        return [CLEANUP_POLICY]
    starts_cleaner = after.flag("log.cleaner.enable") and not before.flag("log.cleaner.enable")
    lowered = [name for name in _COMPACTION_DELAYS if is_lowered(name, before, after)]
    return ["log.cleaner.enable", *lowered] if starts_cleaner else lowered


def _has_policy(configs: Configs, policy: str) -> bool:
    return policy in configs.text(CLEANUP_POLICY)
