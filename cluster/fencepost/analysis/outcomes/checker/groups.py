"""Find records that a consumer group skipped or processed twice.

A group is checked between the first and the last offset of a partition that any member received. Later records are lag.
A record counts if it is in the log: it was read back at the end or, without a final read, acknowledged.
"""

from __future__ import annotations

from collections.abc import Mapping

from msgspec import Struct

from fencepost.analysis.cluster.setting import Setting
from fencepost.analysis.outcomes.checker.operations import OK, HistoryOperation
from fencepost.analysis.outcomes.checker.versions import KeyVersions
from fencepost.analysis.outcomes.findings import Finding, Findings, Value

Versions = Mapping[str, KeyVersions]


class _Delivery(Struct, gc=False):
    """The latest delivery of an offset to a group."""

    value: Value
    member: str
    time_us: int
    offset: int


def group_deliveries(
    versions: Versions, operations: list[HistoryOperation], setting: Setting, findings: Findings
) -> None:
    """Find what each group skipped or repeated."""
    deliveries: dict[tuple[str, str], dict[int, _Delivery]] = {}  # by group and key, and then by offset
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
        for key, records in operation.polls:
            by_offset = deliveries.setdefault((group, key), {})
            for offset, value in records:
                if offset in by_offset and by_offset[offset].value == value:
                    message = f"{member} of group {group} processed {value} at {key}@{offset} again"
                    repeat = Finding("group-repeat", message, key, offset, value, member, time_us, consumer_group=group)
                    findings.add(repeat)
                by_offset[offset] = _Delivery(value, member, time_us, offset)

    for (group, key), by_offset in deliveries.items():
        for offset, resumed in _skipped(versions[key], by_offset):
            value = versions[key].final_at.get(offset, versions[key].at[offset])
            skip = Finding(
                "group-skip",
                f"{value} at {key}@{offset} was skipped by group {group}: no member processed it",
                key,
                offset,
                value,
                process=early_committers.get(group, resumed.member),
                time_us=resumed.time_us,
                again_at=resumed.offset,
                consumer_group=group,
            )
            findings.add(skip)


def _skipped(versions: KeyVersions, deliveries: Mapping[int, _Delivery]) -> list[tuple[int, _Delivery]]:
    """Return the offsets between a group's first and last that no member received, each with the next delivery."""
    processed_values = {delivery.value for delivery in deliveries.values()}
    # After a loss, offsets are reused: having processed the old record at an offset proves nothing about the new one.
    last_offset = max(versions.final_at, default=max(deliveries))
    still_in_log = {
        offset: delivery
        for offset, delivery in deliveries.items()
        if offset <= last_offset and versions.final_at.get(offset, delivery.value) == delivery.value
    }
    if not still_in_log:
        return []
    first_index, last_index = versions.indexes[min(deliveries)], versions.indexes[max(still_in_log)]
    skipped: list[tuple[int, _Delivery]] = []
    next_delivery = still_in_log[max(still_in_log)]
    for offset in reversed(versions.sorted_offsets[first_index:last_index]):
        value = versions.final_at.get(offset, versions.at[offset])
        if offset in still_in_log:
            next_delivery = still_in_log[offset]
        elif value not in processed_values and _is_in_log(versions, value):
            skipped.append((offset, next_delivery))
    return skipped[::-1]


def _is_in_log(versions: KeyVersions, value: Value) -> bool:
    """Whether a value is certainly in the log: the final read returned it or, without one, it was acknowledged."""
    if versions.may_be_compacted(value) or versions.may_have_failed(value):
        return False
    if versions.final_from >= 0:
        return value in versions.read_finally
    sender = versions.senders.get(value)
    return sender is not None and sender.outcome == OK
