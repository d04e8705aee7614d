"""A controller's metadata log, and the operations that change its files."""

from __future__ import annotations

from random import Random
from typing import NamedTuple

from tests.search.power_loss.disk import WatchedDisk

from fencepost.server.raft import Entry, EntryKind, HardState, RaftStorage, Snapshot


class VoterState(NamedTuple):
    """`history` has the data of every entry since the first. A snapshot holds a prefix of it."""

    hard_state: HardState
    history: tuple[bytes, ...]


class Voter:
    """`promise` lists every state since the last one that was durable."""

    OPERATIONS = ("vote", "append", "overwrite", "take_snapshot", "install_snapshot")

    def __init__(self, seed: int) -> None:
        self.disk, self._rng = WatchedDisk(), Random(seed)
        self._storage = RaftStorage(self.disk)
        self._entries: list[Entry] = []
        self._hard_state, self._snapshot_index = HardState(), 0
        self.promise: tuple[VoterState, ...] = ()
        self._allow_current_state()
        self.vote()

    def recover(self, disk: WatchedDisk) -> RaftStorage:
        return RaftStorage(disk)

    def check(self, recovered: RaftStorage, disk: WatchedDisk) -> None:
        state = _state_of(recovered)
        assert state in self.promise, f"the voter recovers {state}, not one of {self.promise}"
        recovered.append([Entry(len(state.history) + 1, state.hard_state.term, EntryKind.DATA, b"later")])
        _sync(recovered, disk)
        assert _state_of(RaftStorage(disk.after_total_loss())) == (state.hard_state, (*state.history, b"later"))

    def prepare(self) -> None:
        """Add synced entries, and an unsynced tail."""
        self.append()
        self._write(2)

    # --- operations

    def vote(self) -> None:
        self._hard_state = HardState(self._hard_state.term + 1, self._rng.randint(1, 3))
        voted = tuple(state._replace(hard_state=self._hard_state) for state in self.promise)
        self.promise += voted
        self._storage.save_hard_state(self._hard_state)
        self.promise = voted

    def append(self) -> None:
        self._write(3)
        _sync(self._storage, self.disk)
        self.promise = self.promise[-1:]

    def overwrite(self) -> None:
        self._diverge()
        self.append()

    def take_snapshot(self) -> None:
        index = self._rng.randint(self._snapshot_index + 1, len(self._entries))
        self._save_snapshot(index, base_index=self._rng.randint(self._snapshot_index + 1, index))

    def install_snapshot(self) -> None:
        """Store a leader's snapshot, which conflicts with the log and may be shorter or longer."""
        self._diverge()
        for _ in range(self._rng.randint(1, 6)):
            self._add_entry()
        self._allow_current_state()
        self._save_snapshot(len(self._entries), base_index=len(self._entries))

    def _diverge(self) -> None:
        self.vote()
        del self._entries[self._rng.randrange(self._snapshot_index, len(self._entries)) :]

    def _save_snapshot(self, index: int, base_index: int) -> None:
        entries, self._snapshot_index = self._entries, index
        snapshot = Snapshot(index, entries[index - 1].term, b" ".join(entry.data for entry in entries[:index]))
        self._storage.save_snapshot(snapshot, base_index, entries[base_index - 1].term, entries[base_index:])
        self.promise = self.promise[-1:]
        self._storage.delete_retired()

    def _write(self, count: int) -> None:
        for _ in range(count):
            self._add_entry()
            self._allow_current_state()
        self._storage.append(self._entries[-count:])

    def _add_entry(self) -> None:
        index, term = len(self._entries) + 1, self._hard_state.term
        self._entries.append(Entry(index, term, EntryKind.DATA, b"%d/%d" % (index, term)))

    def _allow_current_state(self) -> None:
        self.promise += (VoterState(self._hard_state, tuple(entry.data for entry in self._entries)),)


def _state_of(storage: RaftStorage) -> VoterState:
    restored = storage.restored
    history = restored.snapshot.data.split() if restored.snapshot else []
    later = [entry.data for entry in restored.entries if entry.index > len(history)]
    return VoterState(restored.hard_state, (*history, *later))


def _sync(storage: RaftStorage, disk: WatchedDisk) -> None:
    sync = storage.begin_sync()
    disk.sync_now(sync.path)
    storage.finish_sync(sync)
