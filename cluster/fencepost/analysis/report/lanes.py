"""Draws a result's steps, partitions and clients as lanes of text on one time axis.

                0 s                                   6.6 s  LONGEST  FAILED
    crash                    ━━━━━━━━━━━━━━━━━━━━  kill b2
    orders-0    b2───────────░░░░░░b3╌╌╌╌╌╌╌╌╌╌╌╌──────────    0.8 s
    p1 writes   ···················▂▂▂▂▂···················    1.7 s

A cell shows the worst that happened in it. Lanes that look alike share a row, and so do those beyond a limit.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import groupby, pairwise
from math import ceil, inf
from operator import attrgetter
from typing import NamedTuple, TypeVar

from fencepost.analysis.outages.amount import AT_LEAST, Amount
from fencepost.analysis.outages.delay import Delay
from fencepost.analysis.outages.outage import Problem
from fencepost.analysis.report.figures.definitions import wait_text
from fencepost.analysis.report.figures.measurement import waited_longest_at_startup
from fencepost.analysis.report.harm import arrival_text
from fencepost.analysis.report.layout import WIDTH, padded, shortened
from fencepost.analysis.report.result import RunResult
from fencepost.analysis.report.time_axis import TimeAxis, load_lanes
from fencepost.analysis.report.timeline import Interruption, OwnerLane, StateLane, StepLane, Timeline
from fencepost.base.columns import columns_of
from fencepost.base.ids import INTERNAL_TOPICS
from fencepost.base.plain_text import shown

T = TypeVar("T")

PROBLEM_NAMES: dict[Problem, str] = {
    "blocked": "open transaction",
    "unwritable": "acks=all blocked",
    "unreadable": "offline",
    "inactive": "no controller",
    "unavailable": "not serving",
}
"""From mild to severe."""

_PROBLEM_MARKS: dict[Problem, str] = dict(zip(PROBLEM_NAMES, "T!░▓▒", strict=True))
_UNREAD = _PROBLEM_MARKS["unreadable"]
_WAIT_MARKS = {0: "·", 1: "▂", 3: "▄", 10: "▆", 30: "█"}
"""By the shortest wait, in seconds, that each stands for."""

_ACTIVE, _INSTANT, _FAILED, _UNKNOWN = "━", "▲", "x", "?"
_IN_SYNC, _UNDER_REPLICATED, _LEADER_CHANGE, _AT_BROKERS, _COMPRESSED = "─", "╌", "┼", "*", "»"
_MEANINGS = {
    **{mark: f"{seconds} s" if seconds else "<1 s" for seconds, mark in _WAIT_MARKS.items()},
    _FAILED: "failed",
    _UNKNOWN: "unknown",
    **{_PROBLEM_MARKS[problem]: name for problem, name in PROBLEM_NAMES.items()},
    _UNDER_REPLICATED: "not all in sync",
    _LEADER_CHANGE: "new leader",
    _AT_BROKERS: "only the brokers' times are known",
    AT_LEAST: "not over at the end",
    _COMPRESSED: "time compressed",
}
_SEVERITY = (" ", _IN_SYNC, _UNDER_REPLICATED, *_PROBLEM_MARKS.values(), *_WAIT_MARKS.values(), _UNKNOWN, _FAILED)
_RESTART_S = 10.0
"""A broker that has restarted waits until its old session expires, which takes 9 s by default."""
_QUIET_MARKS = {" ", _IN_SYNC, _UNDER_REPLICATED, _WAIT_MARKS[0], _AT_BROKERS}

ASCII_MARKS = dict(zip("·▂▄▆█━▲─╌┼░▓▒≥»", ".:+%#=^-~|O@o>/", strict=True))
"""The replacement of each mark, for a terminal that cannot show it."""

_FIGURES_HEADING = "LONGEST  FAILED"
_LABEL_WIDTH_MAX = 21
_NAME_LENGTH_MIN = 3
_DIFFERING_CELLS_MAX = 4


class _RowLimits(NamedTuple):
    steps: int | None = None
    states: int | None = None
    clients: int | None = None
    owners: int | None = None


_USUAL_LIMITS = _RowLimits(steps=5, states=3, clients=5, owners=6)


class _Row(NamedTuple):
    """`marks` are the cells without any names in them. The legend has the `note`."""

    label: str
    marks: str
    cells: str
    figures: str = ""
    note: str = ""


class _Axis(NamedTuple):
    time: TimeAxis
    columns: int

    def _place(self, time_s: float) -> float:
        place = self.time.share(time_s) * self.columns
        return round(place, 9) if self.time.is_compressed else place  # the duration ends exactly between two cells

    def column(self, time_s: float) -> int:
        return min(max(int(self._place(time_s)), 0), self.columns - 1)

    def span(self, start_s: float, end_s: float) -> range:
        """Return the cells that a period touches. There is at least one."""
        first = self.column(start_s)
        return range(first, min(max(ceil(self._place(end_s)), first + 1), self.columns))


def lane_lines(result: RunResult, *, verbose: bool = False, is_brief: bool = False) -> list[str]:
    """Return the axis, the lanes and their legend.

    With `verbose`, only lanes that look alike share a row. `is_brief` omits the lanes that show no interruption, wait
    or error, and those that add nothing to the account.
    """
    timeline = _essential_lanes(result) if is_brief else result.timeline
    loads = [] if is_brief else load_lanes(result)
    labels = [step.name for step in (*timeline.steps, *loads)] + [lane.name for lane in timeline.states]
    labels += [_label([delay]) for delay in result.delays]
    labels += [partitions_label([lane]) for lane in timeline.owners]
    if not labels:
        return []
    # A shared row has a longer label.
    is_crowded = len(timeline.states) > 1 or len(result.delays) > 2 or len(timeline.owners) > 1
    label_width = min(max(*map(columns_of, labels), 17 if is_crowded else 0), _LABEL_WIDTH_MAX)
    heading = "  ".join(["LONGEST", *_error_counts(result.delays)])
    columns = WIDTH - label_width - max(len(heading), len(_FIGURES_HEADING)) - 6
    axis = _Axis(TimeAxis.of(result).in_columns(columns), columns)
    limits = _RowLimits() if verbose else _USUAL_LIMITS
    rows = [
        *_state_rows(timeline.states, axis, limits.states, is_brief=is_brief),
        *_client_rows(result.delays, axis, limits.clients, label_width),
    ]
    if is_brief:
        rows = [row for row in rows if not _is_quiet(row)]
    steps = [*_step_rows(timeline.steps, axis, limits.steps), *_step_rows(loads, axis, None)]
    scale = _scale(axis, heading)
    owners, owner_notes = _owner_rows(timeline.owners, axis, limits.owners, label_width)
    if is_brief and not (steps or rows or owners):
        return []
    lines = [
        f"  {padded(row.label, label_width)}  {row.cells.ljust(axis.columns)}  {row.figures}".rstrip()
        for row in (scale, *steps, *rows, *owners)
    ]
    notes = ["LONGEST omits the start-up"] if any(map(waited_longest_at_startup, result.delays)) else []
    return [*lines, *_legend([scale, *rows, *owners], [*owner_notes, *notes], label_width + 4)]


def _essential_lanes(result: RunResult) -> Timeline:
    """Omit brokers whose outages the lanes of steps show, and coordinators and owners that no harm is about."""
    timeline, accounts = result.timeline, result.accounts[:1]
    events = (link for account in accounts for link in account.links if link.wait_s is None)
    named = {name for event in events for name in event.partitions}
    groups = {account.harm.group for account in accounts if account.harm}
    # No figure measures a broker's outage, so only its lane shows why such a limit failed.
    may_limit_broker = any(check.may_limit_outage and not check.figures for check in result.failed_checks)

    def is_essential(lane: StateLane) -> bool:
        if lane.topic:
            return lane.topic not in INTERNAL_TOPICS or lane.name in named
        return may_limit_broker or not all(_repeats_step(period, timeline.steps) for period in lane.interruptions)

    owners = tuple(lane for lane in timeline.owners if lane.longest.value and lane.group in groups)
    return replace(timeline, states=tuple(filter(is_essential, timeline.states)), owners=owners)


def _repeats_step(outage: Interruption, steps: Sequence[StepLane]) -> bool:
    """Whether a broker's outage began during the latest step, and outlasted it by no more than a usual restart."""
    periods = (period for step in steps for period in step.periods if period[0] <= outage.start_s)
    _, end_s = max(periods, default=(0, -inf))
    return outage.problem == "unavailable" and outage.start_s <= end_s and outage.end_s <= end_s + _RESTART_S


