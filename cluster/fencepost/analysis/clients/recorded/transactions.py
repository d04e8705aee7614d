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
from fencepost.analysis.clients.recorded.polls import NumberedEvent, Steps, Work
from fencepost.analysis.clients.recorded.run import RecordedRun
from fencepost.analysis.cluster.ranges import END_OF_LOG
from fencepost.base.trace.groups import TxnOffsetCommitted
from fencepost.base.trace.histories import OffsetsSent, SendCalled, TransactionBegan, TransactionFinished
from fencepost.base.trace.selection import select


class Transaction(Struct, eq=False):
    """One transaction of a recorded producer. `outcome` is committed, aborted or unknown."""

    producer: Client
    began: NumberedEvent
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
        """Read each producer's transactions. One that has no end in its history ends when a successor's begins."""
        self._run = run
        self._by_producer: dict[Client, list[Transaction]] = {}
        self._groups: defaultdict[str, set[str]] = defaultdict(set)
        """By a producer's `_transactional_id_or_name`: the groups whose offsets it has sent."""
        self._topics: defaultdict[str, set[str]] = defaultdict(set)
        """By a producer's `_transactional_id_or_name`: the topics that it has written in transactions."""
        self._committed: defaultdict[tuple[str, int], list[Transaction]] = defaultdict(list)
        """By the topic and the checksum of each of their sends."""
        latest: dict[str, Transaction] = {}
        for producer in run.ledger.histories.instances.values():
            for transaction in self._read(producer, steps.by_instance[producer.name]):
                previous = latest.get(_transactional_id_or_name(producer))
                if previous is not None and previous.began.number < transaction.began.number:
                    previous.end = min(previous.end, transaction.began.number)  # a successor has fenced it by now
                latest[_transactional_id_or_name(producer)] = transaction
                self._add(transaction)

    def _add(self, transaction: Transaction) -> None:
        """Index a transaction. If its producer never learned its outcome, take that from the logs."""
        producer = transaction.producer
        self._by_producer.setdefault(producer, []).append(transaction)
        self._groups[_transactional_id_or_name(producer)].update(group for group, _ in transaction.offsets)
        self._topics[_transactional_id_or_name(producer)].update(send.partition.topic for send in transaction.sends)
        if transaction.outcome == "unknown":
            transaction.outcome = self._outcome_in_logs(transaction)
        if transaction.outcome == "committed":
            for content in dict.fromkeys(transaction.output):
                self._committed[content].append(transaction)

    def _read(self, producer: Client, steps: Sequence[NumberedEvent]) -> list[Transaction]:
        """Return the transactions in a producer's history, each with its sends, offsets and reported outcome."""
        transactions: list[Transaction] = []
        sends = self._run.ledger.histories.sends
        for step in steps:
            event = step.event
            if isinstance(event, TransactionBegan):
                transactions.append(Transaction(producer, step))
            elif not transactions or transactions[-1].outcome != "unknown":
                continue  # no transaction is open
            elif isinstance(event, SendCalled) and (step.node, event.serial) in sends:
                transactions[-1].sends.append(sends[step.node, event.serial])
            elif isinstance(event, OffsetsSent):
                for partition, offset in zip(event.partitions, event.offsets, strict=True):
                    if group := event.group or self._group_of(transactions[-1], partition, offset):
                        transactions[-1].offsets[group, partition] = offset
            elif isinstance(event, TransactionFinished):
                transactions[-1].outcome, transactions[-1].end = event.outcome, step.number
        return transactions

    @cached_property
    def _accepted_offsets(self) -> Mapping[tuple[str, int], Sequence[TxnOffsetCommitted]]:
        """The transactional offsets that coordinators accepted, by partition and offset."""
        by_producer: defaultdict[tuple[str, int], list[TxnOffsetCommitted]] = defaultdict(list)
        for event in (traced.event for traced in select(self._run.trace, TxnOffsetCommitted)):
            by_producer[f"{event.topic}-{event.partition}", event.offset].append(event)
        return by_producer

    def _group_of(self, transaction: Transaction, partition: str, offset: int) -> str:
        """Return the group for which a transaction sent an offset, or "" unless exactly one group fits.

        A history of librdkafka does not name the group. So it is looked up among the offsets that coordinators accepted
        from the same transactional ID, or from any producer if that ID is unknown.
        """
        transactional_ids = {send.batch.event.transactional_id for send in transaction.sends if send.batch is not None}
        transactional_ids = transactional_ids or {transaction.producer.transactional_id} - {""}
        accepted = self._accepted_offsets.get((partition, offset), ())
        groups = {
            commit.group for commit in accepted if not transactional_ids or commit.transactional_id in transactional_ids
        }
        return groups.pop() if len(groups) == 1 else ""

    def _outcome_in_logs(self, transaction: Transaction) -> str:
        """Return the outcome of a transaction whose producer never learned it."""
        run, sends = self._run, transaction.sends
        is_over = not run.is_running or transaction.producer.has_ended(run.time_us)
        batch = next((send.batch for send in sends if send.batch is not None), None)
        if batch is not None:
            decision = run.ledger.transactions.decision(batch)
            if decision is None:  # it is still open
                return "aborted" if is_over else "unknown"
            return "committed" if decision else "aborted"
        # A producer commits only after all its sends are acknowledged, and none was. So the transaction has not
        # committed, unless it has only offsets, in which case no batch shows its outcome.
        has_only_offsets = not sends and bool(transaction.offsets)
        return "aborted" if is_over and not has_only_offsets else "unknown"

    def rewritten_by(self, transaction: Transaction) -> list[Transaction]:
        """Return the later transactions that wrote an aborted transaction's records again, and committed them.

        For each distinct record, the result has the first such transaction to end. It is empty if any record was not
        committed again, or has no checksum by which to recognize it.
        """
        rewrites = []
        for topic, checksum in dict.fromkeys(transaction.output):
            has_checksum = checksum >= 0
            equal = self._committed.get((topic, checksum), ()) if has_checksum else ()
            later = [candidate for candidate in equal if candidate.began.number > transaction.began.number]
            if not later:
                return []
            rewrites.append(min(later, key=lambda candidate: candidate.end))
        return rewrites

    def rollback(self, work: Work, cursor: ReadCursor) -> Rollback | None:
        """Return the transaction that has, or may have, undone some work. None means that the work counts.

        The work is an application's report that it processed a polled record. The kind is `undone` if the work was part
        of an aborted transaction, `possible` if it may have been, and `later` if the transaction began after the
        report. Times are compared as step numbers, which order the events of the recorded histories.
        """
        report, offset = work.report, work.delivery.offset
        nearby = list(self._transactions_near(work, cursor))
        committed_before_report = (txn for txn in nearby if txn.end < report.number and txn.outcome == "committed")
        ended_after_report = [txn for txn in nearby if txn.end > report.number]
        open_at_report = [txn for txn in ended_after_report if txn.began.number < report.number]

        if committers := {txn.producer for txn in committed_before_report if txn.offset_of(cursor) > offset}:
            # The record's offset was committed before the report, so the work normally counts. But that commit may be
            # from a neighbor: another consumer on the same host, whose transactions look like this one's. The work may
            # then be part of another producer's open transaction.
            others = (txn for txn in open_at_report if work.neighbor_may_commit and committers != {txn.producer})
            return next((Rollback("possible", txn) for txn in others if txn.outcome != "committed"), None)

        # If none was open at the report, an application that commits offsets may write the result in its next one.
        candidates = open_at_report or [txn for txn in ended_after_report if txn.sends and self._commits_offsets(txn)]
        candidates = _best_matches(candidates, work, cursor)
        failed = [txn for txn in candidates if txn.outcome != "committed"]
        if not failed:
            return None
        if not open_at_report:
            return Rollback("later", failed[0])
        is_certain = all(txn.outcome == "aborted" and self._commits_offsets(txn) for txn in candidates)
        return Rollback("undone" if is_certain else "possible", failed[0])

    def _commits_offsets(self, transaction: Transaction) -> bool:
        """Whether a transaction's producer, or a successor, has sent a group's offsets in any transaction."""
        return bool(self._groups[_transactional_id_or_name(transaction.producer)])

    def _transactions_near(self, work: Work, cursor: ReadCursor) -> Iterator[Transaction]:
        """Yield the transactions that some work may belong to.

        The work is an application's report that it processed a polled record. For each related producer on the same
        host, the candidates are the last transaction to end between the poll and the report, and the first one to end
        after the report.
        """
        report = work.report
        hosts = report.event.host, work.delivery.consumer.host
        for producer, transactions in self._by_producer.items():
            groups, topics = (
                self._groups[_transactional_id_or_name(producer)],
                self._topics[_transactional_id_or_name(producer)],
            )
            # A producer is unrelated if it commits only the offsets of other groups, or if it commits none and writes
            # this group's input.
            is_unrelated = cursor.group not in groups if groups else cursor.key.topic in topics
            is_running = producer.opened_us <= report.time_us and not producer.has_ended(report.time_us)
            if producer.host in hosts and is_running and not is_unrelated:
                next_index = bisect_left(transactions, report.number, key=lambda transaction: transaction.end)
                around_report = transactions[max(0, next_index - 1) : next_index + 1]
                yield from (transaction for transaction in around_report if transaction.end > work.delivery.poll.number)


def _best_matches(candidates: list[Transaction], work: Work, cursor: ReadCursor) -> list[Transaction]:
    """Narrow down the transactions that some work may belong to, by the offsets that they commit.

    The work is an application's report that it processed a polled record. The first choice is the transactions that
    commit an offset beyond that record. The second is those that commit an offset in its partition, or no offsets at
    all. If there are none of either, all candidates remain.
    """
    # If another consumer on the same host is active, a transaction that covers the record could be that one's.
    if not work.has_active_neighbor:
        # The offsets of an older transaction prove nothing: it may be that of a member that took the partition over.
        began_after_poll = (txn for txn in candidates if txn.began.number > work.delivery.poll.number)
        if covering_record := [txn for txn in began_after_poll if txn.offset_of(cursor) > work.delivery.offset]:
            return covering_record
    not_for_other_partitions = [txn for txn in candidates if not txn.offsets or txn.offset_of(cursor) >= 0]
    return not_for_other_partitions or candidates


def _transactional_id_or_name(producer: Client) -> str:
    """Return a name that a producer shares with its successors, if it has one."""
    return producer.transactional_id or producer.name
