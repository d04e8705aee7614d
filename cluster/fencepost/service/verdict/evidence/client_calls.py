"""What an application's clients reported of their own calls, as facts.

Only a test's `verify` has these histories. `fencepost test` runs an unmodified service, so there every query is empty.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from operator import attrgetter
from typing import TypeVar

from fencepost.base.ids import TopicPartition
from fencepost.base.trace import histories
from fencepost.base.trace.event import Traced, TraceEvent
from fencepost.service.recording.activity import NEVER_US, Activity
from fencepost.service.recording.tracker import TrackedInput
from fencepost.service.verdict.evidence import facts
from fencepost.service.verdict.evidence.run_facts import RunFacts

_E = TypeVar("_E", bound=TraceEvent)

_END_OF_ITERATION = "ConsumerStoppedError"
"""aiokafka ends a poll with this once the consumer is being closed, so it is an effect and no cause."""


class ClientCalls:
    """Reads an activity, which must not change meanwhile. In a test, the activity is named after the goal's group."""

    def __init__(self, activity: Activity, run: RunFacts) -> None:
        """Index the calls of the consumers in the activity's group, and of the producers on the same machines."""
        self._activity, self._run = activity, run
        opened = activity.select(histories.ClientOpened)
        self._consumers = {
            traced.node: traced
            for traced in opened
            if traced.event.role == "consumer" and traced.event.group == activity.name
        }
        hosts = {consumer.event.host for consumer in self._consumers.values()}
        producers = {traced.node for traced in opened if traced.event.role == "producer" and traced.event.host in hosts}
        self._clients = {*self._consumers, *producers}
        self.is_complete = bool(hosts) and "" not in hosts
        """Whether every call is recorded, as in the simulator. Only then does a missing call prove anything."""
        self._polls: defaultdict[tuple[str, int], list[Traced[histories.RecordsPolled]]] = defaultdict(list)
        for poll in self._select(histories.RecordsPolled):
            if poll.event.offsets:
                self._polls[poll.event.topic, poll.event.partition].append(poll)
        self.errors = sorted(self._errors(), key=attrgetter("time_us"))

    def polls(self, partition: TopicPartition, offset: int) -> list[facts.Polled]:
        """Return the polls that returned a record."""
        with_offset = (poll for poll in self._polls[partition] if offset in poll.event.offsets)
        return [
            facts.Polled(self._run.of(poll), self._consumers[poll.node].event.host, len(poll.event.offsets) - 1)
            for poll in with_offset
        ]

    def last_poll(self, partition: TopicPartition) -> facts.LastPolled | None:
        """Return the last poll that returned any record of a partition."""
        if not (polls := self._polls[partition]):
            return None
        return facts.LastPolled(self._run.of(polls[-1]), partition, polls[-1].event.offsets[-1])

    def has_polled_since(self, time_us: int) -> bool:
        """Whether a later poll has returned records. Empty polls are not recorded."""
        return any(polls and polls[-1].time_us > time_us for polls in self._polls.values())

    def seeks(self, partition: TopicPartition) -> list[facts.Sought]:
        """Return the seeks in a partition."""
        return [
            facts.Sought(self._run.of(seek), partition, seek.event.offset)
            for seek in self._select(histories.SeekCalled)
            if (seek.event.topic, seek.event.partition) == partition
        ]

    def seek_past(self, partition: TopicPartition, offset: int, stored_us: int) -> facts.Sought | None:
        """Return the seek that left a record behind: the last one before a consumer continued with later records.

        It must lead to a higher offset, or to the end after the record was stored at `stored_us`. Otherwise return
        None.
        """
        polled_us = max((poll.time_us for poll in self.polls(partition, offset)), default=0)
        later = (poll for poll in self._polls[partition] if poll.time_us >= polled_us)
        continued_us = next((poll.time_us for poll in later if poll.event.offsets[0] > offset), NEVER_US)
        if not (seeks := [seek for seek in self.seeks(partition) if polled_us <= seek.time_us <= continued_us]):
            return None
        is_to_later_end = seeks[-1].offset == histories.LATEST and stored_us <= seeks[-1].time_us
        return seeks[-1] if is_to_later_end or seeks[-1].offset > offset else None

    def failed_sends(self, entry: TrackedInput) -> list[facts.SendRaised]:
        """Return the failed sends of records with an input's ID."""
        return [
            facts.SendRaised(self._run.at(send.time_us, histories.SendFailed, node=send.node), send.topic, send.error)
            for send in self._activity.sightings.failed_sends
            if entry.number in send.numbers
        ]

    def has_pending_send(self, since_us: int) -> bool:
        """Whether a send from a time on has had no outcome."""
        ended = {(end.node, end.event.serial) for end in self._select(histories.SendEnded)}
        sends = (send for send in self._select(histories.SendCalled) if send.time_us >= since_us)
        return any((send.node, send.event.serial) not in ended for send in sends)

    def closes(self) -> list[facts.ConsumerClosed]:
        """Return each time that the application closed a consumer."""
        closed = self._select(histories.ClientClosed)
        return [facts.ConsumerClosed(self._run.of(close)) for close in closed if close.node in self._consumers]

    def final_close(self, partition: TopicPartition) -> facts.ConsumerClosed | None:
        """Return the close after which no consumer was left for a partition's topic."""
        topics_by_consumer: defaultdict[str, set[str]] = defaultdict(set)
        for change in self._select(histories.AssignmentChanged):
            topics_by_consumer[change.node].update(name.rpartition("-")[0] for name in change.event.partitions)
        of_other_topics = {name for name, topics in topics_by_consumer.items() if partition.topic not in topics}
        candidates = set(filter(self._is_in_running_process, self._consumers)) - of_other_topics
        closes = [close for close in self.closes() if close.when.node in candidates]
        return closes[-1] if closes and len(closes) == len(candidates) else None

    def final_pause(self, partition: TopicPartition) -> facts.Paused | None:
        """Return the pause of a partition by a consumer that is still running and has not resumed it, or None."""
        pauses: dict[str, facts.Paused] = {}
        for change in self._select(histories.PausesChanged):
            if str(partition) in change.event.partitions:  # all that the consumer has paused now
                pauses.setdefault(change.node, facts.Paused(self._run.of(change), partition))
            else:
                pauses.pop(change.node, None)
        for close in self.closes():
            pauses.pop(close.when.node, None)
        return next((pause for name, pause in pauses.items() if self._is_in_running_process(name)), None)

    def _is_in_running_process(self, consumer: str) -> bool:
        opened = self._consumers[consumer]
        exits = (ended for ended in self._run.exits if ended.event.instance == opened.event.host)
        return not any(ended.time_us > opened.time_us for ended in exits)

    def _errors(self) -> Iterator[facts.CallRaised]:
        """Yield each error that a client gave the application, from a call or as the outcome of one."""
        for failed in self._select(histories.CallFailed):
            if failed.event.error != _END_OF_ITERATION:
                yield facts.CallRaised(self._run.of(failed), failed.event.call, failed.event.error)
        outcomes: dict[str, type[histories.SendEnded | histories.CommitEnded | histories.TransactionFinished]] = {
            "send": histories.SendEnded,
            "commit": histories.CommitEnded,
            "commit_transaction or abort_transaction": histories.TransactionFinished,
        }
        for call, kind in outcomes.items():
            for ended in self._select(kind):
                if ended.event.error:
                    yield facts.CallRaised(self._run.of(ended), call, ended.event.error)

    def _select(self, kind: type[_E]) -> list[Traced[_E]]:
        return [traced for traced in self._activity.select(kind) if traced.node in self._clients]
