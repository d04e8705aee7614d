"""The internal topics, and their creation on first lookup."""

from __future__ import annotations

from collections.abc import Mapping

from msgspec import Struct

from fencepost.base.config.configs import SAFEGUARDS, Configs
from fencepost.rpc import controller_pb2
from fencepost.server.metadata import MetadataImage
from fencepost.server.replication import ACKS_ALL


class InternalTopic(Struct, frozen=True):
    """An internal topic, and the names of the broker configs that govern it."""

    name: str
    partitions_config: str
    replication_factor_config: str
    segment_bytes_config: str
    min_isr_config: str | None = None
    write_timeout_config: str = "offsets.commit.timeout.ms"
    required_acks: int = 1
    """With 1, records are appended even below `min.insync.replicas`. Responses wait for the commit in either case."""
    fixed_configs: tuple[tuple[str, str], ...] = (("compression.type", "producer"),)
    """Topic configs that keep the cluster's defaults from applying."""

    def creation(self, configs: Configs, image: MetadataImage) -> controller_pb2.NewTopic:
        """Return the topic's creation request.

        It fails while there are too few brokers. With the safeguards, the default replication factor is capped at the
        broker count instead.
        """
        replication_factor = configs.integer(self.replication_factor_config)
        if configs.flag(SAFEGUARDS) and self.replication_factor_config not in configs.values:
            replication_factor = max(min(replication_factor, len(image.brokers)), 1)
        settings = {"cleanup.policy": "compact", "segment.bytes": configs.text(self.segment_bytes_config)}
        settings.update(self.fixed_configs)
        if self.min_isr_config is not None:
            settings["min.insync.replicas"] = configs.text(self.min_isr_config)
        return controller_pb2.NewTopic(
            name=self.name,
            partitions=configs.integer(self.partitions_config),
            replication_factor=replication_factor,
            configs=[controller_pb2.ConfigEntry(name=name, value=value) for name, value in settings.items()],
        )


CONSUMER_OFFSETS = InternalTopic(
    "__consumer_offsets",
    "offsets.topic.num.partitions",
    "offsets.topic.replication.factor",
    "offsets.topic.segment.bytes",
)

TRANSACTION_STATE = InternalTopic(
    "__transaction_state",
    "transaction.state.log.num.partitions",
    "transaction.state.log.replication.factor",
    "transaction.state.log.segment.bytes",
    "transaction.state.log.min.isr",
    "transaction.max.timeout.ms",  # for operations that have no transaction, and so no timeout of their own
    ACKS_ALL,
    (("compression.type", "uncompressed"), ("unclean.leader.election.enable", "false")),
)

SHARE_GROUP_STATE = InternalTopic(
    "__share_group_state",
    "share.coordinator.state.topic.num.partitions",
    "share.coordinator.state.topic.replication.factor",
    "share.coordinator.state.topic.segment.bytes",
    "share.coordinator.state.topic.min.isr",
    "share.coordinator.write.timeout.ms",
)

INTERNAL_TOPICS: Mapping[str, InternalTopic] = {
    topic.name: topic for topic in (CONSUMER_OFFSETS, TRANSACTION_STATE, SHARE_GROUP_STATE)
}
