"""Format results for a terminal: the harm first, then what needs attention, and the command that replays the run.

The text is plain, so that a name such as `[acks-1]` is never markup and a pipe gets what a screen gets.
"""

from __future__ import annotations

import re
import textwrap
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import repeat

from fencepost.analysis.cluster.wording import count, listed
from fencepost.analysis.outages.outage import OutageEvent
from fencepost.analysis.outcomes.counts import ShareGroupRecords
from fencepost.analysis.plurals import noun_for
from fencepost.analysis.report import harm
from fencepost.analysis.report.result import Anomaly, CheckResult, HistoryEntry, RunResult
from fencepost.analysis.verdicts import BY_NAME, FAIL, FAILS_AS_EXPECTED, PASS, worst
from fencepost.base.plain_text import shown

WIDTH = 80
REPLAY_PREFIX = "  replay: "

_UNEXPECTED = {"violated": "failed", "holds": "held, but should have failed", "unknown": "could not be decided"}
_BEFORE_UNIT = re.compile(r"(?<=\d) (?=(m?s|times)\b)")
_MARKS = {"holds": "✔", "violated": "✖", "unknown": "?"}
_VIOLATIONS_SHOWN_MAX = 3
_HISTORY_SHOWN_MAX = 16
_EVENTS_SHOWN_MAX = (7, 3, 2, 0, 0)
"""For each party whose outage is shown."""
_EVENTS_BESIDE_LOSS_MAX = (2, 2, 0, 0, 0)
_MISSING = (*harm.LOSSES, "lost-write", "removed", "group-skip", "share-skip", "share-archived")


def terminal_text(result: RunResult, *, verbose: bool = False) -> str:
    """Return the report of one run, without a final newline and without `closing_line`."""
    head = [*wrapped(heading(result), 0), *wrapped(summary(result), 2, 2)]
    if result.changes:
        head += wrapped(f"with {' · '.join(result.changes)}")
    head += wrapped(counts_line(result))
    anomalies = result.anomalies if verbose else harm.shown_anomalies(result.anomalies)
    losses = [one for one in anomalies if harm.has_loss(result) and one.name in _MISSING]
    body = [*_loss_lines(result, losses, verbose), *_outage_lines(result, verbose)]
    body += _anomaly_lines([one for one in anomalies if one not in losses])
    body += [*_history_lines(result, verbose), *_record_lines(result, verbose)]
    if result.outages and (spared := harm.unaffected(result)):
        body += wrapped(f"Not affected: {spared}")
    end = list(_check_lines(result, verbose))
    for note in (*result.unfired, *result.warnings):
        end += wrapped(f"○ {note}")
    if result.replay:
        end.append(REPLAY_PREFIX + result.replay)  # on one line, for scripts
    return "\n\n".join("\n".join(part) for part in (head, body, end) if part)


def _loss_lines(result: RunResult, losses: Sequence[Anomaly], verbose: bool) -> Iterator[str]:
    """The summary has the number of lost records. If they all have one reason, give only that."""
    lost = [one for one in losses if one.name in harm.LOSSES and one.permitted]
    has_one_reason = len({one.reason for one in lost}) == 1 and sum(one.count for one in lost) == result.lost
    if has_one_reason and not verbose:
        merged = replace(lost[0], sentence=f"Records lost: permitted, {lost[0].reason}")
        losses = [merged, *(one for one in losses if one not in lost)]
    return _anomaly_lines(losses)


def _anomaly_lines(anomalies: Sequence[Anomaly]) -> Iterator[str]:
    for one in anomalies:
        yield from wrapped(one.sentence)
        yield from wrapped(f"{one.label}: {one.event}", 4, 6) if one.event else ()


def _outage_lines(result: RunResult, verbose: bool) -> Iterator[str]:
    """Describe the outages, and then the degradation and the obstacles that they do not show."""
    parties = [harm.Party([one]) for one in result.outages] if verbose else harm.main_parties(result)
    harms = harm.harms(result)
    told: list[OutageEvent] = []
    limits = _EVENTS_BESIDE_LOSS_MAX if result.lost else _EVENTS_SHOWN_MAX
    for party, most in zip(parties, repeat(0) if verbose else limits, strict=False):
        one = party.longest
        extent = f"; {party.extent}" if party.extent else ""
        whole = f"{one.subject} {one.harm}, from {one.start_s:.1f}s, {one.until}{extent}"
        yield from wrapped(party.period if {one.sentence, party.sentence} & set(harms) else whole)
        is_minor = party is not parties[0] and one.is_internal
        events = one.events if verbose else harm.main_events(one, 0 if is_minor else most, told)
        told += events
        yield from _event_lines(events)
        if not one.events:
            yield "    Fencepost found no cause."
    if not verbose and (others := parties[len(_EVENTS_SHOWN_MAX) :]):
        yield f"  {len(others)} more had outages; --verbose lists them"
    for client in result.clients if verbose else harm.degraded(result):
        events = [one for one in client.events if one not in told][: None if verbose else _EVENTS_SHOWN_MAX[1]]
        told += events
        if client.sentence not in harms:
            yield from wrapped(f"{client.subject} had a {client.text}")
        elif events:
            yield from wrapped(f"At that peak, these steps acted on {shown(client.name)} or on its brokers:")
        yield from _event_lines(events)
    for index, obstacle in enumerate(result.obstacles):
        if all(event.obstacle != index for event in told):
            yield from wrapped(obstacle)


