"""What a partition of a group waits for while no working member has it: a member, a rebalance, or a timer."""

from __future__ import annotations

from bisect import bisect_right
from collections import Counter
from collections.abc import Iterator
from functools import cache
from itertools import dropwhile, groupby, pairwise
from typing import Any, NamedTuple

from msgspec.structs import replace

from fencepost.analysis.account import faults
from fencepost.analysis.account.link import Config, Move
from fencepost.analysis.account.of_partition import coordinator_of, coordinator_wait
from fencepost.analysis.account.of_request import Requests
from fencepost.analysis.account.of_topic import SHARE_TOPIC, creation_wait
from fencepost.analysis.account.overlap import Overlap
from fencepost.analysis.account.reason import Events, Now, Reason, between, last_by
from fencepost.analysis.account.run import IndexedRun
from fencepost.analysis.outages.outage import OFFSETS_TOPIC
from fencepost.base.config.configs import configs_by_name
from fencepost.base.ids import TopicPartition
from fencepost.base.trace import groups
from fencepost.base.trace.clients import ClientConnected, RecordsFetched, RequestFailed
from fencepost.base.trace.events import RecordConsumed, RecordSent, Traced, TraceEvent
from fencepost.base.trace.faults import ClientFaulted
from fencepost.base.trace.shares import ShareMemberAssigned, ShareRecordProcessed
from fencepost.base.trace.waits import WorkloadBackedOff, WorkloadStarted
from fencepost.base.units import US_PER_SECOND

_ASSIGNMENTS = (groups.GroupAssigned, groups.ConsumerAssigned)
_REBALANCING = ("PreparingRebalance", "CompletingRebalance")
_SETTLED = ("Stable", "Empty")
_JOIN_ERRORS = {
    "INCONSISTENT_GROUP_PROTOCOL": "partition.assignment.strategy",
    "UNRELEASED_INSTANCE_ID": "group.instance.id",
    "UNSUPPORTED_ASSIGNOR": "group.remote.assignor",
    "INVALID_SESSION_TIMEOUT": "session.timeout.ms",
    "GROUP_MAX_SIZE_REACHED": "",
}
"""The errors with which a coordinator rejects a join, and the client's config that each is about."""
_SIZE_LIMITS = {
    "JoinGroup": "group.max.size",
    "ConsumerGroupHeartbeat": "group.consumer.max.size",
    "ShareGroupHeartbeat": "group.share.max.size",
}
_STARTS = ("start", "scale", "rolling-restart")
_TOGETHER_US = 250_000
"""Assignments within this time share a sentence."""
_REJOINS = {
    "removed": "its removal",
    "poll-timeout": "a late poll",
    "metadata": "its topics have changed",
    "revoked": "it has given up partitions",
}


class Ownership(NamedTuple):
    """From `time_us`, a member owns a partition. If `is_over`, it is the last owner, and the partition has none."""

    time_us: int
    member: str
    client: str
    is_over: bool
    traced: Traced[Any]


def _in_effect(run: IndexedRun, group: str, *kinds: type[TraceEvent]) -> Events:
    """Return a group's events, without those of a former coordinator that has yet to learn that it was replaced."""
    traced, coordinator = run.of(*kinds, group=group), coordinator_of(run, OFFSETS_TOPIC, group)
    if coordinator is None or not run.is_traced:
        return traced
    return [one for one in traced if coordinator.leader(Now(one.time_us, 0)) == one.node]


def ownerships(run: IndexedRun, group: str) -> dict[str, list[Ownership]]:
    """Return the owners of each partition of a group over time. An eager member gives up all when it rejoins."""
    changes: dict[str, list[Ownership]] = {}
    owned: dict[str, tuple[str, ...]] = {}
    for traced in _in_effect(
        run, group, *_ASSIGNMENTS, groups.MemberRemoved, groups.ConsumerGone, groups.JoinRequested
    ):
        event = traced.event
        member = event.revoked_by if isinstance(event, groups.JoinRequested) else event.member
        kept = event.partitions if isinstance(event, _ASSIGNMENTS) else ()
        for name in owned.get(member, ()):
            if name not in kept and changes[name][-1].member == member:
                changes[name].append(Ownership(traced.time_us, member, changes[name][-1].client, True, traced))
        for name in kept:
            changes.setdefault(name, []).append(Ownership(traced.time_us, member, event.client, False, traced))
        owned[member] = kept
    return changes


