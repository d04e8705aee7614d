"""Selects the events and steps that belong to an outage, and decides how it ended.

A client's outage is linked to the cluster's only through the partitions that it waited for, or through errors and waits
that name its coordinator. Events that merely happened at the same time are left out.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence

from msgspec import Struct, field

from fencepost.analysis.cluster.steps import Firing
from fencepost.analysis.cluster.wording import listed
from fencepost.analysis.outages.clues import Clue, Clues, between
from fencepost.analysis.outages.outage import Ending, duration_text
from fencepost.analysis.outages.overload import Overloads
from fencepost.analysis.outages.periods import Period
from fencepost.analysis.outages.thresholds import HANDOVER_US, OUTAGE_US
from fencepost.analysis.outages.tracker import OutageTracker
from fencepost.base.fault_catalogue import kind_of
from fencepost.base.ids import TRANSACTION_TOPIC, TopicPartition
from fencepost.base.key_hash import key_hash
from fencepost.base.trace.events import base_step
from fencepost.base.units import US_PER_SECOND

_BY_ITSELF: tuple[Ending, str] = "itself", "and recovered by itself"
_SHOWN_BY_THEIR_EFFECT = ("kill", "stop", "start", "restart", "pause", "resume", "power-off")
_NO_EFFECT_ON_NODES = ("fail", "lose-reply", "blackhole", "reassign")
_LASTING_OPERATIONS = (
    "config",
    "reassign",
    "quota",
    "revoke",
    "password",
    "delete-topic",
    "remove-controller",
    "reconfigure",
)


class Account(Struct):
    """What belongs to one outage."""

    clues: list[Clue] = field(default_factory=list)
    steps: dict[str, Firing] = field(default_factory=dict)
    waited_for: dict[str, None] = field(default_factory=dict)
    linked_us: int = 0
    """How much of a client's wait the linked outages cover."""
    isr: set[str] = field(default_factory=set)
    """The replicas with which its partitions resumed. The return of any other broker was not needed."""
    expired_us: int = 0
    """When its group last stopped waiting for a killed member. No earlier step can have ended the outage."""

    def explains(self, period: Period) -> bool:
        """Whether the linked outages cover most of a client's wait."""
        return 3 * self.linked_us >= 2 * period.length_us

    def link(self, name: str, other: Account, *, has_clues: bool = True) -> None:
        """Include the account of an outage that this one waited for."""
        self.clues += other.clues if has_clues else ()
        self.steps |= other.steps
        self.isr |= other.isr
        self.waited_for |= {name: None} | other.waited_for


