"""What a partition waits for: the quorum, a leader, or the commit of a record."""

from __future__ import annotations

from functools import cached_property
from itertools import pairwise, permutations
from typing import Any

from msgspec.structs import replace

from fencepost.analysis.account import faults
from fencepost.analysis.account.chain import event_links
from fencepost.analysis.account.harm import Harm
from fencepost.analysis.account.link import Account, Config
from fencepost.analysis.account.of_topic import creation_wait, topic_config
from fencepost.analysis.account.overlap import Blocker, Overlap
from fencepost.analysis.account.reason import Events, Now, Reason, between, time_of, where
from fencepost.analysis.account.run import IndexedRun
from fencepost.base.ids import NO_NODE, TopicPartition
from fencepost.base.trace import events
from fencepost.base.trace.capacity import CapacityAwaited, fetcher_name
from fencepost.base.trace.events import Traced
from fencepost.base.trace.faults import HeartbeatTimedOut
from fencepost.base.trace.restarts import BrokerPhaseBegan
from fencepost.base.trace.waits import WorkloadStarted

_SESSION = "broker.session.timeout.ms"
_NO_THROTTLE = str(2**63 - 1)
_PROPAGATION_US = 250_000
"""Nodes apply the records of one decision within this time."""
_ROUNDS_MAX = 4
"""The timers do not account for an election that needs more rounds."""
_TOLERANT_VOTERS_MIN = 3
"""A smaller quorum survives no failure."""
_ELECTION_TIMERS = ("controller.quorum.fetch.timeout.ms", "controller.quorum.election.timeout.ms")


def quorum_wait(run: IndexedRun, now: Now) -> Reason | None:
    """Return why no controller can change the metadata, if none can."""
    changes = run.all(events.ControllerActivated, events.ControllerResigned)
    if not run.is_traced or (active := now.last(run.all(events.ControllerActivated))) is None:
        return None
    known = now.last(run.all(events.RaftVotersChanged))
    voters = run.named(known.event.voters) if known and known.event.voters else run.voters
    lost_votes = _lost_votes(run, now, voters)
    running = [name for name in voters if not faults.absence(run, now, name) and name not in lost_votes]
    absent, network = {*voters} - {*running}, faults.network(run, now, running)
    with_majority = [name for name in running if network.reaches_majority(name, voters, absent)]
    successor = now.next(run.all(events.ControllerActivated))
    ending = [Reason("controller", successor.node, evidence=(successor,))] if successor else []
    if not with_majority:
        absences = [event for name in voters for event in faults.absence(run, now, name)]
        broken = [pair for pair in permutations(running, 2) if not network.replicates(*pair)]
        cuts = [cut for pair in broken for cut in faults.link_faults(run, now, *pair)]
        too_few = (Config("controllers", str(len(voters))),) if len(voters) < _TOLERANT_VOTERS_MIN else ()
        return Reason("no-quorum", configs=too_few, evidence=(active,)).because(
            absences, lost_votes.values(), cuts, ending
        )
    has_resigned = any(change.node == active.node for change in now.past(changes, active.time_us + 1))
    interruptions = faults.last_absence(run, now, active.node, active.time_us)
    has_restarted = any(event.kind not in ("paused", "resumed") for event in interruptions)
    if active.node in with_majority and not (has_resigned or has_restarted):
        to_brokers = [faults.cuts(run, now, active.node, name) for name in run.names.values() if name not in voters]
        if len(to_brokers) < 2 or not all(to_brokers):  # with one broker, it may be the one that is cut off
            return None
        return Reason("controller-cut-off", active.node, evidence=(active,)).because(*to_brokers)
    causes = [event for name in voters for event in faults.last_absence(run, now, name, active.time_us)]
    for name in voters:
        causes += faults.obstacles(run, now, active.node, name)
        causes += faults.past_faults(run, now, active.node, name, active.time_us)
    configs = run.broker_configs(active.node, now.time_us, *_ELECTION_TIMERS)
    fetch_us, election_us = (1000 * int(config.value) for config in configs) if configs else (0, 0)
    since_us = max((cause.time_us for cause in causes), default=active.time_us)
    if not now.is_before(since_us + fetch_us + _ROUNDS_MAX * election_us):
        return Reason("no-winner", evidence=(active,)).because(causes, ending)
    return Reason("controller-election", configs=configs, evidence=(active,)).because(causes, ending)


