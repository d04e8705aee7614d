"""A synchronous harness for the Raft core and storage. Tests control delivery, syncs and time."""

from __future__ import annotations

import json
from collections.abc import Iterator
from random import Random
from typing import Protocol
from uuid import UUID

from fencepost.base.ids import NO_NODE, NodeId
from fencepost.base.trace.events import TraceEvent
from fencepost.rpc.raft_pb2 import RaftMessage
from fencepost.server.raft import (
    Entry,
    EntryKind,
    Message,
    RaftNode,
    RaftSettings,
    RaftStorage,
    Ready,
    Snapshot,
    from_protobuf,
    to_protobuf,
)
from fencepost.server.raft.storage import Sync
from memory_disk import MemoryDisk

FETCH_TIMEOUT_MS = 300
ELECTION_TIMEOUT_MS = 150


class Watcher(Protocol):
    """An observer that is called after each step."""

    def on_ready(self, voter: Voter, ready: Ready) -> None: ...
    def on_applied(self, voter: Voter, entry: Entry) -> None: ...
    def on_installed(self, voter: Voter, snapshot: Snapshot) -> None: ...
    def on_started(self, voter: Voter) -> None: ...
    def on_disk_lost(self, voter: Voter) -> None: ...
    def on_step(self, voters: list[Voter]) -> None: ...


class Voter:
    """One voter with its disk. Its state machine is the list of applied entries."""

    def __init__(
        self,
        voter_id: int,
        voters: tuple[NodeId, ...],
        rng: Random,
        watcher: Watcher,
        initial_voters: tuple[int, ...] = (),
    ) -> None:
        self.voter_id = NodeId(voter_id)
        self.settings = RaftSettings(
            self.voter_id,
            voters,
            FETCH_TIMEOUT_MS,
            ELECTION_TIMEOUT_MS,
            30,
            FETCH_TIMEOUT_MS * 3 // 2,
            initial_voters=initial_voters,
        )
        self.disk = MemoryDisk()
        self.applied: list[tuple[int, int, str]] = []
        self.events: list[TraceEvent] = []
        self.is_alive = False
        self.has_empty_disk = True
        self._rng = rng
        self._watcher = watcher
        self._sync: Sync | None = None
        self.durable_index = 0  # the last entry that would survive a power loss

    def start(self, now_ms: int, with_quorum: bool = False) -> None:
        assert not self.is_alive
        self.storage = RaftStorage(self.disk)
        self.node = RaftNode(self.settings, self.storage.restored, self._rng, now_ms, starts_with_quorum=with_quorum)
        self._sync = None
        snapshot = self.node.snapshot
        self.durable_index = snapshot.last_index if snapshot else 0
        self.applied = read_state(snapshot.data) if snapshot else []
        self.is_alive = True
        self.has_empty_disk = False
        self._watcher.on_started(self)

    def crash(self, loses_power: bool) -> None:
        self.is_alive = False
        if loses_power:
            self.disk.lose_power_with_torn_tail(self._rng)

    @property
    def durable_directory_ids(self) -> dict[NodeId, UUID]:
        """The directory IDs in the durable part of this voter's log."""
        return {} if self.has_empty_disk else dict(self.node._state.log.voter_disks.until(self.durable_index))

    def lose_disk(self) -> None:
        """Crash and wipe the disk."""
        self.is_alive = False
        self.disk = MemoryDisk()
        self.has_empty_disk = True
        self._watcher.on_disk_lost(self)

    @property
    def has_unsynced(self) -> bool:
        return not self.storage.is_synced

    def begin_sync(self) -> None:
        if self._sync is None:
            self._sync = self.storage.begin_sync()

    def finish_sync(self) -> None:
        """Complete the sync in progress. It covers only the writes that preceded it."""
        self.begin_sync()
        sync, self._sync = self._sync, None
        assert sync is not None
        if self.disk.exists(sync.path):
            self.disk.mark_synced(sync.path, sync.size_bytes)
            if self.node.term_at(sync.index) == sync.term:
                self.durable_index = max(self.durable_index, sync.index)
        self.storage.finish_sync(sync)
        self.node.on_synced(sync.index, sync.term)

    def take_snapshot(self) -> None:
        """Compact the log, unless a sync is in progress, as `Quorum` does."""
        index = self.node.applied_index
        if self._sync is not None or index == self.node.base_index:
            return
        snapshot = self.node.compact(json.dumps(self.applied).encode())
        self.storage.save_snapshot(snapshot, *self.node.kept_entries())
        self.storage.delete_retired()
        self.durable_index = self.node.last_index

    def process_ready(self) -> Iterator[Message]:
        """Persist, send and apply, in the same order as `Quorum`."""
        while True:
            ready = self.node.ready()
            if ready.hard_state is not None:
                self.storage.save_hard_state(ready.hard_state)
            if ready.snapshot is not None:
                latest = ready.snapshot
                self.storage.save_snapshot(latest, latest.last_index, latest.last_term, ())
                self.durable_index = latest.last_index
            if ready.entries:
                self.durable_index = min(self.durable_index, ready.entries[0].index - 1)
                self.storage.append(ready.entries)
            self.events += ready.events
            self._watcher.on_ready(self, ready)
            yield from ready.messages
            if ready.snapshot is not None:
                self.applied = read_state(ready.snapshot.data)
                self._watcher.on_installed(self, ready.snapshot)
            for entry in ready.committed:
                self.applied.append((entry.index, entry.term, text_of(entry)))
                self._watcher.on_applied(self, entry)
            if self.node.applied_index == self.node.commit_index:
                return