def _is_quiet(row: _Row) -> bool:
    """A row of text, such as that of a producer with acks=0, has no marks and always says something."""
    return bool(row.marks) and set(row.marks) <= _QUIET_MARKS


def _scale(axis: _Axis, heading: str) -> _Row:
    end = wait_text(axis.time.length_s)
    if not axis.time.is_compressed:
        return _Row("", "", "0 s" + end.rjust(axis.columns - 3), heading)
    duration = "0 s" + wait_text(axis.time.duration_s).rjust(round(axis.time.share_min * axis.columns) - 3)
    return _Row("", _COMPRESSED, duration + f" {end}".rjust(axis.columns - len(duration), _COMPRESSED), heading)


def _step_rows(steps: Sequence[StepLane], axis: _Axis, limit: int | None) -> Iterator[_Row]:
    if limit is not None and len(steps) > limit:
        rest = steps[limit - 1 :]
        periods = tuple(period for step in rest for period in step.periods)
        steps = [
            *steps[: limit - 1],
            StepLane(f"{len(rest)} more steps", ", ".join(step.name for step in rest), periods),
        ]
    for step in steps:
        cells = [" "] * axis.columns
        for start_s, end_s in sorted(step.periods, key=lambda period: period[0] == period[1]):
            for column in axis.span(start_s, end_s):
                cells[column] = _ACTIVE if end_s > start_s else _INSTANT
        marks = "".join(cells).rstrip()
        yield _Row(step.name, marks, _captioned(marks, step.text, axis.columns + 2 + len(_FIGURES_HEADING)))


