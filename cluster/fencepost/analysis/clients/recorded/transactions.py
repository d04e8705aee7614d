"""Decides which reported work an aborted transaction has undone.

Work belongs to a transaction if it was reported while that was open, in the same process, and the producer commits the
group's offsets. Any other transaction may only have run at the same time, so its abort is inconclusive.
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
        return [(send.partition.topic, send.checksum) for send in self.sends]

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
            for transaction in self._read(producer, steps.by_instance[producer.name]):
                previous = latest.get(_identity(producer))
                if previous is not None and previous.began.number < transaction.began.number:
                    previous.end = min(previous.end, transaction.began.number)
                latest[_identity(producer)] = transaction
                self._by_producer.setdefault(producer, []).append(transaction)
                self._groups[_identity(producer)].update(group for group, _ in transaction.offsets)
                self._topics[_identity(producer)].update(send.partition.topic for send in transaction.sends)
                if transaction.outcome == "unknown":
                    transaction.outcome = self._outcome_in_logs(transaction)
                if transaction.outcome == "committed":
                    for content in dict.fromkeys(transaction.output):
                        self._committed[content].append(transaction)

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
        for event in (traced.event for traced in select(self._run.trace, TxnOffsetCommitted)):
            found[f"{event.topic}-{event.partition}", event.offset].append(event)
        return found

    def _group_of(self, transaction: Transaction, partition: str, offset: int) -> str:
        """Return the group of an offset according to its coordinator, if only one fits. librdkafka hides the name."""
        names = {send.batch.event.transactional_id for send in transaction.sends if send.batch is not None}
        names = names or {transaction.producer.transactional_id} - {""}
        accepted = self._accepted.get((partition, offset), ())
        groups = {commit.group for commit in accepted if not names or commit.transactional_id in names}
        return groups.pop() if len(groups) == 1 else ""

    def _outcome_in_logs(self, transaction: Transaction) -> str:
        """Return the outcome of a transaction whose producer never learned it."""
        run, sends = self._run, transaction.sends
        is_over = not run.is_running or transaction.producer.has_ended(run.time_us)
        batch = next((send.batch for send in sends if send.batch is not None), None)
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
            later = [candidate for candidate in equal if candidate.began.number > transaction.began.number]
            if not later:
                return []
            found.append(min(later, key=lambda candidate: candidate.end))
        return found

    def rollback(self, work: Work, cursor: ReadCursor) -> Rollback | None:
        """Return the transaction that has, or may have, undone some work."""
        report, offset = work.report, work.delivery.offset
        nearby = list(self._since_poll(work, cursor))
        committed = (txn for txn in nearby if txn.end < report.number and txn.outcome == "committed")
        unfinished = [txn for txn in nearby if txn.end > report.number]
        open_at_report = [txn for txn in unfinished if txn.began.number < report.number]
        if committers := {txn.producer for txn in committed if txn.offset_of(cursor) > offset}:
            # It was reported after its own commit, unless that was another member's.
            others = (txn for txn in open_at_report if work.is_shared and committers != {txn.producer})
            return next((Rollback("possible", txn) for txn in others if txn.outcome != "committed"), None)
        candidates = open_at_report or [txn for txn in unfinished if txn.sends and self._commits_offsets(txn)]
        # The offsets of an older transaction prove nothing: it may be that of a member that took the partition over.
        newer = (txn for txn in candidates if txn.began.number > work.delivery.poll.number and not work.has_rival)
        candidates = [txn for txn in newer if txn.offset_of(cursor) > offset] or candidates
        candidates = [txn for txn in candidates if not txn.offsets or txn.offset_of(cursor) >= 0] or candidates
        failed = [txn for txn in candidates if txn.outcome != "committed"]
        if not failed:
            return None
        if not open_at_report:
            return Rollback("later", failed[0])
        is_certain = all(txn.outcome == "aborted" and self._commits_offsets(txn) for txn in candidates)
        return Rollback("undone" if is_certain else "possible", failed[0])

    def _commits_offsets(self, transaction: Transaction) -> bool:
        """Whether a transaction's producer, or a successor, has sent a group's offsets in any transaction."""
        return bool(self._groups[_identity(transaction.producer)])

    def _since_poll(self, work: Work, cursor: ReadCursor) -> Iterator[Transaction]:
        """Yield the last transaction between a poll and its report, and the next, of each producer that may matter."""
        report = work.report
        hosts = report.event.host, work.delivery.consumer.host
        for producer, own in self._by_producer.items():
            groups, topics = self._groups[_identity(producer)], self._topics[_identity(producer)]
            is_unrelated = cursor.group not in groups if groups else cursor.key.topic in topics
            is_running = producer.opened_us <= report.time_us and not producer.has_ended(report.time_us)
            if producer.host in hosts and is_running and not is_unrelated:
                index = bisect_left(own, report.number, key=lambda transaction: transaction.end)
                yield from (
                    transaction
                    for transaction in own[max(0, index - 1) : index + 1]
                    if transaction.end > work.delivery.poll.number
                )


def _identity(producer: Client) -> str:
    """Return a name that a producer shares with its successors, if it has one."""
    return producer.transactional_id or producer.name
