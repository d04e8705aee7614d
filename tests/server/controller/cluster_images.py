"""Small clusters for the controller tests: images built by the real handlers, and their invariants."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from random import Random
from uuid import UUID

from msgspec.structs import replace

from fencepost.base.config.configs import Configs
from fencepost.base.ids import NO_NODE, NodeId, TopicPartition
from fencepost.rpc import controller_pb2 as rpc
from fencepost.rpc import metadata_pb2 as pb
from fencepost.server.controller import (
    BrokerSessions,
    ControllerResult,
    ReplicaLogs,
    create_topics,
    heartbeat,
    register_broker,
)
from fencepost.server.controller.decision import topic_settings
from fencepost.server.metadata import MetadataImage, PartitionState, apply_batch

CLUSTER_ID = "test-cluster"
SESSION_MS = 1000
TOPIC_ID = UUID(int=7)


def configs(**values: str) -> Configs:
    """Broker-level configs; write `_` for each dot."""
    return Configs.of({name.replace("_", "."): value for name, value in values.items()})


ELR_ON = configs()
SAFEGUARDED = configs(fencepost_safeguards_enable="true")
SAFEGUARDED_WITHOUT_ELR = configs(fencepost_safeguards_enable="true", eligible_leader_replicas_enable="false")
ELR_OFF = configs(eligible_leader_replicas_enable="false")


def partition(
    replicas: tuple[int, ...], isr: tuple[int, ...], leader: int, elr: tuple[int, ...] = (), **more: object
) -> PartitionState:
    """Build a PartitionState."""
    nodes = [tuple(NodeId(node) for node in part) for part in (replicas, isr, elr)]
    state = PartitionState(TOPIC_ID, nodes[0], nodes[1], NodeId(leader), eligible_leader_replicas=nodes[2])
    return replace(state, **more)  # type: ignore[arg-type]


class SmallCluster:
    """An image, a clock and broker sessions, advanced one controller result at a time."""

    def __init__(self, settings: Configs = ELR_ON, seed: int = 1) -> None:
        self.configs = settings
        self.image = MetadataImage.empty(CLUSTER_ID)
        self.sessions = BrokerSessions(SESSION_MS)
        self.logs = ReplicaLogs(self.sessions)
        self.rng = Random(seed)
        self.now_ms = 0

    def apply(self, records: tuple[pb.MetadataRecord, ...]) -> None:
        """Commit records."""
        if records:
            self.image, _ = apply_batch(self.image, records, self.image.offset + 1, 1)

    def commit(self, decision: ControllerResult[object]) -> object:
        """Commit a result and return its response."""
        self.apply(decision.records)
        return decision.reply

    def register(
        self,
        broker_id: int,
        previous_epoch: int = -1,
        rack: str = "",
        incarnation: int | None = None,
        lost: tuple[rpc.LostLog, ...] = (),
    ) -> int:
        """Register a new incarnation of a broker with the given `lost` logs, and return its epoch."""
        identity = self.rng.getrandbits(128) if incarnation is None else incarnation
        request = rpc.RegisterBrokerRequest(
            cluster_id=CLUSTER_ID,
            broker_id=broker_id,
            incarnation_id=UUID(int=identity).bytes,
            rack=rack,
            previous_broker_epoch=previous_epoch,
            lost_logs=lost,
        )
        decision = register_broker(self.image, self.configs, self.sessions, request, self.now_ms)
        self.apply(decision.records)
        self.sessions.touch(NodeId(broker_id), decision.reply.broker_epoch, self.now_ms)
        self.logs.on_contact(NodeId(broker_id), self.now_ms)
        return decision.reply.broker_epoch

    def heartbeat(self, broker_id: int, **flags: bool) -> rpc.BrokerHeartbeatReply:
        """Send a heartbeat from a broker that is caught up with the metadata."""
        request = rpc.BrokerHeartbeatRequest(
            broker_id=broker_id,
            broker_epoch=self.image.brokers[broker_id].broker_epoch,
            current_metadata_offset=self.image.offset,
            **flags,
        )
        decision, _ = heartbeat(self.image, self.configs, self.sessions, request)
        self.apply(decision.records)
        self.sessions.touch(NodeId(broker_id), request.broker_epoch, self.now_ms, request.current_metadata_offset)
        self.logs.on_contact(NodeId(broker_id), self.now_ms)
        return decision.reply

    def report_log(
        self,
        broker_id: int,
        end_offset: int,
        last_epoch: int = 0,
        promised_offset: int = 0,
        starts: Mapping[int, int] | None = None,
    ) -> None:
        """Report a broker's log of `orders-0`, as the broker does for a leaderless partition."""
        self.heartbeat(broker_id)
        state = self.partition()
        log = rpc.ReplicaLog(
            topic_id=state.topic_id.bytes,
            leader_epoch=state.leader_epoch,
            last_epoch=last_epoch,
            end_offset=end_offset,
            promised_offset=promised_offset,
            epochs=list(starts or {}),
            epoch_starts=list((starts or {}).values()),
        )
        broker_epoch = self.image.brokers[broker_id].broker_epoch
        request = rpc.BrokerHeartbeatRequest(broker_id=broker_id, broker_epoch=broker_epoch, leaderless=[log])
        self.apply(
            self.logs.recover(self.image, self.configs, self.logs.record_reports(request, self.now_ms), self.now_ms)
        )

    def add_brokers(self, *broker_ids: int, racks: Mapping[int, str] | None = None) -> None:
        """Register and unfence brokers."""
        for broker_id in broker_ids:
            self.register(broker_id, rack=(racks or {}).get(broker_id, ""))
            self.heartbeat(broker_id)

    def create(self, name: str, *replicas: tuple[int, ...], **topic_configs: str) -> None:
        """Create a topic with these replicas, one tuple for each partition."""
        topic = rpc.NewTopic(
            name=name,
            partitions=-1,
            replication_factor=-1,
            assignments=[
                rpc.ManualAssignment(partition=number, replicas=nodes) for number, nodes in enumerate(replicas)
            ],
            configs=[rpc.ConfigEntry(name=key.replace("_", "."), value=value) for key, value in topic_configs.items()],
        )
        request = rpc.CreateTopicsRequest(topics=[topic])
        decision = create_topics(self.image, self.configs, request, self.rng)
        assert decision.reply.topics[0].error_code == 0, decision.reply.topics[0].error_message
        self.apply(decision.records)

    def partition(self, name: str = "orders", number: int = 0) -> PartitionState:
        found = self.image.partition(TopicPartition(name, number))
        assert found is not None
        return found


