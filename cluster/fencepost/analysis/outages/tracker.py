"""Follows a trace from the start of its fault phase, and answers how long each subject has been without service."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from msgspec.structs import replace

from fencepost.analysis.clients.trace_model import TraceModel
from fencepost.analysis.outages.backlog import Backlog
from fencepost.analysis.outages.cluster import ClusterOutages
from fencepost.analysis.outages.consumers import ConsumerOutages
from fencepost.analysis.outages.periods import Period
from fencepost.analysis.outages.producers import ProducerOutages, ProducerWaits
from fencepost.analysis.outages.reader import Reader
from fencepost.analysis.outages.thresholds import OUTAGE_US, STARTUP_US, TRANSACTION_US_MAX
from fencepost.base.fault_catalogue import BY_VERB, kind_of
from fencepost.base.ids import TopicPartition
from fencepost.base.plain_text import shown
from fencepost.base.trace.events import PhaseBegan, StepFired, Traced, base_step
from fencepost.base.trace.histories import ClientOpened
from fencepost.base.trace.waits import WorkloadStarted

_HARMLESS_STEPS = ("start", "produce", "create-topic")


class Longest(NamedTuple):
    """A subject's longest outage. With a `doubt`, it may be longer. `is_open` if more time could remove the doubt."""

    length_us: int
    doubt: str = ""
    is_open: bool = False
    caveat: str = ""


