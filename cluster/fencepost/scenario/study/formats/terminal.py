"""An answer in the 80 columns of a terminal."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from fencepost.analysis.report.figures.measurement import bound_legend
from fencepost.analysis.report.figures.one_table import FittedTable, fitted
from fencepost.analysis.report.figures.table import Table
from fencepost.analysis.report.figures.text import lines_by_topic, table_lines, time_legend
from fencepost.analysis.report.layout import CommandLine, wrapped
from fencepost.analysis.wording import count, listed
from fencepost.scenario.study.answer.answer import Answer, Cause
from fencepost.scenario.study.formats.side_by_side import side_by_side_lines

LINES_MAX = 37
"""With the lines that a command prints meanwhile and at its end, a short table and its explanations have at most 45."""

_HEAD_LINES_MAX = 22
"""A longer table takes no room from the explanations."""
_PREFACE_LINES_MAX = 12
_CAUSES_MIN = 3
_NAMED_CHECKS_MAX = 3


def answer_lines(answer: Answer, *, verbose: bool = False) -> list[str]:
    """Return the answer without its closing line. `verbose` adds every figure, row, cause and warning."""
    lines, table = _full_tables(answer) if verbose else _brief_table(answer)
    head = [*_preface_lines(answer, verbose=verbose), *_headline_lines(answer, verbose=verbose), *lines]
    notes = [*answer.findings.notes, *(f"note: {note}" for note in answer.notes_on(table.columns))]
    tail = [line for note in notes for line in wrapped(note, 0, 2)]
    tail += _most_harmed_lines(answer)
    tail += (line for hint in answer.moments_hint("--set step-jitter=500ms") for line in wrapped(hint, 0))
    causes = [list(_cause_lines(answer, cause)) for cause in answer.causes]
    warnings = [wrapped(f"○ {warning}", 0, 2) for warning in answer.warnings]
    if verbose:
        explanations = _joined([*causes, *warnings])
    else:
        room = LINES_MAX - min(len(head) + 1, _HEAD_LINES_MAX) - len(tail)
        if len(_joined(causes)) > room - bool(warnings):
            causes = _merged_causes(answer)
        explanations = _fitting(causes, room - bool(warnings), "further cause", at_least=_CAUSES_MIN)
        explanations += _fitting(warnings, room - len(explanations), "remark")
    return [*head, "", *explanations, *tail] if explanations or tail else head


def answer_text(answer: Answer, *, verbose: bool = False) -> str:
    """Return the answer with its closing line."""
    return "\n".join([*answer_lines(answer, verbose=verbose), answer.findings.closing_line])


def _preface_lines(answer: Answer, *, verbose: bool) -> list[str]:
    blocks = [wrapped(text, 0, 2) for text in answer.preface]
    return _joined(blocks) if verbose else _fitting(blocks, _PREFACE_LINES_MAX, "further difference", at_least=1)


def _headline_lines(answer: Answer, *, verbose: bool) -> list[str]:
    paragraphs = [" ".join(sentences) for sentences in answer.findings.headline]
    indent = 2 if len(paragraphs) > 1 else 0
    paragraphs += answer.findings.further_headline if verbose else ()
    lines = [line for paragraph in paragraphs for line in wrapped(paragraph, 0, indent)]
    return [*lines, ""] if lines else []


def _brief_table(answer: Answer) -> FittedTable:
    tables = answer.tables
    kept = [row for row, own in zip(answer.table.rows, answer.rows, strict=True) if own.is_in_brief]
    table = replace(answer.table, rows=kept)
    lines: list[str]
    if not kept:
        lines = []
    elif tables.compared_headings:
        lines, table = side_by_side_lines(table, tables.compared_headings)
    elif tables.has_medians and len(table.rows) == 1:  # there are no rows to compare
        lines = table_lines(table, with_medians=True, widens=True)
    else:
        lines, table = fitted(table, tables.stated, with_medians=tables.has_medians)
    if omitted := [own for own in answer.rows if not own.is_in_brief]:
        passed = sum(not own.needs_attention for own in omitted)
        lines.append(f"--verbose adds {count(len(omitted), 'row')}, of which {passed} passed.")
    return FittedTable([*lines, *bound_legend(table.columns, table.runs)], table)


def _full_tables(answer: Answer) -> FittedTable:
    tables = answer.tables
    details = [table for table in tables.details if table.columns]
    lines = table_lines(tables.brief, with_medians=tables.has_medians, widens=True)
    for table in details:
        lines += ["", *(lines_by_topic(table) if _has_several_topics(table) else table_lines(table))]
    printed = replace(tables.brief, columns=[figure for table in (tables.brief, *details) for figure in table.columns])
    return FittedTable([*lines, *time_legend(printed)], printed)


def _has_several_topics(table: Table) -> bool:
    figures = (*table.columns, *table.others)
    return len({figure.subject for figure in figures if figure.subject and figure.definition.subject == "topic"}) > 1


def _most_harmed_lines(answer: Answer) -> list[str]:
    harmed = answer.most_harmed
    if harmed is None:
        return []
    has_replay_above = any(cause.outcome is harmed.outcome for cause in answer.causes)
    return list(_cause_lines(answer, replace(harmed, outcome=None) if has_replay_above else harmed))


def _cause_lines(answer: Answer, cause: Cause) -> Iterator[str]:
    yield from wrapped(cause.sentences, 0, 2)
    if cause.outcome is not None and (replay := answer.replay(cause.outcome)):
        yield CommandLine("replay", replay)


def _merged_causes(answer: Answer) -> list[list[str]]:
    """Explain only the first of the checks that blame the same settings."""
    alike: dict[object, list[Cause]] = {}
    for cause in answer.causes:
        alike.setdefault(cause.settings or cause.check or cause.finding, []).append(cause)
    blocks = []
    for first, *others in alike.values():
        names = list(dict.fromkeys(other.check for other in others if other.check != first.check))
        named = names if len(names) <= _NAMED_CHECKS_MAX else [names[0], count(len(names) - 1, "other check")]
        same = wrapped(f"The same cause breaks {listed(named)}.") if named else []
        blocks.append([*_cause_lines(answer, first), *same])
    return blocks


def _joined(blocks: Sequence[Sequence[str]]) -> list[str]:
    return [line for block in blocks for line in block]


def _fitting(blocks: Sequence[Sequence[str]], room: int, noun: str, *, at_least: int = 0) -> list[str]:
    """Return the first blocks that fit, and a line that counts the others."""
    shown = len(blocks)
    while shown > at_least and len(_joined(blocks[:shown])) + (shown < len(blocks)) > room:
        shown -= 1
    more = [f"--verbose adds {count(len(blocks) - shown, noun)}."] if shown < len(blocks) else []
    return [*_joined(blocks[:shown]), *more]