def reassignments(group: str, owners: dict[str, list[Ownership]]) -> Iterator[Reason]:
    """Yield each time that partitions went from one client to another."""
    taken = [
        (new, Move(name, old.client, new.client))
        for name, changes in sorted(owners.items())
        for old, new in pairwise(changes)
        if not new.is_over and old.client != new.client
    ]
    taken.sort(key=lambda one: one[0].time_us)
    for _, together in groupby(taken, lambda one: one[0].time_us // _TOGETHER_US):
        assignments, moves = zip(*together, strict=True)
        partitions = tuple(move.partition for move in moves)
        yield Reason("assigned", group, partitions=partitions, moves=moves, evidence=(assignments[0].traced,))


def _was_kept(changes: list[Ownership], assignment: Ownership) -> bool:
    """Whether a member still had a partition when it was assigned again. Only an eager member gives up all."""
    before = last_by(changes, assignment.time_us - 1)
    return before is not None and before.member == assignment.member and not before.is_over


def work_wait(run: IndexedRun, now: Now, client: str) -> Reason | None:
    """Return the record that a built-in consumer or copier is processing, if its work takes time."""
    settings = run.of(WorkloadStarted, node=client)
    if not any(start.event.work_us for start in settings):
        return None
    done = now.next(run.of(RecordConsumed, ShareRecordProcessed, RecordSent, node=client))
    kill = now.next(faults.processes(run, client), lambda change: change.event.state == "killed")
    if kill and (done is None or kill.time_us < done.time_us):
        return _interrupted_work(run, now, client, kill)
    if done is None:
        return None
    for start in sorted(settings, key=lambda start: -start.event.work_us):
        work_us = start.event.work_us
        began_us = done.time_us - work_us
        if work_us and last_by(settings, began_us) is start and not now.is_before(began_us - 2000):
            return _busy(run, start, done)
    return None


def _interrupted_work(run: IndexedRun, now: Now, client: str, kill: Traced[Any]) -> Reason | None:
    """Return the work on a record that a consumer had fetched, and had not finished when it was killed."""
    start, fetch = now.last(run.of(WorkloadStarted, node=client)), now.last(run.of(RecordsFetched, client=client))
    if start is None or fetch is None or now.is_before(kill.time_us - start.event.work_us):
        return None
    key = TopicPartition(fetch.event.topic, fetch.event.partition)
    reads = now.past(run.of(RecordConsumed, partition=key), fetch.time_us)
    is_finished = any(read.node == client and read.event.offset >= fetch.event.last_offset for read in reads)
    has_been_away = bool(faults.last_absence(run, now, client, fetch.time_us))
    return None if is_finished or has_been_away else _busy(run, start, fetch)


def _busy(run: IndexedRun, start: Traced[WorkloadStarted], evidence: Traced[Any]) -> Reason:
    changes = faults.operations(run, start.time_us, "reconfigure", start.node)
    causes = [change for change in changes if change.time_us == start.time_us]
    configs = (Config("work", f"{start.event.work_us / 1000:g}ms", start.node),)
    return Reason("busy", start.node, configs=configs, evidence=(evidence,)).because(causes)


def _backoff_wait(run: IndexedRun, now: Now, client: str) -> Reason | None:
    """Return the wait of a built-in client that has crashed, and has yet to restart."""
    restart = now.next(run.of(WorkloadBackedOff, node=client))
    if restart is None or not now.is_within(restart.time_us - restart.event.waited_us, restart.time_us):
        return None
    configs = (Config("restart-backoff", f"{restart.event.restart_backoff_us / US_PER_SECOND:g}s", client),)
    return Reason("restart-backoff", client, configs=configs, evidence=(restart,))


class GroupWait:
    """The wait of one partition for a member of a group."""

    def __init__(self, run: IndexedRun, group: str, partition: str, since_us: int) -> None:
        self._run, self._group, self._partition, self._since_us = run, group, partition, since_us
        self._ownerships = ownerships(run, group)
        self._owners = self._ownerships.get(partition, [])
        self._states = _in_effect(run, group, groups.GroupStateChanged)
        self._removals = _in_effect(run, group, groups.MemberRemoved)
        self._additions = _in_effect(run, group, groups.MemberAdded)
        self._awaited = _in_effect(run, group, groups.RebalanceAwaited)
        failed_joins = (error for error in run.of(RequestFailed, group=group) if error.event.api in _SIZE_LIMITS)
        self._rejections = [error for error in failed_joins if error.event.error in _JOIN_ERRORS]
        self._coordinator = coordinator_of(run, OFFSETS_TOPIC, group)
        self._requests: dict[str, Requests] = {}
        # A large group has many moments to examine, and the following are the same for most of them.
        self._changes_us = sorted(change.time_us for changes in self._ownerships.values() for change in changes)
        self._assignments = cache(self._assignment)
        self._removal_events = cache(lambda removal, **options: tuple(self.removal_events(removal, **options)))
        needs = self._coordinator_wait, self._last_silent_member, self._unfinished_batch
        self._overlap = Overlap(self._wait, run.trace[-1].time_us, *needs)

    def owner(self, now: Now) -> Ownership | None:
        """Return the member that has the partition, whether or not it works."""
        owner = now.last(self._owners)
        return None if owner is None or owner.is_over else owner

    def next_owner(self, now: Now) -> Ownership | None:
        """Return the partition's next assignment."""
        return now.next(self._owners, lambda owner: not owner.is_over)

    def __call__(self, now: Now) -> Reason | None:
        """Return what the partition waits for. None means that its owner works, or that the trace does not show it."""
        reason = self._overlap(now) if self._wait(now) else None
        return reason and reason.because(self._moves(now))

    def _wait(self, now: Now) -> Reason | None:
        if (owner := self.owner(now)) is None:
            reason = self._without_owner(now)
            lacks_candidate = reason is None or reason.kind in ("no-member", "rejected", "retry", "rejected-again")
            rejection = self._rejection(now) if lacks_candidate else None
            return rejection.because(reason.causes if reason else ()) if rejection else reason
        gone = self._gone(now, self._process(now, owner.member, owner.client), owner.time_us) or self._replaced(
            now, owner
        )
        if not gone:  # a static member keeps its partitions when it crashes
            return _backoff_wait(self._run, now, owner.client)
        reason = self._member_wait(now, owner.member, owner.client, gone)
        return reason and (self._blocked_join(now, reason) or reason)

    def _coordinator_wait(self, now: Now) -> Reason | None:
        return coordinator_wait(self._run, now, OFFSETS_TOPIC, self._group)

    def _last_silent_member(self, now: Now) -> Reason | None:
        """A classic rebalance waits for every member, so the one that is removed last decides when it ends."""
        is_classic = bool(self._awaited)
        for removal in reversed(self._removals if is_classic else []):
            member, client = removal.event.member, removal.event.client
            has_expired = removal.event.reason == "session"  # which does not run while the member's join is pending
            began_us = removal.time_us - 1000 * removal.event.timeout_ms if has_expired else 0
            will_expire = removal.event.reason != "left" and now.is_within(began_us, removal.time_us)
            if not will_expire:
                continue
            if gone := self._gone(now, self._process(now, member, client), self._joined_us(member, removal.time_us)):
                return self._member_wait(now, member, client, gone)
        return None

    def _unfinished_batch(self, now: Now) -> Reason | None:
        """A member joins only between batches. An earlier rebalance would have waited for the same one."""
        run, wait = self._run, self._wait(now) if self._awaited else None
        if wait is None or wait.kind == "busy-member":
            return wait
        decision = now.next(run.of(groups.JoinDecided, group=self._group), lambda one: one.event.reason == "rebalance")
        if decision is None or now.is_before(decision.time_us - decision.event.since_poll_us):
            return None
        if (busy := work_wait(run, now, decision.node)) is None:
            return None
        return replace(
            busy, kind="long-batch", configs=(*busy.configs, *run.client_configs(busy.subject, "max.poll.records"))
        )

    def owned_by(self, client: str, now: Now) -> tuple[str, ...]:
        """Return the partitions that a client has, if it is the owner of this one."""
        owner = self.owner(now)
        return self._owned_by(owner.member, now.time_us + 1) if owner and owner.client == client else ()

    def imbalance(self, client: str, now: Now) -> list[Reason]:
        """Return the range assignor, if it has given a client at least two partitions more than another member."""
        run, owner = self._run, self.owner(now)
        configs = run.client_configs(client, "partition.assignment.strategy")
        if owner is None or not configs or "range" not in configs[0].value.split(",")[0].lower():
            return []
        owners = (last_by(changes, now.time_us) for changes in self._ownerships.values())
        counts = Counter(one.client for one in owners if one and not one.is_over)
        present = (name for name in run.members(self._group) if not faults.absence(run, now, name))
        others = tuple(name for name in present if counts[name] <= counts[client] - 2 and self._has_joined(name, now))
        return [Reason("uneven", client, others, configs=configs, evidence=(owner.traced,))] if others else []

    def _has_joined(self, client: str, now: Now) -> bool:
        return now.last(self._run.of(groups.GroupAssigned, client=client)) is not None

    def _rejection(self, now: Now) -> Reason | None:
        """Return the latest rejected join, if its client still runs and has no assignment."""
        run = self._run
        if (error := now.last(self._rejections)) is None:
            return None
        client = error.event.client
        assignment = now.last(run.of(*_ASSIGNMENTS, client=client))
        if (assignment and assignment.time_us > error.time_us) or faults.absence(run, now, client):
            return None
        if name := _JOIN_ERRORS[error.event.error]:
            configs = run.client_configs(client, name)
        else:
            configs = run.broker_configs(error.node, error.time_us, _SIZE_LIMITS[error.event.api])
        if error.event.error == "INVALID_SESSION_TIMEOUT" and configs:
            configs += self._passed_session_limit(error, int(configs[0].value))
        return Reason("join-rejected", client, configs=configs, detail=error.event.error, evidence=(error,))

    def _passed_session_limit(self, error: Traced[RequestFailed], timeout_ms: int) -> tuple[Config, ...]:
        """Return the coordinator's limit that a session timeout is below or above."""
        lowest = self._run.broker_configs(error.node, error.time_us, "group.min.session.timeout.ms")
        highest = self._run.broker_configs(error.node, error.time_us, "group.max.session.timeout.ms")
        return (
            *(limit for limit in lowest if timeout_ms < int(limit.value)),
            *(limit for limit in highest if timeout_ms > int(limit.value)),
        )

    def _blocked_join(self, now: Now, wait: Reason) -> Reason | None:
        """Return the wait for an owner's session as a rejected join, if that client is the partition's next owner."""
        rejection = self._rejection(now) if wait.kind == "member-session" else None
        successor = self.next_owner(now)
        if rejection is None or successor is None or successor.client != rejection.subject:
            return None
        configs = (*wait.configs, *rejection.configs)
        return replace(rejection, kind="join-blocked", parties=(wait.subject,), configs=configs, causes=wait.causes)

    def share_wait(self, now: Now) -> Reason | None:
        """Return what the partition of a share group waits for, if none of the members that have it works."""
        assignments = self._run.of(ShareMemberAssigned, group=self._group)
        latest = {one.event.member: one for one in now.past(assignments)}
        removed = {removal.event.member for removal in now.past(self._removals)}
        holders = [
            one for name, one in latest.items() if self._partition in one.event.partitions and name not in removed
        ]
        silences = [self._gone(now, holder.event.client, holder.time_us) for holder in holders]
        if holders:
            holder = holders[0].event
            return self._member_wait(now, holder.member, holder.client, silences[0]) if all(silences) else None
        if stuck := self._coordinator_wait(now) or creation_wait(self._run, now, SHARE_TOPIC):
            return stuck
        taken = now.next(assignments, lambda one: self._partition in one.event.partitions)
        if taken is None or self._are_all_away(now):
            return self._without_members(now)
        return self._next_heartbeat(now, taken, "share")

    def held_up_rebalance(self, now: Now, owner: Ownership) -> list[Reason]:
        """Return the start of a rebalance that waits only for the partition's owner."""
        state, awaited = now.last(self._states), now.last(self._awaited)
        if not (state and awaited and state.event.state == "PreparingRebalance"):
            return []
        is_last = awaited.event.members == (owner.member,)
        return [Reason("rebalancing", self._group, (owner.client,), evidence=(awaited,))] if is_last else []

    def stopped_heartbeats(self, now: Now, owner: Ownership) -> list[Reason]:
        """Return the poll timeout of a member that still has the partition, because it has not left its group."""
        run, client = self._run, owner.client
        decision = now.last(run.of(groups.LeaveDecided, node=client))
        if decision is None or decision.event.reason != "poll-timeout":
            return []
        if now.past(run.of(RecordConsumed, node=client), decision.time_us):  # it has finished the slow record
            return []
        done = now.next(run.of(RecordConsumed, node=client))
        removal = now.next(self._removals, lambda one: one.event.client == client)
        if removal and (done is None or removal.time_us < done.time_us):  # `removal_events` explains that
            return []
        if removal and removal.time_us - decision.time_us < _TOGETHER_US:  # its request to leave is on its way
            return []
        return list(self._late_poll("poll-timeout", decision, decision))[-1:]

    def _process(self, now: Now, member: str, client: str) -> str:
        """Return the name by which faults know a member. A program chooses its own client ID, so that is its host."""
        run = self._run
        assignment = now.last(run.of(*_ASSIGNMENTS, member=member))
        if assignment is None or run.of(WorkloadStarted, node=client) or faults.processes(run, client):
            return client
        connections = between(run.of(ClientConnected, connection=assignment.event.connection), 0, assignment.time_us)
        hosts = [connection.event.host for connection in connections if connection.node == assignment.node][-1:]
        return next((host for host in hosts if run.of(ClientFaulted, client=host)), client)

    def _gone(self, now: Now, client: str, since_us: int) -> list[Reason]:
        """Return why a member is silent. A process that has restarted since a time is another member."""
        run = self._run
        absence = faults.last_absence(run, now, client, since_us)
        if absence and absence[-1].kind != "resumed":
            return absence
        coordinator = self._coordinator
        if coordinator is None:
            return []
        cuts = faults.cuts(run, now, client, coordinator.leader(now))
        is_cut_off = bool(cuts) and cuts[0] not in coordinator.away(now, coordinator.leader(now))
        return cuts if is_cut_off else self._dropped_id(now, client, since_us)

    def _dropped_id(self, now: Now, client: str, since_us: int) -> list[Reason]:
        """Return that a client has given up its member ID since a time, although the group still has that member."""
        decisions = now.past(self._run.of(groups.JoinDecided, node=client), since_us)
        decision = next((one for one in decisions if one.event.reason == "removed"), None)
        if decision is None:
            return []
        then = Now(decision.time_us, 0)
        addition = then.next(self._additions, lambda one: one.event.client == client)
        removal = then.next(self._removals, lambda one: one.event.client == client)
        if addition is None or removal is None:
            return []
        has_two_ids = addition.time_us < removal.time_us and addition.event.member != removal.event.member
        if not has_two_ids or removal.time_us < now.time_us:
            return []
        return [Reason("dropped-id", client, (self._group,), evidence=(decision,))]

    def _replaced(self, now: Now, owner: Ownership) -> list[Reason]:
        """Return the assignment that shows that the owner's client has come back as another member."""
        latest = now.last(self._run.of(*_ASSIGNMENTS, client=owner.client))
        if latest is None or latest.event.member == owner.member or not self._run.members(self._group):
            return []  # the instances of a user's client can share a client ID
        return [Reason("new-member", owner.client, (self._group,), evidence=(latest,))]

    def _member_wait(self, now: Now, member: str, client: str, gone: list[Reason]) -> Reason | None:
        """Return the timer that ends a silent member's membership, unless the member returns first."""
        owned, removal = self._owned_by(member, gone[0].time_us), self._expiry(now, member)
        needs_coordinator = not (self._is_session_running(now, removal) or self._awaits_return(now, client, removal))
        if needs_coordinator and (stuck := self._coordinator_wait(now)):
            return stuck.because(gone)
        if removal is None and not self._is_certain_member(now, client, gone[0].time_us):
            return None
        state = now.last(self._states)
        is_rebalancing = state is not None and state.event.state in _REBALANCING
        kind = "member-away"
        configs: tuple[Config, ...] = ()
        if removal and self._lacks_successor(Now(removal.time_us, 0)):
            kind = "member-away"  # an earlier removal would only leave the partitions without an owner
        elif removal and removal.event.reason == "session":
            kind, configs = "member-session", (self._session_config(removal),)
        elif removal and removal.event.reason == "rebalance" and is_rebalancing:
            kind, configs = "rebalance-timeout", self._rebalance_timeout(removal)
        elif gone[-1].kind == "started":
            kind = "member-restarting"
        elif removal is None and (session := self._outlasted_session(client, gone[0].time_us)):
            kind, configs = "member-kept", (session,)
        evidence = (removal,) if removal and configs else gone[0].evidence
        return Reason(
            kind, self._process(now, member, client), (self._group,), owned, configs, evidence=evidence
        ).because(gone, self._static_stop(member, gone[0]))

    def _expiry(self, now: Now, member: str) -> Traced[groups.MemberRemoved] | None:
        """Return the removal of a member by a timeout, unless it gets an assignment or leaves before that."""
        removal = now.next(self._removals, lambda removal: removal.event.member == member)
        if removal is None or removal.event.reason == "left":
            return None
        returns = now.next(self._run.of(*_ASSIGNMENTS, group=self._group), lambda one: one.event.member == member)
        return None if returns and returns.time_us < removal.time_us else removal

    def _awaits_return(self, now: Now, client: str, removal: Traced[groups.MemberRemoved] | None) -> bool:
        """Whether a member is away, and comes back before any timeout removes it."""
        if not self._is_away(now, client):
            return False
        if removal is None:
            return True
        return removal.event.reason == "rebalance" and not self._is_away(Now(removal.time_us, 0), client)

    def _is_away(self, now: Now, client: str) -> bool:
        return bool(self._gone(now, client, now.time_us + 1))

    def _lacks_successor(self, now: Now) -> bool:
        """Whether the group has only built-in members, and none of them could take over a partition."""
        members = self._run.members(self._group)
        is_built_in = bool(members) and all(added.event.client in members for added in self._additions)
        return is_built_in and all(self._is_away(now, name) for name in members)

    def _outlasted_session(self, client: str, silent_us: int) -> Config | None:
        """Return the session of a member that stays away for longer than the shortest session and a rebalance."""
        run = self._run
        if not (joins := run.of(groups.JoinRequested, client=client)):
            return None
        heartbeat_us = run.client_us(client, "heartbeat.interval.ms")
        minima = run.broker_configs(joins[-1].node, silent_us, "group.min.session.timeout.ms")
        shortest_us = max([heartbeat_us, *(1000 * int(config.value) for config in minima)])
        then = Now(silent_us + shortest_us + heartbeat_us, 0)
        could_rebalance = not (self._lacks_successor(then) or self._coordinator_wait(then))
        if not (could_rebalance and self._is_away(then, client)):
            return None
        return Config("session.timeout.ms", str(joins[-1].event.session_timeout_ms), client)

    def _is_session_running(self, now: Now, removal: Traced[groups.MemberRemoved] | None) -> bool:
        """A coordinator keeps its timers while it cannot commit. A new one starts them again."""
        coordinator = self._coordinator
        if removal is None or coordinator is None or coordinator.leader_wait(now):
            return False
        election = coordinator.next_election(now)
        return election is None or election.time_us > removal.time_us

    def _static_stop(self, member: str, departure: Reason) -> list[Reason]:
        """Return that a member is static, if it was stopped. Any other member would have left its group."""
        assignment = last_by(self._run.of(*_ASSIGNMENTS, member=member), departure.time_us)
        if departure.kind != "stopped" or assignment is None or not assignment.event.instance:
            return []
        client = departure.subject
        configs = (Config("group.instance.id", assignment.event.instance, client),)
        return [Reason("static", client, (self._group,), configs=configs, evidence=(*departure.evidence, assignment))]

    def _is_certain_member(self, now: Now, client: str, silent_us: int) -> bool:
        """Apache Kafka and earlier releases trace no removal, so there only a session that still runs is certain."""
        joins = self._run.of(groups.JoinRequested, client=client)
        if self._awaited or not joins:
            return self._run.is_traced
        heard_us = silent_us - self._run.client_us(client, "heartbeat.interval.ms")
        return now.is_before(heard_us + 1000 * joins[-1].event.session_timeout_ms)

    def _session_config(self, removal: Traced[groups.MemberRemoved]) -> Config:
        run, event = self._run, removal.event
        if any(join.event.client == event.client for join in run.of(groups.JoinRequested, group=self._group)):
            return Config("session.timeout.ms", str(event.timeout_ms), event.client)
        protocol = "share" if run.of(ShareMemberAssigned, group=self._group) else "consumer"
        return Config(f"group.{protocol}.session.timeout.ms", str(event.timeout_ms))

    def _rebalance_timeout(self, removal: Traced[groups.MemberRemoved]) -> tuple[Config, ...]:
        """A classic group uses its members' longest timeout. Only a built-in client shows which config that is."""
        clients = removal.event.client, *self._run.members(self._group)
        configs = (config for name in clients for config in self._run.client_configs(name, "max.poll.interval.ms"))
        return tuple(config for config in configs if config.value == str(removal.event.timeout_ms))[:1]

    def _owned_by(self, member: str, time_us: int) -> tuple[str, ...]:
        """Return the partitions that a member had just before a time."""
        owners = {name: last_by(changes, time_us - 1) for name, changes in self._ownerships.items()}
        owned = sorted(name for name, owner in owners.items() if owner and owner.member == member and not owner.is_over)
        return tuple(owned)

    def _without_owner(self, now: Now) -> Reason | None:
        run, state = self._run, now.last(self._states)
        if not run.is_traced:
            return self._without_members(now) if self._are_all_away(now) else self._polled_wait(now)
        if stuck := self._coordinator_wait(now):
            return stuck
        if state is None or not state.event.members:
            return self._without_members(now)
        if state.event.state in _REBALANCING:
            reason = self._rebalance_wait(now)
        else:  # a member that dies after its JoinGroup gets partitions too, but never requests them
            reason = self._handover_wait(now) or self._last_silent_member(now)
        previous = now.last(self._owners)  # a cooperative group takes a partition away in the rebalance before
        earlier = self._trigger(Now(previous.time_us, 0)) if previous else ()
        return reason and reason.because(earlier, self._trigger(now))

    def _polled_wait(self, now: Now) -> Reason | None:
        """Apache Kafka shows no owners. A partition's last reader in a stable group is its owner."""
        run, state = self._run, now.last(self._states)
        members = run.members(self._group)
        reads = now.past(run.of(RecordConsumed, partition=TopicPartition.parse(self._partition)))
        read = next((read for read in reversed(reads) if read.node in members), None)
        if state is None or read is None or not (gone := faults.absence(run, now, read.node)):
            return None
        if state.event.state in _REBALANCING:
            return Reason("rebalance", self._group, evidence=(state,)).because(gone)
        is_owner = state.event.state == "Stable" and state.time_us <= read.time_us
        if not is_owner or gone[0].kind == "stopped":
            return None
        following = now.next(self._states)
        has_shrunk = following is not None and len(following.event.members) < len(state.event.members)
        has_expired = has_shrunk and following and self._is_only_absentee(read.node, following.time_us)
        kind = "member-session" if has_expired else "member-away"
        return Reason(kind, read.node, (self._group,), (self._partition,), evidence=(read,)).because(gone)

    def _is_only_absentee(self, client: str, time_us: int) -> bool:
        members = self._run.members(self._group)
        return [name for name in members if faults.absence(self._run, Now(time_us, 0), name)] == [client]

    def _are_all_away(self, now: Now) -> bool:
        members = self._run.members(self._group)
        return bool(members) and all(faults.absence(self._run, now, name) for name in members)

    def _without_members(self, now: Now) -> Reason | None:
        run, members = self._run, self._run.members(self._group)
        removal = now.last(self._removals)
        left = list(self.removal_events(removal)) if removal else []
        absences = [event for name in members for event in faults.absence(run, now, name)]
        running = [name for name in members if not faults.absence(run, now, name)]
        for name in running:
            if backoff := _backoff_wait(run, now, name):
                return backoff.because(left)
            if busy := work_wait(run, now, name):
                return busy.because(left)
            if cut := self._gone(now, name, now.time_us):
                return Reason("member-cut-off", name, (self._group,), evidence=cut[0].evidence).because(cut, left)
            if reason := self._request_wait(now, name):
                return reason.because(left)
        if not members and removal is None:
            return None
        return Reason("no-member", self._group, evidence=(removal,) if removal else ()).because(absences, left)

    def _request_wait(self, now: Now, client: str) -> Reason | None:
        if self._coordinator is None:
            return None
        if client not in self._requests:
            self._requests[client] = Requests(self._coordinator, client, self._since_us)
        requests = self._requests[client]
        return requests.wait(now) or requests.delay(now)

    def _rebalance_wait(self, now: Now) -> Reason | None:
        """Of the members that a classic rebalance waits for, those that it gets last decide its length."""
        run, awaited = self._run, now.last(self._awaited)
        if awaited is None:
            return None
        if awaited.event.phase == "initial-delay":
            configs = run.broker_configs(awaited.node, now.time_us, "group.initial.rebalance.delay.ms")
            return Reason("initial-delay", self._group, configs=configs, evidence=(awaited,))
        began, ended = now.last(self._states), now.next(self._states)
        assert began is not None, "a rebalance is a state of its group"
        end_us = ended.time_us - 1 if ended else run.trace[-1].time_us
        phase = between(self._awaited, awaited.time_us, end_us)
        last = next((one for one in reversed(phase) if {*one.event.members} & {*awaited.event.members}), None)
        if last is None:
            return Reason("pending-member", self._group, evidence=(awaited,))
        members = [
            pair
            for pair in zip(last.event.members, last.event.clients, strict=True)
            if pair[0] in awaited.event.members
        ]
        for member, client in members:
            if gone := self._gone(now, self._process(now, member, client), self._joined_us(member, began.time_us)):
                return self._member_wait(now, member, client, gone)
        client, clients = members[0][1], tuple(sorted(client for _, client in members))
        configs = run.client_configs(client, "heartbeat.interval.ms")
        if configs and now.is_before(self._unaware_until_us(client, began.time_us, end_us)):
            return Reason("heartbeat", self._group, clients, configs=configs, evidence=(last,))
        if busy := work_wait(run, now, client):
            configs = (*busy.configs, *run.client_configs(client, "max.poll.records"))
            return Reason("busy-member", self._group, (client,), configs=configs, evidence=(last,)).because(busy.causes)
        delay = self._request_wait(now, client)
        return delay or Reason(f"member-{awaited.event.phase}", self._group, clients, evidence=(last,))

    def _unaware_until_us(self, client: str, start_us: int, end_us: int) -> int:
        """Return until when an earlier heartbeat would have made a member join a rebalance sooner.

        That ends when it begins the batch during which it learns of the rebalance, or when the heartbeat is due.
        """
        decisions = between(self._run.of(groups.JoinDecided, node=client), start_us, end_us)
        if not decisions or decisions[0].event.reason != "rebalance":
            return start_us
        decision = decisions[0]
        return int(decision.time_us - max(decision.event.since_poll_us, decision.event.heartbeat_due_us))

    def _joined_us(self, member: str, before_us: int) -> int:
        """Return when a member was added or last got an assignment, or else the time of the generation before."""
        own = last_by(self._run.of(groups.MemberAdded, *_ASSIGNMENTS, member=member), before_us)
        known = own or last_by(self._states, before_us - 1)
        return known.time_us if known else before_us

    def _handover_wait(self, now: Now) -> Reason | None:
        """Without a barrier, the last owner must give the partition up before the next one can get it."""
        run, previous, successor = self._run, now.last(self._owners), now.next(self._owners)
        if previous and isinstance(previous.traced.event, _ASSIGNMENTS) and now.is_before(self._released_us(previous)):
            client = previous.client
            if gone := self._gone(now, self._process(now, previous.member, client), previous.time_us):
                return self._member_wait(now, previous.member, client, gone)
            busy = work_wait(run, now, client)
            reason = Reason(
                "revocation", client, (), (self._partition,), busy.configs if busy else (), evidence=(previous.traced,)
            )
            return reason.because(busy.causes if busy else ())
        if previous is None and (unknown := self._new_partition_wait(now)):
            return unknown
        if successor is None:
            return None
        if gone := self._gone(now, successor.client, now.time_us):
            return Reason("client-away", successor.client, evidence=gone[0].evidence).because(gone)
        is_new_protocol = isinstance(successor.traced.event, groups.ConsumerAssigned)
        if is_new_protocol and (heartbeat := self._next_heartbeat(now, successor.traced, "consumer")):
            return heartbeat
        return self._request_wait(now, successor.client)

    def _new_partition_wait(self, now: Now) -> Reason | None:
        """A classic group rebalances for a new partition only when a member has refreshed its metadata."""
        run, topic = self._run, self._partition.rpartition("-")[0]
        join = now.last(run.of(groups.JoinRequested, group=self._group))
        steps = [
            step
            for verb in ("add-partitions", "create-topic")
            for step in faults.operations(run, now.time_us, verb, topic)
        ]
        if join is None or not (added := [step for step in steps if step.time_us > join.time_us]):
            return None
        configs = run.client_configs(join.event.client, "metadata.max.age.ms")
        return Reason("unassigned", self._group, (), (self._partition,), configs, evidence=(join,)).because(added)

    def _next_heartbeat(self, now: Now, assignment: Traced[Any], protocol: str) -> Reason | None:
        """In the newer protocols, a member gets its assignment in the response to a heartbeat."""
        run, name = self._run, f"{protocol}.heartbeat.interval.ms"
        configs = run.broker_configs(assignment.node, assignment.time_us, f"group.{name}")
        applied = last_by(run.of(groups.GroupConfigApplied, group=self._group), assignment.time_us)
        if applied and (value := configs_by_name(applied.event.configs).get(name)):
            configs = (Config(name, value, self._group),)
        previous_us = assignment.time_us - assignment.event.since_heartbeat_us
        if not configs or not now.is_within(previous_us, due_us := previous_us + 1000 * int(configs[0].value)):
            return None
        configs = configs if self._gains_from_shorter_interval(now, due_us) else ()
        return Reason(
            "next-heartbeat", assignment.event.client, (), (self._partition,), configs, evidence=(assignment,)
        )

    def _gains_from_shorter_interval(self, now: Now, due_us: int) -> bool:
        """A session runs from the last heartbeat, so more heartbeats would also have delayed a member's removal."""
        removal = now.last(self._removals)
        if removal is None or removal.event.reason != "session":
            return True
        heard_us = removal.time_us - 1000 * removal.event.timeout_ms
        gone = self._gone(Now(removal.time_us, 0), removal.event.client, heard_us)
        return not gone or gone[0].time_us - heard_us < due_us - removal.time_us

    def _released_us(self, previous: Ownership) -> int | None:
        """Return when a member that was told to revoke the partition reported that, rejoined, or was removed."""
        kinds = groups.ConsumerReported, groups.MemberRemoved, groups.JoinRequested

        def is_release(traced: Traced[Any]) -> bool:
            event = traced.event
            if isinstance(event, groups.JoinRequested):
                return event.client == previous.client
            return event.member == previous.member and self._partition not in getattr(event, "partitions", ())

        release = Now(previous.time_us, 0).next(self._run.of(*kinds, group=self._group), is_release)
        return release.time_us if release else None

    def rebalance_causes(self, until_us: int) -> list[list[Reason]]:
        """Return what began each rebalance after the first assignment, up to a time."""
        states = list(dropwhile(lambda state: state.event.state != "Stable", between(self._states, 0, until_us)))[1:]
        ends_us = [state.time_us for state in states if state.event.state in _SETTLED]
        if states and states[-1].event.state not in _SETTLED:
            ends_us.append(until_us)
        return [list(self._trigger(Now(end_us, 0), with_timer=True)) for end_us in ends_us]

    def _trigger(self, now: Now, *, with_timer: bool = False) -> Iterator[Reason]:
        """Yield the members that have left or joined since the group was last stable."""
        states = now.past(self._states)
        stable = [index for index, state in enumerate(states[:-1]) if state.event.state in _SETTLED]
        if not stable:
            return
        before, began = states[stable[-1]], states[stable[-1] + 1]
        for removal in between(self._removals, began.time_us, now.time_us):
            yield from self._removal_events(removal, with_timer=with_timer)
        newcomers = {*began.event.members} - {*before.event.members}
        additions = between(self._additions, before.time_us, now.time_us)
        if added := next((one for one in additions if one.event.member in newcomers), None):
            yield self._join_event(added.event.client, began, self._join_steps(added))
        elif not between(self._removals, began.time_us, now.time_us):
            decisions = between(self._run.of(groups.JoinDecided, group=self._group), before.time_us, began.time_us)
            yield from (self._join_event(one.node, began) for one in decisions[:1] if one.event.reason in _REJOINS)

    def _join_event(self, client: str, began: Traced[Any], steps: tuple[str, ...] = ()) -> Reason:
        """Return the join that began a rebalance, with the reason that its client gave."""
        decision = last_by(self._run.of(groups.JoinDecided, node=client), began.time_us)
        is_still_member = decision and self._dropped_id(Now(began.time_us, 0), client, decision.time_us)
        detail = _REJOINS.get(decision.event.reason, "") if decision and not is_still_member else ""
        kind = "rejoined" if detail else "joined"
        return Reason(kind, client, (self._group,), detail=detail, steps=steps, evidence=(began,))

    def _join_steps(self, added: Traced[groups.MemberAdded]) -> tuple[str, ...]:
        """Return the steps that have started a new member's process, or else those that ended its last membership."""
        run, client = self._run, added.event.client
        previous = last_by(run.of(groups.MemberAdded, client=client), added.time_us - 1)
        since_us = previous.time_us if previous else 0
        absence = faults.last_absence(run, Now(added.time_us, 0), client, since_us)
        if absence and absence[-1].kind == "started":
            starts = [step for step in run.steps if step.event.action in _STARTS and client in step.event.targets]
            own = [step.event.step for step in starts if since_us <= step.fired_us <= absence[-1].time_us]
            return (*own[-1:], *faults.steps_of(absence))
        removals = [one for one in between(self._removals, since_us, added.time_us) if one.event.client == client]
        return faults.steps_of(self.removal_events(removals[-1])) if removals else ()

    def removal_events(self, removal: Traced[groups.MemberRemoved], *, with_timer: bool = False) -> Iterator[Reason]:
        """Yield a member's removal, and what led to it. A wait needs no timer here, because its part names that."""
        run, client, group = self._run, removal.event.client, (self._group,)
        added = last_by(run.of(groups.MemberAdded, client=client), removal.time_us)
        decisions = between(run.of(groups.LeaveDecided, node=client), added.time_us if added else 0, removal.time_us)
        decision = decisions[-1] if decisions else None
        reason = decision.event.reason if decision else "unknown"
        if removal.event.reason != "left":
            if decision and reason == "poll-timeout":  # of a static member
                yield from self._late_poll("poll-timeout", decision, decision)
            joined_us = self._joined_us(removal.event.member, removal.time_us)
            yield from self._gone(Now(removal.time_us, 0), client, joined_us)[:1]
            has_expired = removal.event.reason == "session"
            timer = (self._session_config(removal),) if with_timer and has_expired else ()
            yield Reason("removed", client, group, configs=timer, evidence=(removal,))
        elif decision and reason == "poll-timeout":
            yield from self._late_poll("evicted", decision, removal)
        elif decision and reason == "failed":
            yield Reason("failed", client, group, detail=decision.event.problem, evidence=(removal, decision))
        elif reason == "stopped":
            steps = faults.interrupting_steps(run, client, removal.time_us)
            yield Reason("shut-down", client, group, steps=steps, evidence=(removal,))
        else:
            yield from self._stop_in_progress(client, removal.time_us)
            yield Reason("left", client, group, evidence=(removal,))

    def _late_poll(self, kind: str, decision: Traced[groups.LeaveDecided], evidence: Traced[Any]) -> Iterator[Reason]:
        """Yield a poll timeout, after what has kept the member from polling."""
        run, client, then = self._run, decision.node, Now(decision.time_us, 0)
        busy = work_wait(run, then, client)
        yield from busy.causes if busy else ()
        yield from faults.last_absence(run, then, client, decision.time_us - decision.event.since_poll_us)
        configs = run.client_configs(client, "max.poll.interval.ms", *(["max.poll.records"] if busy else []))
        yield Reason(kind, client, (self._group,), configs=configs, evidence=(evidence,))

    def _stop_in_progress(self, client: str, time_us: int) -> list[Reason]:
        """Return the stop of a user's client, if its step has fired. Such a client does not trace why it leaves."""
        run, then = self._run, Now(time_us, 0)
        change = then.next(faults.processes(run, client))
        stop = faults.process_event(run, change) if change and change.event.state == "stopped" else None
        if stop and stop.steps and stop.steps == faults.interrupting_steps(run, client, time_us):
            return [stop]
        return faults.absence(run, then, client)

    def _moves(self, now: Now) -> list[Reason]:
        """Return the assignment that ends the wait, with every partition that changed hands with this one."""
        if (taken := self.next_owner(now)) is None:
            return []
        previous = now.last(self._owners)
        before_us = previous.time_us if previous and previous.is_over else now.time_us
        changes = bisect_right(self._changes_us, before_us)
        return self._assignments(taken, self._changes_us[changes - 1] if changes else -1)

    def _assignment(self, taken: Ownership, before_us: int) -> list[Reason]:
        """Return an assignment as the moves from the owners at an earlier time, if there are any."""
        moves = []
        for name, changes in sorted(self._ownerships.items()):
            old, new = last_by(changes, before_us), last_by(changes, taken.time_us + _TOGETHER_US)
            lost_by = old.client if old else ""
            if new is None or new.is_over:
                continue
            is_back = new.traced is taken.traced and not _was_kept(changes, new)
            if lost_by != new.client or is_back:
                moves.append(Move(name, lost_by, new.client))
        partitions = tuple(move.partition for move in moves)
        reason = Reason("assigned", self._group, partitions=partitions, moves=tuple(moves), evidence=(taken.traced,))
        return [reason] if moves else []
