"""Formats the pages of a lesson for the terminal. Each page fits in 80 columns and 24 lines."""

from __future__ import annotations

import shutil
import textwrap
from collections.abc import Mapping, Sequence
from itertools import groupby, zip_longest
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from pathlib import Path

    from fencepost.analysis.report import RunResult
    from fencepost.scenario import Lesson

_WIDTH_MAX = 100
_COLUMN = 39


def wrapped(text: str, indent: str = "", hanging: str | None = None, lines_max: int | None = None) -> list[str]:
    """Wrap text to the terminal width, and truncate it with an ellipsis after `lines_max` lines."""
    return textwrap.wrap(
        text,
        width=max(min(shutil.get_terminal_size().columns, _WIDTH_MAX), 40),
        initial_indent=indent,
        subsequent_indent=indent if hanging is None else hanging,
        break_on_hyphens=False,
        max_lines=lines_max,
        placeholder=" …",
    )


def overview(chapters: Sequence[tuple[str, str, str]], done: Mapping[str, bool], *, in_columns: bool) -> list[str]:
    """Format (chapter, number, name) rows as the course overview, and mark the completed entries."""
    blocks = [
        [chapter, *(f"{number:>3}  {name}{_mark(done.get(name))}" for _, number, name in rows)]
        for chapter, rows in groupby(chapters, key=lambda row: row[0])
    ]
    if not in_columns:
        return [line for block in blocks for line in (*block, "")]
    lines = [line for block in blocks for line in block]
    half = (len(lines) + 1) // 2
    left, right = lines[:half], lines[half:]
    return [f"{one:<{_COLUMN}}  {other}".rstrip() for one, other in zip_longest(left, right, fillvalue="")]


def _mark(is_right: bool | None) -> str:
    return {None: "", True: " ✔", False: " ✖"}[is_right]


def terms(title: str, lesson: Lesson) -> list[str]:
    """Return the title and the terms that the lesson introduces."""
    lines = [line for term, meaning in lesson.terms.items() for line in wrapped(f"{term}: {meaning}", "", "  ")]
    return [*wrapped(title), "", *lines, *([""] if lines else [])]


def question(title: str, lesson: Lesson) -> list[str]:
    """Return the first page: terms, the question, and numbered choices."""
    lines = [*terms(title, lesson), *wrapped(lesson.predict or lesson.teaches), ""]
    for number, choice in enumerate(lesson.choices, 1):
        lines += wrapped(f"{number}  {choice}", "  ", "     ")
    return lines


def outcome(lesson: Lesson, moments: Sequence[tuple[float, str]], result: RunResult, report: Path | None) -> list[str]:
    """Return the timeline of a run. Each moment is a time in seconds and a text."""
    lines = ["What happened", ""]
    for seconds, text in moments:
        lines += wrapped(text, f"{seconds:5.1f} s  ", " " * 9)
    for text in lesson.observe:
        lines += wrapped(text, "  - ", "    ")
    return [*lines, "", *wrapped(figures(result)), *wrapped(_surprise(result)), *_address(report), ""]


def reasons(lesson: Lesson, predicted: str) -> list[str]:
    """Return the answer, its explanation, and the advice for production."""
    grade = "✔ Correct" if predicted == lesson.answer else "✖ Not quite. The answer is"
    lines = wrapped(f"{grade}: {lesson.answer}.", hanging="  ") if predicted else ["Why"]
    lines += [*wrapped(lesson.explains, "  "), ""]
    for label, text in (
        ("Monitor", lesson.in_production.metric),
        ("Configure", lesson.in_production.config),
        ("Read", "; ".join(lesson.read)),
    ):
        lines += wrapped(text, f"{label:<11}", " " * 11)
    return [*lines, ""]


def commands(lesson: Lesson) -> list[str]:
    """Return the commands for a real cluster. They are not wrapped, so that they can be copied."""
    return ["", "Try it on a real cluster:", *(f"  {line}" for line in lesson.commands), ""] if lesson.commands else []


def choices_left(variants: Mapping[str, str]) -> list[str]:
    """Return the numbered menu of remaining variants."""
    lines = ["Change one thing and run again:"]
    for number, (name, change) in enumerate(variants.items(), 1):
        lines += wrapped(f"{number}  {name} – {change}", "  ", "     ", lines_max=2)
    return lines


def comparison(change: str, before: RunResult, now: RunResult, report: Path | None, effect: str) -> list[str]:
    """Return the figures and checks that a change affected. `effect` is the lesson's description of that."""
    lines = [*wrapped(change, hanging="  ", lines_max=3), ""]
    lines += [
        *wrapped(f"before  {figures(before)}", hanging="        "),
        *wrapped(f"now     {figures(now)}", hanging="        "),
    ]
    lines += [*wrapped(_surprise(now) or effect), ""]
    outcomes = {check.id: check.outcome for check in before.checks}
    turned = [check for check in now.checks if outcomes.get(check.id) not in (None, check.outcome)]
    words = {"holds": "yes", "violated": "no", "unknown": "not known"}
    for check in turned:
        name = check.id.replace("-", " ")
        lines += wrapped(f"→ {name}? {words[outcomes[check.id]]} before, {words[check.outcome]} now.", hanging="  ")
    return [*lines, *([""] if turned else []), *_address(report), ""]


def figures(result: RunResult) -> str:
    """Summarize the records and the time without a leader."""
    parts = [f"{result.acked} records were acknowledged"]
    if result.is_read_back:
        parts[0] += f"; {result.lost or 'none'} of them {'is' if result.lost <= 1 else 'are'} missing at the end"
    if result.duplicates:
        parts.append(f"{result.duplicates} {'is' if result.duplicates == 1 else 'are'} stored twice")
    if result.leaderless_s:
        parts.append(f"no leader for {result.leaderless_s:.1f} s")
    return f"{', '.join(parts)}."


def _surprise(result: RunResult) -> str:
    if result.verdict == "as-expected":
        return ""
    return "This run did not go as the lesson describes. See its report for details."


def _address(report: Path | None) -> list[str]:
    return [] if report is None else [f"Report: {report}"]
