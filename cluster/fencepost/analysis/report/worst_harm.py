"""Ranks the harms of a run, for its accounts and its diagram: first that of a failed check, then the worst figure.

These are the harms in order, with what the diagram shows:

- Lost records: the first one, until its last replica removes it.
- Records that a group skipped: the first one, until the group has moved past it.
- Records whose copy a copier lost: the first one.
- Aborted records that a group processed: the first one.
- Records out of order: the first two that changed places.
- Failed sends, then those with an unknown outcome: the first send with the most frequent error.
- A wait through a chain that a check limits: the last copy of the record that waited longest.
- An unusual wait: the record that waited longest. A consumer's wait is chosen if it is a second longer than any
  producer's.
- An outage of a partition or of the controllers: its failover or election, or else its changes of state.
- A group's stall: the record concerned.
- Duplicates in the log, then records that a group processed again: the first one, with its repetition. Among the harms
  that failed a check, these precede the waits.
- A rise in latency: the record concerned.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import chain, islice
from math import inf
from operator import attrgetter

from fencepost.analysis.account.harm import Harm, HarmKind
from fencepost.analysis.outages.amount import Amount
from fencepost.analysis.outages.outage import Outage
from fencepost.analysis.outcomes.findings import REORDERINGS
from fencepost.analysis.report.figures.definitions import LOST, Figure, wait_text
from fencepost.analysis.report.figures.measurement import (
    NOTABLE_WAIT_S,
    Figures,
    client_outages,
    figures_of,
    worst_downtime,
)
from fencepost.analysis.report.harm import LOSSES, dropped_copies_sentence, wait_clause
from fencepost.analysis.report.leading_check import failure_sentence, leading_check
from fencepost.analysis.report.result import CheckedWait, CheckResult, RunResult
from fencepost.analysis.report.timeline import Interruption, StateLane
from fencepost.analysis.wording import count, listed
from fencepost.base.plain_text import shown

_SKIPS = ("group-skip", "share-archived", "share-skip", "share-removed", "share-unprocessed")
_REPEATS = ("group-repeat", "share-repeat")
_ABORTED_READS = ("aborted-read", "share-aborted-read")
_ROUNDING_S = 0.001


def ranked_harms(result: RunResult) -> list[Harm]:
    """Return the worst harm of each kind and subject. As in the headline, waits and outages precede repeats."""
    harms: dict[object, Harm] = {}
    worst = islice(_candidates(result), 1)
    for harm in chain(worst, _harms(result, figures_of(result))):
        subject = harm.offset if harm.offset >= 0 else (harm.client, harm.group)
        harms.setdefault((harm.kind, harm.partition, subject), harm)
    return list(harms.values())


def _candidates(result: RunResult) -> Iterator[Harm]:
    figures, failed = figures_of(result), result.failed_checks
    # The longest wait of a run may be outside a check's window, or be no outage. So a check names its own wait.
    of_records = (figure for figure in figures.harmful if figure.kind not in ("wait", "stall"))
    checked = {figure for figure in of_records if any(check.is_about(figure) for check in failed)}
    return chain(
        *(_final_state(check, result) for check in failed),
        # A figure's record may be outside a check's scope or window.
        *(_harms_of_check(check, result) for check in failed if check.scope or check.window_s),
        _harms(result, replace(figures, harmful=frozenset(checked)), repeats_first=True),
        _checked_waits(failed, result),
        *(_harms_of_check(check, result) for check in failed),
        *(_replica_changes(check, result) for check in failed if not check.is_as_expected),
        *(_rebalance(check) for check in failed if not check.is_as_expected or check is leading_check(result)),
        (_instead_of(failed, harm) for harm in _harms(result, figures)),
    )


def _checked_waits(checks: Sequence[CheckResult], result: RunResult) -> Iterator[Harm]:
    """Yield the waits that broke some checks, in the order of `_wait_rank`."""
    waits = [check.wait for check in checks if check.wait and not (check.wait.path and check.sightings)]
    for wait in sorted(waits, key=lambda wait: _wait_rank(wait.kind, wait.end_s - wait.start_s), reverse=True):
        if wait.path:
            yield _chain_wait(wait)
            continue
        figure, figures = Figure("wait", wait.name, wait.kind), figures_of(result)
        length = replace(figures.measured(figure), value=wait.end_s - wait.start_s)
        yield _wait(figure, _wait_summary(figure, length), result, wait.start_s, wait.end_s)


def _chain_wait(wait: CheckedWait) -> Harm:
    client, group = ("", wait.name) if wait.kind == "group" else (wait.name, "")
    length, (topic, _) = wait_text(wait.end_s - wait.start_s), wait.path[-1]
    summary = f"A record took {length} from {shown(wait.source)} to {shown(wait.name)}."
    harm = Harm("read-wait", summary, client, group, topics=(topic,), start_s=wait.start_s, end_s=wait.end_s)
    return replace(harm, path=tuple(name for _, name in wait.path), source=wait.source)


def _notable_chain_waits(result: RunResult) -> Iterator[Harm]:
    """Yield the longest wait of each chain that a check limits, even if that check holds."""
    waits = (check.wait for check in result.checks if check.wait and check.wait.path)
    for wait in sorted(waits, key=lambda wait: wait.start_s - wait.end_s):
        if wait.end_s - wait.start_s >= NOTABLE_WAIT_S:
            yield _chain_wait(wait)


def _final_state(check: CheckResult, result: RunResult) -> Iterator[Harm]:
    """Yield the whole run, if a partition's replicas failed a check at its end. Its longest outage may be unrelated."""
    is_about_replicas = check.partition and all(figure.kind == "offline" for figure in check.figures)
    if check.kind == "finally" and is_about_replicas and not check.is_as_expected:
        yield Harm("final-state", failure_sentence(check), partition=check.partition, end_s=result.virtual_s)


