"""Turns reasons into the links of an account, and gives them their text."""

from __future__ import annotations

from collections.abc import Iterable

from msgspec.structs import replace

from fencepost.analysis.account.link import Link
from fencepost.analysis.account.reason import Reason, time_of
from fencepost.analysis.account.run import IndexedRun
from fencepost.analysis.account.wording import PROCESS_STATES, sentence

_TOGETHER_US = 200_000
_REPEATS_MAX = 2


def link_of(run: IndexedRun, reason: Reason, at_us: int, times: int = 1) -> Link:
    """Return the link of an event or a part that occurred a number of times."""
    reason = replace(reason, configs=tuple(map(run.as_stated, reason.configs)))
    return Link(
        reason.kind,
        run.seconds(at_us),
        sentence(reason, times),
        subject=reason.subject,
        parties=reason.parties,
        partitions=reason.partitions,
        moves=reason.moves,
        steps=reason.steps,
        configs=reason.configs,
        events=tuple(traced.to_json() for traced in reason.evidence),
    )


def event_links(run: IndexedRun, events: Iterable[Reason]) -> list[Link]:
    """Return each event once. Those of one kind that happen together share a link, and so do many repetitions."""
    merged: list[Reason] = []
    distinct: dict[object, Reason] = {}
    for event in events:
        key = event.time_us, event.kind, event.subject, event.steps, event.evidence[0].event
        if key not in distinct or len(event.partitions) > len(distinct[key].partitions):  # keep the one that says most
            distinct[key] = event
    for event in sorted(distinct.values(), key=time_of):
        last = merged[-1] if merged else None
        if last and _is_same_election(last, event):
            merged[-1] = replace(_with_evidence(last, [event]), partitions=(*last.partitions, *event.partitions))
        elif event.kind not in PROCESS_STATES:
            merged.append(event)
        elif last and last.kind == event.kind and event.time_us - last.time_us <= _TOGETHER_US:
            merged[-1] = replace(
                _with_evidence(last, [event]), subject="", partitions=(), parties=(*last.parties, event.subject)
            )
        else:
            merged.append(replace(event, parties=(event.subject,)))
    alike: dict[object, list[Reason]] = {}
    for event in merged:
        alike.setdefault((event.statement, event.moves), []).append(event)
    links = []
    for first, *repeats in alike.values():
        if len(repeats) < _REPEATS_MAX:
            links += [link_of(run, event, event.time_us) for event in (first, *repeats)]
        else:
            links.append(link_of(run, _with_evidence(first, repeats), first.time_us, 1 + len(repeats)))
    return sorted(links, key=lambda link: link.at_s)


def _is_same_election(first: Reason, second: Reason) -> bool:
    has_same_leader = first.kind == second.kind == "elected" and first.subject == second.subject
    return has_same_leader and second.time_us - first.time_us <= _TOGETHER_US


def _with_evidence(event: Reason, others: list[Reason]) -> Reason:
    steps = dict.fromkeys(step for one in (event, *others) for step in one.steps)
    return replace(
        event, steps=tuple(steps), evidence=tuple(traced for one in (event, *others) for traced in one.evidence)
    )
