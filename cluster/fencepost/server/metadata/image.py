"""An immutable view of the cluster metadata at one offset of the metadata log."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from types import MappingProxyType
from uuid import UUID

from msgspec import Struct, field

from fencepost.base.ids import NO_NODE, NodeId, TopicId, TopicPartition
from fencepost.base.security.acls import Acl
from fencepost.base.security.scram import ScramCredential, ScramMechanism

TOPIC_RESOURCE = 2
"""Kafka's `ConfigResource.Type.TOPIC`."""

BROKER_RESOURCE = 4
"""Kafka's `ConfigResource.Type.BROKER`; the empty name means all brokers."""

CLIENT_METRICS_RESOURCE = 16
"""Kafka's `ConfigResource.Type.CLIENT_METRICS`: a subscription to clients' metrics."""

GROUP_RESOURCE = 32
"""Kafka's `ConfigResource.Type.GROUP`."""

RECOVERED = 0
"""Kafka's `LeaderRecoveryState`: the leader has whatever was committed."""

RECOVERING = 1
"""The leader was elected uncleanly and has not said yet that it has recovered (KIP-704)."""

QuotaEntity = tuple[tuple[str, str | None], ...]
"""Whom a quota is for (KIP-546): pairs of a type and a name, by type; no name means everybody without a quota."""

QUOTA_ENTITY_TYPES = ("client-id", "user")

QUOTA_KEYS = ("consumer_byte_rate", "producer_byte_rate")
"""The quotas that have an effect, in bytes a second and for each broker."""

_NOTHING: Mapping[str, str] = MappingProxyType({})


class PartitionState(Struct, frozen=True):
    """One partition, as the controller decided it (Kafka's `PartitionRegistration`).

    `leader_epoch` rises when a leader is elected, also when the leader becomes nobody; `partition_epoch`
    rises with every change. `eligible_leader_replicas` left the ISR with every committed record and may
    lead although they are not in it (KIP-966); `last_known_elr` is the last leader of a partition that has
    nobody of either kind left.
    """

    topic_id: TopicId
    replicas: tuple[NodeId, ...]
    isr: tuple[NodeId, ...]
    leader: NodeId
    leader_epoch: int = 0
    partition_epoch: int = 0
    eligible_leader_replicas: tuple[NodeId, ...] = ()
    last_known_elr: tuple[NodeId, ...] = ()
    adding_replicas: tuple[NodeId, ...] = ()
    removing_replicas: tuple[NodeId, ...] = ()
    leader_recovery_state: int = RECOVERED

    @property
    def preferred_leader(self) -> NodeId:
        """The first replica of the assignment, where leadership returns to."""
        return self.replicas[0]

    @property
    def has_leader(self) -> bool:
        """Whether somebody leads."""
        return self.leader != NO_NODE


class TopicState(Struct, frozen=True):
    """A topic; a partition's number is its place in `partitions`."""

    name: str
    topic_id: TopicId
    partitions: tuple[PartitionState, ...]


class Endpoint(Struct, frozen=True):
    """Where a listener can be reached."""

    host: str
    port: int


class BrokerRegistration(Struct, frozen=True):
    """A broker that registered. `incarnation_id` is new at each start of its process, `broker_epoch` at each
    registration; a request that carries another epoch comes from the past. `kafka` is where the main listener can be
    reached, `listeners` has the others by name."""

    broker_id: NodeId
    incarnation_id: UUID
    broker_epoch: int
    kafka: Endpoint
    rpc: Endpoint
    rack: str | None = None
    fenced: bool = True
    in_controlled_shutdown: bool = False
    listeners: Mapping[str, Endpoint] = field(default_factory=dict)

    def endpoint(self, listener: str) -> Endpoint:
        """Return where clients of a listener reach this broker; the main listener when it has none of that name."""
        return self.listeners.get(listener, self.kafka)

    @property
    def is_active(self) -> bool:
        """Whether it may lead partitions and join an ISR: neither fenced nor on its way out."""
        return not self.fenced and not self.in_controlled_shutdown


class MetadataImage(Struct, frozen=True):
    """All metadata at `offset`, the Raft index of the last entry it includes; 0 when it includes none.

    `topics` and `brokers` are ordered by name and id, so that reading them gives the same order everywhere.
    `configs` is keyed by resource type and name, `client_quotas` by whom they are for, `scram_credentials` by the
    user's name and the mechanism.
    """

    offset: int
    epoch: int
    cluster_id: str
    topics: Mapping[str, TopicState] = field(default_factory=dict)
    topic_names: Mapping[TopicId, str] = field(default_factory=dict)
    brokers: Mapping[int, BrokerRegistration] = field(default_factory=dict)
    configs: Mapping[tuple[int, str], Mapping[str, str]] = field(default_factory=dict)
    next_producer_id: int = 0
    features: Mapping[str, int] = field(default_factory=dict)
    client_quotas: Mapping[QuotaEntity, Mapping[str, float]] = field(default_factory=dict)
    scram_credentials: Mapping[tuple[str, ScramMechanism], ScramCredential] = field(default_factory=dict)
    acls: tuple[Acl, ...] = ()

    @classmethod
    def empty(cls, cluster_id: str) -> MetadataImage:
        """Return the image before the first record."""
        return cls(0, 0, cluster_id)

    def partition(self, topic_partition: TopicPartition) -> PartitionState | None:
        """Return a partition by name; None when there is no such topic or no such number."""
        topic = self.topics.get(topic_partition.topic)
        if topic is None or not 0 <= topic_partition.partition < len(topic.partitions):
            return None
        return topic.partitions[topic_partition.partition]

    def topic_by_id(self, topic_id: TopicId) -> TopicState | None:
        """Return a topic by its id; None when it was deleted or never existed."""
        name = self.topic_names.get(topic_id)
        return None if name is None else self.topics[name]

    def partitions(self) -> Iterator[tuple[TopicPartition, PartitionState]]:
        """Go through all partitions, by topic name and number."""
        for topic in self.topics.values():
            for number, partition in enumerate(topic.partitions):
                yield TopicPartition(topic.name, number), partition

    def topic_configs(self, name: str) -> Mapping[str, str]:
        """Return what was set on a topic itself, without defaults."""
        return self.configs.get((TOPIC_RESOURCE, name), _NOTHING)

    def broker_configs(self, broker_id: int | None) -> Mapping[str, str]:
        """Return what was set at run time on one broker, or with None on all of them."""
        return self.configs.get((BROKER_RESOURCE, "" if broker_id is None else str(broker_id)), _NOTHING)

    def group_configs(self, group_id: str) -> Mapping[str, str]:
        """Return what was set at run time on a group."""
        return self.configs.get((GROUP_RESOURCE, group_id), _NOTHING)

    def live_brokers(self) -> tuple[BrokerRegistration, ...]:
        """Return the brokers that clients may talk to: those that are not fenced, by id."""
        return tuple(broker for broker in self.brokers.values() if not broker.fenced)

    def is_active(self, broker_id: int) -> bool:
        """Whether a broker may lead: registered, not fenced, not shutting down."""
        broker = self.brokers.get(broker_id)
        return broker is not None and broker.is_active
