"""Compares each commit with the work that the history shows at that moment.

No verdict depends on this. It chooses when input arrives and when a process is killed, which a correct application
survives at any time.
"""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import wraps
from typing import Any, Literal, NamedTuple

from aiokafka import AIOKafkaConsumer

from fencepost.analysis.cluster.handlers import Handlers, dispatch
from fencepost.analysis.wording import count
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.clients import RecordProcessed
from fencepost.base.trace.events import CLIENT_EXITS, Traced
from fencepost.base.trace.faults import ClientFaulted
from fencepost.base.trace.groups import OffsetCommitted
from fencepost.base.trace.histories import (
    ClientOpened,
    OffsetsSent,
    RecordsPolled,
    SendCalled,
    SendEnded,
    TransactionFinished,
)
from fencepost.base.trace.programs import ProgramExited
from fencepost.base.units import US_PER_SECOND
from fencepost.runtime.sim.machines import PROCESS
from fencepost.runtime.sim.patches import Patch
from fencepost.scenario import Lab
from fencepost.testing.work.process_work import CommitTimer, ProcessWork, Source

_COMMIT_WAIT_S_MIN, _COMMIT_WAIT_S_MAX, _MARGIN_S = 60, 600, 5
_CHECK_S = 0.1

TIMER_LEAD_US_MAX = 100_000
"""Input that is timed for a timer's commit arrives at most this long before it."""

Unfinished = Literal["unreported", "unacknowledged", "unseen"]
"""A record lacks its call of `processed`; a send is still in flight; or nothing shows that the work is done.

The last is also true of a filter, and of a sink that reports nothing.
"""


class StoredCommit(NamedTuple):
    """A commit that passed records of one partition. `is_busy`: its process had unfinished work, passed or not."""

    machine: str
    source: Source
    offset: int
    unfinished: Unfinished | None
    is_by_timer: bool
    is_busy: bool
    since_work_us: int
    """The time since the process last polled, sent or reported a record."""
    is_first: bool
    """Whether no earlier commit of its machine has passed a record."""


