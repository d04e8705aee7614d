"""Reads the figures of a run from its result, and decides which of them are harm."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from statistics import fmean
from typing import NamedTuple

from fencepost.analysis.outages.amount import Amount
from fencepost.analysis.outages.delay import Delay
from fencepost.analysis.outages.outage import Outage, SubjectDowntime
from fencepost.analysis.outages.thresholds import OUTAGE_US
from fencepost.analysis.outcomes.counts import GroupRecords, ShareGroupRecords
from fencepost.analysis.outcomes.findings import REORDERINGS
from fencepost.analysis.report.figures.definitions import AT_LEAST_LEGEND, LOST, READ_WAIT, TOTALS, WRITE_WAIT, Figure
from fencepost.analysis.report.figures.steady_state import RecordTimes, median_and_p99_ms, steady_state
from fencepost.analysis.report.result import CheckResult, RunResult
from fencepost.base.trace.events import Traced
from fencepost.base.units import US_PER_SECOND

NOTABLE_WAIT_S = OUTAGE_US / US_PER_SECOND
"""A shorter wait is drawn, but gets no sentence."""


@dataclass(frozen=True, slots=True)
class Figures:
    """The figures of one run. A value is None if it is unknown, and missing if there was nothing to measure.

    `harmful` has those whose value a healthy run would not have, and `periods` the number of periods in each downtime.
    A run that crashed has no values. `notes` say what limited the throughput.
    """

    values: Mapping[Figure, float | None] = field(default_factory=dict)
    harmful: frozenset[Figure] = frozenset()
    periods: Mapping[Figure, int] = field(default_factory=dict)
    notes: tuple[str, ...] = ()
    lower_bounds: frozenset[Figure] = frozenset()
    """The figures that depend on a wait that was not over when the run ended."""
    applications: Mapping[str, str] = field(default_factory=dict)
    """The application of each client that is an instance."""
    limited_waits: tuple[tuple[Figure, Figure], ...] = ()
    """See `CheckResult.limited_waits`."""
    endless: frozenset[Figure] = frozenset()
    """The times of checks that include a wait which is never going to end."""

    @property
    def is_cut_short(self) -> bool:
        """Whether a client, a topic or the controllers had not recovered. A broker that stays down does not count."""
        return bool(self.lower_bounds - {Figure("downtime")})

    def amount(self, figure: Figure) -> float:
        """Return how much of a figure is known to have occurred."""
        return self.values.get(figure) or 0

    def measured(self, figure: Figure) -> Amount:
        """Return that amount, which may be a lower bound."""
        return Amount(self.amount(figure), figure in self.lower_bounds)

    def harms(self, kind: str) -> list[Figure]:
        """Return the harmful figures of one kind that have a subject, the largest first."""
        of_kind = [figure for figure in self.values if figure.kind == kind and figure.subject]
        return sorted(filter(self.harmful.__contains__, of_kind), key=self.amount, reverse=True)

    def harm(self, total: Figure) -> float:
        """Return the part of a total that is harm. It can also include deliberate aborts, or a group's first join."""
        if total not in self.harmful:
            return 0
        parts = [self.amount(figure) for figure in self.harms(total.kind) or [total]]
        return max(parts) if total.is_time else sum(parts)

    def measured_harm(self, total: Figure) -> Amount:
        """Return that part, which may be a lower bound."""
        return Amount(self.harm(total), total in self.lower_bounds)

    def with_greatest(self, whole: Figure, parts: Sequence[Figure]) -> Figures:
        """Return these figures and `whole`, which is the greatest of some of them."""
        if not parts:
            return self
        known = [value for part in parts if (value := self.values[part]) is not None]
        figures = replace(self, values={**self.values, whole: max(known, default=None)})
        if self.harmful.intersection(parts):
            figures = replace(figures, harmful=self.harmful | {whole})
        if self.lower_bounds.intersection(parts):
            figures = replace(figures, lower_bounds=self.lower_bounds | {whole})
        return figures

    def without_times(self) -> Figures:
        """Return the counts and ratios."""
        return replace(self, values={figure: value for figure, value in self.values.items() if not figure.is_time})

    def with_applications(self) -> Figures:
        """Return these figures, and those of each application as a whole."""
        parts_of: defaultdict[Figure, list[Figure]] = defaultdict(list)
        for figure in filter(self._is_of_instance, self.values):
            parts_of[figure._replace(subject=self.applications[figure.subject])].append(figure)
        values = {whole: _combined(whole, [self.values[part] for part in parts]) for whole, parts in parts_of.items()}

        def with_wholes(marked: frozenset[Figure]) -> frozenset[Figure]:
            return marked.union(whole for whole, parts in parts_of.items() if not marked.isdisjoint(parts))

        harmful, lower_bounds = with_wholes(self.harmful), with_wholes(self.lower_bounds)
        return replace(self, values={**self.values, **values}, harmful=harmful, lower_bounds=lower_bounds)

    def for_table(self, kept: Collection[Figure] = ()) -> Figures:
        """Return the figures with each application in place of its instances, apart from those in `kept`."""
        figures = self.with_applications()
        hidden = set(filter(self._is_of_instance, self.values)).difference(kept)
        values = {figure: value for figure, value in figures.values.items() if figure not in hidden}
        harmful, lower_bounds = figures.harmful - hidden, figures.lower_bounds - hidden
        return replace(figures, values=values, harmful=harmful, lower_bounds=lower_bounds, applications={})

    def _is_of_instance(self, figure: Figure) -> bool:
        is_of_client = figure.definition.subject in ("producer", "client") and figure.role != "group"
        return is_of_client and figure.subject in self.applications

    def by_name(self) -> dict[str, float | None]:
        """Return the values under their public names."""
        return {figure.name: self.values[figure] for figure in in_order(self.values)}

    def lower_bound_names(self) -> list[str]:
        """Return the public names of the lower bounds."""
        return [figure.name for figure in in_order(self.lower_bounds)]


