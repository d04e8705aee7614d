"""Decides which reported work an aborted transaction has undone.

Work belongs to a transaction if it was reported while that was open, in the same process, and the producer commits the
group's offsets. Any other transaction may only have run at the same time, so its abort is a doubt.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property
from typing import Literal, NamedTuple

from msgspec import Struct, field

from fencepost.analysis.clients.cursor import ReadCursor
from fencepost.analysis.clients.model import Client, Send
from fencepost.analysis.clients.recorded.polls import Step, Steps, Work
from fencepost.analysis.clients.recorded.run import RecordedRun
from fencepost.analysis.cluster.ranges import END_OF_LOG
from fencepost.base.trace.groups import TxnOffsetCommitted
from fencepost.base.trace.histories import OffsetsSent, SendCalled, TransactionBegan, TransactionFinished
from fencepost.base.trace.selection import select


class Transaction(Struct, eq=False):
    """One transaction of a recorded producer. `outcome` is committed, aborted or unknown."""

    producer: Client
    began: Step
    end: int = END_OF_LOG
    """The number of the step that ended it."""
    outcome: str = "unknown"
    sends: list[Send] = field(default_factory=list)
    offsets: dict[tuple[str, str], int] = field(default_factory=dict)
    """By group and partition."""

    @property
    def output(self) -> list[tuple[str, int]]:
        """The topic and the checksum of each send."""
        return [(one.partition.topic, one.checksum) for one in self.sends]

    def offset_of(self, cursor: ReadCursor) -> int:
        """Return the offset that it commits for a group in a partition, or -1."""
        return self.offsets.get((cursor.group, str(cursor.key)), -1)


class Rollback(NamedTuple):
    """How a transaction that did not commit concerns some work.

    undone    The work was part of it.
    possible  The work may have been part of it, or it may still commit.
    later     The work was reported before it began, but its output may be the result.
    """

    kind: Literal["undone", "possible", "later"]
    transaction: Transaction


class Transactions:
    """The transactions of all recorded producers."""

    def __init__(self, run: RecordedRun, steps: Steps) -> None:
        self._run = run
        self._by_producer: dict[Client, list[Transaction]] = {}
        self._groups: defaultdict[str, set[str]] = defaultdict(set)
        self._topics: defaultdict[str, set[str]] = defaultdict(set)
        self._committed: defaultdict[tuple[str, int], list[Transaction]] = defaultdict(list)
        """By the topic and the checksum of each of their sends."""
        latest: dict[str, Transaction] = {}
        for producer in run.ledger.histories.instances.values():
            for one in self._read(producer, steps.by_instance[producer.name]):
                previous = latest.get(_identity(producer))
                if previous is not None and previous.began.number < one.began.number:
                    previous.end = min(previous.end, one.began.number)
                latest[_identity(producer)] = one
                self._by_producer.setdefault(producer, []).append(one)
                self._groups[_identity(producer)].update(group for group, _ in one.offsets)
                self._topics[_identity(producer)].update(send.partition.topic for send in one.sends)
                if one.outcome == "unknown":
                    one.outcome = self._outcome_in_logs(one)
                if one.outcome == "committed":
                    for content in dict.fromkeys(one.output):
                        self._committed[content].append(one)

    def _read(self, producer: Client, steps: Sequence[Step]) -> list[Transaction]:
        found: list[Transaction] = []
        sends = self._run.ledger.histories.sends
        for step in steps:
            event = step.event
            if isinstance(event, TransactionBegan):
                found.append(Transaction(producer, step))
            elif not found or found[-1].outcome != "unknown":
                continue
            elif isinstance(event, SendCalled) and (step.node, event.serial) in sends:
                found[-1].sends.append(sends[step.node, event.serial])
            elif isinstance(event, OffsetsSent):
                for partition, offset in zip(event.partitions, event.offsets, strict=True):
                    if group := event.group or self._group_of(found[-1], partition, offset):
                        found[-1].offsets[group, partition] = offset
            elif isinstance(event, TransactionFinished):
                found[-1].outcome, found[-1].end = event.outcome, step.number
        return found

    @cached_property
    def _accepted(self) -> Mapping[tuple[str, int], Sequence[TxnOffsetCommitted]]:
        """The transactional offsets that coordinators accepted, by partition and offset."""
        found: defaultdict[tuple[str, int], list[TxnOffsetCommitted]] = defaultdict(list)
        for event in (one.event for one in select(self._run.trace, TxnOffsetCommitted)):
            found[f"{event.topic}-{event.partition}", event.offset].append(event)
        return found

    def _group_of(self, transaction: Transaction, partition: str, offset: int) -> str:
        """Return the group of an offset according to its coordinator, if only one fits. librdkafka hides the name."""
        names = {one.batch.event.transactional_id for one in transaction.sends if one.batch is not None}
        names = names or {transaction.producer.transactional_id} - {""}
        accepted = self._accepted.get((partition, offset), ())
        groups = {one.group for one in accepted if not names or one.transactional_id in names}
        return groups.pop() if len(groups) == 1 else ""

    def _outcome_in_logs(self, transaction: Transaction) -> str:
        """Return the outcome of a transaction whose producer never learned it."""
        run, sends = self._run, transaction.sends
        is_over = not run.is_running or transaction.producer.has_ended(run.time_us)
        batch = next((one.batch for one in sends if one.batch is not None), None)
        if batch is not None:
            decision = run.ledger.transactions.decision(batch)
            return "committed" if decision else "aborted" if is_over or decision is False else "unknown"
        # A producer commits only after all of its sends are acknowledged.
        return "aborted" if is_over and (sends or not transaction.offsets) else "unknown"

    def rewritten_by(self, transaction: Transaction) -> list[Transaction]:
        """Return the first later transaction that committed each record of an aborted one, if all have one."""
        found = []
        for topic, checksum in dict.fromkeys(transaction.output):
            equal = self._committed.get((topic, checksum), ()) if checksum >= 0 else ()
            later = [one for one in equal if one.began.number > transaction.began.number]
            if not later:
                return []
            found.append(min(later, key=lambda one: one.end))
        return found

    def rollback(self, work: Work, cursor: ReadCursor) -> Rollback | None:
        """Return the transaction that has, or may have, undone some work."""
        report, offset = work.report, work.delivery.offset
        nearby = list(self._since_poll(work, cursor))
        finished = (one for one in nearby if one.end < report.number and one.outcome == "committed")
        unfinished = [one for one in nearby if one.end > report.number]
        current = [one for one in unfinished if one.began.number < report.number]
        if committers := {one.producer for one in finished if one.offset_of(cursor) > offset}:
            # It was reported after its own commit, unless that was another member's.
            others = (one for one in current if work.is_shared and committers != {one.producer})
            return next((Rollback("possible", one) for one in others if one.outcome != "committed"), None)
        candidates = current or [one for one in unfinished if one.sends and self._groups[_identity(one.producer)]]
        # The offsets of an older transaction prove nothing: it may be that of a member that took the partition over.
        newer = (one for one in candidates if one.began.number > work.delivery.poll.number and not work.has_rival)
        candidates = [one for one in newer if one.offset_of(cursor) > offset] or candidates
        candidates = [one for one in candidates if not one.offsets or one.offset_of(cursor) >= 0] or candidates
        failed = [one for one in candidates if one.outcome != "committed"]
        if not failed:
            return None
        if not current:
            return Rollback("later", failed[0])
        is_certain = all(one.outcome == "aborted" and self._groups[_identity(one.producer)] for one in candidates)
        return Rollback("undone" if is_certain else "possible", failed[0])

    def _since_poll(self, work: Work, cursor: ReadCursor) -> Iterator[Transaction]:
        """Yield the last transaction between a poll and its report, and the next, of each producer that may matter."""
        report = work.report
        hosts = report.event.host, work.delivery.consumer.host
        for producer, own in self._by_producer.items():
            groups, topics = self._groups[_identity(producer)], self._topics[_identity(producer)]
            is_unrelated = cursor.group not in groups if groups else cursor.key.topic in topics
            is_running = producer.opened_us <= report.time_us and not producer.has_ended(report.time_us)
            if producer.host in hosts and is_running and not is_unrelated:
                index = bisect_left(own, report.number, key=lambda one: one.end)
                yield from (one for one in own[max(0, index - 1) : index + 1] if one.end > work.delivery.poll.number)


def _identity(producer: Client) -> str:
    """Return a name that a producer shares with its successors, if it has one."""
    return producer.transactional_id or producer.name
