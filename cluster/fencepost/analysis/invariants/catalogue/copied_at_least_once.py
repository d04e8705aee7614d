"""copied-at-least-once: every acknowledged record of a copier's input has a copy that survives.

Each output topic needs a copy of every record of its input topics. The copies are counted in the final read.
"""

from __future__ import annotations

from collections import Counter, defaultdict

from fencepost.analysis.clients.copy_names import original_name
from fencepost.analysis.cluster.handlers import Handlers
from fencepost.analysis.cluster.incarnations import with_incarnations
from fencepost.analysis.invariants.invariant import Invariant, Violation
from fencepost.analysis.invariants.subjects import Observations, Subject
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.base.ids import TopicPartition
from fencepost.base.own_clients import SET_UP, is_probe
from fencepost.base.trace.events import RecordAcknowledged, RecordConsumed, RecordSent, Traced
from fencepost.base.trace.groups import OffsetCommitted
from fencepost.base.trace.selection import select
from fencepost.base.trace.waits import WorkloadStarted


def _copies(evidence: Evidence) -> Observations:
    """Return the number of copies of acknowledged records that were read back."""
    events = [traced.event for traced in select(evidence.trace, RecordAcknowledged, RecordConsumed)]
    originals = {event.value for event in events if type(event) is RecordAcknowledged and not is_probe(event.value)}
    final = (event.value for event in events if type(event) is RecordConsumed and event.final)
    return [(evidence.time_us, sum(original_name(value) in originals for value in final))]


def _copied_before_run(evidence: Evidence) -> set[tuple[str, str]]:
    """Return each record and output topic whose copiers all start beyond that record, with `committed: end`."""
    groups: defaultdict[tuple[str, str], set[str]] = defaultdict(set)  # by input and output topic
    for start in select(evidence.trace, WorkloadStarted):
        for topic in start.event.read_topics if start.event.writes else ():
            groups[topic, start.event.writes].add(start.event.group)
    commits = [commit for commit in select(evidence.trace, OffsetCommitted) if commit.event.client == SET_UP]
    first_offsets = {(one.event.group, one.event.topic, one.event.partition): one.event.offset for one in commits}
    set_up_us = max((commit.time_us for commit in commits), default=-1)
    stored = [traced.event for traced in select(evidence.trace, RecordAcknowledged) if traced.time_us <= set_up_us]
    return {
        (record.value, output)
        for (topic, output), names in groups.items()
        for record in stored
        if record.topic == topic
        if all(record.offset < first_offsets.get((name, topic, record.partition), 0) for name in names)
    }


class CopiedAtLeastOnce(Invariant):
    """Every record of a topic that is copied has a copy in each output topic."""

    name = "copied-at-least-once"
    subject = Subject("copied record", _copies)
    needs_read_back = True
    needs_insight = False

    def __init__(self) -> None:
        super().__init__()
        self._acknowledged: dict[str, tuple[int, RecordAcknowledged]] = {}
        self._copies: dict[tuple[str, str], list[tuple[int, RecordConsumed | RecordAcknowledged]]] = {}
        """By original and output topic."""
        self._topics: dict[str, str] = {}
        """The topic to which each copy was sent."""
        self._times_read_back: Counter[str] = Counter()

    @property
    def handlers(self) -> Handlers:
        return {
            RecordSent.kind: self._on_sent,
            RecordAcknowledged.kind: self._on_acknowledged,
            RecordConsumed.kind: self._on_consumed,
        }

    def _on_sent(self, traced: Traced, event: RecordSent) -> None:
        """Note an attempt to copy a record, because even a failed one shows which topic is copied to which."""
        if name := original_name(event.value):
            self._copies.setdefault((name, event.topic), [])
            self._topics[event.value] = event.topic

    def _on_acknowledged(self, traced: Traced, event: RecordAcknowledged) -> None:
        if not is_probe(event.value):
            self._acknowledged[event.value] = (traced.time_us, event)

    def _on_consumed(self, traced: Traced, event: RecordConsumed) -> None:
        """Count the records of the final read-back, which shows what each topic holds."""
        if event.final:
            self._times_read_back[event.value] += 1
            self._add_copy(traced.time_us, event)

    def _add_copy(self, time_us: int, event: RecordConsumed | RecordAcknowledged) -> None:
        """Add a record to the copies of its original, if its value is that of a copy."""
        if name := original_name(event.value):
            self._copies.setdefault((name, event.topic), []).append((time_us, event))

    def at_end(self, evidence: Evidence) -> None:
        """Check that each acknowledged record has a copy in every topic to which its own topic is copied.

        Copies are counted in the read of all topics at the end of the run. One that deletion or compaction removed
        before that read counts too.
        """
        writes = evidence.ledger.writes
        for traced, incarnation in with_incarnations(evidence.trace, RecordAcknowledged):
            time_us, event = traced.time_us, traced.event
            if event.value not in self._times_read_back and writes.is_cleaned(event, time_us, incarnation):
                self._add_copy(time_us, event)
        outputs_by_topic: defaultdict[str, dict[str, None]] = defaultdict(dict)
        # The configured topics come first, because a client that skips every record sends no copy to its output.
        for topic, output in evidence.copied_topics:
            outputs_by_topic[topic][output] = None
        for name, output in self._copies:
            if name in self._acknowledged:
                _, original = self._acknowledged[name]
                outputs_by_topic[original.topic][output] = None
        copied_before_run = _copied_before_run(evidence)
        for time_us, event in self._acknowledged.values():
            for output in outputs_by_topic[event.topic]:
                if (event.value, output) not in copied_before_run:
                    self._check(time_us, event, output)

    def _check(self, time_us: int, original: RecordAcknowledged, output: str) -> None:
        """Report an acknowledged record that has no copy in an output topic."""
        name = original.value
        if not self._copies.get((name, output)):
            partition = TopicPartition(original.topic, original.partition)
            message = f"{name}, which is {partition}@{original.offset}, was not copied to {output}"
            self.violated(Violation(time_us, message, partition, original.offset, name))