def _combined(figure: Figure, values: Sequence[float | None]) -> float | None:
    """Return the value of several instances together. Zero needs every one of them to be known."""
    known = [value for value in values if value is not None]
    if not any(known):
        return known[0] if len(known) == len(values) else None
    if figure.is_time:
        return max(known)
    return round(fmean(known) if figure.kind == "records_per_batch" else sum(known), 3)


class _Reading(NamedTuple):
    figure: Figure
    value: float | None
    is_harmful: bool = False
    periods: int = 0


def figures_of(result: RunResult, trace: Sequence[Traced] | None = None) -> Figures:
    """Return the figures of a run. Throughput and latency need its trace, unless the result has them."""
    of_subjects = [*_of_topics(result), *_of_groups(result), *_of_clients(result)]
    readings = [*of_subjects, *_totals(of_subjects), *_of_run(result)]
    values = {reading.figure: reading.value for reading in readings}  # the run's own counts replace the sums
    steady = result.steady_state
    if trace is not None:
        times = RecordTimes(trace)
        # Without an acknowledged record, only probes would be measured.
        values[Figure("p50")], values[Figure("p99")] = latencies_ms(times) if result.acked else (None, None)
        if steady is None and result.load is not None:
            steady = steady_state(result.load, trace, times)
    notes: tuple[str, ...] = ()
    if steady is not None and steady.values:
        values.update(steady.values)
        notes = steady.limits
    harmful = frozenset(reading.figure for reading in readings if reading.is_harmful)
    periods = {reading.figure: reading.periods for reading in readings if reading.periods}
    cut_short = set(_cut_short(result))
    totals = {Figure(figure.kind) for figure in cut_short}
    measured = (cut_short | totals) & values.keys()
    # A count of zero is marked too: sends that the final healing rescued could still have timed out.
    lower_bounds = frozenset(figure for figure in measured if values[figure] or figure.is_count)
    applications = {delay.name: delay.application for delay in result.delays if delay.application}
    return Figures(values, harmful, periods, notes, lower_bounds, applications)


def with_checked_terms(figures: Figures, checks: Iterable[CheckResult]) -> Figures:
    """Add the values of the checks' terms. A time is a lower bound if it may include a wait that had not ended."""
    values, lower_bounds = dict(figures.values), set(figures.lower_bounds)
    unfinished = {figure._replace(role="") for figure in figures.lower_bounds}
    limited_waits: list[tuple[Figure, Figure]] = []
    for check in checks:
        values.update(check.term_values)
        limited_waits += check.limited_waits
        is_final = check.window_s is not None and check.outcome == "holds"
        if not is_final and unfinished.intersection(check.figures):
            lower_bounds.update(figure for figure, _ in check.term_values if figure.is_time)
    return replace(figures, values=values, lower_bounds=frozenset(lower_bounds), limited_waits=tuple(limited_waits))