def _event_lines(events: Sequence[OutageEvent]) -> Iterator[str]:
    for event in events:
        yield from wrapped(f"{event.at_s:5.1f}s  {event.text}", 3, 11)


def _record_lines(result: RunResult, verbose: bool) -> Iterator[str]:
    """Give the outcomes that the summary and the counts do not imply."""
    for topic in result.records:
        is_one_of_several = len(result.records) > 1 and bool(topic.lost or topic.duplicates)
        if verbose or is_one_of_several or topic.blocked or topic.aborted or topic.removed or topic.unknown:
            yield from wrapped(str(topic))
    for group in result.groups:
        if verbose or isinstance(group, ShareGroupRecords) or group.processed != group.total or group.aborted:
            yield from wrapped(str(group))
    for one in result.given_up:
        yield from wrapped(one.sentence)
    if verbose and result.leaderless_s:
        yield f"  no leader for {result.leaderless_s:.1f}s"


def closing_line(results: Sequence[RunResult]) -> str:
    """Return the last line of a command that showed one or more runs."""
    verdict = worst(BY_NAME[one.verdict] for one in results)
    if len(results) != 1:
        number = sum(one.verdict == verdict.run for one in results)
        outcome = {PASS: "went as expected", FAIL: "did not go as expected"}.get(verdict, "could not be decided")
        return verdict.closing_line(f"{number} of {count(len(results), 'run')} {outcome}.")
    (result,) = results
    is_unlimited = verdict is PASS and result.outages and not any(one.may_limit_outage for one in result.checks)
    return verdict.closing_line(f"{checks_text(result)}.{' None of them limits outages.' if is_unlimited else ''}")


def checks_text(result: RunResult) -> str:
    """Return the reason for a run's verdict, such as `4 checks hold`."""
    unexpected = [check for check in result.checks if not check.is_as_expected]
    for outcome, predicate in _UNEXPECTED.items():
        if names := [one.id for one in unexpected if one.outcome == outcome]:
            return f"{noun_for(len(names), 'check')} {listed(names)} {predicate}"
    held = sum(one.outcome == "holds" for one in result.checks)
    failed = [one.id for one in result.checks if one.outcome == one.expected == "violated"]
    holding = f"{count(held, 'check')} {'holds' if held == 1 else 'hold'}"
    return f"{noun_for(len(failed), 'check')} {listed(failed)} failed as expected, and {holding}" if failed else holding


def summary(result: RunResult) -> str:
    """Return the outcome of a run. Without any harm, it begins with the checks that need attention."""
    if result.verdict == "different" and not result.replay and harm.harms(result):  # a test has no closing line
        return f"{_capitalized(checks_text(result))[:-1]}: {' '.join(harm.summary(result))}"
    return " ".join(headline(result))


def headline(result: RunResult) -> list[str]:
    """Return the sentences of `summary`."""
    if result.verdict == "inconclusive":
        return [*harm.harms(result), _capitalized(checks_text(result))]
    is_violated = any(one.outcome == one.expected == "violated" for one in result.checks)
    if harm.harms(result) or (result.verdict == "as-expected" and not is_violated):
        return harm.summary(result)
    return [_capitalized(checks_text(result)), *harm.summary(result)]


def _capitalized(text: str) -> str:
    return f"{text[0].upper()}{text[1:]}."


def wrapped(text: str, indent: int = 2, hanging: int = 4) -> list[str]:
    """Wrap text to the terminal width. A number stays with its unit."""
    first, rest = " " * indent, " " * hanging
    text = _BEFORE_UNIT.sub("\0", text)
    lines = textwrap.wrap(
        text, WIDTH, initial_indent=first, subsequent_indent=rest, break_long_words=False, break_on_hyphens=False
    )
    return [line.replace("\0", " ") for line in lines]


