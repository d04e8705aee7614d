"""Runs the Raft core with a clock, disk and network. Effects are ordered: persist, send, apply."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Sequence
from functools import partial
from typing import Protocol
from uuid import UUID

from msgspec.structs import replace

from fencepost.base.config.configs import Configs
from fencepost.base.config.quorum import FAULT_TOLERANT_VOTERS, INITIAL_VOTERS
from fencepost.base.errors import ErrorCode, KafkaError, NodeHalted
from fencepost.base.ids import NO_NODE, NodeId, id_text
from fencepost.base.limits import RAFT_ENTRY_BYTES_MAX, RAFT_SNAPSHOT_BYTES_MAX
from fencepost.base.ports import Disk, DiskError
from fencepost.base.trace.events import RaftAppended, RaftRoleChanged, RaftSynced, RaftVoted, RaftVotersChanged
from fencepost.server.node.config import NodeConfig, Voter
from fencepost.server.node.raft.peer import RaftPeer
from fencepost.server.node.raft.progress_trace import ProgressTrace
from fencepost.server.node.raft.service import RaftService
from fencepost.server.node.runtime import Runtime
from fencepost.server.raft import (
    METADATA_DIRECTORY,
    RAFT_RULES,
    Entry,
    EntryKind,
    HardState,
    Message,
    RaftNode,
    RaftRules,
    RaftSettings,
    RaftStorage,
    Ready,
    Snapshot,
    VoterStatus,
)
from fencepost.server.raft.dynamic_leader import DynamicLeader
from fencepost.server.storage.checkpoints import write_properties

_LOST_LOG_MESSAGE = (
    "this controller lost %s and is waiting to copy it from a leader. If a majority of controllers lost it, no "
    "leader can be elected: stop them, copy the directory without its quorum-state from one that has it to the others, "
    "and start them again"
)

_logger = logging.getLogger(__name__)


_REMINDER_MS = 60_000


class QuorumListener(Protocol):
    """The state machine on top of the log. All calls are synchronous, on the event loop, and in log order."""

    def on_snapshot(self, data: bytes, index: int, term: int) -> None:
        """Replace all state with a snapshot that covers the entries up to `index`."""

    def on_committed(self, entries: Sequence[Entry]) -> None:
        """Apply committed entries, including no-ops."""

    def on_leader(self, term: int) -> None:
        """Called when this voter leads `term` and has applied all entries before its own no-op."""

    def on_resigned(self, term: int) -> None:
        """Called once after each `on_leader`, when this voter no longer leads `term`."""

    def describe(self, entry: Entry) -> str:
        """Say in a few words what an entry does."""

    def take_snapshot(self) -> bytes:
        """Serialize the state as of the last applied entry."""


class Quorum:
    """A running voter. The constructor reads its files, and raises NodeHalted on corruption."""

    _loop: asyncio.AbstractEventLoop
    _tasks: asyncio.TaskGroup
    """Both are set by `run`."""

    def __init__(
        self,
        config: NodeConfig,
        runtime: Runtime,
        configs: Configs,
        listener: QuorumListener,
        rules: RaftRules = RAFT_RULES,
    ) -> None:
        self._runtime = runtime
        self._listener = listener
        self.on_leader_changed: Callable[[NodeId, int], None] = lambda _leader_id, _term: None
        """Called with the leader, or NO_NODE, and the term after each change of this voter's role."""
        self._snapshot_after_bytes = configs.integer("metadata.log.max.record.bytes.between.snapshots")
        self._snapshot_due_bytes = self._snapshot_after_bytes
        self._storage = RaftStorage(runtime.disk)
        voters = tuple(voter.node_id for voter in config.voters)
        settings = RaftSettings.of(config.node_id, voters, configs, runtime.phases)
        self._settings = replace(settings, auto_join=config.auto_join)
        restored, now_ms = self._storage.restored, runtime.clock.monotonic_ms()
        self._node = RaftNode(
            self._settings, restored, runtime.rng, now_ms, starts_with_quorum=config.starts_with_cluster, rules=rules
        )
        if not config.auto_join:  # which continues a static quorum of one
            _check_kind(restored.hard_state, is_dynamic=self.is_dynamic)
        if self.is_dynamic:
            _write_identity(runtime.disk, config, self._node.directory_id)
        self.controllers = config.voters
        self.live_brokers: Callable[[], Sequence[NodeId]] = tuple
        self._new_peer = partial(
            RaftPeer,
            runtime,
            config.node_id,
            cluster_id=config.cluster_id,
            stale_after_ms=self._settings.fetch_timeout_ms,
            request_timeout_ms=configs.integer("controller.quorum.request.timeout.ms"),
        )
        self._peers = {
            voter.node_id: self._new_peer(voter)
            for voter in sorted(config.voters, key=lambda voter: voter.node_id)
            if voter.node_id != config.node_id
        }
        is_watched = runtime.request_faults.traces_raft_progress
        self._progress_trace = ProgressTrace(self._node, runtime) if is_watched else None
        self.servicer = RaftService(self._receive, self._on_peer_waiting)
        self._proposals: dict[int, tuple[int, asyncio.Future[int]]] = {}
        self._announced_term: int | None = None  # the term passed to the listener's `on_leader`
        self._unsynced = asyncio.Event()
        self._resigned = asyncio.Event()
        self._is_running = False
        self._next_lost_log_report_ms = runtime.clock.monotonic_ms() + 2 * self._settings.fetch_timeout_ms
        self._is_processing_scheduled = False
        self._timer: asyncio.TimerHandle | None = None
        self._timer_due_s = 0.0
        self._failure: asyncio.Future[None] | None = None

    # --- state

    @property
    def leader_id(self) -> NodeId:
        """The leader of the current term, or NO_NODE if it is unknown."""
        return self._node.leader_id

    @property
    def term(self) -> int:
        """The current Raft term, which is also the controller epoch."""
        return self._node.term

    @property
    def is_leader(self) -> bool:
        """Whether this voter considers itself the leader."""
        return self._node.is_leader

    @property
    def is_replaced(self) -> bool:
        """Whether this voter lost its disk, and may not vote until its log has its new directory ID."""
        return self._node.is_replaced

    @property
    def is_dynamic(self) -> bool:
        """Whether the voters can be changed (KIP-853)."""
        return self._settings.is_dynamic

    @property
    def is_redundant_voter(self) -> bool:
        """Whether this disk is in the committed voter set of a dynamic quorum that can lose any voter."""
        voters = self.voters_event()
        if voters is None or voters.index > self.commit_index:
            return False
        return voters.directory in voters.directories and len(voters.voters) >= FAULT_TOLERANT_VOTERS

    def voters_event(self) -> RaftVotersChanged | None:
        """Return the voter set as a trace event, or None if the quorum is static."""
        return self._node.voters_event()

    @property
    def commit_index(self) -> int:
        """The index of the last entry known to be committed."""
        return self._node.commit_index

    @property
    def last_index(self) -> int:
        """The index of the last entry in this voter's log."""
        return self._node.last_index

    def entries(self, first_index: int, max_bytes: int) -> tuple[Entry, ...] | None:
        """Return committed entries from `first_index`; None when a snapshot has replaced them."""
        return self._node.entries(first_index, self._node.applied_index, max_bytes)

    def term_at(self, index: int) -> int | None:
        """Return the term of an entry; None when a snapshot has replaced it or it does not exist."""
        return self._node.term_at(index)

    @property
    def role(self) -> str:
        return self._node.role.value

    @property
    def voted_for(self) -> NodeId:
        """The candidate that this voter voted for in the current term, or NO_NODE."""
        return self._node.voted_for

    def last_entries(self, count: int) -> tuple[Entry, ...]:
        """Return the end of the log, committed or not."""
        return self._node.kept_entries()[2][-count:]

    def snapshot(self) -> Snapshot | None:
        """Return the latest snapshot. One exists whenever the log has been compacted."""
        return self._node.snapshot

    def status(self) -> tuple[VoterStatus, ...]:
        """Return each voter's replication progress, which only a leader tracks."""
        return self._node.status()

    # --- commands

    def propose(self, data: bytes) -> asyncio.Future[int]:
        """Propose an entry. The future resolves to its index once the listener has applied it.

        It fails with KafkaError(NOT_CONTROLLER) if this voter is not the leader or loses leadership first, in which
        case the entry may still be committed later. An oversized entry fails with RECORD_LIST_TOO_LARGE.
        """
        future: asyncio.Future[int] = asyncio.get_running_loop().create_future()
        if len(data) > RAFT_ENTRY_BYTES_MAX:
            reason = f"{len(data)} bytes of metadata in one step; at most {RAFT_ENTRY_BYTES_MAX} are allowed"
            future.set_exception(KafkaError(ErrorCode.RECORD_LIST_TOO_LARGE, reason))
            return future
        index = self._node.propose(data) if self._is_running else None
        if index is None:
            future.set_exception(KafkaError(ErrorCode.NOT_CONTROLLER, "this node does not lead the metadata quorum"))
            return future
        return self.replicate(index)

    def voter_changes(self) -> DynamicLeader:
        """Return the role that changes the voters. Raises KafkaError(NOT_CONTROLLER)."""
        if not self._is_running or (leader := self._node.voter_changes) is None:
            raise KafkaError(ErrorCode.NOT_CONTROLLER, "this node does not lead the metadata quorum")
        return leader

    def replicate(self, index: int) -> asyncio.Future[int]:
        """Replicate an entry that the leader has just appended. The future is like that of `propose`."""
        future: asyncio.Future[int] = asyncio.get_running_loop().create_future()
        self._proposals[index] = (self._node.term, future)
        self._schedule_processing()
        return future

    def set_controllers(self, controllers: tuple[Voter, ...]) -> None:
        """Learn of controllers that have joined or moved."""
        changed = [voter for voter in controllers if voter not in self.controllers]
        self.controllers = controllers
        for voter in changed:
            if voter.node_id in self._peers:
                self._peers[voter.node_id].move(voter)
            elif voter.node_id != self._settings.node_id:
                peer = self._peers[voter.node_id] = self._new_peer(voter)
                if self._is_running:
                    self._tasks.create_task(peer.run(), name=f"raft-peer-{voter.node_id}")
        self._node.set_controllers(tuple(voter.node_id for voter in controllers), self._runtime.clock.monotonic_ms())
        self._schedule_processing()

    def leave(self) -> None:
        """Ask the leader of an auto-joining quorum for a voter set that has a majority without this controller."""
        self._node.leave()
        self._schedule_processing()

    def expire_election_timer(self) -> bool:
        """Time out now. Return False if this voter has no election timer running."""
        if not self._is_running or not self._node.has_election_timer:
            return False
        self._process(self._node.expire_election_timer)
        return True

    async def transfer_leadership(self) -> None:
        """Transfer leadership to the most up-to-date follower, waiting at most one election timeout."""
        if not self._is_running:
            return
        if self._node.transfer(NO_NODE, self._runtime.clock.monotonic_ms()) == NO_NODE:
            return  # not the leader, or the only voter
        self._resigned.clear()
        self._process()
        try:
            async with asyncio.timeout(self._settings.election_timeout_ms / 1000):
                await self._resigned.wait()
        except TimeoutError:
            return  # the other voters will hold an election once this one is gone

    async def run(self) -> None:
        """Participate in the quorum until cancelled. A disk failure raises DiskError inside an ExceptionGroup."""
        self._loop = asyncio.get_running_loop()
        self._failure = self._loop.create_future()
        if (latest := self._node.snapshot) is not None:
            self._listener.on_snapshot(latest.data, latest.last_index, latest.last_term)
        self._is_running = True
        try:
            async with asyncio.TaskGroup() as tasks:
                self._tasks = tasks
                tasks.create_task(self._sync_log(), name="raft-sync")
                for peer_id, peer in self._peers.items():
                    tasks.create_task(peer.run(), name=f"raft-peer-{peer_id}")
                self._unsynced.set()  # a killed process may have left unsynced entries
                self._tick()
                await self._failure
        finally:
            self._is_running = False
            if self._timer is not None:
                self._timer.cancel()
            self._fail_proposals()

    # --- inputs to the Raft core

    def _receive(self, message: Message) -> None:
        peer = self._peers.get(message.source)
        if self._is_running and peer is not None and peer.accepts(message):
            self._process(partial(self._node.step, message))

    def _on_peer_waiting(self, peer_id: NodeId) -> None:
        if peer_id in self._peers:
            self._peers[peer_id].start_probe()

    def _tick(self) -> None:
        self._timer = None
        if self._is_running:
            self._process(self._node.tick)
            if self._node.leader_id == NO_NODE and self._node.is_replaced:
                self._report_lost_log()

    def _report_lost_log(self) -> None:
        """Log why this voter cannot take part in elections, if there has been no leader for a long time."""
        now_ms = self._runtime.clock.monotonic_ms()
        if now_ms >= self._next_lost_log_report_ms:
            _logger.error(_LOST_LOG_MESSAGE, METADATA_DIRECTORY)
            self._next_lost_log_report_ms = now_ms + _REMINDER_MS

    def _arm_timer(self) -> None:
        """Schedule a tick at the core's next deadline. If the deadline moved later, the earlier timer is kept."""
        delay_s = max(self._node.next_tick_ms - self._runtime.clock.monotonic_ms(), 0) / 1000
        if self._timer is not None:
            if self._timer_due_s <= self._loop.time() + delay_s:
                return
            self._timer.cancel()
        self._timer = self._loop.call_later(delay_s, self._tick)
        self._timer_due_s = self._timer.when()

    def _schedule_processing(self) -> None:
        """Process the core's output in the next loop iteration, so that concurrent proposals are batched."""
        if not self._is_processing_scheduled:
            self._is_processing_scheduled = True
            asyncio.get_running_loop().call_soon(self._process_scheduled)

    def _process_scheduled(self) -> None:
        self._is_processing_scheduled = False
        if self._is_running:
            self._process()

    # --- outputs of the Raft core

    def _process(self, step: Callable[[int], None] | None = None) -> None:
        """Pass an optional input to the core, then process its output until there is none.

        A failure in either step ends `run`, because no message may be sent afterwards.
        """
        try:
            if step is not None:
                step(self._runtime.clock.monotonic_ms())
            if self._settings.auto_join and (leader := self._node.voter_changes) is not None:
                leader.auto_join(self.live_brokers(), self._runtime.clock.monotonic_ms())
            ready = self._node.ready()
            self._handle_ready(ready)
            # One `Ready` may not hold all the committed entries.
            while ready.committed and self._node.applied_index < self._node.commit_index:
                ready = self._node.ready()
                self._handle_ready(ready)
        except (DiskError, NodeHalted) as failure:
            self._halt(failure)
        except BaseException as failure:
            self._halt(failure)
            raise
        else:
            self._arm_timer()
            if self._progress_trace is not None:
                self._progress_trace.emit_changes()

    def _halt(self, failure: BaseException) -> None:
        self._is_running = False
        if self._failure is not None and not self._failure.done():
            self._failure.set_exception(failure)

    def _handle_ready(self, ready: Ready) -> None:
        """Persist, then send, then apply.

        If voter 3 sent its vote for 1 before storing it, it could restart and also vote for 2. Both would lead the same
        term, and the entries that one committed could be lost.
        """
        if ready.hard_state is not None:
            self._storage.save_hard_state(ready.hard_state)
        if ready.snapshot is not None:
            self._storage.save_snapshot(ready.snapshot, ready.snapshot.last_index, ready.snapshot.last_term, ())
        if ready.entries:
            self._storage.append(ready.entries)
            self._unsynced.set()
        for event in ready.events:
            if isinstance(event, RaftRoleChanged):
                leader = "unknown" if event.leader < 0 else event.leader
                _logger.info("%s in term %d; the quorum's leader is %s", event.role, event.term, leader)
                self.on_leader_changed(NodeId(event.leader), event.term)
            elif isinstance(event, RaftVoted):
                _logger.info("voted for %d in term %d", event.candidate, event.term)
            elif isinstance(event, RaftVotersChanged):
                _logger.info("the voters in the log are %s; this directory is %s", list(event.voters), event.directory)
            if self._runtime.tracer.enabled:
                self._runtime.tracer.emit(event)
        if ready.entries and self._runtime.tracer.enabled:
            for entry in ready.entries:
                summary = self._listener.describe(entry) if self._node.is_leader else ""
                self._runtime.tracer.emit(RaftAppended(entry.index, entry.term, summary))
        for message in ready.messages:
            if message.target in self._peers:  # the log can name a new voter before its address is known
                self._peers[message.target].send(message)
        if ready.events:  # every change of role is an event
            self._check_resignation()
        if ready.snapshot is not None:
            self._unsynced.set()  # the replaced log can be deleted
            self._listener.on_snapshot(ready.snapshot.data, ready.snapshot.last_index, ready.snapshot.last_term)
        if ready.committed:
            self._apply(ready.committed)

    def _apply(self, entries: Sequence[Entry]) -> None:
        self._listener.on_committed(entries)
        for entry in entries:
            term, future = self._proposals.pop(entry.index, (0, None))
            if future is not None and not future.done():
                assert term == entry.term, "a proposal must commit in the term it was proposed in"
                future.set_result(entry.index)
            if entry.kind is EntryKind.NO_OP and self._node.is_leader and entry.term == self._node.term:
                self._announced_term = entry.term
                self._listener.on_leader(entry.term)

    def _check_resignation(self) -> None:
        """Notify the listener and fail pending proposals if this voter has lost leadership.

        The next leader may commit another entry at index 8. A proposal that still waited for that index would confirm a
        change that was lost.
        """
        if not self._node.is_leader:
            self._fail_proposals()
            self._resigned.set()
        if self._announced_term is not None and not self._leads(self._announced_term):
            term, self._announced_term = self._announced_term, None
            self._listener.on_resigned(term)

    def _leads(self, term: int) -> bool:
        return self._node.is_leader and self._node.term == term

    def _fail_proposals(self) -> None:
        proposals = list(self._proposals.values())
        self._proposals.clear()
        for _, future in proposals:
            if not future.done():
                reason = "this node stopped leading the metadata quorum; the change may or may not have been made"
                future.set_exception(KafkaError(ErrorCode.NOT_CONTROLLER, reason))

    # --- storage

    async def _sync_log(self) -> None:
        """Sync the log whenever it has new entries. One sync covers all writes that precede it."""
        while True:
            await self._unsynced.wait()
            self._unsynced.clear()
            sync = self._storage.begin_sync()
            if not self._storage.is_synced:
                await self._runtime.disk.sync(sync.path)
            if not self._is_running:
                return  # the voter failed during the sync, so nothing more may be stored or sent
            self._storage.finish_sync(sync)
            if self._runtime.tracer.enabled:
                self._runtime.tracer.emit(RaftSynced(sync.index, sync.term))
            self._node.on_synced(sync.index, sync.term)
            self._take_snapshot_if_due()
            self._process()

    def _take_snapshot_if_due(self) -> None:
        """Replace applied entries with a snapshot if the log has grown enough. No sync may be in progress."""
        node = self._node
        index = node.applied_index
        if self._storage.wal_bytes_since_snapshot <= self._snapshot_due_bytes or index <= node.base_index:
            return
        if node.snapshot is not None and node.snapshot.last_index == index:
            return
        data = self._listener.take_snapshot()
        if len(data) > RAFT_SNAPSHOT_BYTES_MAX:
            reason = "the metadata has %d bytes, above the message limit of %d: no snapshot is taken, so the log grows"
            _logger.error(reason, len(data), RAFT_SNAPSHOT_BYTES_MAX)
            self._snapshot_due_bytes = 2 * self._storage.wal_bytes_since_snapshot
            return
        self._snapshot_due_bytes = self._snapshot_after_bytes
        self._storage.save_snapshot(node.compact(data), *node.kept_entries())
        self._storage.delete_retired()


def _check_kind(stored: HardState, *, is_dynamic: bool) -> None:
    """Raise NodeHalted if the disk belongs to the other kind of quorum, whose voters would be counted differently."""
    if stored.directory_id is not None and stored.is_dynamic != is_dynamic:
        kind, remedy = ("dynamic", "Set it as at the first start") if stored.is_dynamic else ("static", "Remove it")
        raise NodeHalted(
            ErrorCode.INVALID_CONFIG,
            f"this controller's data belongs to a {kind} quorum, which {INITIAL_VOTERS} cannot change. {remedy}, or "
            "start a new cluster.",
        )


def _write_identity(disk: Disk, config: NodeConfig, directory_id: UUID) -> None:
    """Copy the directory ID to the file from which Kafka's `kafka-metadata-quorum add-controller` reads it."""
    identity = {"cluster.id": config.cluster_id, "node.id": str(config.node_id), "directory.id": id_text(directory_id)}
    write_properties(disk, f"{METADATA_DIRECTORY}/meta.properties", "=", {"version": "1", **identity})