def waits_by_role(figures: Iterable[Figure]) -> dict[Figure, list[Figure]]:
    """Return the clients' waits that make up the wait of writes, and those that make up the wait of reads."""
    waits: dict[Figure, list[Figure]] = {WRITE_WAIT: [], READ_WAIT: []}
    for figure in figures:
        if figure.kind == "wait" and figure.subject:
            waits[WRITE_WAIT if figure.role == "producer" else READ_WAIT].append(figure)
    return waits


def _cut_short(result: RunResult) -> Iterator[Figure]:
    """Yield the figures that are measured from the result's lower bounds."""
    stalls = client_outages(result)
    for delay in result.delays:
        if delay.is_lower_bound:
            yield Figure("wait", delay.name, delay.kind)
        if delay.is_lower_bound and delay.kind == "producer":
            yield from (Figure("p50"), Figure("p99"))
            yield from (Figure(kind, delay.name) for kind in ("failed", "unknown"))
        if delay.is_lower_bound:
            yield from _steady_latencies(result, delay, stalls[delay.kind, delay.name])
        if any(outage.is_lower_bound for outage in stalls[delay.kind, delay.name]):
            yield Figure("stall", delay.name, delay.kind)
    for topic in result.topics:
        if topic.unwritable_is_lower_bound:
            yield Figure("unwritable", topic.topic)
        if topic.unreadable_is_lower_bound:
            yield from (Figure("offline", topic.topic), Figure("leaderless"))
    worst = worst_downtime(result)
    for downtime in result.downtimes:
        could_become_worst = worst is not None and _precedence(downtime) == _precedence(worst)
        if downtime.is_lower_bound and could_become_worst:
            yield Figure("downtime")
        if downtime.is_lower_bound and downtime.kind == "controllers":
            yield from (Figure("inactive"), Figure("election"))


def _steady_latencies(result: RunResult, blocked: Delay, outages: Sequence[Outage]) -> Iterator[Figure]:
    """Yield the latencies that omit a client's backlog. A window that ended before its last outage omits nothing."""
    blocked_from_s = min((outage.start_s for outage in outages if outage.is_lower_bound), default=0)
    if result.load is None or result.load.until_us <= blocked_from_s * US_PER_SECOND:
        return
    readers = [blocked]
    if blocked.kind == "producer":
        yield from (Figure(kind, blocked.name) for kind in ("steady_p50", "steady_p99"))
        readers = [delay for delay in result.delays if delay.kind != "producer" and {*delay.topics} & {*blocked.topics}]
    for reader in readers:
        yield from (Figure(kind, reader.name, reader.kind) for kind in ("end_to_end_p50", "end_to_end_p99"))


def harm_amounts(figures: Figures) -> list[float]:
    """Return how much a run has of each kind of harm, the worst kind first. A worse run has a greater list.

    A wait that had not ended counts as longer than any that had.
    """
    unbounded = {figure for figure in figures.harmful & figures.lower_bounds if figure.is_time}
    return [amount for total in TOTALS.values() for amount in (total in unbounded, figures.harm(total))]


def in_order(figures: Iterable[Figure]) -> list[Figure]:
    """Return figures with the worst harm first. A total precedes its subjects, and producers precede readers."""
    return sorted(figures, key=lambda figure: (figure.rank, figure.role not in ("", "producer"), figure))


def values_of(figure: Figure, runs: Iterable[Figures]) -> list[float]:
    """Return a figure's value in each run in which it is known."""
    return [value for run in runs if (value := run.values.get(figure)) is not None]


def amounts_of(figure: Figure, runs: Iterable[Figures]) -> list[Amount]:
    """Return those values as amounts, which may be lower bounds."""
    return [run.measured(figure) for run in runs if run.values.get(figure) is not None]


def has_lower_bound(figure: Figure, runs: Iterable[Figures]) -> bool:
    """Whether a figure is only a lower bound in any run."""
    return any(figure in run.lower_bounds for run in runs)


def bound_legend(figures: Iterable[Figure], runs: Sequence[Figures]) -> list[str]:
    """Return the line that explains the mark of a lower bound, if any of some figures has it."""
    marked = {figure for run in runs for figure in run.lower_bounds - run.endless}
    return [] if marked.isdisjoint(figures) else [AT_LEAST_LEGEND]