def _lost_votes(run: IndexedRun, now: Now, voters: tuple[str, ...]) -> dict[str, Reason]:
    """Return the voters of a dynamic quorum that have come back with a new disk, and so are only observers."""
    reports = now.past(run.all(events.RaftVotersChanged))
    directories = next((one.event.directories for one in reversed(reports) if one.event.voters), ())
    own = {one.node: one for one in reports if one.node in voters} if directories else {}
    return {
        name: Reason("lost-vote", name, evidence=(report,))
        for name, report in own.items()
        if report.event.directory not in directories
    }


def account_of_replicas(run: IndexedRun, harm: Harm) -> Account | None:
    """Return why a partition lacked replicas in its ISR when it failed a check, if the trace shows that."""
    then = Now(run.time_us(harm.end_s) + 1000, 0)  # a result's times are rounded to milliseconds
    departures = Partition(run, TopicPartition.parse(harm.partition)).departures(then)
    links = tuple(event_links(run, departures))
    return Account(f"What happened to the replicas of {harm.partition}", links, harm) if links else None


def coordinator_of(run: IndexedRun, topic: str, name: str) -> Partition | None:
    """Return the partition whose leader coordinates a group or a transactional ID, if its topic exists."""
    key = run.coordinator_partition(topic, name)
    return None if key is None else Partition(run, key)


def coordinator_wait(run: IndexedRun, now: Now, topic: str, name: str) -> Reason | None:
    """Return why the coordinator of a group or a transactional ID cannot store anything."""
    if missing := creation_wait(run, now, topic):
        return missing
    partition = coordinator_of(run, topic, name)
    if partition is None or (reason := partition.any_wait(now)) is None:
        return None
    if reason.kind == "broker-session" and _returns_from_silence(partition, now):
        reason = replace(reason, kind="leader-away", configs=())  # clients would stay with it after an earlier election
    began = min(reason.causes, key=time_of, default=reason)
    return reason.because([Reason("coordinator", name, partitions=partition.names, evidence=began.evidence[:1])])


def _returns_from_silence(partition: Partition, now: Now) -> bool:
    """Whether a leader is frozen or cut off, and comes back before it is replaced."""
    leader, election = partition.leader(now), partition.next_election(now)
    began = partition.away(now, leader)[0]
    at_election = partition.away(Now(election.time_us, 0), leader) if election else []
    return began.kind in faults.SILENT and began not in at_election


def capacity_wait(run: IndexedRun, now: Now, broker: str, peer: str) -> Reason | None:
    """Return the resource of a broker for which a client or follower waits much of the time."""
    reports = run.of(CapacityAwaited, node=broker)
    if (first := now.next(reports)) is None or now.is_before(first.time_us - first.event.interval_us):
        return None
    waits = [
        (waited_us, report)
        for report in between(reports, first.time_us, first.time_us)
        for name, waited_us in zip(report.event.peers, report.event.waited_us, strict=True)
        if name == peer and 4 * waited_us >= report.event.interval_us
    ]
    if not waits:
        return None
    _, report = max(waits, key=lambda wait: wait[0])
    return Reason("capacity", broker, detail=report.event.resource, evidence=(report,)).because(
        faults.added_load(run, now)
    )


