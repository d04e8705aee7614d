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


class _Given(Struct, gc=False):
    """The latest delivery of an offset to a group."""

    value: Value
    member: str
    time_us: int
    offset: int


def group_deliveries(
    versions: Versions, operations: list[HistoryOperation], setting: Setting, findings: Findings
) -> None:
    """Find what each group skipped or repeated."""
    given: dict[tuple[str, str], dict[int, _Given]] = {}
    early_committers: dict[str, str] = {}
    for operation in operations:
        if not operation.polls:
            continue
        client = setting.client(operation.process)
        if not client.group or operation.outcome != OK or operation.final:
            continue
        if client.commit == "before":
            early_committers.setdefault(client.group, operation.process)
        for key, records in operation.polls:
            known = given.setdefault((client.group, key), {})
            for offset, value in records:
                process, time_us = operation.process, operation.ended_us
                if offset in known and known[offset].value == value:
                    message = f"{process} of group {client.group} processed {value} at {key}@{offset} again"
                    findings.add(
                        Finding(
                            "group-repeat", message, key, offset, value, process, time_us, consumer_group=client.group
                        )
                    )
                known[offset] = _Given(value, process, time_us, offset)
    for (group, key), known in given.items():
        for offset, later in _skipped(versions[key], known):
            value = versions[key].final_at.get(offset, versions[key].at[offset])
            # Attribute the skip to a member that commits before processing, if there is one.
            process = early_committers.get(group, later.member)
            message = f"{value} at {key}@{offset} was skipped by group {group}: no member processed it"
            findings.add(
                Finding(
                    "group-skip",
                    message,
                    key,
                    offset,
                    value,
                    process,
                    later.time_us,
                    again_at=later.offset,
                    consumer_group=group,
                )
            )


def _skipped(versions: KeyVersions, given: Mapping[int, _Given]) -> list[tuple[int, _Given]]:
    """Return the offsets between a group's first and last that no member received, each with the next delivery."""
    worked = {record.value for record in given.values()}
    # After a loss, offsets are reused: having processed the old record at an offset proves nothing about the new one.
    end = max(versions.final_at, default=max(given))
    current = {
        at: record
        for at, record in given.items()
        if at <= end and versions.final_at.get(at, record.value) == record.value
    }
    if not current:
        return []
    first, last = versions.indexes[min(given)], versions.indexes[max(current)]
    skipped: list[tuple[int, _Given]] = []
    later = current[max(current)]
    for offset in reversed(versions.sorted_offsets[first:last]):
        value = versions.final_at.get(offset, versions.at[offset])
        if offset in current:
            later = current[offset]
        elif value not in worked and _is_in_log(versions, value):
            skipped.append((offset, later))
    return skipped[::-1]


def _is_in_log(versions: KeyVersions, value: Value) -> bool:
    if versions.may_be_compacted(value) or versions.may_have_failed(value):
        return False
    if versions.final_from >= 0:
        return value in versions.read_finally
    sender = versions.senders.get(value)
    return sender is not None and sender.outcome == OK
