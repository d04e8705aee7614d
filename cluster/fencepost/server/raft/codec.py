"""Converts Raft messages to and from protobuf. Malformed input raises ValueError, and the caller drops it."""

from __future__ import annotations

from functools import lru_cache
from uuid import UUID

from fencepost.base.ids import NodeId
from fencepost.rpc import raft_pb2 as pb
from fencepost.server.raft.messages import (
    AppendEntries,
    AppendEntriesReply,
    Body,
    Chunk,
    ChunkPosition,
    Entry,
    EntryKind,
    InstallSnapshot,
    InstallSnapshotChunk,
    Message,
    RequestVote,
    RequestVoteReply,
    Snapshot,
    TimeoutNow,
)
from fencepost.server.raft.voter_disks import disks_from_protobuf, disks_to_protobuf


def to_protobuf(message: Message) -> pb.RaftMessage:
    sent = pb.RaftMessage(source=message.source, target=message.target, term=message.term)
    match message.body:
        case AppendEntries() as append:
            _write_append(append, sent.append_entries)
        case AppendEntriesReply() as reply:
            _write_append_reply(reply, sent.append_entries_reply)
        case RequestVote(pre_vote, last_log_index, last_log_term, leadership_transfer, directory_id):
            sent.request_vote.CopyFrom(
                pb.RequestVote(
                    pre_vote=pre_vote,
                    last_log_index=last_log_index,
                    last_log_term=last_log_term,
                    leadership_transfer=leadership_transfer,
                    directory_id=_id_bytes(directory_id),
                )
            )
        case RequestVoteReply(pre_vote, granted, directory_id, voter_directory_id):
            sent.request_vote_reply.CopyFrom(
                pb.RequestVoteReply(
                    pre_vote=pre_vote,
                    granted=granted,
                    directory_id=_id_bytes(directory_id),
                    voter_directory_id=_id_bytes(voter_directory_id),
                )
            )
        case InstallSnapshot(snapshot, contact_round):
            sent.install_snapshot.CopyFrom(
                pb.InstallSnapshot(snapshot=snapshot_to_protobuf(snapshot), round=contact_round)
            )
        case InstallSnapshotChunk(last_index, last_term, voters, chunk, contact_round):
            part = pb.SnapshotChunk(
                last_index=last_index,
                last_term=last_term,
                voters=disks_to_protobuf(voters),
                chunk=chunk_to_protobuf(chunk),
            )
            sent.install_snapshot.CopyFrom(pb.InstallSnapshot(part=part, round=contact_round))
        case TimeoutNow():
            sent.timeout_now.SetInParent()
    return sent


# Each heartbeat builds one of each message. Setting fields in place is twice as fast as copying a message.


def _write_append(append: AppendEntries, sent: pb.AppendEntries) -> None:
    sent.prev_log_index = append.prev_log_index
    sent.prev_log_term = append.prev_log_term
    sent.leader_commit = append.leader_commit
    sent.round = append.round
    for entry in append.entries:
        sent.entries.add(index=entry.index, term=entry.term, kind=pb.EntryKind.ValueType(entry.kind), data=entry.data)


def _write_append_reply(reply: AppendEntriesReply, sent: pb.AppendEntriesReply) -> None:
    sent.success = reply.success
    sent.match_index = reply.match_index
    sent.reject_index = reply.reject_index
    sent.hint_index = reply.hint_index
    sent.hint_term = reply.hint_term
    sent.round = reply.round
    sent.directory_id = _id_bytes(reply.directory_id)
    sent.is_leaving = reply.is_leaving
    if reply.received is not None:
        sent.received.CopyFrom(position_to_protobuf(reply.received))


def chunk_to_protobuf(chunk: Chunk) -> pb.Chunk:
    return pb.Chunk(checksum=chunk.checksum, total_bytes=chunk.total_bytes, position=chunk.position, data=chunk.data)


def chunk_from_protobuf(chunk: pb.Chunk) -> Chunk:
    return Chunk(checksum=chunk.checksum, total_bytes=chunk.total_bytes, position=chunk.position, data=chunk.data)


