"""Messages round-trip through protobuf, and malformed input raises ValueError."""

from __future__ import annotations

from uuid import UUID

import pytest

from fencepost.base.ids import NodeId
from fencepost.rpc.raft_pb2 import AppendEntries as SentAppendEntries
from fencepost.rpc.raft_pb2 import Entry as SentEntry
from fencepost.rpc.raft_pb2 import EntryKind as SentEntryKind
from fencepost.rpc.raft_pb2 import RaftMessage
from fencepost.server.raft import Entry, EntryKind, Message, Snapshot, from_protobuf, to_protobuf
from fencepost.server.raft.messages import (
    AppendEntries,
    AppendEntriesReply,
    Body,
    Chunk,
    ChunkPosition,
    InstallSnapshot,
    InstallSnapshotChunk,
    RequestVote,
    RequestVoteReply,
    TimeoutNow,
    VoterDisk,
)

DISK = UUID(int=5)
BODIES: list[Body] = [
    RequestVote(True, 5, 4, False),
    RequestVote(False, 0, 0, True, DISK),
    RequestVoteReply(False, True),
    AppendEntries(3, 2, 1, (Entry(4, 2, EntryKind.DATA, b"\x00\xff"), Entry(5, 3, EntryKind.NO_OP, b"")), 9),
    AppendEntries(0, 0, 0, (), 0),
    AppendEntriesReply(False, 0, 7, 6, 5, 4, DISK),
    InstallSnapshotChunk(2**40, 3, (VoterDisk(NodeId(2), DISK),), Chunk(2**32 - 1, 9, 4, b"state"), 8),
    AppendEntriesReply.accepted(3, contact_round=8, directory_id=DISK, received=ChunkPosition(0, 0), is_leaving=True),
    InstallSnapshot(Snapshot(2**40, 3, b"state", (VoterDisk(NodeId(2), DISK),)), 8),
    TimeoutNow(),
]


@pytest.mark.parametrize("body", BODIES, ids=lambda body: type(body).__name__)
def test_message_round_trips(body: Body) -> None:
    message = Message(NodeId(1), NodeId(2), 7, body)
    assert from_protobuf(RaftMessage.FromString(to_protobuf(message).SerializeToString())) == message


def test_malformed_message_raises_value_error() -> None:
    with pytest.raises(ValueError, match="without a body"):
        from_protobuf(RaftMessage(source=1, target=2, term=3))
    unknown = SentEntry(index=1, term=1, kind=SentEntryKind.ValueType(9))
    with pytest.raises(ValueError, match="EntryKind"):
        from_protobuf(RaftMessage(append_entries=SentAppendEntries(entries=[unknown])))
