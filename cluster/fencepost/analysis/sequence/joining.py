"""Joins rows, to save lines in a terminal: a node's changes at one instant, and what several controllers do alike."""

from __future__ import annotations

from collections.abc import Collection, Hashable, Iterable, Iterator
from dataclasses import replace
from itertools import chain

from fencepost.analysis.sequence.episodes.episode import FAULT_EVENTS
from fencepost.analysis.sequence.rows import SequenceRow, outcome_text
from fencepost.analysis.wording import listed
from fencepost.base.trace.events import RaftRoleChanged, RaftVoted
from fencepost.protocol.capture.message import DELIVERED

_BROADCAST_S = 0.02
"""The rows of one broadcast are at most this far apart. A slower message keeps a row of its own."""

_CHANGES_MAX = 3


def joined(rows: Iterable[SequenceRow], controllers: Collection[str]) -> Iterable[SequenceRow]:
    """Return fewer rows. A joined row has the time of its first part."""
    if not controllers:
        return _by_instant(rows)
    return _by_broadcast(_by_instant(chain.from_iterable(map(_without_split_vote, _by_term(rows)))), controllers)


def _role(row: SequenceRow) -> RaftRoleChanged | None:
    return row.event.event if row.event and isinstance(row.event.event, RaftRoleChanged) else None


def _by_term(rows: Iterable[SequenceRow]) -> list[list[SequenceRow]]:
    """Divide rows where a controller begins to campaign for a new term."""
    campaigns: list[list[SequenceRow]] = [[]]
    term = -1
    for row in rows:
        role = _role(row)
        if role and role.role == "pre-candidate" and role.term > term:
            term = role.term
            campaigns.append([])
        campaigns[-1].append(row)
    return campaigns


def _without_split_vote(rows: list[SequenceRow]) -> list[SequenceRow]:
    """Summarize a term that several candidates kept each other from winning, unless a fault had a part in that."""
    roles = [(row.lanes[0], role) for row in rows if (role := _role(row))]
    candidates = {node: role.term for node, role in roles if role.role == "candidate"}
    voters = {node for node, _ in roles}
    messages = [row.message for row in rows if row.message]
    is_split = (
        len(candidates) > 1 and len({*candidates.values()}) == 1 and all(role.role != "leader" for _, role in roles)
    )
    has_fault = any(row.event and isinstance(row.event.event, FAULT_EVENTS) for row in rows)
    has_lost_vote = any(
        message.outcome != DELIVERED and {message.source, message.target} <= voters for message in messages
    )
    if not is_split or has_fault or has_lost_vote:
        return rows
    votes = f"{listed(sorted(candidates))} voted for themselves, and rejected each other"
    return [SequenceRow(rows[0].at_s, f"split vote in term {max(candidates.values())}: {votes}")]


def _by_instant(rows: Iterable[SequenceRow]) -> Iterator[SequenceRow]:
    changes: list[SequenceRow] = []
    for row in rows:
        is_change = row.event is not None and bool(row.lanes)
        if changes:
            is_same_instant = is_change and (row.at_s, row.lanes) == (changes[0].at_s, changes[0].lanes)
            if not is_same_instant or len(changes) == _CHANGES_MAX:
                yield _one_change(changes)
                changes = []
        if is_change:
            changes.append(row)
        else:
            yield row
    if changes:
        yield _one_change(changes)


def _one_change(changes: list[SequenceRow]) -> SequenceRow:
    match [row.event.event for row in changes if row.event]:
        case [RaftRoleChanged(role="follower"), RaftVoted()]:  # the vote names the new term too
            return changes[1]
        case [RaftVoted(), RaftRoleChanged(role="candidate", term=term)]:
            role = f" as candidate in term {term}"
            return replace(changes[1], text=changes[0].text + role, label=changes[0].label + role)
    first, *others = changes
    tone = "bad" if any(row.tone == "bad" for row in changes) else first.tone
    further = "".join(f", {row.label}" for row in others)
    return replace(first, text=first.text + further, label=first.label + further, tone=tone)


def _by_broadcast(rows: Iterable[SequenceRow], controllers: Collection[str]) -> Iterator[SequenceRow]:
    groups: list[list[SequenceRow]] = []
    open_groups: dict[Hashable, list[SequenceRow]] = {}
    for row in rows:
        if not row.lanes or not all(lane in controllers for lane in row.lanes):
            groups.append([row])
            continue
        key = _likeness(row)
        group = open_groups.get(key)
        if group and row.at_s - group[0].at_s <= _BROADCAST_S and all(row.lanes != other.lanes for other in group):
            group.append(row)
        else:
            open_groups[key] = [row]
            groups.append(open_groups[key])
        if (role := _role(row)) and role.role == "leader":
            # A vote that arrives from now on did not count, so it must not be drawn above this row.
            open_groups = {key: group for key, group in open_groups.items() if not _is_response(group[0])}
    return map(_one_row, groups)


def _is_response(row: SequenceRow) -> bool:
    return row.message is not None and row.message.is_response


def _likeness(row: SequenceRow) -> Hashable:
    """Responses share one arrowhead, so their outcomes must be the same. Each request has its own."""
    if row.message is None:
        return row.label
    if row.message.is_response:
        return row.message.target, row.text
    return row.message.source, row.label


def _one_row(group: list[SequenceRow]) -> SequenceRow:
    first, *others = group
    text, label = first.text, first.label
    if others and first.message is None:
        text = f"each of {listed(sorted(row.lanes[0] for row in group))} {first.label}"
    elif others and first.message is not None and not first.message.is_response:
        targets: dict[str, list[str]] = {}
        for row in group:
            if row.message and (outcome := outcome_text(row.message)):
                targets.setdefault(outcome, []).append(row.message.target)
        outcomes = "".join(f" (to {listed(sorted(names))}: {outcome})" for outcome, names in targets.items())
        text = label = first.label + outcomes
    return replace(first, text=text, label=label, joined=tuple(others))
