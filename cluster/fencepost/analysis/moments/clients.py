"""Finds the changes in a run's outages: the states that explain a wait, and the end of each client's wait."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from operator import attrgetter

from fencepost.analysis.moments.change import Change, Role, Wording, stated
from fencepost.analysis.outages.delay import Delay
from fencepost.analysis.outages.outage import Outage, OutageEvent
from fencepost.base.trace.events import ABORTED, CLIENT_EXITS

_RESUMED = Wording(Role.REACTION, "{who} resumes.", "{who} resume.")
_GIVES_UP = Wording(Role.REACTION, "{who} gives up on a send.", "{who} give up on sends.")
_UNRESUMED = Wording(
    Role.REPAIR, "{who} is still waiting when the run ends.", "{who} are still waiting when the run ends."
)
_IMPLIED = re.compile(r"the leader of \S+ \S+ is (down|paused)|the voters have not elected|\S+ is fenced")
"""States that only restate the fault before them."""
_FIRST_WORD = re.compile(r"^(the|writes|no|topic|an?) ")
"""Any other first word is a name, which keeps its case."""


def client_changes(outages: Sequence[Outage], delays: Sequence[Delay], end_s: float) -> Iterator[Change]:
    """Yield the changes until the final healing, which is no recovery. `outages` has the longest ones first."""
    delay_of: dict[tuple[str, str], Delay] = {(delay.kind, delay.name): delay for delay in delays}
    awaited = {name for outage in outages for name in outage.waited_for}
    longest: dict[tuple[str, str, bool], Outage] = {}
    for outage in outages:
        delay = delay_of.get((outage.kind, outage.name))
        is_first_join = delay is not None and outage.end_s <= delay.joined_s
        if outage.start_s >= end_s or is_first_join or (outage.is_internal and outage.name not in awaited):
            continue
        subject = outage.name if outage.kind == "group" else outage.kind  # groups have reasons of their own
        longest.setdefault((subject, outage.problem, outage.is_internal), outage)
        if delay is None:
            continue
        if outage.is_lower_bound and delay.is_lower_bound:
            yield Change(end_s, _UNRESUMED, (outage.name,))
        elif _has_resumed(outage, delay) and outage.end_s < end_s:
            yield Change(outage.end_s, _RESUMED, (outage.name,))
    for delay in delays:
        for errors in delay.errors:
            if errors.first_s < end_s and errors.error not in (ABORTED, *CLIENT_EXITS):
                yield Change(errors.first_s, _GIVES_UP, (delay.name,), outcome=f"Error: {errors.error}.")
    reasons = {event.text: event for outage in longest.values() for event in _reasons(outage)}
    for event in reasons.values():
        if event.at_s < end_s:
            text = _FIRST_WORD.sub(lambda word: word[0].capitalize(), event.text)
            yield stated(max(event.at_s, 0), Role.REASON if event.lasted_s else Role.DETAIL, f"{text}.")


def _has_resumed(outage: Outage, delay: Delay) -> bool:
    """Whether a client's outage ended with service, and not with a failed send, its process or the run."""
    may_end_in_failure = any(errors.first_s <= outage.end_s <= errors.last_s for errors in delay.errors)
    is_interrupted = outage.is_lower_bound or outage.until == "until it stopped running"
    return not is_interrupted and not (outage.failed and may_end_in_failure)


def _reasons(outage: Outage) -> Iterator[OutageEvent]:
    """Yield an outage's lasting states. If nothing that a client needed was out, yield its most frequent error."""
    events = [event for event in outage.events if event.obstacle is None and not event.is_failed_send]
    yield from (event for event in events if event.lasted_s and not _IMPLIED.match(event.text))
    errors = [event for event in events if event.kind == "client"]
    if errors and not outage.waited_for:
        yield max(errors, key=attrgetter("count"))
