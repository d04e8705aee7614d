"""Formats the pages of a lesson for the terminal. Each page fits in 80 columns and 24 lines."""

from __future__ import annotations

import shutil
import textwrap
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from fencepost.cli.show import needs_ascii

if TYPE_CHECKING:
    from pathlib import Path

    from fencepost.analysis.report import RunResult
    from fencepost.course.chapters import Chapter
    from fencepost.course.moments import LocatedMoment
    from fencepost.scenario import Lesson

_WIDTH_MAX = 100
_TERMS_MAX = 2
_PAGE_LINES_MAX = 22
"""The prompt needs the rest of the screen."""
_STEP_INDENT = " " * 9
_UNCHANGED = "(The picture has not changed.)"


def _width() -> int:
    return max(min(shutil.get_terminal_size().columns, _WIDTH_MAX), 40)


def print_page(lines: Sequence[str]) -> None:
    """Print lines, in ASCII if the output cannot show their marks."""
    text = "\n".join(lines)
    if needs_ascii():
        # These load most of the analysis, which a search does not need.
        from fencepost.analysis.report.lanes import ASCII_MARKS
        from fencepost.analysis.sequence.terminal import ASCII_ARROWS

        replacements = ASCII_MARKS | ASCII_ARROWS | {"✔": "+", "✖": "x"}
        text = "".join(replacements.get(mark, mark) for mark in text).encode("ascii", "backslashreplace").decode()
    print(text, flush=True)


def wrapped(text: str, indent: str = "", hanging: str | None = None, lines_max: int | None = None) -> list[str]:
    """Wrap text to the terminal width, and truncate it with an ellipsis after `lines_max` lines."""
    return textwrap.wrap(
        text,
        width=_width(),
        initial_indent=indent,
        subsequent_indent=indent if hanging is None else hanging,
        break_on_hyphens=False,
        max_lines=lines_max,
        placeholder=" …",
    )


def overview(chapters: Sequence[Chapter], done: Mapping[str, bool]) -> list[str]:
    """List each chapter's entries with their positions, names and titles, and mark the completed ones."""
    width = max(len(entry.name + _mark(True)) for chapter in chapters for entry in chapter.entries)
    lines = []
    for chapter in chapters:
        lines.append(chapter.title)
        for entry, title in zip(chapter.entries, chapter.entry_titles, strict=True):
            lines.append(f"{entry.position:>4}  {entry.name + _mark(done.get(entry.name)):{width}}  {title}")
        lines.append("")
    return lines


def _mark(is_right: bool | None) -> str:
    return {None: "", True: " ✔", False: " ✖"}[is_right]


def _definitions(terms: Mapping[str, str], indent: str = "") -> list[str]:
    return [line for term, meaning in terms.items() for line in wrapped(f"{term}: {meaning}", indent, f"{indent}  ")]


def question(title: str, lesson: Lesson, settings: Sequence[str]) -> list[str]:
    """Return the first page: terms, the settings that differ from Kafka's defaults, the question and its choices."""
    blocks = [
        wrapped(title),
        _definitions(lesson.terms),
        wrapped(f"Not Kafka's defaults: {'; '.join(settings)}.") if settings else [],
        wrapped(lesson.predict or lesson.teaches),
    ]
    lines = [line for block in blocks if block for line in (*block, "")]
    for number, choice in enumerate(lesson.choices, 1):
        lines += wrapped(f"{number}  {choice}", "  ", "     ")
    return lines


def picture_width() -> int:
    """Return the width that the pictures of `outcome` may have."""
    return _width() - 2