def aligned(rows: Sequence[Sequence[str]]) -> list[str]:
    """Return the lines of a table with left-aligned columns."""
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    return ["  ".join(cell.ljust(width) for cell, width in zip(row, widths, strict=True)).rstrip() for row in rows]


def title(result: RunResult) -> str:
    """Return the verdict label that starts a report."""
    fails_on_purpose = result.verdict == "as-expected" and any(
        one.expected == one.outcome == "violated" for one in result.checks
    )
    return FAILS_AS_EXPECTED if fails_on_purpose else BY_NAME[result.verdict].run_title


def heading(result: RunResult) -> str:
    """Return the verdict line."""
    unseen = sum(check.unseen for check in result.checks)
    verdict = title(result) + (f" ({unseen} of {len(result.checks)} checks not observable)" if unseen else "")
    name = result.scenario if result.variant is None else f"{result.scenario} [{result.variant}]"
    if not result.replay and result.target != "sim":  # a running cluster has no seed
        return f"{verdict}  {name}  {result.target} {result.virtual_s:.1f}s"
    return f"{verdict}  {name}  seed {result.seed}  {result.target} {result.virtual_s:.1f}s in {result.wall_s:.1f}s"


def counts_line(result: RunResult) -> str:
    """Return the line of counts, which scripts read."""
    lost = f"{result.lost} · duplicates {result.duplicates}" if result.is_read_back else "? (not read)"
    return f"acked {result.acked} · failed {result.failed} · unknown {result.unknown} · lost acked {lost}"


def _check_lines(result: RunResult, verbose: bool) -> Iterator[str]:
    for check in result.checks:
        is_the_loss = check.statement == "no-lost-acks" and check.violation_count == result.lost > 0
        if is_the_loss and result.history and result.replay and not verbose:  # a test's message has no --verbose
            yield from _one_check(replace(check, detail="", violations=(), evidence_count=0), verbose)
        elif verbose or check.caveat or not check.outcome == check.expected == "holds":
            yield from _one_check(check, verbose)


def _one_check(check: CheckResult, verbose: bool) -> Iterator[str]:
    mark, outcome = _MARKS[check.outcome], ""
    if check.expected == "any":
        mark, outcome = "·", f"→ {check.outcome}; any verdict is accepted"
    elif not check.is_as_expected:
        outcome = f"→ {check.outcome}, expected {check.expected}"
    elif check.outcome != "holds":
        outcome = "→ unknown" if check.unseen else f"→ {check.outcome}, as expected"
    line = f"{mark} {check.id}" if check.id == check.statement else f"{mark} {check.id}: {check.kind} {check.statement}"
    line += f" for {check.scope}" if check.scope else ""
    together = wrapped(f"{line}  {outcome}")
    yield from together if len(together) == 1 else (*wrapped(line), *wrapped(outcome, 4))
    first = check.violations[: None if verbose else 1 if check.is_as_expected else _VIOLATIONS_SHOWN_MAX]
    for detail in first or [check.detail]:
        yield from wrapped(detail, 4, 6)
    total = [f"{check.violation_count:,} in all"] if check.violation_count > len(first) > 0 else []
    yield from wrapped("; ".join([*total, *([check.evidence] if check.evidence_count else [])]), 4, 6)
    yield from wrapped(check.caveat if check.outcome == "holds" else "", 4, 6)


def _steps_of_loss(entries: Sequence[HistoryEntry]) -> list[HistoryEntry]:
    """Leave out the repairs, and the entries that another one implies."""
    kinds = {one.kind for one in entries}
    omitted = {"healed", "overwritten"} if "truncated" in kinds else {"healed"}
    if {"appended", "acknowledged"} <= kinds:
        omitted |= {"sent", "appended"}
    return [one for one in entries if one.kind not in omitted]


def _history_lines(result: RunResult, verbose: bool) -> list[str]:
    if result.history is None:
        return wrapped(result.story)  # runs saved by earlier releases have only `story`
    is_brief = result.lost and result.replay and not verbose  # a test's message has no --verbose
    chosen = _steps_of_loss(result.history.entries) if is_brief else result.history.entries
    entries = [wrapped(f"{entry.at_s:7.3f}s  {entry.text}", 3, 13) for entry in chosen]
    if not verbose and len(entries) > _HISTORY_SHOWN_MAX + 1:
        half = _HISTORY_SHOWN_MAX // 2
        entries[half:-half] = [[f"{'':13}… {len(entries) - 2 * half} more events"]]
    return [*wrapped(f"History of {result.history.subject}:"), *(line for entry in entries for line in entry)]
