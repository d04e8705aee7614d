"""Output of `metadata-quorum` (Kafka: `org.apache.kafka.tools.MetadataQuorumCommand`)."""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from uuid import UUID

from fencepost.base.addresses import host_and_port
from fencepost.base.ids import id_text

_NO_DIRECTORY = UUID(int=0)
"""Printed for brokers, which have no directory ID here."""


@dataclass(frozen=True, slots=True)
class ControllerEndpoint:
    """The listener at which other nodes reach a controller."""

    name: str
    host: str
    port: int

    def __str__(self) -> str:
        return f"{self.name}://{host_and_port(self.host, self.port)}"


@dataclass(frozen=True, slots=True)
class QuorumReplica:
    """A voter or an observer; times in milliseconds since 1970, -1 unknown."""

    node_id: int
    log_end_offset: int
    last_fetch_ms: int
    last_caught_up_ms: int
    endpoint: ControllerEndpoint | None = None
    directory_id: UUID | None = None


@dataclass(frozen=True, slots=True)
class QuorumInfo:
    """The quorum's state, as reported by the active controller."""

    cluster_id: str
    leader_id: int
    leader_epoch: int
    high_watermark: int
    voters: tuple[QuorumReplica, ...]
    observers: tuple[QuorumReplica, ...]

    @property
    def leader(self) -> QuorumReplica:
        """The leader. It is an observer while its own removal is uncommitted."""
        return next(replica for replica in (*self.voters, *self.observers) if replica.node_id == self.leader_id)


def status_lines(quorum: QuorumInfo) -> Iterator[str]:
    """Return the summary."""
    leader = quorum.leader
    slowest = min((leader, *quorum.voters), key=lambda replica: replica.log_end_offset)
    rows = (
        ("ClusterId", quorum.cluster_id),
        ("LeaderId", quorum.leader_id),
        ("LeaderEpoch", quorum.leader_epoch),
        ("HighWatermark", quorum.high_watermark),
        ("MaxFollowerLag", leader.log_end_offset - slowest.log_end_offset),
        ("MaxFollowerLagTimeMs", _lag_time_ms(leader, slowest)),
        ("CurrentVoters", _members(quorum.voters)),
        ("CurrentObservers", _members(quorum.observers)),
    )
    for name, value in rows:
        yield f"{name + ':':<24}{value}"


def _lag_time_ms(leader: QuorumReplica, voter: QuorumReplica) -> int:
    """Return how long ago a voter had all of the leader's records; -1 if this leader has never seen it caught up."""
    if voter is leader:
        return 0
    if min(leader.last_caught_up_ms, voter.last_caught_up_ms) < 0:
        return -1
    return leader.last_caught_up_ms - voter.last_caught_up_ms


def _members(replicas: Sequence[QuorumReplica]) -> str:
    members = []
    for replica in replicas:
        endpoints = {"endpoints": [str(replica.endpoint)]} if replica.endpoint else {}
        directory = None if replica.directory_id is None else id_text(replica.directory_id)
        members.append({"id": replica.node_id, "directoryId": directory, **endpoints})
    return json.dumps(members)


def replication_lines(quorum: QuorumInfo, now_ms: int | None) -> Iterator[str]:
    """Yield the replication table and its header. With `now_ms`, timestamps are shown as ages."""
    header = ["NodeId", "DirectoryId", "LogEndOffset", "Lag", "LastFetchTimestamp", "LastCaughtUpTimestamp", "Status"]
    leader = quorum.leader
    followers = [voter for voter in quorum.voters if voter is not leader]
    rows = [header]
    observers = [observer for observer in quorum.observers if observer is not leader]
    for status, replicas in (("Leader", [leader]), ("Follower", followers), ("Observer", observers)):
        for replica in replicas:
            times = [_time(replica.last_fetch_ms, now_ms), _time(replica.last_caught_up_ms, now_ms)]
            lag = leader.log_end_offset - replica.log_end_offset
            directory = id_text(replica.directory_id or _NO_DIRECTORY)
            rows.append([str(replica.node_id), directory, str(replica.log_end_offset), str(lag), *times, status])
    widths = [max(len(row[column]) for row in rows) for column in range(len(header))]
    for row in rows:
        yield "\t".join(text.ljust(width) for text, width in zip(row, widths, strict=True)) + "\t"


def _time(time_ms: int, now_ms: int | None) -> str:
    if now_ms is None or time_ms < 0:
        return str(time_ms)
    return f"{max(now_ms - time_ms, 0)} ms ago"
