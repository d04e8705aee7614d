"""Compares the variants of a scenario: a headline that names what differs, and a table of their figures."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from fencepost.analysis.outages.delay import Delay
from fencepost.analysis.plurals import noun_for
from fencepost.analysis.report.harm import NOTABLE_WAIT_S, archived, is_loss_known, wait_text
from fencepost.analysis.report.layout import WIDTH, aligned, shortened, wrapped
from fencepost.analysis.report.result import RunResult
from fencepost.analysis.report.terminal import title
from fencepost.base.plain_text import shown

_NAME_LENGTH_MAX = 24
_SETTING_LENGTH_MAX = 40
_HEADLINE_FIGURES_MAX = 2
_HEADLINE_VARIANTS_MAX = 3
_WAIT_COLUMNS_MAX = 3
_WAIT_SHARE = 0.2
"""Two waits differ if they are `NOTABLE_WAIT_S` and this share of the longer one apart."""


class Figure(NamedTuple):
    """One measurement of each variant. A value is None where it is unknown.

    `predicate` completes a sentence about a variant, such as `lost 4 records`. That of a time has its own subject.
    """

    heading: str
    values: Sequence[float | None]
    predicate: Callable[[float], str]
    is_time: bool = False
    is_harm: bool = True

    @property
    def cells(self) -> list[str]:
        """The values as text."""
        as_text = _time_text if self.is_time else "{:,.0f}".format
        return ["?" if value is None else as_text(value) for value in self.values]

    @property
    def spread(self) -> float:
        """The difference between the greatest and the least value."""
        known = [value for value in self.values if value is not None]
        return max(known, default=0) - min(known, default=0)

    @property
    def differs(self) -> bool:
        """Whether counts are unequal, or times are notably apart."""
        if not self.is_time:
            return self.spread > 0
        return self.spread >= max(NOTABLE_WAIT_S, _WAIT_SHARE * max(value or 0 for value in self.values))

    def is_worse(self, index: int) -> bool:
        """Whether a variant has harm that is, for a time, notably more than the least of any variant."""
        value, least = self.values[index] or 0, min((other for other in self.values if other is not None), default=0)
        is_notable = not self.is_time or (self.differs and value - least >= NOTABLE_WAIT_S)
        return self.is_harm and value > 0 and is_notable


def _time_text(seconds: float) -> str:
    return wait_text(seconds) if seconds else "0 s"


class Comparison(NamedTuple):
    """`labels` stand for the `names` of the runs in the headline. The waits of `clients` are among the figures."""

    names: Sequence[str]
    labels: Sequence[str]
    headline: Sequence[str]
    figures: Sequence[Figure]
    clients: Sequence[tuple[str, str]]


def compare(results: Sequence[RunResult]) -> Comparison:
    """Return each variant's losses and longest wait, and other harm to records, and the figures that differ."""
    damage = [
        _count("Skipped", results, lambda run: sum(group.skipped for group in run.groups), "skipped {}"),
        _count("Archived", results, lambda run: sum(map(archived, run.groups)), "archived {}"),
        _count("Never arrived", results, _never_arrived, "had {} that never arrived"),
        _count("Failed", results, lambda run: sum(delay.failed for delay in run.delays), "had {}", "failed send"),
    ]
    noun = "acknowledged record" if any(any(figure.values) for figure in damage) else "record"
    lost = _count("Lost", results, _lost, "lost {}", noun)
    waits = _waits(results)
    others = [
        *_outages(results),
        _count(
            "Duplicates", results, lambda run: run.duplicates if run.is_read_back else None, "stored {}", "duplicate"
        ),
        _count("Repeated", results, lambda run: sum(group.repeated for group in run.groups), "repeated {}"),
    ]
    figures = [
        lost,
        *(figure for figure in damage if any(figure.values)),
        *waits.values(),
    ]
    figures += [figure for figure in others if figure.differs]
    acked = _count("Acked", results, lambda run: run.acked, "acknowledged {}")._replace(is_harm=False)
    if acked.differs and not any(figure.differs for figure in figures):
        figures.append(acked)
    has_targets = len({result.target for result in results}) > 1
    names = [f"{name_of(result)} on {result.target}" if has_targets else name_of(result) for result in results]
    labels = _labels(results, names)
    return Comparison(names, labels, _headline(labels, figures), figures, list(waits))


