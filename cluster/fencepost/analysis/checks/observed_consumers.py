"""Find records that a consumer group skipped, from the fetches and commits that the brokers report.

A broker sees fetches and commits, not processing. An offset committed past a record that was never fetched proves a
skip. But a record that was fetched twice may have been processed once, and a member that left may not have finished
what it had committed: those cases are doubts, which make the check inconclusive.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable, Iterator
from dataclasses import replace

from fencepost.analysis.checks.evidence import Evidence
from fencepost.analysis.checks.history import Doubt, Finding, Operation
from fencepost.analysis.model.wording import span
from fencepost.base.ids import TopicPartition
from fencepost.base.plain_text import shown
from fencepost.base.trace.clients import RecordsFetched
from fencepost.base.trace.faults import ClientFaulted
from fencepost.base.trace.groups import OffsetCommitted, OffsetFetched, TxnOffsetResolved
from fencepost.base.trace.selection import select

Fetches = list[tuple[int, RecordsFetched]]


def group_fetches(evidence: Evidence) -> Iterator[tuple[str, TopicPartition, Fetches]]:
    """Yield each observed group and partition with the fetches of the group's members."""
    built_in = {client.group for client in evidence.setting.clients.values()}
    for (group, partition), members in evidence.ledger.members.items():
        if group not in built_in:
            fetches = evidence.ledger.fetches[partition]
            if own := [(at, one) for at, one in fetches if one.client in members and at >= evidence.since_us]:
                yield group, partition, own


def check_consumers(evidence: Evidence) -> None:
    """Add findings and doubts about the observed groups to `evidence.findings`."""
    groups: dict[tuple[str, TopicPartition], str] = {}
    doubts = evidence.findings.doubts
    for group, partition, fetches in group_fetches(evidence):
        _check_coverage(evidence, group, partition, fetches)
        if reason := _blind_spot(evidence, group, partition, fetches):
            doubts.setdefault("group-skip", Doubt(f"group {shown(group)} {reason}"))
        for _, fetch in fetches:
            other = groups.setdefault((fetch.client, partition), group)
            if other != group and _is_active(evidence, other, partition) and _is_active(evidence, group, partition):
                reason = f"groups {shown(other)} and {shown(group)} share the client ID {shown(fetch.client)}"
                doubts.setdefault("group-skip", Doubt(f"{reason}: give each its own client.id"))
                break


def check_group_ends(evidence: Evidence, history: Iterable[Operation]) -> None:
    """Find skips of built-in groups that their history cannot show: before their first record and after their last.

    The brokers know where a group started and how far it has committed.
    """
    groups = {name: client.group for name, client in evidence.setting.clients.items() if client.group}
    processed: dict[tuple[str, str], list[int]] = {}
    for operation in history:
        for key, records in operation.polls if operation.process in groups else ():
            processed.setdefault((groups[operation.process], key), []).extend(offset for offset, _ in records)
    for (group, partition), events in evidence.ledger.commits.items():
        fetch = next((one for _, one in evidence.ledger.fetches[partition] if groups.get(one.client) == group), None)
        commits = [one.event.offset for one in events if isinstance(one.event, OffsetCommitted)]
        if fetch is None or not commits:
            continue
        offsets = processed.get((group, str(partition)), commits[-1:])
        for start, end in ((fetch.first_offset, min(offsets)), (max(offsets) + 1, commits[-1])):
            for offset in _records(evidence, partition, start, end):
                message = f"{partition}@{offset} was skipped by group {group}: no member processed it"
                finding = Finding("group-skip", message, str(partition), offset, "", fetch.client, evidence.time_us)
                evidence.findings.add(replace(finding, again_at=end, consumer_group=group))


def _is_active(evidence: Evidence, group: str, partition: TopicPartition) -> bool:
    owners, commits = evidence.ledger.owners[group, partition], evidence.ledger.commits[group, partition]
    return max([at for at, _ in owners[-1:]] + [one.time_us for one in commits[-1:]]) >= evidence.since_us


