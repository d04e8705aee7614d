"""Assembles a broker's group coordinator and its settings."""

from __future__ import annotations

from collections.abc import Mapping

from msgspec.structs import replace

from fencepost.base.config.configs import SAFEGUARDS, Configs
from fencepost.base.ids import TopicId
from fencepost.base.kafka_releases import ASSIGNMENT_EPOCHS, release_for_clients
from fencepost.base.limits import SKIP_SETTLING_MS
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
        self._expiry_phase = host.phases.elapsed("offset-expiry")
        self._skipped_ms = self._skipped_at_ms = 0  # of the last skip

    def image_changed(self, image: MetadataImage) -> None:
        """Load and unload shards, and show the groups the new topics."""
        before, topics = self._image, replace(self._topics, image=image)
        if before is None or before.topics is not image.topics:
            has_new_topics = before is None or not image.topic_names.keys() <= before.topic_names.keys()
            created_offset = image.offset if has_new_topics else topics.created_offset
            topics = replace(topics, version=topics.version + 1, created_offset=created_offset)
        self._topics = topics
        super().image_changed(image)

    def on_topics_deleted(self, topics: Mapping[TopicId, str]) -> None:
        """Delete the offsets of deleted topics."""
        self.submit_to_all(lambda shard: shard.on_topics_deleted(frozenset(topics.values())))

    def on_time_skipped(self, skipped_ms: int) -> None:
        """Bring the next check for expired offsets forward."""
        self._skipped_ms, self._skipped_at_ms = skipped_ms, self._host.clock.monotonic_ms()
        for hosted in self._shards.values():
            self._apply_skip(hosted)

    def _apply_skip(self, hosted: HostedShard[GroupShard]) -> None:
        if hosted.state is ShardState.ACTIVE:
            hosted.shard.advance_offset_expiry(self._skipped_ms / hosted.shard.settings.offsets_retention_check_ms)
            hosted.arm_timer()

    async def serve(self, hosted: HostedShard[GroupShard]) -> None:
        """Load a shard, and trace its offsets."""
        elected_ms = self._host.clock.monotonic_ms()
        await super().serve(hosted)
        # A move that was under way at a skip would have ended early in the skipped time.
        if self._skipped_ms and elected_ms <= self._skipped_at_ms + SKIP_SETTLING_MS:
            self._apply_skip(hosted)
        # Kafka counts from the load. The first leader stands for one that loaded the shard long ago.
        if hosted.state is ShardState.ACTIVE and hosted.leader_epoch == 0:
            hosted.shard.advance_offset_expiry(self._expiry_phase)
        if hosted.state is ShardState.ACTIVE and self._host.tracer.enabled:
            for event in hosted.shard.traced():
                if isinstance(event, OffsetCommitted):
                    self._host.tracer.emit(OffsetLoaded(event.group, event.topic, event.partition, event.offset))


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
        share_initialize_retry_ms=max(
            configs.integer("group.share.initialize.retry.interval.ms"), configs.integer("offsets.commit.timeout.ms")
        ),
        regex_refresh_ms=configs.integer("group.consumer.regex.refresh.interval.ms"),
        has_assignment_epochs=ASSIGNMENT_EPOCHS.applies_to(release_for_clients(configs.values)),
        assigns_at_once=configs.flag(SAFEGUARDS),
        migration_policy=configs.text("group.consumer.migration.policy"),
    )