def _captioned(marks: str, text: str, width: int) -> str:
    """Put a text after a step's marks if it fits. Otherwise put it before them or inside, where most room is."""
    first = len(marks) - len(marks.lstrip())
    bar = len(marks) - first - len(marks[first:].lstrip(_ACTIVE))
    room_after, room_before, room_inside = width - len(marks) - 1, first - 1, bar - 6
    if room_after >= min(len(text), max(room_before, room_inside)):
        return f"{marks} {shortened(text, room_after)}"
    if room_before >= min(len(text), room_inside):
        return f"{shortened(text, room_before).rjust(room_before)} {marks[first:]}"
    caption = f" {shortened(text, room_inside)} "
    return marks[: first + 2] + caption + marks[first + 2 + len(caption) :]


def _state_rows(lanes: Sequence[StateLane], axis: _Axis, limit: int | None, *, is_brief: bool) -> Iterator[_Row]:
    def likeness(lane: StateLane, marks: str) -> str:
        """In a brief result, the partitions of a topic share a row if they were out equally long."""
        is_by_length = is_brief and lane.topic and lane.longest.value
        return lane.longest.text(wait_text) if is_by_length else _with_leaders(lane, marks, axis)

    drawn = [(lane, _state_marks(lane, axis)) for lane in lanes]
    groups = _grouped(drawn, [(lane.topic, likeness(lane, marks)) for lane, marks in drawn])
    if limit is not None and len(groups) > limit:
        groups = _grouped(drawn, [lane.topic or lane.interruptions[0].problem for lane in lanes])
    for group in _limited(groups, limit):
        first, marks = group[0][0], _worst(marks for _, marks in group)
        pictures = {_with_leaders(lane, own_marks, axis) for lane, own_marks in group}
        longest = Amount.greatest([lane.longest for lane, _ in group])
        label = first.name if len(group) == 1 else f"{first.name} +{len(group) - 1}"
        figures = f"{longest.text(wait_text):>7}" if longest.value else ""
        cells = pictures.pop() if len(pictures) == 1 else marks
        yield _Row(label, marks, cells, figures, _difference_note(group, marks))


def _difference_note(group: Sequence[tuple[StateLane, str]], shared_marks: str) -> str:
    """Return a note such as `worst of 3, 1 offline` if a row shows interruptions that not all of its lanes had."""
    shared = _only_problems(shared_marks)
    if all(_are_similar(_only_problems(marks), shared) for _, marks in group):
        return ""
    problems_by_lane = [{period.problem for period in lane.interruptions} for lane, _ in group]
    worst = next(problem for problem in reversed(PROBLEM_NAMES) if _PROBLEM_MARKS[problem] in shared)
    affected = sum(worst in problems for problems in problems_by_lane)
    note = f"worst of {len(group)}"
    return note if affected == len(group) else f"{note}, {affected} {PROBLEM_NAMES[worst]}"


