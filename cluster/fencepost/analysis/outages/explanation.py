"""Turns the periods that a tracker has measured into the outages of a result."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cached_property

from fencepost.analysis.cluster.wording import listed
from fencepost.analysis.outages.clues import Clue, Clues, collapsed
from fencepost.analysis.outages.links import Account, Linker
from fencepost.analysis.outages.obstacles import obstacle_of, obstacles
from fencepost.analysis.outages.outage import (
    CLIENT_KINDS,
    OFFSETS_TOPIC,
    Outage,
    OutageEvent,
    Problem,
    SubjectKind,
    duration_text,
)
from fencepost.analysis.outages.overload import Overloads
from fencepost.analysis.outages.periods import Period, simultaneous
from fencepost.analysis.outages.producers import ProducerWaits
from fencepost.analysis.outages.reader import Reader
from fencepost.analysis.outages.thresholds import HANDOVER_US, OUTAGE_US
from fencepost.analysis.outages.tracker import OutageTracker
from fencepost.base.ids import TRANSACTION_TOPIC, TopicPartition
from fencepost.base.plain_text import shown
from fencepost.base.trace.clients import LoginFailed, RequestFailed
from fencepost.base.trace.event import Traced
from fencepost.base.trace.selection import select
from fencepost.base.trace.waits import WorkloadFailed
from fencepost.base.units import US_PER_SECOND

_COMMITS = ("OffsetCommit", "TxnOffsetCommit", "ShareAcknowledge")
_CLUSTER_HARMS: dict[Problem, str] = {
    "unreadable": "could not be read or written",
    "unwritable": "could not be written with acks=all",
    "blocked": "was blocked by an open transaction",
    "inactive": "had no active controller",
    "unavailable": "was out of service",
}


class Explanation:
    """The outages of a run up to `now_us`."""

    def __init__(self, tracker: OutageTracker, trace: Sequence[Traced], since_us: int, now_us: int) -> None:
        self.obstacles = obstacles(trace, since_us, tracker.phases["faults"])
        self.tracker, self._trace, self.now_us = tracker, trace, now_us

    @cached_property
    def _clues(self) -> Clues:
        return Clues(self._trace, self.tracker.state)

    @cached_property
    def linker(self) -> Linker:
        """Built on first use, because a run without outages does not need the index of its trace."""
        return Linker(self.tracker, self._clues, Overloads(self._trace, self.tracker.state), self.now_us)

    def rejected_clients(self) -> set[str]:
        """Return the clients that met an obstacle or could not commit, even if they kept working."""
        return {
            getattr(one.event, "client", one.node)
            for one in select(self._trace, RequestFailed, LoginFailed, WorkloadFailed)
            if obstacle_of(one) or (isinstance(one.event, RequestFailed) and one.event.api in _COMMITS)
        }

    def outages(self) -> tuple[Outage, ...]:
        """Return those of clients, of topics and controllers, of internal topics, and of brokers; longest first."""
        found = list(self._of_cluster())
        for producer in self.tracker.sends.producers.values():
            found += (self._of_producer(producer, waits) for waits in simultaneous(producer.periods(self.now_us)))
        for reader in self.tracker.reads.readers():
            found += (
                self._of_reader(reader, waits) for waits in simultaneous(self.tracker.stalls(reader, self.now_us))
            )
        return tuple(sorted(found, key=_rank))

    def _of_cluster(self) -> Iterator[Outage]:
        cluster, now_us = self.tracker.cluster, self.now_us
        periods: list[tuple[SubjectKind, TopicPartition | str, Problem, Period]] = []
        for key, track in cluster.unreadable.items():
            offline = track.periods(now_us)
            periods += [("partition", key, "unreadable", one) for one in offline]
            periods += [
                ("partition", key, "unwritable", one)
                for one in cluster.unwritable(key, now_us)
                if all(one.overlap_us(other) < one.length_us - HANDOVER_US for other in offline)
            ]
            periods += [("partition", key, "blocked", one) for one in self.tracker.blocked(key, now_us)]
        periods += [("controllers", "controllers", "inactive", one) for one in cluster.controllers.periods(now_us)]
        for name, track in cluster.brokers.items():
            failing = cluster.failing_brokers[name].periods(now_us)
            periods += [
                ("broker", name, "unavailable", one)
                for one in track.periods(now_us)
                if any(one.overlap_us(other) >= OUTAGE_US for other in failing)
            ]
        for kind, subject, problem, period in periods:
            if period.length_us >= OUTAGE_US and self.tracker.is_of_experiment(period):
                account = self.linker.of_cluster(period, subject if isinstance(subject, TopicPartition) else None)
                harm = f"{_CLUSTER_HARMS[problem]} {_length_text([period])}"
                yield replace(self._outage(kind, str(subject), [period], account), problem=problem, harm=harm)

    def account_of_sends(self, producer: ProducerWaits, waits: Sequence[Period]) -> Account:
        """Return what belongs to a producer's waits."""
        cluster, now_us = self.tracker.cluster, self.now_us
        needs_isr = self.tracker.state.setting.client(producer.name).acks == "all"
        needed = [
            (key, one)
            for key in self._needed(waits)
            for one in (cluster.unwritable(key, now_us) if needs_isr else cluster.unreadable[key].periods(now_us))
        ]
        coordinator = self.linker.coordinator(TRANSACTION_TOPIC, producer.transactional_id)
        return self.linker.of_client(waits, sorted(producer.names), needed, coordinator)

    def _needed(self, waits: Sequence[Period]) -> list[TopicPartition]:
        """Return the partitions of some waits. A send without a partition needed any of its topic's."""
        keys = {one.partition for one in waits}
        return [key for key in self.tracker.cluster.unreadable if key in keys or (key.topic, -1) in keys]

    def _of_producer(self, producer: ProducerWaits, waits: Sequence[Period]) -> Outage:
        outage = self._outage("producer", producer.name, waits, self.account_of_sends(producer, waits))
        if waits[0].excludes(producer.acked_us):
            harm = f"could not write {_length_text(waits[:1])}"
        else:
            harm = f"could not write to {self._partitions_text(waits)} {_length_text(waits)}"
        records, failed = producer.sends_during(waits)
        return replace(outage, problem="unwritable", harm=harm, records=records, failed=failed)

    def _of_reader(self, reader: Reader, waits: Sequence[Period]) -> Outage:
        period, keys = waits[0], self._needed(waits)
        is_total = all(period.excludes(one.times_us) for one in reader.progress.values())
        owners = sorted({name for one in waits for name in one.clients if name})
        members = owners if owners and reader.is_built_in and not is_total else sorted(reader.names)
        is_stopped = is_total and self._were_stopped(reader, period)
        needed = [(key, one) for key in keys for one in self.tracker.cluster.unreadable[key].periods(self.now_us)]
        if reader.reads_committed:
            needed += [(key, one) for key in keys for one in self.tracker.blocked(key, self.now_us)]
        needed += self._outages_of_output(reader, period)
        group = reader.name if reader.kind == "group" else ""
        coordinator = self.linker.coordinator(OFFSETS_TOPIC, group)
        account = self.linker.of_client(waits, members, () if is_stopped else needed, coordinator)
        self.linker.add_members(account, period, members, group)
        if group and not account.explains(period):
            self._add_membership(account, reader, waits, is_total=is_total)
        harm = "processed nothing" if reader.witness == "processed" else "received nothing"
        harm += "" if period.excludes(reader.repeated_us) else " new"
        harm += (
            f" {_length_text([period])}" if is_total else f" from {self._partitions_text(waits)} {_length_text(waits)}"
        )
        return replace(
            self._outage(reader.kind, reader.name, waits, account),
            problem="stopped" if is_stopped else "stalled",
            harm=f"{harm}, because the scenario stopped it" if is_stopped else harm,
            records=max(sum(reader.lag(key, end_us) for key in keys) for end_us in _first_and_last_end(waits)),
        )

    def _outages_of_output(self, reader: Reader, period: Period) -> list[tuple[TopicPartition, Period]]:
        """A copier finishes its input by writing, so it also waits for the partitions that its sends wait for."""
        copier = self.tracker.sends.producers.get(reader.name)
        if copier is None or not reader.is_built_in or reader.name not in reader.members:
            return []
        sends = [one for one in copier.periods(self.now_us) if one.overlap_us(period) > 0]
        return [(key, one) for key in self._needed(sends) for one in self.tracker.cluster.unwritable(key, self.now_us)]

    def _add_membership(self, account: Account, reader: Reader, waits: Sequence[Period], *, is_total: bool) -> None:
        """Add the members that were joining during a stall, and the partitions that had no owner."""
        period, group = waits[0], shown(reader.name)
        for name, started_us in reader.members.items():
            assigned_us = reader.assigned_us.get(name, started_us + OUTAGE_US)
            if started_us <= period.began_us + OUTAGE_US and period.began_us <= assigned_us:
                account.clues.append(Clue(started_us, "client", f"a new member of {group} starts"))
        if reader.is_built_in and not is_total and not any(one.clients for one in waits):
            text = f"no member of {group} is assigned {self._partitions_text(waits)}"
            account.clues.append(Clue(period.began_us, "cluster", text, lasted_us=period.length_us))
        if period.partition is not None and period.began_us < min(
            reader.positions[period.partition].times_us[:1], default=period.ended_us
        ):
            self.linker.add_creation(account, period)

    def _were_stopped(self, reader: Reader, period: Period) -> bool:
        """Whether steps kept every member from running, from the start of a stall and for most of it."""
        members = reader.members if reader.is_built_in else filter(None, reader.progress)
        middle_us = period.began_us + period.length_us * 2 // 3
        histories = [self._clues.of_process(name, period.began_us, middle_us) for name in members]
        return bool(histories) and all(
            clues and clues[0].time_us <= period.began_us + OUTAGE_US and all(one.kind == "fault" for one in clues)
            for clues in histories
        )

    def _partitions_text(self, waits: Sequence[Period]) -> str:
        keys = sorted({one.partition for one in waits if one.partition is not None})
        topics = listed(sorted({key.topic for key in keys if key.topic}) or ["its topics"])
        if any(key.partition < 0 for key in keys):
            return f"part of {topics}"
        return listed([str(key) for key in keys]) if len(keys) <= 2 else f"{len(keys)} partitions of {topics}"

    def _outage(self, kind: SubjectKind, name: str, periods: Sequence[Period], account: Account) -> Outage:
        period = periods[0]
        account.clues = [one for one in account.clues if one.time_us <= period.until_resumed().ended_us]
        ended, until = self.linker.ending(period, account)
        keys = sorted({one.partition for one in periods if one.partition is not None})
        return Outage(
            kind,
            name,
            problem="stalled",
            start_s=self._seconds(period.began_us),
            end_s=self._seconds(period.ended_us),
            duration_s=round(period.length_us / US_PER_SECOND, 3),
            harm="",
            ended=ended,
            until=until,
            partitions=tuple(str(key) for key in keys if key.partition >= 0),
            waited_for=tuple(one for one in account.waited_for if one != name),
            events=self.events(account),
        )

    def events(self, account: Account) -> tuple[OutageEvent, ...]:
        """Return the events of an account, in order."""
        indexes = {key: index for index, key in enumerate(self.obstacles)}
        return tuple(
            OutageEvent(
                self._seconds(one.time_us),
                one.kind,
                one.text,
                one.times,
                indexes.get(one.obstacle),
                round(one.lasted_us / US_PER_SECOND, 3),
            )
            for one in collapsed(account.clues)
        )

    def _seconds(self, time_us: int) -> float:
        return round((time_us - self.tracker.phases["faults"]) / US_PER_SECOND, 3)


def _first_and_last_end(waits: Sequence[Period]) -> tuple[int, int]:
    return min(one.ended_us for one in waits), waits[0].ended_us


def _length_text(periods: Sequence[Period]) -> str:
    longest = periods[0]
    is_uneven = longest.length_us - periods[-1].length_us >= OUTAGE_US
    qualifier = "up to " if is_uneven else "at least " if longest.is_open else ""
    return f"for {qualifier}{duration_text(longest.length_us / US_PER_SECOND)}"


def _rank(outage: Outage) -> tuple[int, float]:
    of_cluster = 3 if outage.kind == "broker" else 2 if outage.is_internal else 1
    return 0 if outage.kind in CLIENT_KINDS else of_cluster, -outage.duration_s
