"""Raft entries, snapshots and messages, named as in the Raft paper (Ongaro and Ousterhout, 2014)."""

from __future__ import annotations

from enum import IntEnum
from typing import NamedTuple, Self
from uuid import UUID

from msgspec import Struct

from fencepost.base.ids import NodeId


class EntryKind(IntEnum):
    """The type of an entry. The values are used on disk and on the wire."""

    DATA = 0
    NO_OP = 1
    VOTERS = 2


class Entry(Struct, frozen=True):
    """One entry of the replicated log. Indexes start at 1. A leader's first entry in its term is a NO_OP."""

    index: int
    term: int
    kind: EntryKind
    data: bytes


class VoterDisk(NamedTuple):
    """A voter's node ID and directory ID (KIP-853; Kafka: `ReplicaKey`)."""

    node_id: NodeId
    directory_id: UUID


class Snapshot(Struct, frozen=True):
    """The state machine after the entry at `last_index`, which replaces all entries up to it."""

    last_index: int
    last_term: int
    data: bytes
    voters: tuple[VoterDisk, ...] = ()


class Chunk(Struct, frozen=True):
    """The part of a large snapshot or entry that starts at byte `position`. `checksum` covers all `total_bytes`."""

    checksum: int
    total_bytes: int
    position: int
    data: bytes


class ChunkPosition(Struct, frozen=True):
    """How many of the bytes with this checksum a receiver has."""

    checksum: int
    position: int


class RequestVote(Struct, frozen=True):
    """A vote request. A pre-vote (thesis, section 9.6) does not change any voter's term.

    `leadership_transfer` marks an election that the leader requested, which may depose a live leader. `directory_id` is
    the receiver's directory ID as known to the candidate, or None if it is unknown.
    """

    pre_vote: bool
    last_log_index: int
    last_log_term: int
    leadership_transfer: bool = False
    directory_id: UUID | None = None


class RequestVoteReply(Struct, frozen=True):
    """A vote response. A granted pre-vote carries the requested term instead of the voter's own.

    `directory_id` is the candidate's directory ID as known to the voter, or None if it is unknown. In a dynamic
    quorum, `voter_directory_id` is the voter's own.
    """

    pre_vote: bool
    granted: bool
    directory_id: UUID | None = None
    voter_directory_id: UUID | None = None


class AppendEntries(Struct, frozen=True):
    """Entries that follow (`prev_log_index`, `prev_log_term`). Without entries, this is a heartbeat.

    `round` numbers the leader's heartbeats. The response echoes it, so the leader knows how recent the contact is.
    """

    prev_log_index: int
    prev_log_term: int
    leader_commit: int
    entries: tuple[Entry, ...]
    round: int


class AppendEntriesReply(Struct, frozen=True):
    """On success, the follower's log matches the leader's and is durable up to `match_index`.

    On rejection, `reject_index` is the rejected `prev_log_index`, and (`hint_index`, `hint_term`) is the follower's
    last entry that might match. `directory_id` identifies the follower's disk. `received` is set while
    the leader sends a snapshot in chunks. `is_leaving` is that of `RaftState`.
    """

    success: bool
    match_index: int = 0
    reject_index: int = 0
    hint_index: int = 0
    hint_term: int = 0
    round: int = 0
    directory_id: UUID | None = None
    received: ChunkPosition | None = None
    is_leaving: bool = False

    @classmethod
    def accepted(
        cls,
        match_index: int,
        *,
        contact_round: int,
        directory_id: UUID,
        received: ChunkPosition | None,
        is_leaving: bool,
    ) -> Self:
        """The follower has synced the leader's entries up to `match_index`."""
        return cls(
            success=True,
            match_index=match_index,
            round=contact_round,
            directory_id=directory_id,
            received=received,
            is_leaving=is_leaving,
        )

    @classmethod
    def log_mismatch(
        cls, reject_index: int, *, hint_index: int, hint_term: int, contact_round: int, directory_id: UUID
    ) -> Self:
        """The follower lacks the entry that precedes the new ones."""
        return cls(
            success=False,
            reject_index=reject_index,
            hint_index=hint_index,
            hint_term=hint_term,
            round=contact_round,
            directory_id=directory_id,
        )

    @classmethod
    def stale_term(cls, *, contact_round: int) -> Self:
        """The request came from the leader of an earlier term."""
        return cls(success=False, round=contact_round)


class InstallSnapshot(Struct, frozen=True):
    """A snapshot for a follower whose next entry was compacted. The response is an AppendEntriesReply."""

    snapshot: Snapshot
    round: int


class InstallSnapshotChunk(Struct, frozen=True):
    """A part of a snapshot that is too large for one InstallSnapshot. An empty chunk is a heartbeat."""

    last_index: int
    last_term: int
    voters: tuple[VoterDisk, ...]
    chunk: Chunk
    round: int


class TimeoutNow(Struct, frozen=True):
    """The leader's request that a caught-up follower start an election immediately (thesis, section 3.10)."""


Body = (
    RequestVote
    | RequestVoteReply
    | AppendEntries
    | AppendEntriesReply
    | InstallSnapshot
    | InstallSnapshotChunk
    | TimeoutNow
)


class Message(Struct, frozen=True):
    """A message between two voters. `term` is the sender's term, or the prospective term for a pre-vote."""

    source: NodeId
    target: NodeId
    term: int
    body: Body