def broken_invariants(image: MetadataImage, settings: Configs, cleared: Collection[TopicPartition] = ()) -> list[str]:
    """Return the violations of `ValidControllerIsrAndElr` and `LeaderInIsr` from the TLA+ models.

    The partitions in `cleared` lost their ELR and last known leader through a change of `min.insync.replicas`.
    """
    found = []
    elr_enabled = settings.flag("eligible.leader.replicas.enable")
    for topic_partition, state in image.partitions():
        isr, elr = state.isr, state.eligible_leader_replicas
        configs = topic_settings(image, settings, topic_partition.topic)
        minimum = configs.integer("min.insync.replicas")
        elects_uncleanly = configs.flag("unclean.leader.election.enable")  # a cancellation can then empty the ISR
        fenced = [node for node in isr if node not in image.brokers or image.brokers[node].fenced]
        invariants = {
            "the leader is in the ISR, or there is no leader": state.leader == NO_NODE or state.leader in isr,
            "the leader is active": state.leader == NO_NODE or image.is_active(state.leader),
            "the ISR has only replicas": all(node in state.replicas for node in isr),
            "ISR and ELR are disjoint": not set(isr) & set(elr),
            "the ISR has no duplicates": len(set(isr)) == len(isr),
            "the ELR is empty at the minimum ISR": len(isr) < min(minimum, len(state.replicas))
            or not set(elr) & set(state.replicas),
            "no fenced broker is in the ISR, except the last without ELR": not fenced
            or (not elr_enabled and len(isr) == 1 and state.leader == NO_NODE),
            "without ELR the ISR is never empty": elr_enabled or bool(isr) or elects_uncleanly,
            "without the feature there is no ELR": elr_enabled or not elr,
            "adding and removing replicas are replicas": {*state.adding_replicas, *state.removing_replicas}
            <= set(state.replicas),
            # An election follows the check for completion, so a new leader that is the only target does not count.
            "a reassignment with all target replicas in sync is complete": not (
                state.adding_replicas or state.removing_replicas
            )
            or len(isr) <= 1
            or not set(state.replicas) - set(state.removing_replicas)
            or bool(set(state.replicas) - set(state.removing_replicas) - set(isr)),
            "a leader candidate is recorded": bool(isr or elr or state.last_known_elr)
            or topic_partition in cleared
            or elects_uncleanly,
        }
        found += [f"{topic_partition}: {invariant}: {state}" for invariant, holds in invariants.items() if not holds]
    return found
