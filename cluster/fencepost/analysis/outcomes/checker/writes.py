"""Find sent values that were lost, duplicated, reordered, or read although they failed."""

from __future__ import annotations

from collections.abc import Callable
from itertools import filterfalse
from operator import attrgetter

from fencepost.analysis.outcomes.checker.operations import FAIL, OK, UNKNOWN, HistoryOperation
from fencepost.analysis.outcomes.checker.versions import Versions
from fencepost.analysis.outcomes.findings import Finding, Findings, Value
from fencepost.base.own_clients import probe_value


def lost_writes(versions: Versions, findings: Findings) -> None:
    """Find values that no consumer ever read, below the highest offset that was read.

    A consumer does not return to offsets that it has passed, so no final read is needed. A transaction with an unknown
    outcome counts as committed if a read_committed consumer received any of its values.
    """
    for partition, order in versions.items():
        unread = list(filterfalse(order.values_read.__contains__, order.senders))
        highest_read_rank = max(map(order.first_rank, order.values_read), default=-1) if unread else -1
        for value in unread:
            operation, rank = order.senders[value], order.last_rank(value)
            was_read_past = 0 <= rank <= highest_read_rank  # a rank orders offsets, and is -1 without one
            if not (was_read_past and _is_committed(versions, operation)):
                continue
            if order.may_be_compacted(value):
                continue
            offset = order.sorted_offsets[rank]
            message = f"{value} was acknowledged to {operation.process} at {partition}@{offset} and never read"
            time_us = operation.ended_us
            findings.add(Finding("lost-write", message, partition, offset, value, operation.process, time_us))


def _is_committed(versions: Versions, operation: HistoryOperation) -> bool:
    """Whether an operation succeeded, or has an unknown outcome and a read_committed consumer got one of its values."""
    if operation.outcome == OK:
        return True
    return operation.outcome == UNKNOWN and any(
        value in versions[partition].known_committed for partition, value, _ in operation.sends
    )


def unseen(versions: Versions, findings: Findings) -> None:
    """Find acknowledged values that no consumer had read by the end. The history must have a final read."""
    for partition, order in versions.items():
        for value in filterfalse(order.values_read.__contains__, order.senders):
            operation = order.senders[value]
            if operation.outcome == OK and not order.may_be_compacted(value):
                offset = order.offset_of.get(value, -1)
                message = f"{value} was acknowledged to {operation.process} at {partition}@{offset} and is gone"
                if offset < 0:  # with acks=0, no broker has acknowledged it
                    message = f"{operation.process} counted {value} as delivered, and it is not in {partition}"
                time_us = operation.ended_us
                process = operation.process
                findings.add(Finding("unseen", message, partition, offset, value, process, time_us, acknowledged=True))


def vanished(versions: Versions, findings: Findings) -> None:
    """Find values that a consumer read but that are missing from the final read, although it started below them."""
    for partition, order in versions.items():
        if order.final_read_start < 0:  # this partition had no final read
            continue
        for value in filterfalse(order.values_in_final_read.__contains__, order.offset_of):
            offset = order.offset_of[value]
            if value not in order.values_read or offset < order.final_read_start:
                continue
            if order.may_be_compacted(value):
                continue
            if order.may_have_failed(value):
                continue  # an aborted record must be absent; reading it is reported as aborted-read
            sender = order.senders.get(value)
            process = "" if sender is None else sender.process
            time_us = 0 if sender is None else sender.ended_us
            is_acked = sender is not None and sender.outcome == OK
            message = f"{value} was read at {partition}@{offset} and is gone"
            if is_acked:
                message = f"{value} was acknowledged to {process} at {partition}@{offset}, was read, and is gone"
            findings.add(
                Finding("vanished", message, partition, offset, value, process, time_us, acknowledged=is_acked)
            )


def inconsistent_offsets(versions: Versions, findings: Findings) -> None:
    """Find offsets at which two values were seen."""
    for partition, order in versions.items():
        for offset, others in order.other_values_at.items():
            for value, process in others.items():
                if value == probe_value(partition):
                    continue  # the run itself wrote this record after its clients had stopped, so none was misled
                first = order.value_at[offset]
                message = f"{partition}@{offset} was {first}, and {process} was shown {value}"
                # Attribute the anomaly to the sender of the value that was overwritten. That is the first value if the
                # final read found the other, and otherwise the other. Without a sender, use the client of the message.
                gone = first if value in order.values_in_final_read else value
                sender = order.senders.get(gone)
                owner, time_us = (process, 0) if sender is None else (sender.process, sender.ended_us)
                findings.add(Finding("inconsistent-offsets", message, partition, offset, gone, owner, time_us))


