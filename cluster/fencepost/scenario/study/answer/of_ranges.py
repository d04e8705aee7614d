"""The findings of a range: the threshold or the windows of each search, and the value to recommend."""

from __future__ import annotations

from collections.abc import Sequence

from fencepost.analysis.verdicts import INCONCLUSIVE, PASS, worst
from fencepost.base.plain_text import shown
from fencepost.scenario.study.answer.answer import Findings, SearchedValues
from fencepost.scenario.study.answer.distribution import errors_text
from fencepost.scenario.study.answer.of_sweeps import crash_sentence, unchecked_harm
from fencepost.scenario.study.answer.rows import Rows, short_names
from fencepost.scenario.study.combinations import Combination
from fencepost.scenario.study.ranges.rounds import Searches
from fencepost.scenario.study.ranges.search import common_windows
from fencepost.scenario.study.ranges.thresholds import RangeResult, common_sentence, conclusion_of


def range_results(rows: Rows, searches: Searches) -> list[RangeResult]:
    """Return the result of each search."""
    column = _range_column(rows)
    runs = {group.combinations[0]: group.outcomes for group in rows.groups}
    results = []
    for search in searches.all:
        labels = rows.groups[rows.index_of(search.start)].labels
        others = [shown(f"{heading}={label}") for heading, label in zip(rows.headings, labels, strict=True)]
        del others[column]
        results.append(RangeResult(rows.headings[column], ", ".join(others), searches.span, rows.study, search, runs))
    return results


def findings_of_ranges(rows: Rows, searches: Searches, ranges: Sequence[RangeResult]) -> Findings:
    """Return the findings. A search beside a crashed run does not pass."""
    crashes, common = crash_sentence(rows.outcomes), _common_windows(rows, searches)
    verdict = INCONCLUSIVE if crashes else worst(result.verdict for result in ranges)
    working = [run for result in ranges for run in result.working_runs]
    reasons = [
        conclusion_of(ranges),
        *(common if len(rows.study.variations) == 1 else ()),
        crashes,
        unchecked_harm(working, "those runs") if verdict is PASS else "",
    ]
    first, *others = headline = [*([sentence] for sentence in common), *(result.headline() for result in ranges)]
    return Findings(
        verdict=verdict,
        reason=" ".join(filter(None, reasons)),
        headline=headline,
        heading=[*first, *map(" ".join, others)],
        notes=list(filter(None, [errors_text(rows.outcomes)])),
    )


def searched_values(rows: Rows, ranges: Sequence[RangeResult]) -> SearchedValues:
    """Return the values of all searches together."""
    tried = sorted({value for result in ranges for value in result.search.combinations})
    edges = dict.fromkeys(edge for result in ranges for edge in result.edges)
    return SearchedValues(_range_column(rows), list(map(ranges[0].span.text, tried)), list(edges), ranges)


def recommended(ranges: Sequence[RangeResult]) -> Combination | None:
    """Return the threshold of the first search, or the middle of its best window. It must suit all variants."""
    if any(result.search.answer is None for result in ranges):
        return None
    search, span = ranges[0].search, ranges[0].span
    of_variants = (each.search for each in ranges if each.search.start.values == search.start.values)
    windows = common_windows([each.answer for each in of_variants if each.answer is not None])
    tried = [[value for value in sorted(search.outcomes) if each.low <= value <= each.high] for each in windows]
    values = max(tried, key=len, default=[])
    match span.low in values, span.high in values:
        case True, False:
            return search.combinations[values[-1]]
        case False, True:
            return search.combinations[values[0]]
        case False, False if values:
            return search.combinations[values[len(values) // 2]]
    return None


def _range_column(rows: Rows) -> int:
    """The headings may begin with the variant."""
    return len(rows.headings) - len(rows.study.variations) + rows.study.range_index


def _common_windows(rows: Rows, searches: Searches) -> list[str]:
    index, names = rows.study.range_index, short_names([variation.name for variation in rows.study.variations])
    sentences = []
    for alike, windows in searches.across_variants:
        others = [f"{name}={value}" for name, value in zip(names, alike[0].start.values, strict=True)]
        del others[index]
        sentences.append(common_sentence(names[index], searches.span, windows, others))
    return sentences