def outcome(
    lesson: Lesson, steps: Sequence[tuple[LocatedMoment, Sequence[str]]], result: RunResult, report: Path | None
) -> list[list[str]]:
    """Return a run's moments, each with its picture, in pages that fit the screen and introduce few terms each."""
    from fencepost.cli.learning.pictures.views import legends_of

    blocks = []
    previous: Sequence[str] = ()
    for moment, picture in steps:
        text = wrapped(moment.text, f"{moment.elapsed_s:5.1f} s  ", _STEP_INDENT)
        drawn = [*(f"  {line}" for line in ([_UNCHANGED] if picture == previous else picture)), ""] if picture else []
        previous = picture
        blocks.append(([*text, *_definitions(moment.terms, f"{_STEP_INDENT}  "), "", *drawn], len(moment.terms)))
    observed = [line for text in lesson.observe for line in wrapped(text, "  - ", "    ")]
    summary = [*wrapped(figures(result)), *wrapped(_surprise(result)), *_address(report), ""]
    blocks.append(([*observed, "", *summary] if observed else summary, 0))
    legends = legends_of([moment for moment, _ in steps])
    pages, term_count = [["What happened", *(line for legend in legends for line in wrapped(legend)), ""]], 0
    for number, (lines, terms) in enumerate(blocks):
        has_too_many_terms = term_count and terms and term_count + terms > _TERMS_MAX
        if number and (has_too_many_terms or len(pages[-1]) + len(lines) > _PAGE_LINES_MAX):
            pages.append(["What happened next", ""])
            term_count = 0
        term_count += terms
        pages[-1] += lines
    return pages


def answer(lesson: Lesson, predicted: str) -> list[str]:
    """Return the answer and its explanation, and grade the prediction if there is one."""
    grade = "✔ Correct" if predicted == lesson.answer else "✖ Not quite. The answer is"
    headline = f"{grade if predicted else 'The answer is'}: {lesson.answer}." if lesson.choices else "Why"
    return [*wrapped(headline, hanging="  "), *wrapped(lesson.explains, "  "), ""]


def reasons(lesson: Lesson, predicted: str) -> list[str]:
    """Return the answer, its explanation, and the advice for production."""
    lines = answer(lesson, predicted)
    for label, text in (
        ("Monitor", lesson.in_production.metric),
        ("Configure", lesson.in_production.config),
        ("Write it", lesson.assignment and f"fencepost assignment {lesson.assignment}"),
        ("Read", "; ".join(lesson.read)),
    ):
        lines += wrapped(text, f"{label:<11}", " " * 11)
    return [*lines, ""]


def commands(lesson: Lesson) -> list[str]:
    """Return the commands for a real cluster. They are not wrapped, so that they can be copied."""
    return ["", "Try it on a real cluster:", *(f"  {line}" for line in lesson.commands), ""] if lesson.commands else []


def choices_left(variants: Mapping[str, str], heading: str = "") -> list[str]:
    """Return the numbered menu of remaining variants."""
    lines = wrapped(heading or "Change one thing and run again:")
    for number, (name, change) in enumerate(variants.items(), 1):
        label = name if change == name.replace("-", " ") else f"{name} – {change}"
        lines += wrapped(f"{number}  {label}", "  ", "     ", lines_max=2)
    return lines


def comparison(
    change: str, before: RunResult, now: RunResult, report: Path | None, effect: str, *, picture: Sequence[str] = ()
) -> list[str]:
    """Return the lesson's description of a change's `effect`, if it has one, and the figures that changed."""
    from fencepost.analysis.report.changes import changed_figures

    headline, changed = _surprise(now) or effect, changed_figures(before, now)
    blocks = [
        wrapped(change, hanging="  ", lines_max=3),
        wrapped(headline or ("" if changed else "The record counts and the outages are about the same.")),
        [f"  {line}" for line in picture],
        [f"  {line}" for line in changed],
        _address(report),
    ]
    return [line for block in blocks if block for line in (*block, "")]


def figures(result: RunResult) -> str:
    """Summarize the records and the time without a leader."""
    parts = [f"{result.acked} {'record was' if result.acked == 1 else 'records were'} reported as delivered"]
    if result.is_read_back:
        parts[0] += f"; {result.lost or 'none'} of them {'is' if result.lost <= 1 else 'are'} lost"
    if blocked := sum(topic.blocked for topic in result.records):
        parts.append(f"{blocked} wait behind an open transaction")
    if result.duplicates:
        parts.append(f"{result.duplicates} extra {'copy is' if result.duplicates == 1 else 'copies are'} stored")
    if result.leaderless_s:
        parts.append(f"no leader for {result.leaderless_text} s")
    return f"{', '.join(parts)}."


def _surprise(result: RunResult) -> str:
    if result.verdict == "as-expected":
        return ""
    return "This run did not go as the lesson describes. See its report for details."


def _address(report: Path | None) -> list[str]:
    return [] if report is None else [f"Report: {report}"]
