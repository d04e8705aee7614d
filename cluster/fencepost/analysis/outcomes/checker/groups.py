"""Find records that a consumer group skipped or processed twice.

A group is checked between the first and the last offset of a partition that any member received. Later records are lag.
A record counts if it is in the log: it was read back at the end or, without a final read, acknowledged.
"""

from __future__ import annotations

from collections.abc import Mapping

from msgspec import Struct

from fencepost.analysis.cluster.setting import Setting
from fencepost.analysis.outcomes.checker.operations import OK, HistoryOperation
from fencepost.analysis.outcomes.checker.versions import KeyVersions, Versions
from fencepost.analysis.outcomes.findings import Finding, Findings, Value


class _Delivery(Struct, gc=False):
    """The latest delivery of an offset to a group."""

    value: Value
    member: str
    time_us: int
    offset: int


def group_deliveries(
    versions: Versions, operations: list[HistoryOperation], setting: Setting, findings: Findings
) -> None:
    """Add a finding for each record that a consumer group skipped or processed twice.

    A record counts as processed when a successful poll returns it. The final read is not the group's work. A skip is
    attributed to a member that commits before processing, or else to the one that received the next record.
    """
    deliveries: dict[tuple[str, str], dict[int, _Delivery]] = {}  # by group and partition, and then by offset
    early_committers: dict[str, str] = {}  # by group: a member that commits before processing
    for operation in operations:
        if not operation.polls:
            continue
        member, time_us = operation.process, operation.ended_us
        client = setting.client(member)
        group = client.group
        if not group or operation.outcome != OK or operation.final:
            continue
        if client.commit == "before":
            early_committers.setdefault(group, member)
        for partition, records in operation.polls:
            by_offset = deliveries.setdefault((group, partition), {})
            for offset, value in records:
                if offset in by_offset and by_offset[offset].value == value:
                    message = f"{member} of group {group} processed {value} at {partition}@{offset} again"
                    repeat = Finding(
                        "group-repeat", message, partition, offset, value, member, time_us, consumer_group=group
                    )
                    findings.add(repeat)
                by_offset[offset] = _Delivery(value, member, time_us, offset)

    for (group, partition), by_offset in deliveries.items():
        for offset, resumed in _skipped(versions[partition], by_offset):
            value = versions[partition].final_read_at.get(offset, versions[partition].value_at[offset])
            skip = Finding(
                "group-skip",
                f"{value} at {partition}@{offset} was skipped by group {group}: no member processed it",
                key=partition,
                offset=offset,
                value=value,
                process=early_committers.get(group, resumed.member),
                time_us=resumed.time_us,
                again_at=resumed.offset,
                consumer_group=group,
            )
            findings.add(skip)


def _skipped(versions: KeyVersions, deliveries: Mapping[int, _Delivery]) -> list[tuple[int, _Delivery]]:
    """Return the offsets that a group skipped in one partition, each with the delivery at which it resumed.

    `deliveries` has what its members received, by offset. For example, if they received offsets 3 and 6, then 4 and 5
    are returned, each with the delivery of 6. An offset is left out if the group received its value at another offset,
    or if that value is not certain to be in the log.
    """
    processed_values = {delivery.value for delivery in deliveries.values()}
    # After a loss, offsets are reused: having processed the old record at an offset proves nothing about the new one.
    last_offset = max(versions.final_read_at, default=max(deliveries))
    still_in_log = {
        offset: delivery
        for offset, delivery in deliveries.items()
        if offset <= last_offset and versions.final_read_at.get(offset, delivery.value) == delivery.value
    }
    if not still_in_log:
        return []
    first_rank, last_rank = versions.rank_of_offset[min(deliveries)], versions.rank_of_offset[max(still_in_log)]
    skipped: list[tuple[int, _Delivery]] = []
    next_delivery = still_in_log[max(still_in_log)]
    # Go backwards, so that the delivery that follows each offset is known.
    for offset in reversed(versions.sorted_offsets[first_rank:last_rank]):
        value = versions.final_read_at.get(offset, versions.value_at[offset])
        if offset in still_in_log:
            next_delivery = still_in_log[offset]
        elif value not in processed_values and _is_in_log(versions, value):
            skipped.append((offset, next_delivery))
    return skipped[::-1]


def _is_in_log(versions: KeyVersions, value: Value) -> bool:
    """Whether a value is certainly in the log: the final read returned it or, without one, it was acknowledged."""
    if versions.may_be_compacted(value) or versions.may_have_failed(value):
        return False
    if versions.final_read_start >= 0:  # there was a final read
        return value in versions.values_in_final_read
    sender = versions.senders.get(value)
    return sender is not None and sender.outcome == OK