def _only_problems(marks: str) -> str:
    return "".join(mark if mark in _PROBLEM_MARKS.values() else " " for mark in marks)


def _state_marks(lane: StateLane, axis: _Axis) -> str:
    cells = [" " if lane.topic else _IN_SYNC] * axis.columns
    ends_s = [*(state.start_s for state in lane.leaders[1:]), axis.time.length_s]
    periods = [
        (state.start_s, end_s, _IN_SYNC if state.in_sync >= state.replicas else _UNDER_REPLICATED)
        for state, end_s in zip(lane.leaders, ends_s, strict=False)
    ]
    periods += [(start_s, end_s, _PROBLEM_MARKS[problem]) for start_s, end_s, problem in lane.interruptions]
    for start_s, end_s, mark in periods:
        for column in axis.span(start_s, end_s):
            cells[column] = max(cells[column], mark, key=_SEVERITY.index)
    return "".join(cells)


def _with_leaders(lane: StateLane, marks: str, axis: _Axis) -> str:
    """Write each leader's name at the first place in its term where the name hides no interruption."""
    cells = list(marks)
    terms = [(axis.column(next(states).start_s), name) for name, states in groupby(lane.leaders, attrgetter("leader"))]
    for index, ((start, name), (end, _)) in enumerate(pairwise([*terms, (axis.columns, "")])):
        places = range(start, end - len(name) + 1)
        first = next((place for place in places if _has_room(marks, place, len(name))), None)
        if first is not None:
            cells[first : first + len(name)] = name
        elif index and _has_room(marks, start, 1):
            cells[start] = _LEADER_CHANGE
    return "".join(cells)


def _has_room(marks: str, first: int, length: int) -> bool:
    """Whether text may cover some cells. It may cover the start of a problem other than a missing leader."""
    covered, following = set(marks[first : first + length]), marks[first + length : first + length + 1]
    return covered <= {_IN_SYNC, _UNDER_REPLICATED} or covered == {following} - {_PROBLEM_MARKS["unreadable"]}