def range_of(figure: Figure, runs: Sequence[Figures]) -> str:
    """Format the range of a figure that is known in at least one run."""
    return figure.range_text(amounts_of(figure, runs))


def archived(group: GroupRecords) -> int:
    """Return the records that a share group gave up at the delivery limit."""
    return group.archived if isinstance(group, ShareGroupRecords) else 0


def client_outages(result: RunResult) -> dict[tuple[str, str], list[Outage]]:
    """Return the outages of each client by kind and name, the longest first, apart from a group's usual first join."""
    joined_s: dict[tuple[str, str], float] = {(delay.kind, delay.name): delay.joined_s for delay in result.delays}
    outages: dict[tuple[str, str], list[Outage]] = {client: [] for client in joined_s}
    for outage in result.outages:
        client = outage.kind, outage.name
        if client in outages and outage.end_s > joined_s[client]:
            outages[client].append(outage)
    return outages


def worst_downtime(result: RunResult) -> SubjectDowntime | None:
    """Return the greatest downtime in the cluster. Internal topics, and then brokers, count only without any other.

    A subject with an outage comes first, so that a leader change of milliseconds does not hide a broker's crash loop.
    """
    return min(result.downtimes, key=lambda downtime: (_precedence(downtime), -downtime.total_s), default=None)


def _precedence(downtime: SubjectDowntime) -> tuple[bool, bool, bool]:
    return downtime.longest is None, downtime.kind == "broker", downtime.is_internal


def latencies_ms(times: RecordTimes) -> tuple[float | None, float | None]:
    """Return the median and 99th percentile of the produce latency, which are None if nothing was acknowledged."""
    waited_us = [send.ended_us - send.called_us for send in times.acknowledged]
    return median_and_p99_ms(waited_us) if waited_us else (None, None)


def _harm(figure: Figure, number: float | None) -> _Reading:
    """Return the reading of a figure of which any amount is harm."""
    return _Reading(figure, number, is_harmful=bool(number))


def _downtime(figure: Figure, total_s: float, periods: int) -> _Reading:
    return _Reading(figure, total_s, total_s >= NOTABLE_WAIT_S, periods)


def _at_least(number: int, *, is_complete: bool) -> int | None:
    """Return a count, or None if it is zero only for lack of evidence."""
    return number if number or is_complete else None


def _of_topics(result: RunResult) -> Iterator[_Reading]:
    for topic in result.topics:
        if topic.acked or topic.lost:
            is_known = result.is_read_back and topic.lost is not None
            yield _harm(Figure("lost", topic.topic), _at_least(topic.lost or 0, is_complete=is_known))
        yield _downtime(Figure("unwritable", topic.topic), topic.unwritable_s, topic.unwritable_periods)
        yield _downtime(Figure("offline", topic.topic), topic.unreadable_s, topic.unreadable_periods)
    for records in result.records:
        yield _harm(Figure("duplicates", records.topic), _at_least(records.duplicates, is_complete=result.is_read_back))
        yield _harm(Figure("blocked", records.topic), records.blocked)


def _of_groups(result: RunResult) -> Iterator[_Reading]:
    for group in result.groups:
        if group.total or group.aborted:
            yield _harm(Figure("skipped", group.group), group.skipped + archived(group))
            yield _harm(Figure("aborted", group.group), group.aborted)
            yield _harm(Figure("repeated", group.group), group.repeated)
            yield _Reading(Figure("missed", group.group), group.missed, bool(group.shortfall) and not group.skipped)
            yield _Reading(Figure("unread", group.group), group.before_subscription)
    for changes in result.timeline.groups:
        yield _Reading(Figure("rebalances", changes.group), changes.rebalances)
        yield _Reading(Figure("moved", changes.group), changes.moved)


def waited_longest_at_startup(delay: Delay) -> bool:
    """Whether a client's lane shows a wait that is notably longer than its figure."""
    return delay.longest.value - delay.longest_after_startup.value >= NOTABLE_WAIT_S