class OutageTracker:
    """Subscribes itself to a model. `is_traced` is false for brokers that only the lab polls."""

    def __init__(self, model: TraceModel, *, is_traced: bool = True) -> None:
        self._model = model
        self.state = model.state
        self.backlog = Backlog(self.state, is_traced=is_traced)
        self.cluster = ClusterOutages(self.state)
        self.sends = ProducerOutages(self.state)
        self.reads = ConsumerOutages(self.state, self.backlog)
        self.phases: dict[str, int] = {}
        self.first_fault_us: int | None = None
        self.faulted_clients: set[str] = set()
        self.one_time_producers: set[str] = set()
        self._transaction_us: dict[str, int] = {}
        model.subscribe({PhaseBegan.kind: self._on_phase, ClientOpened.kind: self.sends.on_opened})
        model.subscribe({ClientOpened.kind: self.reads.on_opened, WorkloadStarted.kind: self._on_workload})

    def _on_phase(self, traced: Traced, event: PhaseBegan) -> None:
        if event.phase == "faults" and "faults" not in self.phases:
            self.cluster.refresh()
            self.backlog.add_existing()
            self.reads.add_existing()
            for part in (self.cluster, self.backlog, self.sends, self.reads):
                self._model.subscribe(part.handlers)
            self._model.subscribe({StepFired.kind: self._on_step})
            self.first_fault_us = traced.time_us if self.state.active_steps else None
        self.phases.setdefault(event.phase, traced.time_us)
        self.sends.is_ending = self.reads.is_ending = "heal" in self.phases

    def _on_step(self, traced: Traced, event: StepFired) -> None:
        if event.action == "produce":
            self.one_time_producers.add(base_step(event.step))
        elif event.action != "start" and kind_of(event.action).group == "process":
            self.faulted_clients.update(event.targets)
        if (
            self.first_fault_us is None
            and event.action in (*BY_VERB, "reconfigure")
            and event.action not in _HARMLESS_STEPS
        ):
            self.first_fault_us = traced.time_us
            for producer in self.sends.producers.values():
                producer.peak_before_us, producer.peak_us = producer.peak_us, -1

    def _on_workload(self, traced: Traced, event: WorkloadStarted) -> None:
        longest_us = max(event.transaction_us, self._transaction_us.get(event.writes, 0))
        self._transaction_us[event.writes] = min(longest_us, TRANSACTION_US_MAX)

    def is_of_experiment(self, period: Period) -> bool:
        """The final healing may restart brokers. An outage of the cluster that it causes, and ends, is left out."""
        return period.is_open or period.began_us < self.phases.get("heal", period.ended_us)

    def all_waits(self, now_us: int) -> dict[tuple[str, str], list[Period]]:
        """Return the periods of each broker and reader, by kind and name, including those that are no outage.

        Those are a broker's downtime that a step accounts for, and a reader's wait for its start or for a transaction.
        """
        found = {("broker", name): track.periods(now_us) for name, track in self.cluster.brokers.items()}
        for reader in self.reads.readers():
            found[reader.kind, reader.name] = [*self._current_stalls(reader, now_us), *reader.stalls]
        return found

    def blocked(self, key: TopicPartition, now_us: int) -> list[Period]:
        """Return when an open transaction held back committed records of a partition."""
        periods = self.backlog.partitions[key].blocked.periods(now_us) if key in self.backlog.partitions else []
        return [one for one in periods if one.length_us >= OUTAGE_US + self._transaction_us.get(key.topic, 0)]

    def stalls(self, reader: Reader, now_us: int) -> list[Period]:
        """Return a reader's outages in each partition."""
        current = self._current_stalls(reader, now_us)
        found = []
        for whole in (*reader.stalls, *current):
            assert whole.partition is not None
            one = whole
            if one.clients and reader.finished_us.get(one.clients[0], now_us) < one.ended_us:
                one = replace(one, ended_us=reader.finished_us[one.clients[0]], is_open=False)
            if self.is_starting(reader, one):
                one = replace(one, began_us=max(one.began_us, self.first_fault_us or one.ended_us))
            if one.length_us >= reader.shortest_us + self._transaction_delay_us(reader, whole.partition, one):
                found.append(one)
        return found

    def _transaction_delay_us(self, reader: Reader, key: TopicPartition, period: Period) -> int:
        """Return how much of a wait the configured transactions of a workload account for."""
        expected_us = self._transaction_us.get(key.topic, 0) if reader.reads_committed else 0
        if not expected_us or not self.backlog.is_traced:
            return expected_us
        blocked = self.backlog.partitions[key].blocked.periods(period.ended_us)
        return min(expected_us, sum(max(0, one.overlap_us(period)) for one in blocked))

    def is_starting(self, reader: Reader, period: Period) -> bool:
        """Whether a wait is for a reader's first record, or for the first assignment of a member that began before it.

        A member that joins a working group interrupts it, which is an outage like any other.
        """
        working_us = min((one.times_us[0] for one in reader.progress.values()), default=period.ended_us)
        return any(
            period.began_us < max(working_us, reader.assigned_us.get(name, 0))
            for name, started_us in reader.members.items()
            if started_us <= working_us + OUTAGE_US and period.ended_us <= started_us + STARTUP_US
        )

    def observed_until_us(self, reader: Reader, now_us: int) -> int:
        """Return until when a reader was expected to work. A user's consumer need not outlast the fault phase."""
        return reader.ended_us or (now_us if reader.is_built_in else self.phases.get("heal", now_us))

    def _current_stalls(self, reader: Reader, now_us: int) -> list[Period]:
        end_us, is_open = self.observed_until_us(reader, now_us), reader.ended_us is None or reader.has_problem
        starts = {key: reader.waiting_since_us(key, now_us) for key in reader.positions}
        return [
            Period(since_us, end_us, is_open or not reader.positions[key].owners, key, reader.positions[key].owners)
            for key, since_us in starts.items()
            if since_us is not None and key in self.state.partitions
        ]

    def longest(self, kind: str, name: str, now_us: int) -> Longest:
        """Return the longest outage of a client, group, topic, partition or broker, or of the controllers."""
        if kind in ("client", "group"):
            return self._longest_of_client(kind, name, now_us)
        if kind == "controllers":
            is_known, periods = self.state.controller_epoch() is not None, self.cluster.controllers.periods(now_us)
        elif kind == "broker":
            is_known = name in self.cluster.brokers
            periods = self.cluster.brokers[name].periods(now_us) if is_known else []
        else:
            keys = [key for key in self.cluster.unreadable if name == (key.topic if kind == "topic" else str(key))]
            is_known = bool(keys)
            periods = [one for key in keys for one in self.cluster.unwritable(key, now_us) + self.blocked(key, now_us)]
        return _longest([*filter(self.is_of_experiment, periods)], "" if is_known else f"{shown(name)} was never seen")

    def _longest_of_client(self, kind: str, name: str, now_us: int) -> Longest:
        producers = [one for one in self.sends.producers.values() if kind == "client" and name in one.names]
        readers = [
            one
            for one in self.reads.readers()
            if (name in one.names if kind == "client" else (one.kind, one.name) == (kind, name))
        ]
        periods = [period for one in producers for period in one.periods(now_us)]
        periods += [period for one in readers for period in self.stalls(one, now_us)]
        doubt = ""
        if not any(one.acked_us for one in producers) and not any(one.progress for one in readers):
            doubt = f"{shown(name)} wrote and received no record"
        elif any(one.is_unacknowledged for one in producers):
            doubt = f"{shown(name)} reports no offsets, as with acks=0, so it cannot tell whether its records arrive"
        elif not all(one.is_complete for one in producers):
            doubt = f"{shown(name)} does not report all of its waits. Record its history, or limit outage(TOPIC)"
        elif any(one.is_ambiguous for one in readers):
            doubt = f"{shown(name)} shares a client ID with another group. Give each its own client.id"
        elif unread := [key for one in readers for key in one.unread()]:
            doubt = f"{shown(name)} received no record of {unread[0]}, which is assigned to it"
        longest = _longest(periods, doubt)
        if not longest.doubt and any(one.has_failed_last for one in producers):
            longest = longest._replace(doubt=f"{shown(name)} wrote nothing after a send had failed", is_open=True)
        return longest._replace(caveat=self._caveat(shown(name), producers, readers))

    def _caveat(self, name: str, producers: Sequence[ProducerWaits], readers: Sequence[Reader]) -> str:
        if any(one.witness != "processed" for one in readers):
            return f"{name} reports no processing, so receiving a record counts as progress"
        if not readers and any(one.topic and one.name in self.faulted_clients for one in producers):
            return f"{name} sent nothing while a step kept it from running, so that time does not count"
        return ""


def _longest(periods: Sequence[Period], doubt: str) -> Longest:
    length_us = max((one.length_us for one in periods if one.length_us >= OUTAGE_US), default=0)
    if any(one.is_open for one in periods):
        return Longest(length_us, doubt or "an outage had not ended", is_open=not doubt)
    return Longest(length_us, doubt)