def _owner_rows(
    lanes: Sequence[OwnerLane], axis: _Axis, limit: int | None, label_width: int
) -> tuple[list[_Row], list[str]]:
    """Return a heading and rows for each group, and the legend's entries. The limit is shared between the groups."""
    rows, notes = [], []
    by_group = _grouped(lanes, [lane.group for lane in lanes])
    for of_group in by_group[: limit and limit // 2]:
        names = _short_names({term.reader for lane in of_group for term in lane.terms if term.reader is not None})
        notes += [f"{short} is {shown(name)}" for name, short in sorted(names.items())[:1] if short != shown(name)]
        drawn = [(lane, _owner_marks(lane, axis)) for lane in of_group]
        pictures = {lane: _with_readers(lane, marks, axis, names) for lane, marks in drawn}
        groups = _grouped(drawn, [(lane.topic, pictures[lane]) for lane in of_group])
        own_limit = limit and max(2, limit // len(by_group))
        if own_limit and len(groups) > own_limit:
            groups.sort(key=lambda group: -group[0][0].longest.value)
        rows.append(_Row("", "", shortened(f"owners in group {shown(of_group[0].group)}", axis.columns)))
        for group in _limited(groups, own_limit):
            members = [lane for lane, _ in group]
            is_alike = len({pictures[lane] for lane in members}) == 1
            cells = pictures[members[0]] if is_alike else _worst(marks for _, marks in group)
            longest = Amount.greatest([lane.longest for lane in members])
            label = partitions_label(members, label_width) if is_alike else f"{len(members)} more"
            rows.append(_Row(label, "", cells, f"{longest.text(wait_text):>7}" if longest.value else ""))
    if any(_UNREAD in row.cells for row in rows):
        notes.insert(0, f"{_UNREAD} nobody reads it")
    return rows, notes


def _short_names(readers: set[str]) -> dict[str, str]:
    """The instances of one application, such as `worker-1`, go by their numbers."""
    parts = {name: name.rpartition("-") for name in readers}
    stems = {stem for stem, _, _ in parts.values()}
    are_numbered = len(stems) == 1 and all(stem and number.isdecimal() for stem, _, number in parts.values())
    return {name: f"#{parts[name][2]}" if are_numbered else shown(name) for name in readers}


def _owner_marks(lane: OwnerLane, axis: _Axis) -> str:
    cells = [" "] * axis.columns
    for term in sorted(lane.terms, key=lambda term: term.reader is None):
        for column in axis.span(term.start_s, term.end_s):
            cells[column] = _UNREAD if term.reader is None else _IN_SYNC
    return "".join(cells)


def _with_readers(lane: OwnerLane, marks: str, axis: _Axis, names: dict[str, str]) -> str:
    """Write each reader's name at the first place in its time where the name hides no gap."""
    read = [term for term in lane.terms if term.reader is not None]
    cells = list(marks)
    for reader, together in groupby(read, attrgetter("reader")):
        terms, name = list(together), names[reader]
        span = axis.span(terms[0].start_s, terms[-1].end_s)
        width = columns_of(name)
        places = range(span.start, span.stop - width + 1)
        first = next((place for place in places if cells[place : place + width] == [_IN_SYNC] * width), None)
        if first is not None:
            cells[first : first + width] = [name, *[""] * (width - 1)]
    return "".join(cells)


def partitions_label(lanes: Sequence[OwnerLane], width: int = _LABEL_WIDTH_MAX) -> str:
    """Return a label such as `orders-0,1` or `orders-0 +11`."""
    first = f"{lanes[0].topic}-{lanes[0].partition}"
    whole = ",".join([first, *(str(lane.partition) for lane in lanes[1:])])
    is_one_topic = all(lane.topic == lanes[0].topic for lane in lanes)
    if len(lanes) == 1 or (is_one_topic and len(whole) <= width):
        return whole
    others = f" +{len(lanes) - 1}"
    return shortened(first, width - len(others), keeps_end=True) + others


def _client_rows(delays: Sequence[Delay], axis: _Axis, limit: int | None, label_width: int) -> list[_Row]:
    """Producers come first. Those without acknowledgements have no wait to draw, so each has a row of text."""
    drawn = [(delay, _wait_marks(delay, axis)) for delay in delays if delay.arrived is None]
    keys = [_first_similar(lane, drawn) for lane in drawn]
    groups = _limited(_grouped(drawn, keys), limit)
    without_acks = [delay for delay in delays if delay.arrived is not None]
    together = _grouped(without_acks, [delay.stated_name for delay in without_acks])
    rows = [_Row(_label(_as_applications(group, delays)), "", arrival_text(_summed(group))) for group in together]
    for group in sorted(groups, key=lambda group: any(delay.kind != "producer" for delay, _ in group)):
        members, marks = [delay for delay, _ in group], _worst(marks for _, marks in group)
        waits = [delay.longest_after_startup for delay in members if delay.longest_s is not None]
        figures = f"{Amount.greatest(waits).text(wait_text) if waits else '-':>7}"
        for heading in _error_counts(delays):
            figures += "  " + _error_counts(members).get(heading, "").rjust(len(heading))
        note = _AT_BROKERS if any(delay.source == "brokers" for delay in members) else ""
        rows.append(_Row(_label(_as_applications(members, delays), label_width), marks + note, marks, figures))
    return rows


def _as_applications(members: Sequence[Delay], delays: Sequence[Delay]) -> list[Delay]:
    """Replace the instances in a row with their application, if the row has all of them."""
    outside = Counter(delay.application for delay in delays) - Counter(delay.application for delay in members)
    named = [delay if delay.application in outside else replace(delay, name=delay.stated_name) for delay in members]
    return list({(delay.kind, delay.name): delay for delay in named}.values())


def _summed(producers: Sequence[Delay]) -> Delay:
    records, arrived = sum(delay.records for delay in producers), sum(delay.arrived or 0 for delay in producers)
    return replace(producers[0], records=records, arrived=arrived)


def _error_counts(delays: Sequence[Delay]) -> dict[str, str]:
    """Return the numbers of failed and unknown sends by their headings, except for zeros."""
    failed, unknown = sum(delay.certainly_failed for delay in delays), sum(delay.unknown for delay in delays)
    return {heading: f"{number:,}" for heading, number in (("FAILED", failed), ("UNKNOWN", unknown)) if number}


def _first_similar(lane: tuple[Delay, str], lanes: Sequence[tuple[Delay, str]]) -> int:
    return next(index for index, other in enumerate(lanes) if _look_alike(lane, other))


def _look_alike(first: tuple[Delay, str], second: tuple[Delay, str]) -> bool:
    """Whether two clients of one kind have similar marks. Short waits do not count."""
    (delay, marks), (other, other_marks) = first, second
    is_same_kind = (_verb([delay]), delay.source) == (_verb([other]), other.source)
    if not is_same_kind or not delay.longest.is_as_exact_as(other.longest):
        return False
    return _are_similar(marks.replace(_WAIT_MARKS[0], " "), other_marks.replace(_WAIT_MARKS[0], " "))


def _are_similar(marks: str, other_marks: str) -> bool:
    """Whether two lanes have the same marks, nearly all in the same cells."""
    differing = sum(mark != other_mark for mark, other_mark in zip(marks, other_marks, strict=True))
    return differing <= _DIFFERING_CELLS_MAX and set(marks) == set(other_marks)


def _wait_marks(delay: Delay, axis: _Axis) -> str:
    time_at = axis.time.time_at if axis.time.is_compressed else None
    lane = delay.lane.resampled(axis.columns, axis.time.length_s, time_at)
    return "".join(map(_wait_mark, lane.waited_s, lane.failed, lane.unknown))


def _wait_mark(waited_s: float | None, failed: int, unknown: int) -> str:
    if failed or unknown:
        return _FAILED if failed else _UNKNOWN
    return " " if waited_s is None else _WAIT_MARKS[max(low for low in _WAIT_MARKS if low <= max(waited_s, 0))]


def _label(delays: Sequence[Delay], width: int = _LABEL_WIDTH_MAX) -> str:
    """Return a label such as `p1 writes`, `r1, r2 read` or `r1 +5 read`."""
    names = [shown(delay.name) for delay in delays]
    ending = _verb(delays) + (_AT_BROKERS if any(delay.source == "brokers" for delay in delays) else "")
    if len(whole := f"{', '.join(names)}{ending}") <= width:
        return whole
    ending = f" +{len(names) - 1}{ending}" if len(names) > 1 else ending
    if width - len(ending) < min(len(names[0]), _NAME_LENGTH_MIN):  # the names matter more than the verb
        return shortened(", ".join(names), width, keeps_end=True)
    return shortened(names[0], width - len(ending), keeps_end=True) + ending


def _verb(delays: Sequence[Delay]) -> str:
    verbs = {" write" if delay.kind == "producer" else " read" for delay in delays}
    return "" if len(verbs) > 1 else verbs.pop() + ("s" if len(delays) == 1 else "")


def _grouped(items: Sequence[T], keys: Sequence[object]) -> list[list[T]]:
    groups: dict[object, list[T]] = {}
    for item, key in zip(items, keys, strict=True):
        groups.setdefault(key, []).append(item)
    return list(groups.values())


def _limited(groups: list[list[T]], limit: int | None) -> list[list[T]]:
    """Join the last groups, so that no more than `limit` remain."""
    if limit is None or len(groups) <= limit:
        return groups
    return [*groups[: limit - 1], [item for group in groups[limit - 1 :] for item in group]]


def _worst(lanes: Iterable[str]) -> str:
    return "".join(max(cells, key=_SEVERITY.index) for cells in zip(*lanes, strict=True))


def _legend(rows: Sequence[_Row], notes: Sequence[str], indent: int) -> list[str]:
    """Explain the marks that were used. The legend is aligned with the lanes if it fits there."""
    used = {mark for row in rows for mark in row.marks}
    used.update(_LEADER_CHANGE for row in rows if _LEADER_CHANGE in row.cells)
    used.update(AT_LEAST for row in rows if AT_LEAST in row.figures)
    entries = [f"{mark} {meaning}" for mark, meaning in _MEANINGS.items() if mark in used]
    if not used.isdisjoint(_WAIT_MARKS.values()):
        entries[0] = f"waited {entries[0]}"
    entries += [f"{padded(row.label, _LABEL_WIDTH_MAX).rstrip()}: {row.note}" for row in rows if row.note]
    lines: list[str] = []
    for entry in (*entries, *notes):
        if lines and len(f"  {lines[-1]}  {entry}") <= WIDTH:
            lines[-1] += f"  {entry}"
        else:
            lines.append(entry)
    margin = " " * min(indent, WIDTH - max(map(len, lines), default=0))
    return [margin + line for line in lines]
