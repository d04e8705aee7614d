"""Raft entries, snapshots and messages, named as in the Raft paper (Ongaro and Ousterhout, 2014).

Types created for every heartbeat are NamedTuples, which are three times faster to build than frozen dataclasses.
"""

from __future__ import annotations

from enum import IntEnum
from typing import NamedTuple
from uuid import UUID

from msgspec import Struct

from fencepost.base.ids import NodeId


class EntryKind(IntEnum):
    """What an entry carries; the number is what is stored and sent."""

    DATA = 0
    NO_OP = 1
    VOTERS = 2


class Entry(Struct, frozen=True):
    """One entry of the replicated log. Indexes begin at 1; a leader's first entry in its term is a NO_OP."""

    index: int
    term: int
    kind: EntryKind
    data: bytes


class VoterDisk(NamedTuple):
    """A voter and the disk that it votes with (KIP-853: ReplicaKey)."""

    node_id: NodeId
    directory_id: UUID


class Snapshot(Struct, frozen=True):
    """The state machine after the entry at `last_index`, which replaces all entries up to it."""

    last_index: int
    last_term: int
    data: bytes
    voters: tuple[VoterDisk, ...] = ()


class RequestVote(Struct, frozen=True):
    """A campaign. A pre-vote (thesis, section 9.6) asks without changing anybody's term.

    `leadership_transfer` marks a campaign that the leader itself asked for: it may disturb a live leader.
    `directory_id` is the disk that the receiver is known by; None when it was never heard.
    """

    pre_vote: bool
    last_log_index: int
    last_log_term: int
    leadership_transfer: bool = False
    directory_id: UUID | None = None


class RequestVoteReply(Struct, frozen=True):
    """The answer to a campaign. A granted pre-vote carries the term that was asked about, not the voter's own.

    `directory_id` is the disk that the candidate is known by; None when it was never heard.
    """

    pre_vote: bool
    granted: bool
    directory_id: UUID | None = None


class AppendEntries(NamedTuple):
    """Entries that follow (`prev_log_index`, `prev_log_term`); without entries it is a heartbeat.

    `round` counts the leader's heartbeats; its echo tells the leader how old a contact is.
    """

    prev_log_index: int
    prev_log_term: int
    leader_commit: int
    entries: tuple[Entry, ...]
    round: int


class AppendEntriesReply(NamedTuple):
    """On success everything up to `match_index` agrees with the leader and is durable.

    On refusal `reject_index` is the `prev_log_index` that was refused, and the follower's entry at `hint_index`,
    of term `hint_term`, is the last that may agree. `directory_id` is the disk that holds all this.
    """

    success: bool
    match_index: int
    reject_index: int
    hint_index: int
    hint_term: int
    round: int
    directory_id: UUID | None = None


class InstallSnapshot(Struct, frozen=True):
    """A snapshot for a follower whose next entry the leader no longer has; answered by AppendEntriesReply."""

    snapshot: Snapshot
    round: int


class TimeoutNow(Struct, frozen=True):
    """The leader asks a caught-up follower to campaign at once (thesis, section 3.10)."""


Body = RequestVote | RequestVoteReply | AppendEntries | AppendEntriesReply | InstallSnapshot | TimeoutNow


class Message(NamedTuple):
    """One message between two voters, under the sender's term (a pre-vote: under the term it would campaign in)."""

    source: NodeId
    target: NodeId
    term: int
    body: Body
