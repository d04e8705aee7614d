"""The timeline of one input on its way to one destination. Causes and evidence are derived from it.

An input passes through *stages*: its own topic, and each topic to which the service writes its ID in order to read it
again, such as a retry topic or the next step of a saga. It is *pending* until the destination has moved past it. The
timeline has everything that carries its ID or its offset, and the faults that happened while it was pending.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from operator import attrgetter
from typing import TypeVar

from fencepost.base.fault_catalogue import kind_of
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.clients import OffsetListed, RecordsFetched, RequestFailed
from fencepost.base.trace.events import NodeFaulted, StepFired, Traced
from fencepost.base.trace.faults import ClientFaulted
from fencepost.base.trace.groups import (
    JoinRequested,
    OffsetCommitted,
    OffsetFetched,
    TxnOffsetCommitted,
    TxnOffsetResolved,
)
from fencepost.base.trace.transactions import TransactionEnded
from fencepost.scenario.language.programs.contract import RESULTS
from fencepost.scenario.language.programs.program import Verify
from fencepost.service.recording.activity import NEVER_US, Activity, Commit
from fencepost.service.recording.tracker import ANYWHERE, InputTracker, TrackedInput
from fencepost.service.result import Cause, InputTimeline, TimelineLine
from fencepost.service.verdict.backlog import unstarted_retry_topics
from fencepost.service.verdict.evidence import facts
from fencepost.service.verdict.evidence.client_calls import ClientCalls
from fencepost.service.verdict.evidence.run_facts import RunFacts
from fencepost.service.verdict.evidence.write_facts import WriteFacts

TIMELINES_MAX = 50
"""The most timelines that one finding shows."""

_F = TypeVar("_F", bound=facts.InputFact)


@dataclass(frozen=True, slots=True)
class Stage:
    """What the service did with one record that has the input's ID. `reset` or `seek` moved a consumer past it.

    If several groups read the partition, `commit` is that of the fastest, and `last_commit` that of the slowest.
    """

    partition: TopicPartition
    fetches: Sequence[facts.Fetched]
    commit: facts.Committed | None
    last_commit: facts.Committed | None
    reset: facts.StartedAtLatest | None
    polls: Sequence[facts.Polled]
    seek: facts.Sought | None


@dataclass(frozen=True, slots=True)
class FactTimeline:
    """`topic` is the destination, and `passed_us` when it moved past the input. Stages and facts are oldest first."""

    entry: TrackedInput
    topic: str
    stages: Sequence[Stage]
    facts: Sequence[facts.InputFact]
    passed_us: int

    def select(self, kind: type[_F], start_us: int = 0, end_us: int = NEVER_US) -> list[_F]:
        """Return the facts of one kind, by default all of them."""
        return [fact for fact in self.facts if isinstance(fact, kind) and start_us <= fact.time_us <= end_us]


class Timelines:
    """Builds the timelines of a run that has ended."""

    def __init__(self, verify: Verify, tracker: InputTracker, activity: Activity) -> None:
        """Index the service's fetches, writes, calls and faults, from which each input's timeline is selected."""
        self.verify = verify
        self.tracker = tracker
        self.activity = activity
        self.run = RunFacts(activity)
        """The facts that concern no single input: the service's processes, and the outages of its dependencies."""
        self.writes = WriteFacts(activity, self.run)
        self.calls = ClientCalls(activity, self.run)
        self._fetches: defaultdict[tuple[str, int], list[Traced[RecordsFetched]]] = defaultdict(list)
        for fetch in activity.select(RecordsFetched):
            self._fetches[fetch.event.topic, fetch.event.partition].append(fetch)
        self.fetched_topics = {topic for topic, _ in self._fetches}
        self.read_topics = self.fetched_topics | activity.read_topics()
        commits: list[OffsetCommitted | TxnOffsetCommitted] = [
            *activity.events(OffsetCommitted),
            *activity.events(TxnOffsetCommitted),
        ]
        self._subscriptions = {(commit.group, commit.topic) for commit in commits}
        """The pairs of a group and a topic in which it has committed."""
        self._backlog_topics = {*verify.via, *activity.committed_topics(), *unstarted_retry_topics(tracker, activity)}
        """The topics whose records the service processes, such as retry topics, as opposed to its changelogs."""
        self._faults = list(self._process_faults())
        self._interruptions = list(self._consumer_interruptions())
        """The rejoins, failed commits and aborts, after which a consumer may drop the records that it has fetched."""

    def of(self, entry: TrackedInput, topic: str, passed_us: int | None = None) -> FactTimeline:
        """Return what happened to an input on its way to the destination `topic`.

        A stage is one record that the service reads, with its fetches and commits. The first stage is the input's first
        copy in its topic. Each record with the input's ID that the service wrote in order to read it again, as in a
        retry topic, is a further stage.

        The facts are the input's own, and the faults between its sending and `passed_us`, or its last own fact if that
        is later. By default, `passed_us` is when a later input of its partition had its output in the destination.
        """
        writes = sorted(self.writes.of(entry), key=attrgetter("time_us"))
        requests = (request for request in self.activity.sightings.requests if entry.number in request.numbers)
        stages = [self._stage(entry.source, offset, entry.sent_us) for offset in entry.offsets[:1]]
        forwarded = (write for write in writes if isinstance(write, facts.WriteStored) and write.outcome == "kept")
        stages += [
            self._stage(write.partition, write.offset, write.time_us)
            for write in forwarded
            if self._is_consumed(write.partition)
        ]
        own: list[facts.InputFact] = [
            self._arrival(entry),
            *(fact for stage in stages for fact in self._reads(stage)),
            *writes,
            *self.calls.failed_sends(entry),
            *(facts.SinkCalled(self.run.at(request.time_us), request) for request in requests),
            # The topic "" stands for the rows of the data store.
            *([facts.RowSeen(self.run.at(entry.arrivals_us[""]))] if "" in entry.arrivals_us else []),
        ]
        passed_us = passed_us or self.tracker.passed_us(entry, topic) or NEVER_US
        start_us, end_us = entry.sent_us, max(passed_us, *(fact.time_us for fact in own))
        faults = [fault for fault in self._faults if start_us <= fault.time_us <= end_us]
        faults += [outage for outage in self.run.outages if outage.time_us <= end_us and start_us <= outage.end_us]
        faults += [
            facts.TrafficFaulted(self.run.at(fault.start_us, StepFired), fault.label)
            for fault in self.activity.faults
            if fault.affects_traffic and fault.start_us <= end_us and start_us <= (fault.end_us or NEVER_US)
        ]
        calls = self._calls_while_pending(stages[-1], start_us, end_us) if stages else []
        return FactTimeline(entry, topic, stages, sorted([*own, *calls, *faults], key=attrgetter("time_us")), passed_us)

    def _calls_while_pending(self, stage: Stage, sent_us: int, end_us: int) -> list[facts.InputFact]:
        """Return the errors, seeks and closes since a record's first poll. Repeats of one are left out."""
        start_us = stage.polls[0].time_us if stage.polls else sent_us
        first: dict[TimelineLine, facts.InputFact] = {}
        for call in (*self.calls.errors, *self.calls.seeks(stage.partition), *self.calls.closes()):
            if start_us <= call.time_us <= end_us:
                first.setdefault(replace(call.line, at_s=0), call)
        return list(first.values())

    def first_interruption(self, start_us: int, end_us: int) -> facts.InputFact | None:
        """Return the first error, rejoin, abort or failure of a dependency in a period."""
        interruptions = [
            fact for fact in (*self.calls.errors, *self._interruptions) if start_us <= fact.time_us <= end_us
        ]
        interruptions += [
            outage for outage in self.run.outages if outage.time_us <= end_us and start_us <= outage.end_us
        ]
        return min(interruptions, key=attrgetter("time_us"), default=None)

    def last_fetch(self, partition: TopicPartition) -> facts.LastFetched | None:
        """Return the service's last fetch of records from a partition, before the wait for it ended."""
        fetches = [fetch for fetch in self._fetches[partition] if fetch.time_us <= self.activity.ended_us]
        if not fetches:
            return None
        return facts.LastFetched(self.run.of(fetches[-1]), partition, fetches[-1].event.last_offset)

    def failed_requests(self, timeline: FactTimeline) -> list[facts.SinkCalled]:
        """Return an input's requests to the sink that got a status other than the sink's normal one."""
        topics, sinks = self.alternatives(timeline.topic), self.verify.sinks
        calls = (call for call in timeline.select(facts.SinkCalled) if call.request.sink in topics)
        return [call for call in calls if call.request.status != sinks[call.request.sink].status]

    def shown(self, timeline: FactTimeline, cause: Cause) -> InputTimeline:
        """Return an input's timeline as a report shows it, with the positions of the lines that prove its cause.

        The service's log lines with the input's ID are added only here, so that no cause can depend on them. The last
        line says how many outputs the input ended with, unless the contract checks only final values.
        """
        entry = timeline.entry
        logged = (line for line in self.activity.sightings.log_lines if line.number == entry.number)
        shown_facts = [*timeline.facts, *(facts.Logged(self.run.at(line.time_us), line) for line in logged)]
        # The failure of the input's own send is also among the errors of its producer.
        own_sends = {(send.time_us, send.client) for send in timeline.select(facts.SendRaised)}
        repeats = [error for error in timeline.select(facts.CallRaised) if (error.time_us, error.client) in own_sends]
        shown_facts = [fact for fact in shown_facts if fact not in repeats]
        lines = [fact.line for fact in sorted(shown_facts, key=attrgetter("time_us"))]
        lines = sorted(dict.fromkeys([*lines, *cause.proof]), key=attrgetter("at_s"))
        checks_only_final_values = (
            not self.verify.effective_contract.counts_outputs and self.verify.contract.checks_state
        )
        if not checks_only_final_values:
            lines.append(self._final_read(timeline, max(fact.time_us for fact in shown_facts)).line)
        proof_positions = tuple(map(lines.index, cause.proof))
        return InputTimeline(self.tracker.id_text(entry), tuple(lines), proof_positions)

    def alternatives(self, topic: str) -> list[str]:
        """Return the destinations in any of which an input's output for `topic` may be.

        For ANYWHERE, these are all but the dead-letter topics. For a destination of the contract's `one-of`, they are
        all of its destinations (`routes`). Any other destination has no alternative.
        """
        verify = self.verify
        if topic == ANYWHERE:
            return [
                verify.topic_of(name) for name in verify.destinations if name not in self.tracker.dead_letter_topics
            ]
        return list(self.tracker.routes) if topic in self.tracker.routes else [topic]

    def _stage(self, partition: TopicPartition, offset: int, stored_us: int) -> Stage:
        """Return what the service did with the record at an offset.

        That is its fetches, the commits past it by the fastest and the slowest group, and any reset to the latest
        offset that skipped it.
        """
        run, activity = self.run, self.activity
        fetches, polls = list(self._fetches_of(partition, offset)), self.calls.polls(partition, offset)
        commit = last_commit = None
        if first := activity.commit_past(partition, offset):
            groups = activity.cursors(partition)
            # Each group's first commit past the record. A group without one gets `first`, and so is not the slowest.
            first_of_each_group = (
                next((committed for committed in group.commits if committed.offset > offset), first) for group in groups
            )
            last = max([first, *first_of_each_group], key=attrgetter("time_us"))
            commit, last_commit = (
                self._committed(partition, commit, self._outlived_process(commit, fetches, polls))
                for commit in (first, last)
            )
        # A reset skipped the record only if no fetch of it followed, and if it was not already fetched and committed.
        # An earlier process may have fetched it without committing it.
        start_us = fetches[-1].time_us if fetches else 0
        end_us = commit.time_us if commit and fetches else NEVER_US
        resets = (
            facts.StartedAtLatest(run.at(reset.time_us, OffsetListed), partition, reset.offset)
            for cursor in activity.cursors(partition)
            for reset in cursor.resets_to_latest
            if reset.offset > offset and start_us <= reset.time_us <= end_us
        )
        seek = self.calls.seek_past(partition, offset, stored_us)
        return Stage(partition, fetches, commit, last_commit, next(resets, None), polls, seek)

    def _outlived_process(
        self, commit: Commit, fetches: Sequence[facts.Fetched], polls: Sequence[facts.Polled]
    ) -> facts.ProcessEnded | None:
        """Return the end of the process that last had a record, if its commit took effect only afterwards.

        For example, a process fetches offset 7, sends a commit of 8, and is killed before the broker stores that. The
        commit must be its own if no process was running then, or if none had since fetched or resumed below offset 8.
        """
        if not (fetches := [fetch for fetch in fetches if fetch.time_us <= commit.time_us]):
            return None
        fetch, hosts = fetches[-1], [poll.host for poll in polls if poll.time_us <= commit.time_us]
        exits = [ended for ended in self.run.exits if fetch.time_us <= ended.time_us < commit.time_us]
        if exits and not self.run.is_running(commit.time_us):
            return exits[-1]
        own_exits = (ended for ended in exits if ended.process == fetch.process or ended.event.instance in hosts[-1:])
        if (ended := next(own_exits, None)) is None:
            return None
        reads_us = [
            lookup.time_us
            for lookup in self.activity.select(OffsetFetched)
            if (lookup.event.topic, lookup.event.partition) == fetch.partition and lookup.event.offset < commit.offset
        ]
        reads_us += [
            later.time_us
            for later in self._fetches[fetch.partition]
            if later.event.first_offset < commit.offset  # the dead process may have left a fetch for later records
        ]
        has_successor_read = any(ended.time_us < time_us < commit.time_us for time_us in reads_us)
        return None if has_successor_read else ended

    def _fetches_of(self, partition: TopicPartition, offset: int) -> Iterator[facts.Fetched]:
        """Yield the fetches of a record, and mark the redeliveries.

        Each group may fetch the record once, but a Fetch request names no group. So a fetch counts as a redelivery if
        there were already as many fetches as groups, if a process of the service has ended since the first fetch, or
        if the same connection had already fetched the record.
        """
        run, group_count = self.run, max(1, len(self.activity.cursors(partition)))
        fetches = [
            fetch for fetch in self._fetches[partition] if fetch.event.first_offset <= offset <= fetch.event.last_offset
        ]
        connections = [(fetch.node, fetch.event.connection) for fetch in fetches]
        for index, fetch in enumerate(fetches):
            is_after_exit = any(fetches[0].time_us < ended.time_us < fetch.time_us for ended in run.exits)
            is_again = index >= group_count or is_after_exit or connections[index] in connections[:index]
            process = run.process(fetch.time_us, *connections[index])
            closed_us = run.closed_us(fetch.time_us, *connections[index])
            yield facts.Fetched(run.of(fetch), process, partition, offset, is_again, closed_us)

    def _committed(
        self, partition: TopicPartition, commit: Commit, outlived: facts.ProcessEnded | None
    ) -> facts.Committed:
        when = self.run.at(commit.time_us, OffsetCommitted, TxnOffsetResolved)
        return facts.Committed(when, self.run.process(commit.time_us), partition, commit.offset, outlived)

    def _is_consumed(self, partition: TopicPartition) -> bool:
        """Whether the service processes a partition's records. It reads a changelog only to restore its state."""
        return partition.topic in self._backlog_topics

    def _arrival(self, entry: TrackedInput) -> facts.InputFact:
        """Return how an input entered the run: through a topic or, if it has none, by submission to the service."""
        if not entry.record.topic:
            return facts.InputSubmitted(self.run.at(entry.acknowledged_us or entry.sent_us), entry.is_acknowledged)
        return facts.InputStored(self.run.at(entry.stored_us or entry.sent_us), entry.source, tuple(entry.offsets))

    def _reads(self, stage: Stage) -> Iterator[facts.InputFact]:
        """Yield the fetches, polls, commits and offset reset of one record, and what interrupted the work on it.

        An interruption is a rejoin, a failed commit or an abort, between a fetch and the slowest group's commit past
        the record. Only the first of each kind after a poll, or else a fetch, is listed.
        """
        yield from stage.fetches
        yield from stage.polls
        yield from (fact for fact in dict.fromkeys([stage.commit, stage.last_commit, stage.reset]) if fact is not None)
        if (commit := stage.last_commit) is None:
            return
        # A consumer commits when its partitions are revoked, and only then rejoins. So a rejoin may be the reason for
        # this commit if it precedes `continued_us`: the next fetch or commit in the partition.
        following = self.activity.commit_past(stage.partition, commit.offset)
        fetches_us = (fetch.time_us for fetch in self._fetches[stage.partition] if fetch.time_us > commit.time_us)
        continued_us = min(next(fetches_us, NEVER_US), following.time_us if following else NEVER_US)

        def precedes_commit(interruption: facts.InputFact) -> bool:
            """A rejoin that follows the commit counts too, if the consumer did nothing else in between."""
            if isinstance(interruption, facts.Rejoined):
                reads_topic = (interruption.group, stage.partition.topic) in self._subscriptions
                return reads_topic and interruption.time_us < continued_us
            return interruption.time_us <= commit.time_us

        for received in stage.polls or stage.fetches:
            first: dict[type, facts.InputFact] = {}
            for interruption in self._interruptions:
                if received.time_us <= interruption.time_us and precedes_commit(interruption):
                    first.setdefault(type(interruption), interruption)
            yield from first.values()

    def _consumer_interruptions(self) -> Iterator[facts.InputFact]:
        """Yield the events after which a consumer may drop pending records: rejoins, failed commits and aborts."""
        activity, run = self.activity, self.run
        yield from (facts.Rejoined(run.of(join), join.event.group) for join in activity.select(JoinRequested))
        for failure in activity.select(RequestFailed):
            if failure.event.api == "OffsetCommit":
                yield facts.ErrorReturned(run.of(failure), failure.event)
        # An aborted transaction may have no batch, because the producer discards those that it has not sent. So an
        # abort counts if its producer has written any of the service's batches.
        producers = {batch.event.producer_id for batch in activity.batches}
        for end in activity.select(TransactionEnded):
            if end.event.producer_id in producers and not end.event.is_commit:
                yield facts.TransactionAborted(run.of(end))

    def _process_faults(self) -> Iterator[facts.InputFact]:
        """Yield the service's exits, pauses, resumptions and graceful stops, and the faults of brokers."""
        activity, run, names = self.activity, self.run, self.activity.target_names()
        yield from run.exits
        yield from (
            facts.Faulted(run.of(fault), fault.event.target, fault.event.state)
            for fault in activity.select(NodeFaulted)
        )
        for change in activity.select(ClientFaulted):
            if change.event.client in names and change.event.state in ("paused", "resumed"):
                yield facts.Faulted(run.of(change), change.event.client, change.event.state)
        for step in activity.select(StepFired):
            if kind_of(step.event.action).ends_process == "gracefully" and not names.isdisjoint(step.event.targets):
                yield facts.StopRequested(run.of(step))

    def _final_read(self, timeline: FactTimeline, last_us: int) -> facts.FinalRead:
        """Return a timeline's last line: how many outputs the input ends with, and how many later inputs have any."""
        entry, topics, ended_us = timeline.entry, self.alternatives(timeline.topic), self.activity.ended_us
        own_output_count = sum(output.topic in topics for output in entry.outputs)
        later_with_output = [
            other.number for other in self.tracker.inputs[entry.number + 1 :] if any(map(other.outputs_to, topics))
        ]
        # Prefer to count the inputs that the run waited for, because the report's totals have only these.
        awaited_count = sum(number < self.tracker.required for number in later_with_output)
        when = self.run.at(last_us if ended_us == NEVER_US else max(last_us, ended_us))
        return facts.FinalRead(
            when,
            " or ".join(topic or RESULTS for topic in topics),
            count=own_output_count,
            later=awaited_count or len(later_with_output),
        )