def _commits(evidence: Evidence, group: str, partition: TopicPartition) -> list[tuple[int, int]]:
    """Return the time and offset of each commit that took effect."""
    return [
        (one.time_us, one.event.offset)
        for one in evidence.ledger.commits[group, partition]
        if isinstance(one.event, OffsetCommitted) or (isinstance(one.event, TxnOffsetResolved) and one.event.is_commit)
    ]


def _blind_spot(evidence: Evidence, group: str, partition: TopicPartition, fetches: Fetches) -> str:
    """Return why a group may have skipped records although its fetches have no gap, or nothing."""
    first_us, first = fetches[0]
    if _was_resumed(evidence, group, partition, first_us):
        return f"lost or replaced a member after a commit, and a broker cannot see what it had processed of {partition}"
    commits = _commits(evidence, group, partition)
    for at, fetch in fetches:
        if (count := bisect_left(commits, (at, -1))) and fetch.first_offset < commits[count - 1][1]:
            return f"seems to read {partition} below its committed offset: give each consumer its own client.id"
    earlier = (
        one for one in evidence.ledger.batches if one.log.key == partition and one.appended_us >= evidence.since_us
    )
    if all(at > first_us for at, _ in commits) and any(one.offsets[0] < first.first_offset for one in earlier):
        return f"started {partition} at offset {first.first_offset}, after earlier records: see auto.offset.reset"
    return ""


def _was_resumed(evidence: Evidence, group: str, partition: TopicPartition, first_fetch_us: int) -> bool:
    """Whether a member took over, or a client was killed, after a commit outside a transaction."""
    ledger = evidence.ledger
    commits_us = [one.time_us for one in ledger.commits[group, partition] if isinstance(one.event, OffsetCommitted)]
    changes_us = [at for at, _ in ledger.owners[group, partition]] or [
        at for at, one in ledger.positions[partition] if isinstance(one, OffsetFetched) and one.group == group
    ]
    faulted = select(evidence.trace, ClientFaulted)
    faults = ((one.time_us, one.event) for one in faulted if type(one.event) is ClientFaulted)
    changes_us += [at for at, one in faults if one.state == "killed" and one.client not in evidence.setting.clients]
    return any(first_fetch_us < at < max(changes_us, default=0) for at in commits_us)


def _check_coverage(evidence: Evidence, group: str, partition: TopicPartition, fetches: Fetches) -> None:
    reached = [(one.first_offset, one.last_offset + 1, at, one.client) for at, one in fetches]
    commits = _commits(evidence, group, partition)
    reached += [(offset, offset, at, fetches[-1][1].client) for at, offset in commits if at >= evidence.since_us]
    # Where the group stood when the evaluated period began: at its commit, or further if it had fetched further.
    if before := [offset for at, offset in commits if at < evidence.since_us][-1:]:
        members, earlier = evidence.ledger.members[group, partition], evidence.ledger.fetches[partition]
        before += [one.last_offset + 1 for at, one in earlier if at < evidence.since_us and one.client in members]
        reached.append((max(before), max(before), evidence.since_us, fetches[0][1].client))
    covered = min(reached)[0]
    for start, end, time_us, client in sorted(reached):
        if start > covered and (skipped := _records(evidence, partition, covered, start)):
            place = f"{partition}@{span(skipped[0], skipped[-1] + 1)}"
            message = f"group {shown(group)} moved past {place}, which no member had fetched"
            finding = Finding(
                "group-skip",
                message,
                str(partition),
                skipped[0],
                "",
                client,
                time_us,
                again_at=start,
                count=len(skipped),
                consumer_group=group,
            )
            evidence.findings.add(finding)
        elif start < min(covered, end):
            reason = f"group {shown(group)} fetched {partition}@{start} twice, and a broker cannot see processing"
            evidence.findings.doubts.setdefault("group-repeat", Doubt(reason))
        covered = max(covered, end)


def _records(evidence: Evidence, partition: TopicPartition, start: int, end: int) -> list[int]:
    """Return the offsets in a range that hold a record which every consumer should get."""
    ledger = evidence.ledger
    log_end = max((one.end for log in ledger.timeline.logs.get(partition, ()) for one in log.leaders), default=0)
    return [
        offset
        for offset in range(start, min(end, log_end))
        if any(offset >= one.log.compacted_below and ledger.is_visible(one) for one in ledger.at(partition, offset))
    ]
