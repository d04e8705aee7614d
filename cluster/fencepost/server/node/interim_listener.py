"""Passes the health checks of a broker that waits for the majority of an auto-joining quorum.

With ZooKeeper, a Kafka broker starts without the others, so a set-up may start each once the previous one is healthy.
This listener only describes the stored metadata, under its logins and ACLs. That may be stale or uncommitted, so the
broker's replicas and coordinators never see it.
"""

from __future__ import annotations

import logging
from dataclasses import replace
from uuid import UUID

from msgspec import structs

from fencepost.base.config.configs import Configs
from fencepost.base.ids import NO_EPOCH, NO_NODE
from fencepost.base.ports import SilentTracer
from fencepost.protocol.wire import ApiKey
from fencepost.rpc import metadata_pb2 as pb
from fencepost.server.broker import BrokerContext, KafkaListener
from fencepost.server.metadata import BrokerRegistration, Endpoint, MetadataImage, read_snapshot, replay_batch
from fencepost.server.node.config import NodeConfig
from fencepost.server.node.metadata.follower import MetadataFollower
from fencepost.server.node.raft.quorum import Quorum
from fencepost.server.node.runtime import Runtime
from fencepost.server.raft import EntryKind
from fencepost.server.replication import Replicas

_logger = logging.getLogger(__name__)

_ELECTION_MS = 8_000
"""Brokers that start together have a leader by then, and so are healthy only once they serve."""
_REMINDER_MS = 30_000
_APIS = (
    ApiKey.API_VERSIONS,
    ApiKey.SASL_HANDSHAKE,
    ApiKey.SASL_AUTHENTICATE,
    ApiKey.METADATA,
    ApiKey.DESCRIBE_CLUSTER,
)
_WAITING = (
    "%s reaches no majority of the brokers that have the metadata. It passes health checks and lists its stored "
    "topics, but serves nothing else. Start the other brokers: %s. If one is gone for good, start an empty broker "
    "with its ID. If they wait for a health check that needs more, use `condition: service_started` between brokers "
    "in Compose"
)


class InterimListener:
    """Holds the broker's ports until its own listeners start."""

    def __init__(self, config: NodeConfig, runtime: Runtime, context: BrokerContext) -> None:
        self.has_opened = False
        self._config = config
        self._runtime = runtime
        self._broker_context = context
        self._listener: KafkaListener | None = None
        self._allowed_apis: set[int] = set(_APIS)

    async def wait_for_majority(self, follower: MetadataFollower, quorum: Quorum) -> None:
        """Listen if no leader appears, and then wait without a limit. Raises OSError if a port is in use."""

        def has_metadata(image: MetadataImage) -> bool:
            return image.offset > 0

        config = self._config
        if await follower.when(has_metadata, _ELECTION_MS) or quorum.leader_id != NO_NODE:
            return
        await self.start(self._stored_image(quorum))
        while not has_metadata(follower.image):
            others = ", ".join(str(voter) for voter in quorum.controllers if voter.node_id != config.node_id)
            _logger.warning(_WAITING, config.name, others)
            await follower.when(has_metadata, _REMINDER_MS)

    async def stop(self) -> None:
        """Free the ports and disconnect the clients, if it listens."""
        self._allowed_apis.clear()  # a connection that is still in its TLS handshake outlives the listener
        if self._listener is not None:
            await self._listener.stop()
            self._listener = None

    async def start(self, stored: MetadataImage) -> None:
        """Listen, and describe this metadata. Raises OSError if a port is in use."""
        image, broker_context = _without_leaders(stored, self._config), self._broker_context
        configs = Configs({**broker_context.configs.values, "auto.create.topics.enable": "false"})
        context = replace(
            broker_context,
            configs=configs,
            replicas=Replicas(self._config.node_id, self._runtime.disk, configs, SilentTracer()),  # stays empty
            image=lambda: image,
            allowed_apis=self._allowed_apis,
        )
        if context.access is not None:
            context.access.image_changed(image)
        self._listener = KafkaListener(context)
        await self._listener.start(self._config.host, self._config.kafka_listeners)
        self.has_opened = True

    def _stored_image(self, quorum: Quorum) -> MetadataImage:
        image = MetadataImage.empty(self._config.cluster_id)
        if (snapshot := quorum.snapshot()) is not None:
            image = read_snapshot(snapshot.data, snapshot.last_index, snapshot.last_term)
        for entry in quorum.last_entries(quorum.last_index):
            if entry.index > image.offset:
                records = pb.MetadataBatch.FromString(entry.data).records if entry.kind is EntryKind.DATA else ()
                image, _ = replay_batch(image, records, entry.index, entry.term)
        return image


def _without_leaders(image: MetadataImage, config: NodeConfig) -> MetadataImage:
    """Return an image whose only broker is this one, at its current addresses.

    It has no leader epochs either, because a client that saw an uncommitted one would ignore the real leader.
    """
    endpoints = {listener.name: Endpoint(*listener.advertised(config.host)) for listener in config.kafka_listeners}
    main = endpoints.pop(config.kafka_listeners[0].name)
    own = BrokerRegistration(
        broker_id=config.node_id,
        incarnation_id=UUID(int=0),
        broker_epoch=NO_EPOCH,
        kafka=main,
        rpc=Endpoint(config.host, config.rpc_port),
        rack=config.rack or None,
        fenced=False,
        listeners=endpoints,
    )
    topics = {}
    for name, topic in image.topics.items():
        partitions = tuple(structs.replace(state, leader=NO_NODE, leader_epoch=NO_EPOCH) for state in topic.partitions)
        topics[name] = structs.replace(topic, partitions=partitions)
    return structs.replace(image, brokers={config.node_id: own}, topics=topics)