class Partition:
    """Each query returns None if the partition does not wait for that."""

    def __init__(self, run: IndexedRun, key: TopicPartition) -> None:
        self.run, self.key, self.states = run, key, run.states(key)
        self.names = (str(key),)
        self._roles = run.of(events.PartitionRoleChanged, partition=key)
        self._progress: dict[tuple[str, int], Events] = {}

    @cached_property
    def watermarks(self) -> Events:
        """The events that report a leader's high watermark."""
        marks = self.run.of(events.HighWatermarkAdvanced, events.PartitionRoleChanged, partition=self.key)
        return where(marks, lambda mark: mark.event.role == "leader")

    def leader(self, now: Now) -> str:
        """Return the leader in the newest metadata, or an empty string."""
        state = now.last(self.states)
        return "" if state is None or state.event.leader == NO_NODE else self.run.name(state.event.leader)

    def last_election(self, now: Now) -> Traced[Any] | None:
        """Return the state with which the present leader took over, unless it is the first leader."""
        return now.last(self._elections)

    def next_election(self, now: Now) -> Traced[Any] | None:
        """Return the state with which the next leader takes over."""
        return now.next(self._elections, lambda state: state.event.leader != NO_NODE)

    @cached_property
    def _elections(self) -> Events:
        return [new for old, new in pairwise(self.states) if old.event.leader != new.event.leader]

    def election_event(self, state: Traced[Any]) -> Reason:
        """Return the event that a broker became the leader."""
        before = self.states[self.states.index(state) - 1].event
        is_clean = state.event.leader in (*before.electable, *before.last_known_elr, *before.adding_replicas)
        kind = "elected" if is_clean else "elected-uncleanly"
        return Reason(kind, self.run.name(state.event.leader), partitions=self.names, evidence=(state,))

    def leader_wait(self, now: Now) -> Reason | None:
        """Return why the partition has no leader that runs and is in touch with the controller."""
        run, state = self.run, now.last(self.states)
        deletion = now.last(run.of(events.TopicDeleted, topic=self.key.topic))
        if deletion and state and deletion.event.metadata_offset > state.event.metadata_offset:
            steps = faults.operations(run, deletion.time_us, "delete-topic", self.key.topic)
            return Reason("no-topic", self.key.topic, evidence=(deletion,)).because(steps)
        if state is None:
            return None
        if not (leader := self.leader(now)):
            return self._offline(now, state).because(self._ending_election(now))
        if away := self.away(now, leader):
            titled = [replace(away[0], partitions=self.names), *away[1:]] if away[0].subject else away
            return self._leader_away(now, state, away).because(titled, self._ending_election(now))
        if run.is_traced and (role := now.next(self._roles, lambda role: role.node == leader)):
            own = [one for one in now.past(self._roles) if one.node == leader]
            is_unaware = role.event.role == "leader" and not (own and own[-1].event.role == "leader")
            if is_unaware:
                reason = Reason("leader-unaware", leader, partitions=self.names, evidence=(role,))
                return reason.because(self.controller_faults(now, leader))
        return None

    def away(self, now: Now, broker: str) -> list[Reason]:
        """Return the events since which a broker is down, paused, starting, or cut off from a working controller."""
        run = self.run
        if absent := faults.absence(run, now, broker):
            return absent
        change, ready = now.last(faults.processes(run, broker)), now.last(run.of(events.NodeReady, node=broker))
        is_starting = change and change.event.state == "started" and not (ready and ready.time_us >= change.time_us)
        if run.is_traced and is_starting:
            return faults.last_absence(run, now, broker)
        active = now.last(run.all(events.ControllerActivated))
        if active is None or not (cuts := faults.cuts(run, now, broker, active.node)):
            return []
        is_isolated = all(faults.cuts(run, now, broker, name) for name in run.names.values() if name != broker)
        quorum_is_the_cause = not is_isolated and quorum_wait(run, now) is not None
        return [] if quorum_is_the_cause else cuts

    def cut_off(self, now: Now, client: str) -> Reason | None:
        """Return what separates a client from the leader, or from its successor if the partition is waiting for one."""
        kind, leader = "cut-off", self.leader(now)
        if self.leader_wait(now) and (election := self.next_election(now)):
            kind, leader = "cut-off-from-successor", self.run.name(election.event.leader)
        if not leader or not (cuts := faults.cuts(self.run, now, client, leader)):
            return None
        return Reason(kind, client, (leader,), self.names, evidence=cuts[0].evidence).because(cuts)

    def why_unaware(self, now: Now, former: str) -> list[Reason]:
        """Return what keeps a former leader that is otherwise healthy from learning that it has been replaced."""
        roles = [role.event.role for role in now.past(self._roles) if role.node == former]
        if roles[-1:] != ["leader"] or self.away(now, former):
            return []
        quorum = quorum_wait(self.run, now)
        return list(quorum.causes) if quorum else self.controller_faults(now, former)

    def controller_faults(self, now: Now, broker: str) -> list[Reason]:
        """Return what keeps a broker from getting the active controller's metadata."""
        active = now.last(self.run.all(events.ControllerActivated))
        return faults.obstacles(self.run, now, broker, active.node) if active else []

    def _ending_election(self, now: Now) -> list[Reason]:
        """Return the election that ends the wait, without one of a broker that is not running."""

        def has_running_leader(state: Traced[Any]) -> bool:
            leader = state.event.leader
            return leader != NO_NODE and not faults.absence(self.run, Now(state.time_us, 0), self.run.name(leader))

        election = now.next(self._elections, has_running_leader)
        return [self.election_event(election)] if election else []

    def _leader_away(self, now: Now, state: Traced[Any], away: list[Reason]) -> Reason:
        run, leader = self.run, self.leader(now)
        others = [name for name in run.named(state.event.electable) if name != leader]
        if not run.is_traced:
            return Reason("leader-away", leader, partitions=self.names, evidence=(state,))
        if starting := self._starting(now, leader):
            return starting
        is_back = away[-1].kind == "started"
        if not others and not is_back:
            return self._eligible_wait(now, state, (leader,))
        if quorum := quorum_wait(run, now):
            return quorum
        active = now.last(run.all(events.ControllerActivated))
        configs = run.broker_configs(active.node if active else leader, now.time_us, _SESSION)
        kind = "old-session" if is_back else "broker-session"
        reason = Reason(kind, leader, partitions=self.names, configs=configs, evidence=(state,))
        return reason.because(self._controller_change(now, away[0].time_us))

    def _controller_change(self, now: Now, since_us: int) -> list[Reason]:
        """A new controller starts every broker's session again."""
        active = now.last(self.run.all(events.ControllerActivated))
        return [Reason("controller", active.node, evidence=(active,))] if active and active.time_us > since_us else []

    def _starting(self, now: Now, broker: str) -> Reason | None:
        phase = now.last(self.run.of(BrokerPhaseBegan, node=broker))
        if phase is None or faults.absence(self.run, now, broker):
            return None
        if not now.is_before(phase.time_us + phase.event.duration_us):
            return None
        return Reason(f"broker-{phase.event.phase}", broker, evidence=(phase,))

    def _offline(self, now: Now, state: Traced[Any]) -> Reason:
        run, event = self.run, state.event
        eligible = run.named(event.electable or event.last_known_elr or event.replicas)
        running = [name for name in eligible if not faults.absence(run, now, name)]
        histories = [cause for name in eligible for cause in self._history(now, name)]
        if running and (quorum := quorum_wait(run, now)):
            return quorum.because(histories)
        for name in running:
            if starting := self._starting(now, name):
                return starting.because(histories)
        return self._eligible_wait(now, state, eligible).because(histories)

    def _eligible_wait(self, now: Now, state: Traced[Any], eligible: tuple[str, ...]) -> Reason:
        replicas = self.run.named(state.event.replicas)
        failures = [event for name in eligible for event in faults.last_absence(self.run, now, name)]
        if sum(event.kind == "disk-filled" for event in failures) == len(eligible):  # other replicas would fill up too
            return Reason("full-replica", "", eligible, self.names, evidence=(state,)).because(failures)
        if len(replicas) == 1:
            configs = (topic_config(self.run, self.key.topic, "replication.factor", 1),)
            return Reason("only-replica", "", replicas, self.names, configs, evidence=(state,))
        others = [name for name in replicas if name not in eligible]
        setting = self.run.topic_setting(self.key.topic, eligible[0], now.time_us)
        is_forbidden = not setting.unclean_leader_election and not all(self.away(now, name) for name in others)
        unclean = (Config("unclean.leader.election.enable", "false", self.key.topic),) if is_forbidden else ()
        reason = Reason("eligible-replica", "", eligible, self.names, unclean, evidence=(state,))
        return reason.because(*(self._why_out_of_sync(now, name) for name in others))

    def _history(self, now: Now, broker: str) -> list[Reason]:
        """Return what keeps a broker from serving, or else what did so last."""
        present = self.away(now, broker) or faults.disk_failure(self.run, now, broker)
        present = present or self.controller_faults(now, broker)
        return present or self._why_out_of_sync(now, broker)

    def _why_out_of_sync(self, now: Now, broker: str) -> list[Reason]:
        """Return what kept a broker away when it last left the ISR, and what has happened to its process since."""
        run = self.run
        states = now.past(self.states)
        in_sync = [index for index, state in enumerate(states[:-1]) if broker in run.named(state.event.isr)]
        if not in_sync:
            return faults.obstacles(run, now, broker, self.leader(now))
        before, left = states[in_sync[-1]], states[in_sync[-1] + 1]
        then = Now(left.time_us - 1, left.time_us)
        peers = [name for name in run.named(before.event.isr) if name != broker]
        causes = self.away(then, broker) or faults.disk_failure(run, then, broker)
        causes = causes or self.controller_faults(then, broker)
        causes = causes or [fault for peer in peers for fault in faults.link_faults(run, then, broker, peer)]
        causes = causes or self._lost_heartbeats(broker, left.time_us)
        return [*causes, *faults.last_absence(run, now, broker, left.time_us)]

    def _lost_heartbeats(self, broker: str, time_us: int) -> list[Reason]:
        """Return why a healthy broker was fenced at a time, if its heartbeats went to a controller that was away."""
        run = self.run
        states = between(
            run.of(events.BrokerStateChanged, state="fenced"), time_us - _PROPAGATION_US, time_us + _PROPAGATION_US
        )
        fenced = next((state for state in states if run.name(state.event.broker) == broker), None)
        if fenced is None or not (session := run.broker_configs(fenced.node, time_us, _SESSION)):
            return []
        timeouts = between(run.of(HeartbeatTimedOut, node=broker), time_us - 1000 * int(session[0].value), time_us)
        if not timeouts:
            return []
        controller = run.name(timeouts[-1].event.controller)
        return [
            *faults.obstacles(run, Now(timeouts[-1].time_us, 0), controller, broker),
            Reason("lost-heartbeats", broker, (controller,), evidence=tuple(timeouts)),
            Reason("fenced", broker, configs=session, evidence=(fenced,)),
        ]

    def departures(self, now: Now) -> list[Reason]:
        """Return when and why the replicas that are not in sync left the ISR, and the last election."""
        run, found = self.run, []
        states = now.past(self.states)
        missing = {*states[-1].event.replicas} - {*states[-1].event.isr} if states else set()
        for number in sorted(missing):
            exits = [new for old, new in pairwise(states) if number in {*old.event.isr} - {*new.event.isr}]
            if exits and (causes := self._why_out_of_sync(now, run.name(number))):
                found += [*causes, Reason("out-of-sync", "", (run.name(number),), self.names, evidence=(exits[-1],))]
        election = self.last_election(now)
        return [*found, self.election_event(election)] if found and election and self.leader(now) else found

    def min_isr_wait(self, now: Now) -> Reason | None:
        """Return the replicas that are missing from an ISR that is too small to commit."""
        run, state = self.run, now.last(self.states)
        if state is None or not (leader := self.leader(now)):
            return None
        isr = run.named(state.event.isr)
        if (reason := self._shortage(now, state, isr, "min-isr")) is None:
            return None
        missing = reason.parties
        for name in missing:
            reason = reason.because(self._why_out_of_sync(now, name), faults.obstacles(run, now, name, leader))
        if not all(faults.absence(run, now, name) for name in missing) and (quorum := quorum_wait(run, now)):
            reason = reason.because(quorum.causes)
        grown = now.next(self.states, lambda later: len(later.event.isr) > len(isr))
        joined = tuple(name for name in run.named(grown.event.isr) if name not in isr) if grown else ()
        reason = reason.because([Reason("in-sync", "", joined, self.names, evidence=(grown,))] if grown else [])
        return self._under_throttle(now, reason, joined or missing) or reason

    def replica_shortage(self, now: Now) -> Reason | None:
        """Like `min_isr_wait`, but also while the ISR is large enough only because it still lists absent replicas."""
        if reason := self.min_isr_wait(now):
            return reason
        if (state := now.last(self.states)) is None or not self.leader(now):
            return None
        absences = {name: faults.absence(self.run, now, name) for name in self.run.named(state.event.isr)}
        working = tuple(name for name, absence in absences.items() if not absence)
        reason = self._shortage(now, state, working, "too-few-replicas") if working else None
        return reason and reason.because(*absences.values())

    def _shortage(self, now: Now, state: Traced[Any], present: tuple[str, ...], kind: str) -> Reason | None:
        """Return the wait for the other replicas, if some are too few to commit."""
        run, leader = self.run, self.leader(now)
        now.end_at_next(run.of(events.TopicConfigApplied, topic=self.key.topic))  # the minimum may change
        replicas = run.named(state.event.replicas)
        needed = run.topic_setting(self.key.topic, leader, now.time_us).min_insync_replicas
        if len(present) >= min(needed, len(replicas)):
            return None
        missing = tuple(name for name in replicas if name not in present)
        configs = (topic_config(run, self.key.topic, "min.insync.replicas", needed),)
        return Reason(kind, leader, missing, self.names, configs, evidence=(state,))

    def _under_throttle(self, now: Now, shortage: Reason, awaited: tuple[str, ...]) -> Reason | None:
        """Return a shortage as the wait for one of some replicas, if a replication throttle delays its next fetch."""
        run, leader = self.run, self.leader(now)
        for name in awaited:
            delays = [
                one
                for one in run.of(events.ReplicaThrottled, partition=self.key)
                if run.name(one.event.follower) == name
            ]
            if (delay := now.last(delays)) is None or faults.obstacles(run, now, name, leader):
                continue
            is_last_delay = now.next(delays) is None
            fetch = self._fetch_beyond(leader, delay.event.follower, delay.event.log_end_offset, delay.time_us)
            if is_last_delay and not now.is_before(fetch.time_us if fetch else None):
                continue
            rates = (
                *run.broker_configs(leader, delay.time_us, "leader.replication.throttled.rate"),
                *run.broker_configs(name, delay.time_us, "follower.replication.throttled.rate"),
            )
            configs = (*(rate for rate in rates if rate.value != _NO_THROTTLE), *shortage.configs)
            throttled = replace(shortage, kind="throttled-replica", parties=(name,), configs=configs, evidence=(delay,))
            return throttled.because(faults.operations(run, now.time_us, "reassign", self.names[0]))
        return None

    def commit_wait(self, now: Now, offset: int, since_us: int) -> Reason | None:
        """Return what keeps the leader from committing the record at an offset, which it has had since a time."""
        if reason := self.leader_wait(now) or self.min_isr_wait(now):
            return reason
        run, state, leader = self.run, now.last(self.states), self.leader(now)
        if state is None or not run.is_traced:
            return None
        followers = [number for number in state.event.isr if number != state.event.leader]
        fetches = {number: self._fetch_beyond(leader, number, offset, since_us) for number in followers}
        behind = {number: fetch for number, fetch in fetches.items() if now.is_before(fetch.time_us if fetch else None)}
        if not behind:
            return self._joining_follower_wait(now, state, offset)
        if blocked := self.follower_wait(now, run.named(behind)):
            return blocked
        for number in behind:
            for broker, peer in ((leader, fetcher_name(number)), (run.name(number), fetcher_name(number))):
                if capacity := capacity_wait(run, now, broker, peer):
                    return capacity
        reason = Reason("follower", leader, run.named(behind), self.names, evidence=(state,))
        for name in reason.parties:
            earlier = faults.last_absence(run, now, name, since_us) or faults.past_faults(
                run, now, name, leader, since_us
            )
            reason = reason.because(earlier)
        return reason.because(faults.local_faults(run, now, leader))

    def _joining_follower_wait(self, now: Now, state: Traced[Any], offset: int) -> Reason | None:
        """Return the followers outside the ISR that hold back the high watermark, because they are about to join."""
        run, leader, mark = self.run, self.leader(now), now.last(self.watermarks)
        outside = {*state.event.replicas} - {*state.event.isr}
        if not outside or mark is None or mark.event.high_watermark > offset:
            return None
        fetches = now.past(run.of(events.FollowerProgressed, partition=self.key), state.time_us)
        ends = {fetch.event.follower: fetch.event.log_end_offset for fetch in fetches if fetch.node == leader}
        joining = run.named(number for number, end in ends.items() if number in outside and end <= offset)
        reason = Reason("joining-follower", leader, joining, self.names, evidence=(state,))
        return reason.because(*(self._held_up(now, name, leader) for name in joining)) if joining else None

    def _fetch_beyond(self, leader: str, follower: int, offset: int, since_us: int) -> Traced[Any] | None:
        if (leader, follower) not in self._progress:
            fetches = self.run.of(events.FollowerProgressed, partition=self.key)
            self._progress[leader, follower] = where(
                fetches, lambda fetch: fetch.node == leader and fetch.event.follower == follower
            )
        then = Now(since_us - 1, since_us)
        return then.next(self._progress[leader, follower], lambda fetch: fetch.event.log_end_offset > offset)

    def follower_wait(self, now: Now, followers: tuple[str, ...] | None = None) -> Reason | None:
        """Return those of some followers, by default the whole ISR, that a fault holds up. The timer removes them."""
        run, state, leader = self.run, now.last(self.states), self.leader(now)
        if state is None or not leader:
            return None
        followers = followers or tuple(name for name in run.named(state.event.isr) if name != leader)
        causes = {name: self._held_up(now, name, leader) for name in followers}
        if not (held := tuple(name for name in followers if causes[name])):
            return None
        reason = Reason("follower", leader, held, self.names, evidence=(state,)).because(*causes.values())
        shrunk = now.next(self.states, lambda later: not {*held} <= {*run.named(later.event.isr)})
        is_still_held = shrunk and any(self._held_up(Now(shrunk.time_us - 1, 0), name, leader) for name in held)
        is_silent = any(faults.absence(run, now, name) or faults.cuts(run, now, name, leader) for name in held)
        if not run.is_traced or not (is_silent or is_still_held):
            return reason
        if quorum := quorum_wait(run, now):
            return Reason("follower-without-quorum", leader, held, self.names, evidence=(state,)).because(
                reason.causes, quorum.causes
            )
        timer = _SESSION if any(self.away(now, name) for name in held) else "replica.lag.time.max.ms"
        ending: list[Reason] = []
        if shrunk and is_still_held:
            requests = between(run.of(events.IsrChangeRequested, partition=self.key), state.time_us, shrunk.time_us)
            is_requested = any(not {*held} <= {*run.named(request.event.isr)} for request in requests)
            timer = "replica.lag.time.max.ms" if is_requested else timer
            removed = tuple(name for name in held if name not in run.named(shrunk.event.isr))
            ending = [Reason("out-of-sync", "", removed, self.names, evidence=(shrunk,))]
        configs = run.broker_configs(leader, now.time_us, timer)
        return Reason(
            "follower-timer" if is_silent or timer == _SESSION else "slow-follower",
            leader,
            held,
            self.names,
            configs,
            evidence=(state,),
        ).because(reason.causes, ending)

    def _held_up(self, now: Now, follower: str, leader: str) -> list[Reason]:
        away = self.away(now, follower)
        is_running = not away or away[0].kind == "fault"
        return faults.obstacles(self.run, now, follower, leader) if is_running else away

    def any_wait(self, now: Now) -> Reason | None:
        """Return what keeps the partition from committing any record."""
        return self.leader_wait(now) or self.min_isr_wait(now) or self.follower_wait(now)

    def outage_blocker(self, end_us: int) -> Blocker:
        """Return what the partition waits for in an outage that ends at a time."""
        return Overlap(self._outage_wait, end_us, self.replica_shortage)

    def _outage_wait(self, now: Now) -> Reason | None:
        """Like `any_wait`, or else return what cuts all clients off, or holds up the oldest uncommitted record."""
        if reason := self.any_wait(now):
            return reason
        clients = dict.fromkeys(start.node for start in self.run.all(WorkloadStarted))
        cuts = [self.cut_off(now, client) for client in clients]
        if cuts and all(cuts):
            return cuts[0]
        mark = now.last(self.watermarks)
        return self.commit_wait(now, mark.event.high_watermark, mark.time_us) if mark else None
