"""Raft without I/O: elections, log replication, snapshots, and a voter's files on the Disk port.

`RaftNode` is the state machine, `RaftStorage` persists its state, and `codec` converts its messages.
`fencepost.server.node.raft.quorum` connects them to a clock, a network and a disk.
"""

from fencepost.server.raft.codec import from_protobuf, to_protobuf
from fencepost.server.raft.leader import VoterStatus
from fencepost.server.raft.messages import Entry, EntryKind, Message, Snapshot, VoterDisk
from fencepost.server.raft.node import RaftNode
from fencepost.server.raft.rules import RAFT_RULES, RaftRules
from fencepost.server.raft.settings import HardState, RaftSettings
from fencepost.server.raft.state import Ready
from fencepost.server.raft.storage import METADATA_DIRECTORY, RaftStorage

__all__ = [
    "METADATA_DIRECTORY",
    "RAFT_RULES",
    "Entry",
    "EntryKind",
    "HardState",
    "Message",
    "RaftNode",
    "RaftRules",
    "RaftSettings",
    "RaftStorage",
    "Ready",
    "Snapshot",
    "VoterDisk",
    "VoterStatus",
    "from_protobuf",
    "to_protobuf",
]