def text_of(entry: Entry) -> str:
    """Return an entry's data as text, or an empty string for Raft's internal entries."""
    return entry.data.decode() if entry.kind is EntryKind.DATA else ""


def read_state(data: bytes) -> list[tuple[int, int, str]]:
    """Read a snapshot of the state machine: applied entries as (index, term, data)."""
    return [(index, term, text) for index, term, text in json.loads(data)]


class Cluster:
    """Voters 1 to n, and the messages in flight between them, oldest first."""

    def __init__(self, voters: int, rng: Random, watcher: Watcher, initial_voters: tuple[int, ...] = ()) -> None:
        ids = tuple(NodeId(number) for number in range(1, voters + 1))
        self.now_ms = 1_000
        self.in_flight: list[Message] = []
        self._watcher = watcher
        self.voters = {voter_id: Voter(voter_id, ids, rng, watcher, initial_voters) for voter_id in ids}
        for voter in self.voters.values():
            voter.start(self.now_ms)

    @property
    def alive(self) -> list[Voter]:
        return [voter for voter in self.voters.values() if voter.is_alive]

    @property
    def leaders(self) -> list[Voter]:
        return [voter for voter in self.alive if voter.node.is_leader]

    @property
    def may_lose_disk(self) -> bool:
        """Whether the quorum is bootstrapped and has recovered from any earlier disk loss.

        Each voter's durable log then has the directory IDs of all voters, including its own current one.
        """
        return all(
            voter.durable_directory_ids.keys() == self.voters.keys()
            and voter.durable_directory_ids[voter_id] == voter.node._state.directory_id
            for voter_id, voter in self.voters.items()
        )

    def settle(self, voter: Voter) -> None:
        """Process a voter's effects, then check the invariants on all voters."""
        if voter.is_alive:
            self.in_flight += voter.process_ready()
        self._watcher.on_step(self.alive)

    def deliver(self, message: Message) -> None:
        """Deliver a message through serialization. A message to a stopped voter is dropped."""
        voter = self.voters[message.target]
        if voter.is_alive:
            received = RaftMessage.FromString(to_protobuf(message).SerializeToString())
            voter.node.step(from_protobuf(received), self.now_ms)
            self.settle(voter)

    def deliver_all(self) -> None:
        """Deliver and sync until no message is in flight."""
        while self.in_flight or any(voter.has_unsynced for voter in self.alive):
            while self.in_flight:
                self.deliver(self.in_flight.pop(0))
            for voter in self.alive:
                self.sync(voter)

    def sync(self, voter: Voter) -> None:
        voter.finish_sync()
        self.settle(voter)

    def propose(self, voter: Voter, text: str) -> int | None:
        index = voter.node.propose(text.encode())
        self.settle(voter)
        return index

    def transfer(self, voter: Voter, target: int = NO_NODE) -> NodeId:
        chosen = voter.node.transfer(NodeId(target), self.now_ms)
        self.settle(voter)
        return chosen

    def time_out(self, voter: Voter) -> None:
        """Advance the clock to one voter's next deadline, and tick only that voter."""
        self.now_ms = max(self.now_ms, voter.node.next_tick_ms)
        voter.node.tick(self.now_ms)
        self.settle(voter)

    def elapse(self, duration_ms: int) -> None:
        """Advance the clock and tick all voters, without delivering messages."""
        end_ms = self.now_ms + duration_ms
        while due := [voter for voter in self.alive if voter.node.next_tick_ms <= end_ms]:
            voter = min(due, key=lambda voter: (voter.node.next_tick_ms, voter.voter_id))
            self.now_ms = max(self.now_ms, voter.node.next_tick_ms)
            voter.node.tick(self.now_ms)
            self.settle(voter)
        self.now_ms = end_ms

    def start(self, voter: Voter) -> None:
        voter.start(self.now_ms)
        self.settle(voter)

    def elect(self, voter_id: int) -> Voter:
        """Elect a voter by timing it out first, on a reliable network."""
        voter = self.voters[NodeId(voter_id)]
        for _ in range(50):
            if voter.node.is_leader:
                break
            self.now_ms += FETCH_TIMEOUT_MS  # every voter's contact with the old leader has expired
            self.time_out(voter)
            self.deliver_all()
        assert voter.node.is_leader
        return voter