def _of_clients(result: RunResult) -> Iterator[_Reading]:
    slower = {(client.kind, client.name) for client in result.clients if client.is_degraded and client.unit == "ms"}
    stalls = client_outages(result)
    # Overtime clears most backlogs, so only the one with which the duration ended shows what a setting does.
    backlogs = {(own.kind, own.name): own.records for own in result.overtime.backlogs} if result.overtime else {}
    for delay in result.delays:
        client = delay.kind, delay.name
        if delay.longest_s is not None:
            is_late = delay.unusual_s > 0 or client in slower
            yield _Reading(Figure("wait", delay.name, delay.kind), delay.longest_after_startup.value, is_late)
        outage_s = max((outage.duration_s for outage in stalls[client]), default=0.0)
        if delay.records or outage_s:
            # A reader's longest wait misses an outage that is shorter than its first join, or whose records never came.
            adds_to_wait = delay.kind != "producer" and outage_s >= delay.unusual_s + NOTABLE_WAIT_S
            yield _Reading(Figure("stall", delay.name, delay.kind), outage_s or delay.stall_s, adds_to_wait)
            has_backlog = delay.pending > 0 and delay.is_overdue and delay.unusual_s > 0
            yield _Reading(Figure("pending", delay.name, delay.kind), backlogs.get(client, delay.pending), has_backlog)
        if delay.kind == "producer":
            yield _harm(Figure("failed", delay.name), delay.certainly_failed)
            yield _harm(Figure("unknown", delay.name), delay.unknown)
            yield _dropped(result, delay)
        if delay.unsent is not None:
            yield _Reading(Figure("unsent", delay.name), delay.unsent, delay.is_short_of_rate)


def _dropped(result: RunResult, producer: Delay) -> _Reading:
    """Return the records with acks=0 that did not arrive. They are no second harm if they already count as lost."""
    figure = Figure("dropped", producer.name)
    if producer.arrived is None:
        return _Reading(figure, 0)
    dropped = max(0, producer.records - producer.failed - producer.arrived)
    lost = sum(topic.lost or 0 for topic in result.topics if topic.topic in producer.topics)
    is_counted_as_lost = producer.source == "workload" and lost >= dropped
    return _Reading(figure, dropped, is_harmful=dropped > 0 and not is_counted_as_lost)


def _totals(readings: Sequence[_Reading]) -> Iterator[_Reading]:
    """Yield the sum of each count, and the greatest of each time. Zero needs every part to be known."""
    by_total: defaultdict[Figure, list[_Reading]] = defaultdict(list)
    for reading in readings:
        by_total[Figure(reading.figure.kind)].append(reading)
    for total, parts in by_total.items():
        amounts = [part.value or 0 for part in parts]
        amount = max(amounts) if total.is_time else sum(amounts)
        is_known = all(part.value is not None for part in parts)
        yield _Reading(total, amount if amount or is_known else None, any(part.is_harmful for part in parts))


def _of_run(result: RunResult) -> Iterator[_Reading]:
    has_undecided_topic = any(topic.acked and topic.lost is None for topic in result.topics)
    yield _harm(LOST, _at_least(result.lost, is_complete=result.is_read_back and not has_undecided_topic))
    yield _harm(Figure("duplicates"), _at_least(result.duplicates, is_complete=result.is_read_back))
    yield _Reading(Figure("acked"), result.acked)
    yield _Reading(Figure("failed"), result.failed)
    yield _Reading(Figure("unknown"), result.unknown)
    yield _Reading(Figure("leaderless"), result.leaderless_s)
    if result.is_read_back and result.sent and not result.lost:  # lost offsets are reused, which also breaks the order
        yield _harm(
            Figure("reordered"), sum(anomaly.count for anomaly in result.anomalies if anomaly.name in REORDERINGS)
        )
    quorum = next((downtime for downtime in result.downtimes if downtime.kind == "controllers"), None)
    yield _downtime(Figure("inactive"), quorum.total_s, quorum.periods) if quorum else _Reading(Figure("inactive"), 0.0)
    if result.elections is not None:
        yield _Reading(Figure("election"), result.elections.longest_s)
        yield _Reading(Figure("elections"), result.elections.terms)
    if (downtime := worst_downtime(result)) is None:
        yield _Reading(Figure("downtime"), 0.0)
    else:
        longest_wait_s = max((delay.unusual_s for delay in result.delays), default=0)
        outlasts_waits = downtime.longest is not None and downtime.total_s > 2 * longest_wait_s
        yield _Reading(Figure("downtime"), downtime.total_s, outlasts_waits, downtime.periods)