def _replica_changes(check: CheckResult, result: RunResult) -> Iterator[Harm]:
    """Yield the period in which a partition's replicas failed a check: until its violation, or else its deadline."""
    start_s, end_s = check.window_s or (0.0, inf)
    if check.sightings:
        end_s = check.sightings[0].at_s
    partition = check.partition or (_short_of_replicas(result, end_s) if check.reads_isr else "")
    if partition and end_s < inf:
        summary = f"Check {check.id} failed on {partition}."
        yield Harm("partition-state", summary, partition=partition, start_s=start_s, end_s=end_s)


def _short_of_replicas(result: RunResult, time_s: float) -> str:
    """Return the first partition whose ISR was not full at a time, or an empty string."""
    for lane in result.timeline.states:
        states = [state for state in lane.leaders if state.start_s <= time_s + _ROUNDING_S]
        if lane.topic and states and states[-1].in_sync < states[-1].replicas:
            return lane.name
    return ""


def _rebalance(check: CheckResult) -> Iterator[Harm]:
    """Yield the moment at which a group's state or generation failed a check."""
    if check.group and check.sightings:
        at_s = check.sightings[0].at_s
        yield Harm("group-state", failure_sentence(check), group=check.group, start_s=at_s, end_s=at_s)


def _instead_of(failed: Sequence[CheckResult], harm: Harm) -> Harm:
    """Say that a harm was not chosen by the failed checks, so that nobody takes it for their cause."""
    unexplained = [check.id for check in failed if not check.is_as_expected]
    if not unexplained:
        return harm
    notice = f"The failure of {listed(unexplained)} names no record or outage, so this is the run's worst harm."
    return replace(harm, summary=f"{notice} {harm.summary}")


def _harms_of_check(check: CheckResult, result: RunResult) -> Iterator[Harm]:
    """Yield the records at which a check was violated, and the outages in its window that it is about."""
    of_reader = any(figure.kind in ("skipped", "repeated", "aborted") for figure in check.figures)
    kind: HarmKind = "read" if of_reader else "order" if check.is_about(Figure("reordered")) else "write"
    group = check.figures[0].subject if of_reader else ""
    summary = f"Check {check.id} failed."
    for place in check.sightings:
        if place.partition and place.offset >= 0:
            yield Harm(kind, summary, "", group, place.partition, place.offset, place.value)
    yield from _checked_waits([check], result)
    outages = (outage for own in client_outages(result).values() for outage in own if _is_in_window(outage, check))
    for outage in sorted(outages, key=attrgetter("duration_s"), reverse=True):
        if check.is_about(Figure("stall", outage.name)):
            yield _of_client(outage, result)
    if check.is_about(Figure("inactive")):
        for outage in result.outages:
            if outage.kind == "controllers" and _is_in_window(outage, check):
                yield from _of_cluster(outage)
    interruptions = [  # lanes also have those that are too short to be outages
        (period, lane)
        for lane in result.timeline.states
        if _is_about_partition(check, lane)
        for period in lane.interruptions
        if _is_in_window(period, check)
    ]
    if interruptions:
        (start_s, end_s, _), lane = max(interruptions, key=lambda pair: pair[0].end_s - pair[0].start_s)
        length = replace(lane.longest, value=end_s - start_s).text(wait_text)
        text = f"{summary} {lane.name} was interrupted for {length}."
        yield Harm("partition-outage", text, partition=lane.name, start_s=start_s, end_s=end_s)


def _is_about_partition(check: CheckResult, lane: StateLane) -> bool:
    is_about_topic = any(check.is_about(Figure(kind, lane.topic)) for kind in ("offline", "unwritable"))
    return bool(lane.topic) and is_about_topic and check.partition in ("", lane.name)


def _is_in_window(period: Outage | Interruption, check: CheckResult) -> bool:
    start_s, end_s = check.window_s or (-inf, inf)
    return period.start_s <= end_s and start_s < period.end_s