class Linker:
    """Builds the accounts of one run."""

    def __init__(self, tracker: OutageTracker, clues: Clues, overloads: Overloads, now_us: int) -> None:
        self._overloads = overloads
        self._tracker, self._clues, self._now_us = tracker, clues, now_us
        self._no_controller = tracker.cluster.controllers.periods(now_us)

    def of_cluster(self, period: Period, key: TopicPartition | None = None) -> Account:
        """Return the account of an outage of a partition, a broker or the controllers."""
        account = Account(isr=set(period.isr))
        ends_us = [*(time_us for time_us, _ in period.reasons[1:]), period.ended_us]
        seen: set[str] = set()
        for (time_us, reason), end_us in zip(period.reasons, ends_us, strict=True):
            part = Period(time_us, end_us)
            for node in (one for one in reason.nodes if one not in seen):
                seen.add(node)
                peers = {*reason.nodes, *reason.peers, *self._tracker.state.voters()}
                self._add_node(account, node, peers, Period(time_us, period.ended_us))
            if reason.text and (part.length_us >= OUTAGE_US / 2 or len(period.reasons) == 1):
                account.clues.append(Clue(time_us, "cluster", reason.text, lasted_us=part.length_us))
            for other in self._no_controller if reason.needs_controller else ():
                if other.overlap_us(part) >= max(OUTAGE_US, part.length_us / 2):
                    account.link("controllers", self.of_cluster(other))
        if all(self._clues.has_returned(node, period.began_us, period.ended_us) for node in period.isr):
            for node in period.isr:  # as in an unclean election
                self._add_node(account, node, (), period)
        if key is not None:
            self._add_steps(account, self._steps(period, (key.topic, str(key))))
            self._add_overloads(account, period, self._overloads.of_partition(period, key))
        if period.recovery:
            account.clues.append(Clue(period.ended_us, "recovery", period.recovery))
        return account

    def _add_node(self, account: Account, node: str, peers: Collection[str], period: Period) -> None:
        """Add what happened to a missing node. If a step took it down, faults on its links and disk are irrelevant."""
        clues = self._clues.of_process(node, period.began_us, period.ended_us)
        steps = self._steps(period, (node,), peers)
        if any(one.kind == "fault" and one.time_us <= period.began_us for one in clues):
            back_us = next((one.time_us for one in clues if one.kind == "recovery"), period.ended_us)
            is_back = back_us < period.ended_us
            steps = [one for one in steps if _acts_on_process(one) or (is_back and _is_active(one, back_us))]
        account.clues += clues
        self._add_steps(account, (one for one in steps if one.event.action not in _NO_EFFECT_ON_NODES))
        if clues:
            account.waited_for[node] = None

    def of_client(
        self,
        periods: Sequence[Period],
        names: Collection[str],
        needed: Iterable[tuple[TopicPartition, Period]],
        coordinator: TopicPartition | None,
    ) -> Account:
        """Return the account of a client's waits. `needed` are the outages of the partitions that it waited for."""
        period, account = periods[0].until_resumed(), Account()
        keys = [one.partition for one in periods if one.partition is not None]
        wanted = {str(key) for key in keys if key.partition >= 0}
        since_us = period.began_us - OUTAGE_US  # its trouble may begin before a record is due
        errors = [
            clue
            for name in names
            for clue in between(self._clues.errors[name], since_us, period.ended_us)
            if not clue.partitions or not wanted or not wanted.isdisjoint(clue.partitions)
        ]
        self._link(account, period, needed)
        is_transactional = coordinator is not None and coordinator.topic == TRANSACTION_TOPIC
        waits_silently = is_transactional and not account.explains(period)  # each transaction writes to that partition
        if coordinator is not None and (waits_silently or any(one.needs_coordinator for one in errors)):
            outages = self._tracker.cluster.unwritable(coordinator, self._now_us)
            self._link(account, period, [(coordinator, one) for one in outages])
            keys.append(coordinator)
        account.clues += errors
        self._add_steps(account, self._steps_on_traffic(account, period, names, keys))
        self._add_overloads(account, period, self._overloads.of_client(period, names, keys, needs_followers=False))
        if not account.explains(period):
            self._add_brokers(account, period, names, keys)
            self._add_steps(account, self._steps(period, {name for key in keys for name in (key.topic, str(key))}))
        return account

    def _capacity_waits(self, period: Period, names: Collection[str], keys: Sequence[TopicPartition]) -> list[Clue]:
        """Only a producer with acks=all waits for followers. A consumer's outage is about committed records."""
        tracker = self._tracker
        producers = (name for name in names if name in tracker.sends.producers)
        needs_followers = any(tracker.state.setting.client(name).acks == "all" for name in producers)
        return self._overloads.of_client(period, names, keys, needs_followers=needs_followers)

    def _add_overloads(self, account: Account, period: Period, clues: Sequence[Clue]) -> None:
        """Add waits for the capacity of brokers, and the steps that limited it."""
        brokers = dict.fromkeys(one.broker for one in clues)
        account.clues += clues
        account.waited_for |= brokers
        self._add_steps(account, (one for one in self._steps(period, brokers) if one.event.action == "limit"))

    def _steps_on_traffic(
        self, account: Account, period: Period, names: Collection[str], keys: Sequence[TopicPartition]
    ) -> list[Firing]:
        """Return the steps on a client's traffic with the replicas that it waited for.

        It also needs metadata and a coordinator, so without another explanation its links to any broker count.
        """
        steps = [one for one in self._steps(period, names) if not _acts_on_process(one)]
        replicas = {name for key in keys for name in self._tracker.state.replicas(key)}
        needed = [one for one in steps if self._clues.touches(one, names, replicas)]
        return needed if replicas and (needed or account.explains(period)) else steps

    def _link(self, account: Account, period: Period, outages: Iterable[tuple[TopicPartition, Period]]) -> None:
        """Link the outages that overlap a wait. Of those that happened together, one tells the story."""
        told: list[Period] = []
        for key, outage in sorted(outages, key=lambda one: -one[1].overlap_us(period) // HANDOVER_US):
            if outage.overlap_us(period) > min(OUTAGE_US, period.length_us // 10, outage.length_us // 2):
                is_new = all(2 * outage.overlap_us(one) < outage.length_us for one in told)
                account.link(str(key), self.of_cluster(outage, key), has_clues=is_new)
                if is_new:
                    told.append(outage)
                    account.linked_us += outage.overlap_us(period)

    def _add_brokers(
        self, account: Account, period: Period, names: Collection[str], keys: Sequence[TopicPartition]
    ) -> None:
        """Add the failed connections to the leaders that a client needed, or to any broker if it had no metadata."""
        leaders: set[str] = set()
        for key in keys:
            terms = self._tracker.cluster.leaders.get(key, [])
            leaders.update([name for time_us, name in terms if time_us < period.began_us - OUTAGE_US][-1:])
            leaders.update(
                name for time_us, name in terms if -OUTAGE_US <= time_us - period.began_us <= period.length_us
            )
        failures = [
            clue
            for name in names
            for clue in between(self._clues.connections[name], period.began_us, period.ended_us)
            if not leaders or not clue.broker or clue.broker in leaders
        ]
        account.clues += failures
        if any(not one.broker for one in failures):
            of_brokers = self._steps(period, self._tracker.state.brokers)
            self._add_steps(account, (one for one in of_brokers if one.event.action == "expire-certificate"))
        for broker in dict.fromkeys(one.broker for one in failures if one.broker):
            self._add_node(account, broker, names, period)

    def add_members(self, account: Account, period: Period, members: Iterable[str], group: str) -> None:
        """Add what happened to the processes of the consumers that should have read, and to their group."""
        for name in members:
            for clue in self._clues.of_process(name, period.began_us - OUTAGE_US, period.ended_us):
                timeout_ms = self._clues.session_timeouts_ms.get(name)
                has_session = timeout_ms and getattr(clue.source, "state", "") == "killed"
                session = f" without leaving its group (session.timeout.ms={timeout_ms})" if has_session else ""
                account.clues.append(clue._replace(text=clue.text + session))
            self._add_steps(account, filter(_acts_on_process, self._steps(period, (name,))))
        if group and not account.explains(period):
            since_us, until_us = period.began_us - OUTAGE_US, period.ended_us - HANDOVER_US
            expiries = between(self._clues.expiries[group], period.began_us, period.ended_us)
            account.clues += between(self._clues.rebalances[group], since_us, until_us) + expiries
            account.expired_us = expiries[-1].time_us if expiries else 0
            self._add_steps(account, self._steps(period, (group,)))

    def add_creation(self, account: Account, period: Period) -> None:
        """Add the step that created the partition of a wait, if one did."""
        if period.partition is not None and (terms := self._tracker.cluster.leaders.get(period.partition)):
            steps = self._steps(Period(terms[0][0], terms[0][0]), (period.partition.topic,))
            self._add_steps(account, (one for one in steps if one.event.action in ("add-partitions", "create-topic")))

    def of_peak(self, period: Period, names: Collection[str], key: TopicPartition | None = None) -> Account:
        """Return the steps that acted on a client, or on the replicas that its slowest send waited for."""
        account = Account()
        steps = self._steps(period, names)
        if key is not None:
            replicas = self._tracker.state.replicas(key)
            steps += self._steps(period, (*replicas, key.topic, str(key)), (*replicas, *names))
        account.clues += map(self._clues.of_step, steps)
        account.clues += self._capacity_waits(period, names, [] if key is None else [key])
        return account

    def coordinator(self, topic: str, name: str) -> TopicPartition | None:
        """Return the partition that stores a group or a transactional ID."""
        partitions = self._tracker.state.partition_count(topic)
        return TopicPartition(topic, key_hash(name) % partitions) if partitions and name else None

    def _steps(self, period: Period, names: Collection[str], peers: Collection[str] | None = None) -> list[Firing]:
        return [
            one
            for one in self._clues.firings
            if one.fired_us <= period.ended_us and _is_active(one, period.began_us)
            if self._clues.touches(one, names, peers)
        ]

    def _add_steps(self, account: Account, steps: Iterable[Firing]) -> None:
        for firing in steps:
            account.steps[firing.event.step] = firing
            if firing.event.action not in _SHOWN_BY_THEIR_EFFECT:
                account.clues.append(self._clues.of_step(firing))

    def _has_taken_effect(self, firing: Firing, period: Period, account: Account) -> bool:
        """A broker has not ended an outage if it is still starting, or if the partitions resumed without it."""
        if not _acts_on_process(firing):
            return True
        return any(
            self._clues.has_returned(name, period.began_us, period.ended_us + OUTAGE_US)
            for name in firing.event.targets
            if name not in self._bypassed(account)
        )

    def _bypassed(self, account: Account) -> set[str]:
        if not account.isr or "controllers" in account.waited_for:
            return set()
        return set(self._tracker.state.brokers) - account.isr

    def ending(self, period: Period, account: Account) -> tuple[Ending, str]:
        """Return how an outage ended: after the last of its own steps that ended or fired during it, if any did."""
        period = period.until_resumed()
        if period.is_interrupted:
            return "step", "until it stopped running"
        if period.is_open:
            return "never", "and had not recovered by then"
        is_explained = bool(account.steps) or any(one.kind != "client" for one in account.clues)
        steps = account.steps.values() if is_explained else self._clues.firings
        remedies = [
            remedy for one in steps if (remedy := _remedy(one)) and self._has_taken_effect(one, period, account)
        ]
        first_us, last_us = period.began_us + min(OUTAGE_US, period.length_us) // 2, period.ended_us + HANDOVER_US
        time_us, text = max((one for one in remedies if first_us < one[0] <= last_us), default=(0, ""))
        heal_us = self._tracker.phases.get("heal", last_us + 1)
        if account.expired_us > time_us:
            return _BY_ITSELF
        if text and not is_explained:
            return "unknown", "and then recovered"
        bypassed = self._bypassed(account)
        is_restarted = any(
            one.kind == "recovery" and one.source and one.time_us >= heal_us
            for one in account.clues
            if one.process is None or one.process[0] not in bypassed
        )
        ended: Ending = "step"
        if time_us >= heal_us or is_restarted or (not text and 0 <= period.ended_us - heal_us < OUTAGE_US):
            ended, time_us, text = "healing", heal_us, "the final healing"
        elif not text:
            return _BY_ITSELF
        delay_us = period.ended_us - time_us
        return (
            ended,
            f"until {duration_text(delay_us / US_PER_SECOND) + ' after ' if delay_us >= OUTAGE_US else ''}{text}",
        )


def _acts_on_process(firing: Firing) -> bool:
    kind = kind_of(firing.event.action)
    return kind.group == "process" or kind.ends_process != "no"


def _is_lasting(firing: Firing) -> bool:
    is_temporary_change = firing.event.action == "reconfigure" and firing.ended_us is not None
    return is_temporary_change or kind_of(firing.event.action).is_lasting


def _is_active(firing: Firing, since_us: int) -> bool:
    """Whether a step had an effect at a time or later."""
    if _is_lasting(firing):
        return firing.ended_us is None or firing.ended_us >= since_us
    return firing.event.action in _LASTING_OPERATIONS or firing.fired_us >= since_us - OUTAGE_US


def _remedy(firing: Firing) -> tuple[int, str] | None:
    """Return when a step may have ended an outage, and how. The nodes of a rolling restart return without help."""
    event, kind = firing.event, kind_of(firing.event.action)
    time_us = firing.ended_us if _is_lasting(firing) else firing.fired_us
    if time_us is None or event.action == "rolling-restart":
        return None
    if kind.takes_down or event.action in ("start", "pause", "resume"):
        verb = "resumed" if event.action in ("pause", "resume") else "started"
        return time_us, f"{listed(event.targets)} {'were' if event.targets[1:] else 'was'} {verb}"
    return time_us, f"step {base_step(event.step)}{' ended' if _is_lasting(firing) else ''}"
