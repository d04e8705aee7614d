"""Plans what a reset deletes. The ordinary plan then creates the stated topics again.

A topic is deleted instead of truncated, so that its offsets start at 0, and no producer's state or open transaction
remains in it. Internal topics, schemas, users, ACLs and quotas stay.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

import msgspec

from fencepost.analysis.wording import count, listed
from fencepost.base.config.configs import Configs
from fencepost.base.ids import TRANSACTION_TOPIC, is_internal_topic
from fencepost.base.plain_text import shown
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.spec import TopicSpec
from fencepost.project.state import CurrentState, DesiredState, Usage
from fencepost.server.controller.decision import topic_settings
from fencepost.server.metadata import TOPIC_RESOURCE, MetadataImage


@dataclass(frozen=True, slots=True)
class ResetPlan:
    """`topics` has what each deleted topic holds, such as `3 records`."""

    topics: Mapping[str, str] = field(default_factory=dict)
    groups: Sequence[str] = ()
    transactions: Sequence[str] = ()

    def applied_to(self, image: MetadataImage) -> MetadataImage:
        """Return the metadata without the deleted topics."""
        topics = {name: topic for name, topic in image.topics.items() if name not in self.topics}
        resources = {(TOPIC_RESOURCE, name) for name in self.topics}
        return msgspec.structs.replace(
            image,
            topics=topics,
            topic_names={topic.topic_id: name for name, topic in topics.items()},
            configs={resource: configs for resource, configs in image.configs.items() if resource not in resources},
        )


def require_no_members(usage: Usage) -> None:
    """Raise LabError (usage) if a group has members. Kafka cannot delete it, and they would commit old offsets."""
    causes = []
    for group, members in usage.groups.items():
        clients = [shown(client_id) for client_id in sorted(set(members))]
        if members:
            causes.append(f"Group {shown(group)} has {count(len(members), 'member')}: {listed(clients)}.")
    if causes:
        remedy = (
            "Close these consumers before a reset. "
            "One that did not leave its group stays a member until the cluster has run for its session timeout."
        )
        raise LabError("\n".join(causes), remedy, USAGE)


def plan_reset(state: CurrentState, desired: DesiredState) -> ResetPlan:
    """Return what must be deleted."""
    kept = {topic.name for topic in desired.spec.topics if _is_as_new(topic, state, desired)}
    deleted = [name for name in state.image.topics if name not in kept and not is_internal_topic(name)]
    held = {name: _records_text(name, state) for name in deleted}
    return ResetPlan(held, list(state.usage.groups), state.usage.open_transactions)


def _is_as_new(topic: TopicSpec, state: CurrentState, desired: DesiredState) -> bool:
    """Whether a stated topic was never written to and stays empty, so that an ordinary change can restore it."""
    offsets = state.usage.offsets.get(topic.name)
    if offsets is None or state.usage.open_transactions:  # an abort writes markers
        return False
    gets_records = topic.name in desired.contents and bool(desired.contents[topic.name].topic.records)
    was_written = any(held.stop for held in offsets)
    return not gets_records and not was_written and len(offsets) <= topic.partitions


def _records_text(topic: str, state: CurrentState) -> str:
    """Offsets are only an upper bound if compaction may have removed some, or transaction markers taken some."""
    offset_count = sum(len(held) for held in state.usage.offsets.get(topic, ()))
    if not offset_count:
        return "no records"
    configs = topic_settings(state.image, Configs.of(state.spec.properties, state.spec.profile), topic)
    is_bound = "compact" in configs.text("log.cleanup.policy") or TRANSACTION_TOPIC in state.image.topics
    return f"up to {count(offset_count)}" if is_bound else count(offset_count)