def position_to_protobuf(received: ChunkPosition) -> pb.ChunkPosition:
    return pb.ChunkPosition(checksum=received.checksum, position=received.position)


def position_from_protobuf(received: pb.ChunkPosition) -> ChunkPosition:
    return ChunkPosition(checksum=received.checksum, position=received.position)


def snapshot_to_protobuf(snapshot: Snapshot) -> pb.Snapshot:
    """Convert a snapshot to its wire and storage format."""
    return pb.Snapshot(
        last_index=snapshot.last_index,
        last_term=snapshot.last_term,
        data=snapshot.data,
        voters=disks_to_protobuf(snapshot.voters),
    )


def snapshot_from_protobuf(stored: pb.Snapshot) -> Snapshot:
    """Parse a snapshot. Raises ValueError for an invalid directory ID."""
    return Snapshot(
        last_index=stored.last_index,
        last_term=stored.last_term,
        data=stored.data,
        voters=disks_from_protobuf(stored.voters),
    )


def _id_bytes(directory_id: UUID | None) -> bytes:
    return b"" if directory_id is None else directory_id.bytes


@lru_cache(maxsize=64)  # the same few IDs appear in every message
def _read_id(sent: bytes) -> UUID | None:
    return UUID(bytes=sent) if sent else None


def _read_entry(entry: pb.Entry) -> Entry:
    return Entry(index=entry.index, term=entry.term, kind=EntryKind(entry.kind), data=entry.data)


def _read_install(install: pb.InstallSnapshot) -> InstallSnapshot | InstallSnapshotChunk:
    if not install.HasField("part"):
        return InstallSnapshot(snapshot=snapshot_from_protobuf(install.snapshot), round=install.round)
    return InstallSnapshotChunk(
        last_index=install.part.last_index,
        last_term=install.part.last_term,
        voters=disks_from_protobuf(install.part.voters),
        chunk=chunk_from_protobuf(install.part.chunk),
        round=install.round,
    )


def from_protobuf(received: pb.RaftMessage) -> Message:
    """Parse a message. Raises ValueError for a missing body, an unknown entry kind or an invalid directory ID."""
    return Message(
        source=NodeId(received.source), target=NodeId(received.target), term=received.term, body=_body(received)
    )


def _body(received: pb.RaftMessage) -> Body:
    match received.WhichOneof("body"):
        case "request_vote":
            vote = received.request_vote
            return RequestVote(
                pre_vote=vote.pre_vote,
                last_log_index=vote.last_log_index,
                last_log_term=vote.last_log_term,
                leadership_transfer=vote.leadership_transfer,
                directory_id=_read_id(vote.directory_id),
            )
        case "request_vote_reply":
            vote_reply = received.request_vote_reply
            return RequestVoteReply(
                pre_vote=vote_reply.pre_vote,
                granted=vote_reply.granted,
                directory_id=_read_id(vote_reply.directory_id),
                voter_directory_id=_read_id(vote_reply.voter_directory_id),
            )
        case "append_entries":
            append = received.append_entries
            entries = tuple(map(_read_entry, append.entries))
            return AppendEntries(
                prev_log_index=append.prev_log_index,
                prev_log_term=append.prev_log_term,
                leader_commit=append.leader_commit,
                entries=entries,
                round=append.round,
            )
        case "append_entries_reply":
            reply = received.append_entries_reply
            return AppendEntriesReply(
                success=reply.success,
                match_index=reply.match_index,
                reject_index=reply.reject_index,
                hint_index=reply.hint_index,
                hint_term=reply.hint_term,
                round=reply.round,
                directory_id=_read_id(reply.directory_id),
                received=position_from_protobuf(reply.received) if reply.HasField("received") else None,
                is_leaving=reply.is_leaving,
            )
        case "install_snapshot":
            return _read_install(received.install_snapshot)
        case "timeout_now":
            return TimeoutNow()
        case _:
            raise ValueError("a Raft message without a body")