def name_of(result: RunResult) -> str:
    """Return the name of a result's variant."""
    return result.variant or "as written"


def _labels(results: Sequence[RunResult], names: list[str]) -> list[str]:
    """Name the variants by their values, such as `acks=1`, if they differ in only one setting."""
    paths = {change.partition("=")[0] for result in results for change in result.changes}
    if len(paths) != 1:
        return names
    (path,) = paths
    setting = path.rpartition("/")[2]
    values = [dict(result.varied).get(path) for result in results]
    labels = [name if value is None else f"{setting}={value}" for name, value in zip(names, values, strict=True)]
    is_clear = len(set(labels)) == len(labels) and max(map(len, labels)) <= _SETTING_LENGTH_MAX
    return labels if is_clear else names


def _count(
    heading: str,
    results: Sequence[RunResult],
    read: Callable[[RunResult], int | None],
    template: str,
    noun: str = "record",
) -> Figure:
    def predicate(number: float) -> str:
        return template.format(f"{number:,.0f} {noun_for(int(number), noun)}" if number else f"no {noun}")

    return Figure(heading, [read(result) for result in results], predicate)


def _lost(result: RunResult) -> int | None:
    return result.lost if is_loss_known(result) or (result.is_read_back and result.lost) else None


def _never_arrived(result: RunResult) -> int:
    return sum(delay.records - delay.arrived for delay in result.delays if delay.arrived is not None)


def delay_of(result: RunResult, client: tuple[str, str]) -> Delay | None:
    """Return the delay of a client, given by kind and name, if the run has that client."""
    return next((delay for delay in result.delays if (delay.kind, delay.name) == client), None)


def _waits(results: Sequence[RunResult]) -> dict[tuple[str, str], Figure]:
    """Return the waits of the clients that differ most. If none differs, return the client that waited longest."""
    clients = dict.fromkeys((delay.kind, delay.name) for result in results for delay in result.delays)
    figures = {client: _wait(results, client) for client in clients}
    differing = sorted(
        (client for client in clients if figures[client].differs), key=lambda client: -figures[client].spread
    )
    longest = sorted(clients, key=lambda client: -max(value or 0 for value in figures[client].values))
    return {client: figures[client] for client in differing[:_WAIT_COLUMNS_MAX] or longest[:1]}


def _wait(results: Sequence[RunResult], client: tuple[str, str]) -> Figure:
    kind, name = client[0], shortened(shown(client[1]), _NAME_LENGTH_MAX, keeps_end=True)
    delays = [delay_of(result, client) for result in results]
    template = "sends of {name} waited up to {wait}" if kind == "producer" else "records waited up to {wait} for {name}"
    return Figure(
        f"Delay of {name}{' (writes)' if kind == 'producer' and _also_reads(results, client[1]) else ''}",
        [None if delay is None else delay.longest_s for delay in delays],
        lambda seconds: template.format(name=name, wait=wait_text(seconds)),
        is_time=True,
    )


def _also_reads(results: Sequence[RunResult], name: str) -> bool:
    return any(delay.name == name and delay.kind != "producer" for result in results for delay in result.delays)


def _outages(results: Sequence[RunResult]) -> Iterator[Figure]:
    for kind, heading in (("partition", "Partition outage"), ("controllers", "Controller outage")):
        lengths_s = [_longest_outage_s(result, kind) for result in results]
        yield Figure(heading, lengths_s, _outage_predicate(heading.lower()), is_time=True)


def _longest_outage_s(result: RunResult, kind: str) -> float:
    outages = (outage for outage in result.outages if outage.kind == kind and not outage.is_internal)
    return max((outage.duration_s for outage in outages), default=0.0)


def _outage_predicate(noun: str) -> Callable[[float], str]:
    return lambda seconds: f"the longest {noun} was {wait_text(seconds)}" if seconds else f"there was no {noun}"