def _of_cluster(outage: Outage) -> Iterator[Harm]:
    start_s, end_s = outage.start_s, outage.end_s
    if outage.kind == "controllers":
        yield Harm("quorum-outage", outage.sentence, start_s=start_s, end_s=end_s)
    elif outage.kind == "partition":
        yield Harm("partition-outage", outage.sentence, partition=outage.name, start_s=start_s, end_s=end_s)


def _harms(result: RunResult, figures: Figures, *, repeats_first: bool = False) -> Iterator[Harm]:
    def records(figure: Figure, noun: str = "record") -> str:
        return count(int(figures.amount(figure)), noun)

    def of_anomaly(kind: HarmKind, names: tuple[str, ...], summary: str, group: str = "") -> Iterator[Harm]:
        for name in names:
            for anomaly in result.anomalies:
                if anomaly.name == name and (not group or anomaly.group in ("", group)):
                    yield Harm(kind, summary, "", group, anomaly.partition, anomaly.offset, anomaly.value)

    if LOST in figures.harmful:
        yield from of_anomaly("write", (*LOSSES, "lost-write"), f"The run lost {records(LOST)}.")
    for figure in figures.harms("skipped"):
        yield from of_anomaly("read", _SKIPS, f"Group {figure.subject} skipped {records(figure)}.", figure.subject)
    for dropped in () if repeats_first else result.dropped_copies:
        first, summary = dropped.first, dropped_copies_sentence(dropped)
        yield Harm("write", summary, "", "", f"{first.topic}-{first.partition}", first.offset, first.value)
    for figure in figures.harms("aborted"):
        summary = f"Group {figure.subject} processed {records(figure, 'aborted record')}."
        yield from of_anomaly("read", _ABORTED_READS, summary, figure.subject)
    if (figure := Figure("reordered")) in figures.harmful:
        yield from of_anomaly("order", REORDERINGS, f"The log has {records(figure)} out of order.")
    for kind, predicate in (("failed", "failed"), ("unknown", "had an unknown outcome")):
        for figure in figures.harms(kind):
            yield Harm("failed-send", f"{records(figure, 'send')} of {figure.subject} {predicate}.", figure.subject)
    interruptions = chain(_waits(result, figures, is_unusual=True), _outages(result, figures))
    if not repeats_first:
        yield from _notable_chain_waits(result)
        yield from interruptions
    if (figure := Figure("duplicates")) in figures.harmful:
        yield from of_anomaly("write", ("duplicate",), f"The log has {records(figure, 'duplicate')}.")
    for figure in figures.harms("repeated"):
        summary = f"Group {figure.subject} processed {records(figure)} more than once."
        yield from of_anomaly("read", _REPEATS, summary, figure.subject)
    yield from interruptions
    yield from _waits(result, figures, is_unusual=False)


def _waits(result: RunResult, figures: Figures, *, is_unusual: bool) -> Iterator[Harm]:
    """Yield the longest wait of each client."""
    delays = {Figure("wait", delay.name, delay.kind): delay for delay in result.delays}
    for wait in sorted(
        figures.harms("wait"), key=lambda wait: _wait_rank(wait.role, figures.amount(wait)), reverse=True
    ):
        delay, length = delays[wait], figures.measured(wait)
        if bool(delay.unusual_s) == is_unusual:
            end_s = delay.longest_end_s
            yield _wait(wait, _wait_summary(wait, length), result, end_s - length.value, end_s)


def _wait_rank(role: str, length_s: float) -> float:
    """A reader's wait includes its producer's, so it ranks higher only if it is notably longer."""
    return length_s + (NOTABLE_WAIT_S if role == "producer" else 0)


def _wait_summary(wait: Figure, length: Amount) -> str:
    clause = wait_clause(wait, length)
    return f"{clause[0].upper()}{clause[1:]}."


def _wait(figure: Figure, summary: str, result: RunResult, start_s: float, end_s: float) -> Harm:
    own = (delay for delay in result.delays if (delay.kind, delay.name) == (figure.role, figure.subject))
    topics = tuple(topic for delay in own for topic in delay.topics)
    kind: HarmKind = "send-wait" if figure.role == "producer" else "read-wait"
    client, group = ("", figure.subject) if figure.role == "group" else (figure.subject, "")
    return Harm(kind, summary, client, group, topics=topics, start_s=start_s, end_s=end_s)


def _outages(result: RunResult, figures: Figures) -> Iterator[Harm]:
    if Figure("downtime") in figures.harmful and (downtime := worst_downtime(result)) and (outage := downtime.longest):
        yield from _of_cluster(outage)
    for stall in figures.harms("stall"):
        yield _of_client(client_outages(result)[stall.role, stall.subject][0], result)


def _of_client(outage: Outage, result: RunResult) -> Harm:
    harm = _wait(Figure("stall", outage.name, outage.kind), outage.sentence, result, outage.start_s, outage.end_s)
    stalled = {name.rpartition("-")[0] for name in outage.partitions}
    return replace(harm, topics=tuple(topic for topic in harm.topics if topic in stalled) or harm.topics)