def duplicates(versions: Versions, findings: Findings, *, needs_sender: bool) -> None:
    """Find values that are stored at several offsets (duplicate), or were seen at several but remain at one (moved).

    A moved value was lost in a truncation and sent again. Without a final read, a value counts as stored at every
    offset at which it was seen. With `needs_sender`, values that the history did not send are left out.
    """
    for partition, order in versions.items():
        for value, offsets in order.duplicate_offsets.items():
            operation = order.senders.get(value)
            if operation is None and needs_sender:
                continue
            process = "" if operation is None else operation.process
            time_us = 0 if operation is None else operation.ended_us
            seen = sorted(offsets)
            stored = [offset for offset in seen if order.is_stored_at(offset, value)]
            if not stored:
                continue
            first, *copies = stored
            for offset in copies:
                message = f"{value} is at {partition}@{first} and again at @{offset}"
                findings.add(Finding("duplicate", message, partition, first, value, process, time_us, again_at=offset))
            if not copies:
                before = next(offset for offset in seen if offset != first)
                message = f"{value} was at {partition}@{before} and is at @{first}"
                findings.add(Finding("moved", message, partition, before, value, process, time_us, again_at=first))


def aborted_reads(versions: Versions, operations: list[HistoryOperation], findings: Findings) -> None:
    """Find polls that returned failed writes (Adya's G1a), and transactions that read their own writes."""
    any_failed = FAIL in map(attrgetter("outcome"), operations)
    for operation in filter(attrgetter("polls"), operations):
        # If no operation failed, only a poll in a transaction that also sends can show an anomaly.
        if operation.outcome != OK or not (any_failed or operation.sends):
            continue
        for partition, records in operation.polls:
            senders = versions[partition].senders
            for offset, value in records:
                sender = senders.get(value)
                if sender is None:
                    continue
                if sender is operation:
                    message = f"{operation.process} read {value}, which it had sent in the same transaction"
                    anomaly = "precommitted-read"
                elif sender.outcome == FAIL:
                    message = f"{operation.process} read {value} at {partition}@{offset}, which had failed"
                    anomaly = "aborted-read"
                else:
                    continue
                process, time_us = operation.process, operation.ended_us
                findings.add(Finding(anomaly, message, partition, offset, value, process, time_us))


def send_orders(
    versions: Versions,
    operations: list[HistoryOperation],
    findings: Findings,
    rank_of: Callable[[str, Value], int] | None = None,
) -> None:
    """Find sends of one client that are stored out of order.

    The order of sending is the invocation order, because a producer may have many sends in flight. A value whose sender
    received no offset may still be located by a read. For a value at several offsets, the first counts. A rank is an
    offset's position among all offsets that clients saw. `rank_of` can choose another for a partition's value.
    """
    last_ranks: dict[tuple[str, str], int] = {}  # by client and partition: the rank of its previous send
    in_order = sorted(
        (operation for operation in operations if operation.sends and operation.outcome != FAIL),
        key=attrgetter("number"),
    )
    for operation in in_order:
        process, time_us = operation.process, operation.ended_us
        partitions_of_operation: set[str] = set()
        for partition, value, _ in operation.sends:
            order = versions[partition]
            rank = order.first_rank(value) if rank_of is None else rank_of(partition, value)
            if rank < 0:  # no client saw its offset
                continue
            previous_rank = last_ranks.get((process, partition), -1)
            last_ranks[process, partition] = rank
            # A transaction's records in one partition should be consecutive.
            if partition in partitions_of_operation and rank != previous_rank + 1:
                offset = order.sorted_offsets[rank]
                anomaly = "int-nonmonotonic-send" if rank <= previous_rank else "int-send-skip"
                message = f"{process} sent {value} after another record of its transaction, to {partition}@{offset}"
                findings.add(Finding(anomaly, message, partition, offset, value, process, time_us))
            elif rank <= previous_rank:
                offset, previous = order.sorted_offsets[rank], order.sorted_offsets[previous_rank]
                message = f"{value} at {partition}@{offset} overtook a record that {process} sent earlier"
                findings.add(
                    Finding("nonmonotonic-send", message, partition, offset, value, process, time_us, previous=previous)
                )
            partitions_of_operation.add(partition)
