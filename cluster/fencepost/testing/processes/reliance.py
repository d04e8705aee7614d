"""Records what each simulated process read and wrote, and finds where a pass can rest on the memory of another.

That is the case for a program that was given as a function, if one of these is true:

    The verdict compares values, such as totals, and the program had several processes.
    A process read an input again and gave no second output, which the guarantee forbids.
    A process gave an output for an input that only another one had read.
    The test has no goal, so its own assertions may compare anything, and the program had several processes.

The last rule spares a closure or a bound method, whose variables a test may use as a fake database on purpose. It also
spares a test that asserts nothing itself, and only checks invariants that the other rules or the brokers decide.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from fencepost.analysis.cluster.handlers import Handlers, dispatch
from fencepost.base.trace.clients import RecordProcessed
from fencepost.base.trace.event import Traced
from fencepost.base.trace.histories import ClientOpened, RecordsPolled, SendCalled, SendEnded, SendQueued
from fencepost.base.trace.recorder import checksum_of, crc_of
from fencepost.service.recording.records import ServiceRecord
from fencepost.service.verdict.comparison.assessment import Assessment
from fencepost.service.verdict.evidence.facts import WriteStored
from fencepost.testing.goals.goal import Goal
from fencepost.testing.processes.assertions import may_assert

_Position = tuple[str, int, int]
"""A record's topic, partition and offset."""

_TRACED_INVARIANTS = frozenset({"no-lost-acks", "worked-at-least-once", "worked-at-most-once"})
"""The trace shows whether one of these rests on memory."""


@dataclass(eq=False, slots=True)
class FunctionProcess:
    """One process of a program that was given as a function. `name` starts that by name, and is None for a closure."""

    machine: str
    client: str
    """The name that the test gave to `sim.client`. A second instance has another `machine`."""
    name: str | None
    subscriptions: set[tuple[str, str]] = field(default_factory=set)
    """The group and the topic of the records that it has polled."""
    written_topics: set[str] = field(default_factory=set)


class Reliance(NamedTuple):
    """Why the memory of `processes` can have mattered."""

    reason: str
    processes: Sequence[FunctionProcess]

    def message(self) -> str:
        """Explain the doubt, and how to start the program without its memory."""
        process = self.processes[0]
        start = f'sim.client("{process.client}", "{process.name or "shop.worker:main"}")'
        if process.name is None:
            remedy = (
                "A closure, a bound method or a function of the running script has no name to import. Write a "
                "function at the top level of a module that creates the program's objects, and start that by name"
            )
        else:
            remedy = "Start it by name, with the same other arguments"
        return (
            f"The pass may rest on memory that a kill would erase: {self.reason}. {process.client} was given as a "
            f"function, so its processes share their memory. {remedy}:\n\n    {start}\n\n"
            "Each process then imports the program afresh. A fresh import has none of the test's plain assignments, "
            'such as worker.DATABASE = ":memory:", and none of its patches to your modules, so the program would use '
            "its real files and services. Pass such settings with env={...} or args=[...] first. "
            "Objects in args, such as a fake database, survive a kill."
        )


class _Client(NamedTuple):
    process: FunctionProcess
    group: str


