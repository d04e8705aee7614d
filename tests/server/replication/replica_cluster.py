"""The replication core of several brokers without a network. Tests control metadata and fetches."""

from __future__ import annotations

from collections.abc import Sequence
from uuid import UUID

from msgspec.structs import replace

from fencepost.base.config.configs import SAFEGUARDS, Configs
from fencepost.base.errors import ErrorCode
from fencepost.base.ids import NodeId, TopicPartition
from fencepost.base.trace.events import TraceEvent
from fencepost.protocol.records import build_batch, read_records
from fencepost.rpc.replication_pb2 import FetchRequest, FetchResponse
from fencepost.server.metadata import (
    BrokerRegistration,
    Endpoint,
    MetadataImage,
    PartitionState,
    TopicState,
    delta_between,
)
from fencepost.server.replication import (
    AppendOutcome,
    FetcherState,
    FollowerSession,
    IsrResponse,
    Partition,
    Replicas,
)
from memory_disk import MemoryDisk

TOPIC = TopicPartition("orders", 0)
TOPIC_ID = UUID(int=7)
LAG_MS = 1000


def has_pending_data(session: FollowerSession) -> bool:
    """Whether the session's next response has records, an error or a new high watermark."""
    return bool(session._pending) or session._error is not ErrorCode.NONE


class Recorder:
    """A tracer that records all events."""

    enabled = True

    def __init__(self) -> None:
        self.events: list[TraceEvent] = []

    def emit(self, event: TraceEvent) -> None:
        self.events.append(event)


class Stream:
    """Both ends of one follower's fetch stream, connected through serialized messages."""

    def __init__(self, cluster: ReplicaCluster, follower: NodeId, leader: NodeId, max_bytes: int) -> None:
        self.wakes = 0
        self.max_bytes = max_bytes
        self._cluster = cluster
        self._follower = follower
        self.fetcher = FetcherState(follower, backoff_ms=100, is_eager=cluster.configs.flag(SAFEGUARDS))
        self.session = FollowerSession(cluster.replicas[leader], 1 << 20, self._woken)
        for partition in cluster.replicas[follower]:
            if cluster.replicas[follower].leader_of(partition) == leader:
                self.fetcher.follow(partition)

    def _woken(self) -> None:
        self.wakes += 1

    def send_request(self) -> FetchRequest:
        epoch = self._cluster.image.brokers[self._follower].broker_epoch
        request = self.fetcher.request(epoch, 500, self.max_bytes, self._cluster.now_ms)
        received = FetchRequest.FromString(request.SerializeToString())
        self.session.accept(received, self._cluster.now_ms)
        return received

    def send_response(self) -> FetchResponse:
        response = FetchResponse.FromString(self.session.respond().SerializeToString())
        self.fetcher.receive(response, self._cluster.now_ms, self._cluster.wall_ms)
        return response

    def fetch(self) -> FetchResponse:
        self.send_request()
        return self.send_response()