class WorkTracker:
    """The work of one run. `client_options` has the constructor's arguments of each client instance."""

    def __init__(self, client_options: Mapping[str, Mapping[str, Any]]) -> None:
        self.processes: defaultdict[str, ProcessWork] = defaultdict(ProcessWork)
        """The current process of each machine."""
        self.on_commit: Callable[[StoredCommit], None] | None = None
        self.commits_during_sends: set[str] = set()
        """The machines that have called commit while a send was in flight."""
        self._client_options = client_options
        self._clients: dict[str, ClientOpened] = {}
        self._owners: dict[Source, str] = {}
        self._committed: dict[Source, int] = {}
        self._with_offset: set[Source] = set()
        """Where a group has committed, even if it has polled nothing there."""
        self._reported: set[tuple[Source, int]] = set()
        self._reporters: set[str] = set()
        self._must_report: set[tuple[str, str]] = set()
        self._committers: set[str] = set()
        self._transaction_offsets: defaultdict[str, dict[Source, int]] = defaultdict(dict)
        self._last_work_us = 0
        self._commit_wait_s: float = _COMMIT_WAIT_S_MIN + _MARGIN_S
        self._has_waited_in_vain = False
        self._held: dict[str, int] = {}
        self._commits_without_work: set[str] = set()
        self._handlers: Handlers = {
            ClientOpened.kind: self._on_opened,
            RecordsPolled.kind: self._on_polled,
            SendCalled.kind: self._on_send,
            SendEnded.kind: self._on_send_ended,
            RecordProcessed.kind: self._on_processed,
            OffsetCommitted.kind: self._on_offset,
            OffsetsSent.kind: self._on_offsets_sent,
            TransactionFinished.kind: self._on_transaction,
            ClientFaulted.kind: self._on_faulted,
            ProgramExited.kind: self._on_exited,
        }

    def start(self, lab: Lab) -> None:
        """Begin to follow a run."""
        self._now_us = lab.target.now_us
        lab.target.subscribe(lambda traced: dispatch(self._handlers, traced))

    def patches(self) -> Iterator[Patch]:
        """Yield the replacement of `commit`, because the trace does not show which task calls it."""
        commit = AIOKafkaConsumer.commit

        @wraps(commit)
        async def call(*arguments: Any, **keywords: Any) -> Any:
            if (process := PROCESS.get(None)) is None:
                return await commit(*arguments, **keywords)
            work = self.processes[process.name]
            if work.sends_in_flight:
                self.commits_during_sends.add(process.name)
            is_in_sequence = work.follows_work(self._now_us())
            work.commits_in_sequence += is_in_sequence
            try:
                return await commit(*arguments, **keywords)
            finally:
                work.commits_in_sequence -= is_in_sequence

        yield AIOKafkaConsumer, "commit", call

    # --- commit timers -----------------------------------------------------------------------------

    def has_polled(self, topic: str) -> bool:
        """Whether a consumer has returned records of a topic."""
        return any(source.topic == topic for source in self._owners)

    @property
    def groups_at_latest(self) -> set[str]:
        """The groups that start at the latest offset. An empty name stands for a consumer without a group."""
        return {
            client.group
            for name, client in self._clients.items()
            if client.role == "consumer" and self._client_options[name].get("auto_offset_reset") == "latest"
        }

    def could_skip(self, partition: TopicPartition) -> bool:
        """Whether a group that reads a partition's topic has no offset there, and would restart at the latest one."""
        groups = {source.group for source in self._owners if source.topic == partition.topic} & self.groups_at_latest
        return any(Source(group, *partition) not in self._with_offset for group in groups if group)

    def _timers(self, topic: str) -> list[CommitTimer]:
        return [self.processes[machine].timer for source, machine in self._owners.items() if source.topic == topic]

    def has_commit_timer(self, topic: str) -> bool:
        """Whether a timer has committed for a running consumer of a topic."""
        return any(timer.last_us is not None for timer in self._timers(topic))

    def next_timer_commit_us(self, topic: str) -> int | None:
        """Return when a timer should next commit for a consumer of a topic, if that is known."""
        return min(filter(None, (timer.next_us(self._now_us()) for timer in self._timers(topic))), default=None)

    def allow_commit_wait(self, timeout_s: float) -> None:
        """Wait for a commit for as long as the test lets the application take, within limits."""
        self._commit_wait_s = min(max(timeout_s, _COMMIT_WAIT_S_MIN), _COMMIT_WAIT_S_MAX) + _MARGIN_S

    async def await_commits(self, end_offsets: Mapping[TopicPartition, int]) -> bool:
        """Wait until the groups have committed these offsets, and each automatic commit has shown when it fires."""

        def is_pending() -> bool:
            return any(
                self._committed.get(source, 0) < end or (timer.is_automatic and timer.last_us is None)
                for source, machine in self._owners.items()
                if source.group and (end := end_offsets.get(TopicPartition(source.topic, source.partition)))
                for timer in [self.processes[machine].timer]
            )

        return await self._wait_while(is_pending)

    async def await_commit_of_polled(self, machines: Iterable[str]) -> None:
        """Wait until some machines have committed what they have polled, or have ended."""
        names = list(machines)
        await self._wait_while(lambda: any(self.processes[name].uncommitted_count for name in names))

    async def _wait_while(self, is_pending: Callable[[], bool]) -> bool:
        """Return False on a timeout. Some applications commit only when more input arrives, so a run has only one."""
        began_us = self._now_us()
        while is_pending() and not self._has_waited_in_vain:
            await asyncio.sleep(_CHECK_S)
            now_us, limit_us = self._now_us(), self._commit_wait_s * US_PER_SECOND
            is_idle = now_us - max(began_us, self._last_work_us) > limit_us
            if is_idle:
                self._held = {machine: self._unstarted_count(machine) for machine in self.processes}
            self._has_waited_in_vain |= is_idle or now_us - began_us > 2 * limit_us
        return not is_pending()

    def warnings(self) -> Iterator[str]:
        """Describe the records that stayed unfinished throughout a wait, unless some never needed any work."""
        for machine, held in self._held.items():
            has_finished_all = machine not in self._commits_without_work and not self._unstarted_count(machine)
            if held and has_finished_all:
                yield (
                    f"{machine} held {count(held, 'polled record')} for {self._commit_wait_s:.0f} s while no input "
                    "arrived, and finished later. If it flushes only when more input arrives, also flush on a timer."
                )

    # --- unfinished work ---------------------------------------------------------------------------

    def expect_reports(self, group: str, topics: Iterable[str]) -> None:
        """Note that a group must call `processed` for the records of some topics, although it may not have begun to."""
        self._must_report.update((group, topic) for topic in topics)

    def records_in_progress(self) -> Iterator[tuple[Source, int]]:
        """Yield the source and offset of each uncommitted record of the machines that have unfinished work."""
        for machine, work in self.processes.items():
            if self._unstarted_count(machine) or work.sends_in_flight:  # a send may yet fail
                for source, offsets in work.uncommitted.items():
                    yield from ((source, offset) for offset in offsets)

    @property
    def has_committed_early(self) -> bool:
        """Whether a machine has committed a record for which it was not seen to finish any work."""
        return bool(self._commits_without_work)

    def has_committed(self, group: str) -> bool:
        """Whether a group has ever committed an offset."""
        return any(source.group == group for source in self._with_offset)

    def _unreported(self, source: Source, offsets: Iterable[int]) -> list[int]:
        names = source, source._replace(group="")
        return [offset for offset in offsets if not any((name, offset) in self._reported for name in names)]

    def _unstarted_count(self, machine: str) -> int:
        """Count the uncommitted records that have no report, or no send if the machine reports nothing."""
        work = self.processes[machine]
        if machine in self._reporters:
            return sum(len(self._unreported(source, offsets)) for source, offsets in work.uncommitted.items())
        return max(0, work.uncommitted_count - work.spare_writes.total() - len(work.sends_in_flight))

    def _unfinished(self, machine: str, source: Source, passed: set[int]) -> Unfinished | None:
        work = self.processes[machine]
        reports = machine in self._reporters or (source.group, source.topic) in self._must_report
        if reports and self._unreported(source, passed):
            return "unreported"
        lacks_writes = work.lacks_writes(len(passed))
        passes_all_polled = len(passed) == work.uncommitted_count
        if work.sends_in_flight and (lacks_writes or passes_all_polled):
            return "unacknowledged"
        only_reports = reports and not work.spare_writes
        return "unseen" if work.sends_in_flight or (lacks_writes and not only_reports) else None

    def _commit(self, source: Source, offset: int, *, is_by_timer: bool) -> None:
        self._committed[source], machine = offset, self._owners[source]
        work = self.processes[machine]
        passed = {polled for polled in work.uncommitted.get(source, ()) if polled < offset}
        if not passed:
            return
        unfinished = self._unfinished(machine, source, passed)
        is_busy = bool(work.sends_in_flight or self._unstarted_count(machine))
        if unfinished:
            self._commits_without_work.add(machine)
        work.uncommitted[source] -= passed
        work.use_writes(len(passed))
        is_first = machine not in self._committers
        self._committers.add(machine)
        if self.on_commit is not None:
            since_work_us = self._now_us() - work.last_work_us
            self.on_commit(
                StoredCommit(machine, source, offset, unfinished, is_by_timer, is_busy, since_work_us, is_first)
            )

    # --- events ------------------------------------------------------------------------------------

    def _on_opened(self, traced: Traced, event: ClientOpened) -> None:
        self._clients[traced.node] = event

    def _work_on(self, machine: str, now_us: int) -> ProcessWork:
        self._last_work_us = now_us
        self.processes[machine].on_work(now_us)
        return self.processes[machine]

    def _on_polled(self, traced: Traced, event: RecordsPolled) -> None:
        client, options = self._clients[traced.node], self._client_options[traced.node]
        source = Source(client.group, event.topic, event.partition)
        work = self._work_on(client.host, traced.time_us)
        if (former := self._owners.get(source, client.host)) != client.host:
            self.processes[former].uncommitted.pop(source, None)
        self._owners[source] = client.host
        if client.group:
            work.uncommitted.setdefault(source, set()).update(event.offsets)
            if options["enable_auto_commit"]:
                work.timer.is_automatic, work.timer.interval_us = True, int(options["auto_commit_interval_ms"] * 1000)

    def _on_send(self, traced: Traced, event: SendCalled) -> None:
        work = self._work_on(self._clients[traced.node].host, traced.time_us)
        work.sends_in_flight[traced.node, event.serial] = event.topic
        work.spare_writes.setdefault(event.topic, 0)
        work.sends_since_commit += 1

    def _on_send_ended(self, traced: Traced, event: SendEnded) -> None:
        work = self.processes[self._clients[traced.node].host]
        if topic := work.sends_in_flight.pop((traced.node, event.serial), None):
            work.last_work_us = self._last_work_us = traced.time_us
            work.spare_writes[topic] += event.outcome == "acknowledged"

    def _on_processed(self, traced: Traced, event: RecordProcessed) -> None:
        self._work_on(event.host, traced.time_us)
        self._reporters.add(event.host)
        self._reported.add((Source(event.group, event.topic, event.partition), event.offset))

    def _on_offset(self, traced: Traced, event: OffsetCommitted) -> None:
        source = Source(event.group, event.topic, event.partition)
        self._with_offset.add(source)
        if source in self._owners:
            work = self.processes[self._owners[source]]
            is_by_timer = not work.commits_in_sequence
            if is_by_timer and source in work.uncommitted:  # otherwise a process that has ended sent it
                work.timer.on_commit(traced.time_us)
            self._commit(source, event.offset, is_by_timer=is_by_timer)

    def _on_offsets_sent(self, traced: Traced, event: OffsetsSent) -> None:
        for name, offset in zip(event.partitions, event.offsets, strict=True):
            topic, _, partition = name.rpartition("-")
            self._transaction_offsets[traced.node][Source(event.group, topic, int(partition))] = offset

    def _on_transaction(self, traced: Traced, event: TransactionFinished) -> None:
        for source, offset in self._transaction_offsets.pop(traced.node, {}).items():
            if event.outcome == "committed":
                self._with_offset.add(source)
                if source in self._owners:
                    self._commit(source, offset, is_by_timer=False)

    def _on_faulted(self, _traced: Traced, event: ClientFaulted) -> None:
        if event.state in CLIENT_EXITS:
            self.processes.pop(event.client, None)

    def _on_exited(self, _traced: Traced, event: ProgramExited) -> None:
        self.processes.pop(event.instance, None)
