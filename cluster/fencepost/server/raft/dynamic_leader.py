"""The leader of a dynamic quorum, whose voters an operator can change (KIP-853; thesis, section 4.1).

A replica is a node ID together with a directory ID, so a controller with a new disk is a new replica. The leader sends
its log to every controller, but counts only the replicas in the latest voter set. The others are observers.

A voter set applies as soon as it is appended. That is safe if every two sets that can be in use have overlapping
majorities, which three rules ensure:

    1. A change adds or removes one voter.
    2. The previous change is committed first.
    3. The leader has committed an entry of its own term. Until then, an earlier leader's uncommitted change may exist
       on other controllers, and differ from this leader's by two voters.

As in Kafka, a change fails with REQUEST_TIMED_OUT if rule 2 or 3 forbids it, if the node to add does not respond or has
never caught up, or if it is not committed within `controller.quorum.request.timeout.ms`. A request that names another
cluster gets INCONSISTENT_CLUSTER_ID. One without a node ID or directory ID gets INVALID_REQUEST, and so does an
addition without a CONTROLLER listener.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from uuid import UUID

from msgspec import Struct

from fencepost.base.config.quorum import FAULT_TOLERANT_VOTERS
from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import NO_NODE, NodeId, id_text
from fencepost.server.raft.leader import Leader, VoterStatus
from fencepost.server.raft.majority import majority
from fencepost.server.raft.messages import AppendEntriesReply, EntryKind, TimeoutNow, VoterDisk
from fencepost.server.raft.progress import PeerProgress
from fencepost.server.raft.state import RaftState
from fencepost.server.raft.voter_disks import disks_entry_data

_OBSERVER_SESSION_MS = 300_000
"""How long a silent observer is still listed (Kafka: `OBSERVER_SESSION_TIMEOUT_MS`)."""

_SILENT_VOTER_MS = 10_000
"""How long a silent voter stays in an auto-joining quorum that can spare it."""


class _Replica(Struct):
    """A replica that has responded in this term. `leader_end` is the leader's last index at its previous response."""

    directory_id: UUID
    progress: PeerProgress
    leader_end: int
    round: int = 0
    has_caught_up: bool = False
    is_leaving: bool = False