class ReplicaCluster:
    """Brokers 1 to n that all replicate one partition, `orders-0`. Broker 1 is the initial leader."""

    def __init__(self, size: int = 3, publish: bool = True, **configs: str) -> None:
        self.now_ms = 0
        self.configs = Configs(
            {
                "replica.lag.time.max.ms": str(LAG_MS),
                **{name.replace("_", "."): value for name, value in configs.items()},
            }
        )
        self.nodes = tuple(NodeId(number) for number in range(1, size + 1))
        self.disks = {node: MemoryDisk() for node in self.nodes}
        self.recorders = {node: Recorder() for node in self.nodes}
        self.replicas = {node: self._start(node) for node in self.nodes}
        self.image = MetadataImage.empty("c")
        brokers = {
            node: BrokerRegistration(
                node, UUID(int=node), int(node), Endpoint("b", 1), Endpoint("b", 2), None, fenced=False
            )
            for node in self.nodes
        }
        state = PartitionState(TOPIC_ID, self.nodes, self.nodes, self.nodes[0])
        self._set_image(replace(self.image, brokers=brokers))
        self.commit_state(state)
        if publish:
            self.publish(*self.nodes)

    @property
    def wall_ms(self) -> int:
        return 1_700_000_000_000 + self.now_ms

    @property
    def state(self) -> PartitionState:
        state = self.image.partition(TOPIC)
        assert state is not None
        return state

    def _start(self, node: NodeId) -> Replicas:
        return Replicas(node, self.disks[node], self.configs, self.recorders[node])

    def _set_image(self, image: MetadataImage) -> None:
        self.image = replace(image, offset=self.image.offset + 1)

    # --- the controller ---------------------------------------------------------------------------

    def commit_state(self, state: PartitionState) -> None:
        """Commit a partition state without publishing it to the brokers."""
        topic = TopicState(TOPIC.topic, TOPIC_ID, (state,))
        self._set_image(replace(self.image, topics={TOPIC.topic: topic}, topic_names={TOPIC_ID: TOPIC.topic}))

    def elect(self, leader: int, isr: Sequence[int] | None = None) -> None:
        """Commit a new leader with the next leader epoch."""
        state = self.state
        members = state.isr if isr is None else tuple(NodeId(node) for node in isr)
        self.commit_state(
            replace(
                state,
                leader=NodeId(leader),
                isr=members,
                leader_epoch=state.leader_epoch + 1,
                partition_epoch=state.partition_epoch + 1,
            )
        )

    def change_broker(self, node: int, *, fenced: bool = False, broker_epoch: int | None = None) -> None:
        """Commit a broker's fencing, unfencing or new registration."""
        broker = self.image.brokers[node]
        changed = replace(broker, fenced=fenced, broker_epoch=broker_epoch or broker.broker_epoch)
        self._set_image(replace(self.image, brokers={**self.image.brokers, node: changed}))

    def publish(self, *nodes: int) -> None:
        """Apply all committed metadata on the given brokers."""
        for number in nodes:
            replicas = self.replicas[NodeId(number)]
            replicas.apply(delta_between(replicas.image, self.image), self.now_ms, self.wall_ms)

    def commit_proposal(self, node: int) -> IsrResponse:
        """Commit a leader's ISR proposal, and return the response without delivering it."""
        proposal = self[node].pending_isr_change
        assert proposal is not None, "nothing was proposed"
        assert (proposal.leader_epoch, proposal.partition_epoch) == (
            self.state.leader_epoch,
            self.state.partition_epoch,
        )
        self.commit_state(replace(self.state, isr=proposal.isr, partition_epoch=self.state.partition_epoch + 1))
        state = self.state
        return IsrResponse(ErrorCode.NONE, state.leader, state.leader_epoch, state.isr, state.partition_epoch)

    def respond_to_proposal(self, node: int, response: IsrResponse | None = None) -> bool:
        """Deliver a response to a leader's ISR proposal. By default, the proposal is committed."""
        partition = self[node]
        proposal = partition.pending_isr_change
        assert proposal is not None, "nothing was proposed"
        return partition.on_alter_partition_response(proposal, response or self.commit_proposal(node), self.now_ms)

    # --- brokers ----------------------------------------------------------------------------------

    def __getitem__(self, node: int) -> Partition:
        partition = self.replicas[NodeId(node)].get(TOPIC)
        assert partition is not None
        return partition

    def stream(self, follower: int, leader: int, max_bytes: int = 1 << 20) -> Stream:
        return Stream(self, NodeId(follower), NodeId(leader), max_bytes)

    def catch_up(self, follower: int, leader: int, rounds: int = 10) -> None:
        """Fetch over a new stream until all records are replicated and acknowledged."""
        stream = self.stream(follower, leader)
        for _ in range(rounds):
            stream.fetch()

    def produce(self, node: int, *values: str, acks: int = 1) -> AppendOutcome:
        """Append one batch."""
        batch = build_batch([(None, value.encode(), ()) for value in values], timestamp_ms=self.wall_ms)
        return self[node].append(memoryview(batch), acks, self.now_ms, self.wall_ms)

    def values(self, node: int, end_offset: int | None = None) -> list[str]:
        """Return the record values in a replica's log below `end_offset`."""
        log = self[node].log
        end = log.log_end_offset if end_offset is None else end_offset
        found: list[str] = []
        offset = log.log_start_offset
        while offset < end:
            records = list(read_records(memoryview(log.read(offset, 1 << 20, end, True))))
            found += [(record.value or b"").decode() for record in records]
            offset = records[-1].offset + 1
        return found

    def kill(self, node: int, checkpointed: bool = True) -> None:
        """Kill and restart a broker, keeping its files. It has no metadata until the next `publish`."""
        if checkpointed:
            self.replicas[NodeId(node)].checkpoint_high_watermarks()
        self.replicas[NodeId(node)] = self._start(NodeId(node))

    def lose_tail(self, node: int, end_offset: int) -> None:
        """Simulate a power loss that drops a broker's unflushed records."""
        self[node].log.truncate_to(end_offset)
        self.kill(node, checkpointed=False)

    def events(self, node: int, kind: type[TraceEvent]) -> list[TraceEvent]:
        return [event for event in self.recorders[NodeId(node)].events if isinstance(event, kind)]
