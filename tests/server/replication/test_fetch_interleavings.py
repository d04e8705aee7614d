"""Replicas converge under any interleaving of fetch requests, responses and metadata updates.

Each direction between two brokers is a stream, driven as in `ReplicationShell`. One fetch is in flight, a second only
if there are pending changes, and the leader responds when it has pending data. There are no other wakeups, so a missed
notification leaves a replica behind.
"""

from __future__ import annotations

import random
from itertools import permutations

import pytest
from replica_cluster import ReplicaCluster, has_pending_data

from fencepost.base.ids import NodeId
from fencepost.rpc.replication_pb2 import FetchRequest, FetchResponse
from fencepost.server.replication import FetcherState, FollowerSession
from fencepost.server.replication.retention import delete_records, low_watermark

BACKOFF_MS = 100


class Link:
    """A follower, a leader, and the messages in flight between them."""

    def __init__(self, cluster: ReplicaCluster, follower: int, leader: int) -> None:
        self.cluster, self.follower, self.leader = cluster, NodeId(follower), NodeId(leader)
        self.fetcher = FetcherState(self.follower, BACKOFF_MS)
        self.session = FollowerSession(cluster.replicas[self.leader], 1 << 20, lambda: None)
        self.followed_epoch: int | None = None
        self.requests: list[bytes] = []
        self.responses: list[bytes] = []
        self.held = self.in_flight = 0

    def reconcile(self) -> None:
        """Follow or unfollow the leader according to the follower's metadata."""
        partition = self.cluster[self.follower]
        if self.cluster.replicas[self.follower].leader_of(partition) != self.leader:
            self.fetcher.unfollow(partition)
            self.followed_epoch = None
        elif self.followed_epoch != partition.leader_epoch:
            self.fetcher.follow(partition)
            self.followed_epoch = partition.leader_epoch

    def send_request(self) -> bool:
        if self.in_flight > 1 or (self.in_flight == 1 and not self.fetcher.has_pending_changes):
            return False
        request = self.fetcher.request(self.follower, 500, 1 << 20, self.cluster.now_ms)
        self.requests.append(request.SerializeToString())
        self.in_flight += 1
        return True

    def accept(self) -> bool:
        if not self.requests:
            return False
        self.session.accept(FetchRequest.FromString(self.requests.pop(0)), self.cluster.now_ms)
        self.held += 1
        return True

    def send_response(self, timed_out: bool = False) -> bool:
        if self.held == 0 or not (timed_out or self.held > 1 or has_pending_data(self.session)):
            return False
        self.responses.append(self.session.respond().SerializeToString())
        self.held -= 1
        return True

    def receive(self) -> bool:
        if not self.responses:
            return False
        response = FetchResponse.FromString(self.responses.pop(0))
        self.fetcher.receive(response, self.cluster.now_ms, self.cluster.wall_ms)
        self.in_flight -= 1
        return True

    def step(self, rng: random.Random) -> None:
        rng.choice((self.send_request, self.accept, self.send_response, self.receive))()


def random_step(cluster: ReplicaCluster, links: list[Link], rng: random.Random) -> None:
    """Perform one random action."""
    node = rng.choice(cluster.nodes)
    match rng.choices(("message", "produce", "delete", "elect", "publish", "isr"), (65, 12, 6, 3, 9, 3))[0]:
        case "produce" if cluster[node].is_leader:
            cluster.produce(node, str(rng.random()))
        case "delete" if cluster[node].is_leader:
            delete_records(cluster[node], -1)
        case "elect":
            cluster.elect(rng.choice(cluster.state.isr))
        case "publish":
            cluster.publish(node)
            for link in links:
                link.reconcile()
        case "isr":
            commit_proposals(cluster)
        case _:
            rng.choice(links).step(rng)


def commit_proposals(cluster: ReplicaCluster) -> bool:
    before = cluster.state
    for node in cluster.nodes:
        proposal = cluster[node].pending_isr_change
        if proposal is not None and proposal.partition_epoch == cluster.state.partition_epoch:
            cluster.respond_to_proposal(node)
    return cluster.state != before


def run_until_idle(cluster: ReplicaCluster, links: list[Link]) -> None:
    """Deliver messages until none are left."""
    for _ in range(100):
        cluster.publish(*cluster.nodes)
        moved = commit_proposals(cluster)
        for link in links:
            link.reconcile()
            moved = any([link.send_request(), link.accept(), link.send_response(), link.receive()]) or moved
        if not moved:
            return
    raise AssertionError("the replicas did not become idle")


@pytest.mark.thorough_except(r"\[1?\d\]")
@pytest.mark.parametrize("seed", range(150))
def test_replicas_converge_after_random_interleaving(seed: int) -> None:
    rng = random.Random(seed)
    cluster = ReplicaCluster(rng.choice((2, 3)))
    links = [Link(cluster, follower, leader) for follower, leader in permutations(cluster.nodes, 2)]
    for _ in range(150):
        random_step(cluster, links, rng)
    for _ in range(3):  # a partition that got an error is retried after a backoff
        run_until_idle(cluster, links)
        cluster.now_ms += BACKOFF_MS
        for link in links:
            link.send_response(timed_out=True)
    run_until_idle(cluster, links)
    leader = cluster[cluster.state.leader]
    assert leader.high_watermark == leader.log_end_offset
    assert low_watermark(leader) == leader.log.log_start_offset
    for node in cluster.nodes:
        assert (cluster[node].log_end_offset, cluster[node].high_watermark) == (leader.log_end_offset,) * 2
        kept = cluster.values(node)
        assert cluster.values(leader.leader)[-len(kept) or leader.log_end_offset :] == kept