class DynamicLeader(Leader):
    """The leader role, for one term (Kafka: `LeaderState`, `AddVoterHandler` and `RemoveVoterHandler`)."""

    def __init__(self, state: RaftState, now_ms: int) -> None:
        super().__init__(state, now_ms)
        self._elected_ms = now_ms
        self._own = VoterDisk(self.leader_id, state.directory_id)
        self._replicas: dict[VoterDisk, _Replica] = {}
        self._current: dict[NodeId, _Replica] = {}  # the one that each controller's messages now reach

    @property
    def _voters(self) -> list[VoterDisk]:
        return [VoterDisk(*each) for each in self._state.log.voter_disks.latest.items()]

    # --- changes of the voter set

    def check_addition(self, voter: VoterDisk) -> None:
        """Raise KafkaError if a change is not allowed now, or if the node ID is taken."""
        self._check_change_allowed()
        if voter.node_id in self._state.voters:
            problem = f"Node {voter.node_id} is already among the voters: {self._describe_voters()}."
            raise KafkaError(ErrorCode.DUPLICATE_VOTER, f"{problem} If it has a new disk, remove it first.")

    def add_voter(self, voter: VoterDisk) -> int:
        """Append a voter set with one more voter, and return its index. Raises KafkaError."""
        self.check_addition(voter)
        if voter not in self._replicas or not self._replicas[voter].has_caught_up:
            problem = f"No observer {_describe(voter)} has caught up with the leader."
            raise KafkaError(ErrorCode.REQUEST_TIMED_OUT, problem)
        return self.append_voters(dict([*self._voters, voter]))

    def remove_voter(self, voter: VoterDisk) -> int:
        """Append a voter set without one voter, and return its index. Raises KafkaError."""
        self._check_change_allowed()
        if voter not in self._voters:
            problem = f"{_describe(voter)} is not among the voters: {self._describe_voters()}."
            raise KafkaError(ErrorCode.VOTER_NOT_FOUND, problem)
        if len(self._voters) == 1:
            raise KafkaError(ErrorCode.VOTER_NOT_FOUND, f"{_describe(voter)} is the last voter: add another first.")
        return self.append_voters(dict(each for each in self._voters if each != voter))

    def auto_join(self, live_brokers: Collection[NodeId], now_ms: int) -> None:
        """Make the next change towards a quorum of all live controllers (Kafka: `controller.quorum.auto.join.enable`).

        A single voter adds none until there can be three, because two would depend on each other. It also waits until
        each live broker has caught up with the quorum.
        """
        if not self._has_committed_in_term() or self._has_uncommitted_change():
            return
        voters = self._voters
        caught_up = {
            node_id: replica.directory_id
            for node_id, replica in self._current.items()
            if replica.has_caught_up and now_ms - replica.progress.contact_ms < self._state.settings.fetch_timeout_ms
        }
        live = {self.leader_id: self._own.directory_id, **caught_up}
        if len(voters) == 1 and not live.keys() >= {*live_brokers}:
            return
        if any(map(self._is_leaving, live)):
            serving = [VoterDisk(node_id, disk) for node_id, disk in live.items() if node_id in live_brokers]
            self._hand_over([replica for replica in serving if not self._is_leaving(replica.node_id)], now_ms)
            return
        if len(voters) == 1 and len(live) < FAULT_TOLERANT_VOTERS:
            return
        silent_ms = {
            status.node_id: now_ms - status.last_contact_ms for status in self.status(now_ms) if status.is_voter
        }
        lost_disks = [voter for voter in voters if caught_up.get(voter.node_id) not in (None, voter.directory_id)]
        newcomers = [
            VoterDisk(node_id, disk) for node_id, disk in caught_up.items() if node_id not in self._state.voters
        ]
        silent = [voter for voter in voters if silent_ms[voter.node_id] > _SILENT_VOTER_MS]
        if newcomers:
            self.add_voter(newcomers[0])
        elif lost_disks:
            self.remove_voter(lost_disks[0])
        elif silent and len(voters) > FAULT_TOLERANT_VOTERS:
            self.remove_voter(silent[0])  # brokers that were retired must not add up to a majority

    def _is_leaving(self, node_id: NodeId) -> bool:
        if node_id == self.leader_id:
            return self._state.is_leaving
        return node_id in self._current and self._current[node_id].is_leaving

    def _hand_over(self, staying: Sequence[VoterDisk], now_ms: int) -> None:
        """Make the next change towards a voter set in which the replicas that stay are a majority."""
        voters = self._voters
        staying_voters = [replica for replica in staying if replica in voters]
        if len(staying_voters) >= majority(len(voters)):
            return
        if self._own in staying_voters:
            # The longest silent goes first, because the others are needed to commit the change.
            contact_ms = {status.node_id: status.last_contact_ms for status in self.status(now_ms) if status.is_voter}
            others = [voter for voter in voters if voter not in staying]
            others.sort(key=lambda voter: (contact_ms[voter.node_id], self._is_leaving(voter.node_id)))
            self.remove_voter(others[0])
        elif staying_voters:
            # One of two voters that crashes while it removes itself would leave neither able to lead.
            self.transfer(staying_voters[0].node_id, now_ms)
        elif staying and staying[0].node_id not in self._state.voters:
            self.add_voter(staying[0])

    def append_voters(self, voters: Mapping[NodeId, UUID]) -> int:
        """Append a voter set, which applies at once, and return its index."""
        index = self.propose(EntryKind.VOTERS, disks_entry_data(voters))
        self._state.trace_voters()
        return index

    def _check_change_allowed(self) -> None:
        if not self._has_committed_in_term():
            raise KafkaError(ErrorCode.REQUEST_TIMED_OUT, "The leader has not committed an entry in its term yet.")
        if self._has_uncommitted_change():
            raise KafkaError(ErrorCode.REQUEST_TIMED_OUT, "The previous change of the voters is not committed yet.")

    def _has_committed_in_term(self) -> bool:
        return self._state.log.term_at(self._state.commit_index) == self._state.term

    def _has_uncommitted_change(self) -> bool:
        return self._state.log.voter_disks.latest_index > self._state.commit_index

    def _describe_voters(self) -> str:
        return ", ".join(map(_describe, self._voters))

    # --- replication

    def track_new_peers(self, now_ms: int) -> None:
        """Start replicating to the controllers that were added to the settings."""
        for peer in self._state.settings.peers:
            self.progress.setdefault(peer, PeerProgress(self._state.log.last_index + 1, now_ms))
        self._heartbeat(now_ms)

    def on_reply(self, source: NodeId, reply: AppendEntriesReply, now_ms: int) -> None:
        """Credit a response to the replica that sent it."""
        if reply.directory_id is None:
            return  # it rejects a request from an earlier term
        last_index = self._state.log.last_index
        replica = self._current.get(source)
        if replica is None or replica.directory_id != reply.directory_id:
            if replica is not None:
                if reply.round <= replica.round:
                    return  # possibly a delayed response from an earlier disk
                self.progress[source] = PeerProgress(last_index + 1, now_ms)
            replica = _Replica(reply.directory_id, self.progress[source], last_index)
            self._current[source] = self._replicas[VoterDisk(source, reply.directory_id)] = replica
        super().on_reply(source, reply, now_ms)
        replica.is_leaving = reply.is_leaving
        replica.has_caught_up |= replica.progress.match_index >= replica.leader_end
        replica.round, replica.leader_end = max(replica.round, reply.round), last_index

    def _record_directory_id(self, source: NodeId, directory_id: UUID) -> None:
        """Do nothing: a new disk becomes a voter only through `add_voter`."""

    def _progress_of(self, voter: VoterDisk) -> PeerProgress | None:
        return self._replicas[voter].progress if voter in self._replicas else None

    def _match_indexes(self, own_index: int) -> dict[NodeId, int]:
        """Return each voter's match index. Observers do not count, and neither does a leader that is being removed."""
        matches = {
            voter.node_id: progress.match_index if (progress := self._progress_of(voter)) else 0
            for voter in self._voters
        }
        if self._own in self._voters:
            matches[self.leader_id] = own_index
        return matches

    def advance_commit(self) -> None:
        """Also prepare to resign once this leader's removal is committed."""
        super().advance_commit()
        if self._is_removed():
            self._heartbeat_due_ms = 0  # resign in the next tick, after the commit has been applied

    def _is_removed(self) -> bool:
        return self._own not in self._voters and self._state.log.voter_disks.latest_index <= self._state.commit_index

    def tick(self, now_ms: int) -> bool:
        """Also return False once this leader's removal is committed, and make the best voter start an election."""
        if not self._is_removed():
            return super().tick(now_ms)
        if (successor := self.transfer(NO_NODE, now_ms)) != NO_NODE:
            self._state.send(successor, TimeoutNow())
        return False

    def _voter_contacts_ms(self, now_ms: int) -> list[int]:
        return [status.last_contact_ms for status in self.status(now_ms) if status.is_voter]

    def _voting_peers(self) -> Mapping[NodeId, PeerProgress]:
        return {peer: self.progress[peer] for peer in self.progress if self._is_voting(peer)}

    def _is_voting(self, peer: NodeId) -> bool:
        return peer in self._current and VoterDisk(peer, self._current[peer].directory_id) in self._voters

    def status(self, now_ms: int) -> tuple[VoterStatus, ...]:
        """Return the progress of the voters and of the recent observers, in order of ID."""
        replicas = sorted({*self._voters, *self._replicas, self._own})
        listed = (self._status_of(replica, now_ms) for replica in replicas)
        return tuple(each for each in listed if each.is_voter or now_ms - each.last_contact_ms < _OBSERVER_SESSION_MS)

    def _status_of(self, replica: VoterDisk, now_ms: int) -> VoterStatus:
        node_id, directory_id = replica
        is_voter = replica in self._voters
        if replica == self._own:
            return VoterStatus(
                node_id=node_id,
                match_index=self._state.log.last_index,
                last_contact_ms=now_ms,
                last_caught_up_ms=now_ms,
                directory_id=directory_id,
                is_voter=is_voter,
            )
        if (progress := self._progress_of(replica)) is None:
            return VoterStatus(
                node_id=node_id,
                match_index=0,
                last_contact_ms=self._elected_ms,
                last_caught_up_ms=self._elected_ms,
                directory_id=directory_id,
                has_responded=False,
            )
        return VoterStatus(
            node_id=node_id,
            match_index=progress.match_index,
            last_contact_ms=progress.contact_ms,
            last_caught_up_ms=progress.caught_up_ms,
            directory_id=directory_id,
            is_voter=is_voter,
        )


def _describe(voter: VoterDisk) -> str:
    return f"{voter.node_id} with directory {id_text(voter.directory_id)}"