def _headline(labels: Sequence[str], figures: Sequence[Figure]) -> list[str]:
    """State the most serious figure that differs, and the next one in which another variant is the best."""
    differing = [figure for figure in figures if figure.differs]
    if not differing:
        shared_harms = [figure for figure in figures[1:] if not figure.is_time and any(figure.values)]
        return [_sameness(figure) for figure in (figures[0], *shared_harms)]
    first_best = _best(differing[0])
    trade_offs = [figure for figure in differing if figure.is_harm and _best(figure).isdisjoint(first_best)]
    return [_sentences(labels, figure) for figure in [differing[0], *trade_offs][:_HEADLINE_FIGURES_MAX]]


def _best(figure: Figure) -> set[int]:
    least = min(value for value in figure.values if value is not None)
    return {index for index, value in enumerate(figure.values) if value == least}


def _sentences(labels: Sequence[str], figure: Figure) -> str:
    """Of many variants, name only the one with the least value and the one with the greatest."""
    known = [(value, label) for value, label in zip(figure.values, labels, strict=True) if value is not None]
    if len(known) > _HEADLINE_VARIANTS_MAX:
        known = [min(known, key=lambda pair: pair[0]), max(known, key=lambda pair: pair[0])]
    start = _as_circumstance if figure.is_time else _as_subject
    return " ".join(f"{start(label)} {figure.predicate(value)}." for value, label in known)


def _as_subject(label: str) -> str:
    if label.startswith("as written"):
        return f"The scenario {label}"
    return label if "=" in label else f"Variant {label}"


def _as_circumstance(label: str) -> str:
    if label.startswith("as written"):
        return f"{label.capitalize()},"
    return f"With {label}," if "=" in label else f"In variant {label},"


def _sameness(figure: Figure) -> str:
    """Describe a count that does not differ. Only that of lost records can be unknown or zero."""
    number = figure.values[0]
    if number is None or None in figure.values:
        return "For some runs, it is not known whether acknowledged records were lost."
    return f"Each run {figure.predicate(number)}." if number else "No run lost an acknowledged record."


def variants_text(results: Sequence[RunResult]) -> str:
    """Return the comparison for a terminal. If any topics were interrupted, it begins with a table of those."""
    comparison = compare(results)
    names = ["VARIANT", *comparison.names]
    tables = [[names, ["VERDICT", *(title(result).lower() for result in results)]]]
    for figure in comparison.figures:
        cells = [_upper_case(figure.heading), *figure.cells]
        if sum(max(map(len, column)) + 2 for column in (*tables[-1], cells)) - 2 > WIDTH:
            tables.append([names])
        tables[-1].append(cells)
    parts = [_topic_lines(results)]
    if len(results) > 1:
        parts += [[line for sentences in comparison.headline for line in wrapped(sentences, 0, 0)]]
    parts += [aligned(list(zip(*table, strict=True))) for table in tables]
    return "\n\n".join("\n".join(lines) for lines in parts if lines)


def _upper_case(heading: str) -> str:
    """A client's name keeps its case."""
    start, separator, name = heading.partition(" of ")
    return f"{start}{separator}".upper() + name


def _topic_lines(results: Sequence[RunResult]) -> list[str]:
    """Return the time for which any partition of each topic was down."""
    affected = {topic.topic for result in results for topic in result.topics if topic.lost or not topic.writable}
    if not affected:
        return []
    rows: dict[str, list[list[str]]] = {}
    for result in results:
        for topic in result.topics:
            if topic.topic in affected:
                loss = "?" if topic.lost is None else f"{topic.lost:,}"
                row = [f"  {name_of(result)}", _downtime(topic.unwritable_s), _downtime(topic.unreadable_s), loss]
                rows.setdefault(topic.topic, []).append(row)
    heading = ["TOPIC", "WRITES (acks=all)", "READS", "LOST"]
    table = iter(aligned([heading, *(row for own_rows in rows.values() for row in own_rows)]))
    lines = [next(table)]
    for name, own_rows in rows.items():  # a name has its own line, because a long one would push the columns aside
        lines += [name, *(next(table) for _ in own_rows)]
    return lines


def _downtime(seconds: float) -> str:
    return f"down {max(seconds, 0.1):.1f}s" if seconds else "-"