class ProcessActivity:
    """The reads, writes and reports of the function processes of one run."""

    def __init__(self) -> None:
        self._in_goals: list[Reliance] = []
        self._processes: list[FunctionProcess] = []
        self._running: dict[str, FunctionProcess] = {}
        self._clients: dict[str, _Client] = {}
        self._readers: defaultdict[_Position, list[_Client]] = defaultdict(list)
        """In the order of their polls."""
        self._reporters: defaultdict[_Position, set[FunctionProcess]] = defaultdict(set)
        self._send_topics: dict[tuple[str, int], str] = {}
        self._senders_by_position: dict[_Position, FunctionProcess] = {}
        self._senders_by_checksum: defaultdict[tuple[str, int], set[FunctionProcess]] = defaultdict(set)
        self._polled_topics: set[str] = set()
        """By any client, the test's own included."""
        self._has_met_goal = False
        self._handlers: Handlers = {
            ClientOpened.kind: self._on_opened,
            RecordsPolled.kind: self._on_polled,
            SendCalled.kind: self._on_send,
            SendQueued.kind: self._on_queued,
            SendEnded.kind: self._on_send_ended,
            RecordProcessed.kind: self._on_processed,
        }

    # --- recording ---------------------------------------------------------------------------------

    def on_start(self, machine: str, client: str, name: str | None) -> None:
        """Note that a machine calls its function."""
        self._running[machine] = FunctionProcess(machine, client, name)
        self._processes.append(self._running[machine])

    def on_exit(self, machine: str) -> None:
        """Note that a machine's process has ended."""
        self._running.pop(machine, None)

    def on_event(self, traced: Traced) -> None:
        """Apply a trace event."""
        if self._processes:
            dispatch(self._handlers, traced)

    def _on_opened(self, traced: Traced, event: ClientOpened) -> None:
        if process := self._running.get(event.host):
            self._clients[traced.node] = _Client(process, event.group)

    def _on_polled(self, traced: Traced, event: RecordsPolled) -> None:
        self._polled_topics.add(event.topic)
        if client := self._clients.get(traced.node):
            client.process.subscriptions.add((client.group, event.topic))
            for offset in event.offsets:
                self._readers[event.topic, event.partition, offset].append(client)

    def _on_send(self, traced: Traced, event: SendCalled) -> None:
        if client := self._clients.get(traced.node):
            client.process.written_topics.add(event.topic)
            self._send_topics[traced.node, event.serial] = event.topic
            self._senders_by_checksum[event.topic, crc_of(event.checksum)].add(client.process)

    def _on_queued(self, traced: Traced, event: SendQueued) -> None:
        if topic := self._send_topics.get((traced.node, event.serial)):
            self._senders_by_checksum[topic, crc_of(event.checksum)].add(self._clients[traced.node].process)

    def _on_send_ended(self, traced: Traced, event: SendEnded) -> None:
        if topic := self._send_topics.pop((traced.node, event.serial), None):
            self._senders_by_position[topic, event.partition, event.offset] = self._clients[traced.node].process

    def _on_processed(self, _traced: Traced, event: RecordProcessed) -> None:
        if process := self._running.get(event.host):
            self._reporters[event.topic, event.partition, event.offset].add(process)

    # --- verdicts ----------------------------------------------------------------------------------

    def on_goal_met(self, goal: Goal, assessment: Assessment | None) -> None:
        """Note where a goal can rest on memory. One without output topics has no `assessment`."""
        self._has_met_goal = True
        if len(self._processes) < 2:
            return
        forbids_repeats, forbids_losses = goal.guarantee != "at-least-once", goal.guarantee != "at-most-once"
        if assessment is None:
            self._in_goals += self._in_reports(goal.input, forbids_repeats, forbids_losses)
            return
        self._in_goals += self._in_values(goal)
        write_facts = assessment.comparison.timelines.writes  # each access indexes the whole run again
        for entry in assessment.tracker.inputs:
            positions = [(entry.record.topic, entry.record.partition, offset) for offset in entry.offsets]
            # The program may pass an input on to itself, as through a retry topic.
            writes = write_facts.of(entry)
            positions += [(*write.partition, write.offset) for write in writes if isinstance(write, WriteStored)]
            for output in entry.outputs:
                sources = [position for position in positions if position[0] != output.topic]
                self._in_goals += self._in_output(sources, self._senders(output), forbids_repeats, forbids_losses)

    def reliances(self, invariants: Collection[str], checked: set[str], test: object) -> list[Reliance]:
        """Return where the goals, the `invariants` that hold, or the test's own assertions can rest on memory.

        `checked` has everything that the function `test` passed to `sim.check`.
        """
        forbids_repeats, forbids_losses = "worked-at-most-once" in invariants, "worked-at-least-once" in invariants
        topics = {topic for topic, _, _ in self._reporters}
        found = [*self._in_goals, *self._in_reports(topics, forbids_repeats, forbids_losses)]
        if not self._has_met_goal:
            found += self._in_assertions(checked, test)
        return found

    def _in_assertions(self, checked: set[str], test: object) -> Iterator[Reliance]:
        named = [each for each in self._processes if each.name and (each.subscriptions or each.written_topics)]
        names = {process.name for process in self._processes if process.name}
        has_only_traced_checks = bool(checked) and checked <= _TRACED_INVARIANTS
        for processes in self._with_counterparts(named):
            is_read_back = any(not self._polled_topics.isdisjoint(each.written_topics) for each in processes)
            if is_read_back or not has_only_traced_checks or may_assert(test, names):
                yield Reliance("the test has no goal, and its assertions span several processes", processes)

    def _in_values(self, goal: Goal) -> Iterator[Reliance]:
        if not _compares_values(goal):
            return
        inputs = {(goal.group, topic) for topic in goal.input}
        workers = [
            process
            for process in self._processes
            if process.subscriptions & inputs or process.written_topics.intersection(goal.output_topics)
        ]
        for processes in self._with_counterparts(workers):
            yield Reliance("the goal compares values across several processes", processes)

    def _with_counterparts(self, processes: Sequence[FunctionProcess]) -> Iterator[list[FunctionProcess]]:
        """Yield each process, followed by the later ones that ran on its machine or shared its input, if any did."""
        for index, first in enumerate(processes):
            later = [
                other
                for other in processes[index + 1 :]
                if other.machine == first.machine or other.subscriptions & first.subscriptions
            ]
            if later:
                yield [first, *later]

    def _in_reports(self, topics: Collection[str], forbids_repeats: bool, forbids_losses: bool) -> Iterator[Reliance]:
        for position, reporters in self._reporters.items():
            if position[0] in topics:
                yield from self._in_output([position], reporters, forbids_repeats, forbids_losses)

    def _in_output(
        self, sources: Sequence[_Position], writers: set[FunctionProcess], forbids_repeats: bool, forbids_losses: bool
    ) -> Iterator[Reliance]:
        """Examine one output or report. `sources` are the records from which its `writers` could have made it."""
        readers = [client.process for source in sources for client in self._readers.get(source, ())]
        if forbids_losses and writers and readers and writers.isdisjoint(readers):
            reason = f"a process finished {_place(sources[0])}, which only another one had read"
            yield Reliance(reason, [*readers, *writers])
        # An earlier stage may have written the input twice, and only one of the copies led to the output.
        subscriptions = {
            (client.group, source[0])
            for source in sources
            for client in self._readers.get(source, ())
            if client.process in writers
        }
        for source in sources if forbids_repeats else ():
            clients = [client for client in self._readers.get(source, ()) if (client.group, source[0]) in subscriptions]
            last_readers = {client.group: client.process for client in clients}
            if skipping := [process for process in last_readers.values() if process not in writers]:
                reason = f"a process read {_place(source)} again, and did not repeat its work"
                yield Reliance(reason, [*skipping, *writers])

    def _senders(self, output: ServiceRecord) -> set[FunctionProcess]:
        """Return the process that wrote a record. Without an acknowledgement, it is one that sent that content."""
        if sender := self._senders_by_position.get((output.topic, output.partition, output.offset)):
            return {sender}
        return self._senders_by_checksum.get((output.topic, checksum_of(output.key, output.value)), set())


def _compares_values(goal: Goal) -> bool:
    """Whether an output's value, or the lack of an output, may depend on earlier records."""
    requires_added_fields = any(clause.present for clause in goal.require)
    return bool(goal.totals or goal.latest or goal.first_per or requires_added_fields)


def _place(position: _Position) -> str:
    topic, partition, offset = position
    return f"{topic}-{partition}@{offset}"
