"""Assembles a broker's group coordinator and its settings."""

from __future__ import annotations

from msgspec.structs import replace

from fencepost.base.config.configs import Configs
from fencepost.base.ids import TopicId
from fencepost.base.trace.groups import OffsetCommitted, OffsetLoaded
from fencepost.server.broker.coordinator import (
    CONSUMER_OFFSETS,
    CoordinatorHost,
    CoordinatorRuntime,
    HostedShard,
    ShardState,
)
from fencepost.server.groups import GroupSettings, GroupShard, Topics
from fencepost.server.metadata import MetadataImage


class GroupCoordinator(CoordinatorRuntime[GroupShard]):
    """The groups whose partition of `__consumer_offsets` this broker leads."""

    def __init__(self, host: CoordinatorHost) -> None:
        settings = settings_of(host.configs)
        super().__init__(host, CONSUMER_OFFSETS, lambda: GroupShard(settings, host.tracer, lambda: self._topics))
        self._topics = Topics(host.image())
        if host.configs.text("authorizer.class.name"):
            self._topics = replace(self._topics, may_describe=None)

    def image_changed(self, image: MetadataImage) -> None:
        """Load and unload shards, and delete the offsets of deleted topics."""
        before = self._image
        is_same = before is not None and before.topics is image.topics and before.acls is image.acls
        self._topics = replace(self._topics, image=image, version=self._topics.version + (not is_same))
        super().image_changed(image)
        if is_same or before is None:
            return
        deleted = tuple(name for name, topic in before.topics.items() if not _has_topic(image, name, topic.topic_id))
        if deleted:
            self.submit_to_all(lambda shard: shard.on_topics_deleted(deleted))

    async def serve(self, hosted: HostedShard[GroupShard]) -> None:
        """Load a shard, and delete the offsets of topics that were deleted while it had no coordinator."""
        await super().serve(hosted)
        if hosted.state is ShardState.ACTIVE:
            for event in hosted.shard.traced() if self._host.tracer.enabled else ():
                if isinstance(event, OffsetCommitted):
                    self._host.tracer.emit(OffsetLoaded(event.group, event.topic, event.partition, event.offset))
            hosted.submit_background(lambda shard: shard.delete_offsets_of_missing_topics())


def _has_topic(image: MetadataImage, name: str, topic_id: TopicId) -> bool:
    """Compare topic IDs too: a lagging broker may see a deletion and a recreation in one metadata update."""
    topic = image.topics.get(name)
    return topic is not None and topic.topic_id == topic_id


def settings_of(configs: Configs) -> GroupSettings:
    """Extract the group coordinator's settings from the broker's configs."""
    return GroupSettings(
        initial_rebalance_delay_ms=configs.integer("group.initial.rebalance.delay.ms"),
        session_timeout_ms_min=configs.integer("group.min.session.timeout.ms"),
        session_timeout_ms_max=configs.integer("group.max.session.timeout.ms"),
        members_max=configs.integer("group.max.size"),
        offset_metadata_bytes_max=configs.integer("offset.metadata.max.bytes"),
        offsets_retention_ms=configs.integer("offsets.retention.minutes") * 60_000,
        offsets_retention_check_ms=configs.integer("offsets.retention.check.interval.ms"),
        consumer_session_timeout_ms=configs.integer("group.consumer.session.timeout.ms"),
        consumer_session_timeout_ms_min=configs.integer("group.consumer.min.session.timeout.ms"),
        consumer_session_timeout_ms_max=configs.integer("group.consumer.max.session.timeout.ms"),
        consumer_heartbeat_interval_ms=configs.integer("group.consumer.heartbeat.interval.ms"),
        consumer_heartbeat_interval_ms_min=configs.integer("group.consumer.min.heartbeat.interval.ms"),
        consumer_heartbeat_interval_ms_max=configs.integer("group.consumer.max.heartbeat.interval.ms"),
        consumers_max=configs.integer("group.consumer.max.size"),
        assignors=tuple(configs.text("group.consumer.assignors").split(",")),
        share_session_timeout_ms=configs.integer("group.share.session.timeout.ms"),
        share_heartbeat_interval_ms=configs.integer("group.share.heartbeat.interval.ms"),
        share_session_timeout_ms_min=configs.integer("group.share.min.session.timeout.ms"),
        share_session_timeout_ms_max=configs.integer("group.share.max.session.timeout.ms"),
        share_heartbeat_interval_ms_min=configs.integer("group.share.min.heartbeat.interval.ms"),
        share_heartbeat_interval_ms_max=configs.integer("group.share.max.heartbeat.interval.ms"),
        share_members_max=configs.integer("group.share.max.size"),
        migration_policy=configs.text("group.consumer.migration.policy"),
    )
