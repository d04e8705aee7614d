"""The printable teacher's notes of an exported course: questions, answers, common mistakes and pictures."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from html import escape
from itertools import groupby
from pathlib import Path
from typing import Any

from fencepost.analysis.report.player import asset, import_map, script_json
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.output_files import require_folder, require_folder_of, require_replaceable
from fencepost.scenario.language.keys.lesson import Exercise, Lesson

NOTES_FILE = "notes.html"

_HEAD = """<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Notes for teachers · Fencepost</title>
"""
_INTRODUCTION = """<h1>Notes for teachers</h1>
<p>Have students predict before you show the run, then discuss the wrong predictions.</p>
<noscript>The pictures need JavaScript.</noscript>
"""
_HATCH = """<svg class="unseen" aria-hidden="true">
<pattern id="hatch" width="5" height="5" patternUnits="userSpaceOnUse" patternTransform="rotate(45)">
<path d="M1 0v5"/></pattern></svg>
"""
_STYLESHEETS = ("drawing.css", "overview.css", "sequence.css", "notes.css")
_FIRST_MOMENT_STEP = 2
"""In the lesson guide, step 1 is the question."""


@dataclass(frozen=True, slots=True)
class RecordedLesson:
    """A lesson or exercise with its `packed` run, and the `moments` that the guide shows in that run.

    `solution` has the text to type into each field of an exercise.
    """

    name: str
    position: str
    title: str
    lesson: Lesson
    moments: Sequence[Mapping[str, Any]]
    packed: str
    solution: Mapping[str, str]


def prepare_notes(site: Path, notes: Path | None, sources: Sequence[Path]) -> Path:
    """Return the path of the notes, by default beside the site.

    Raises LabError (usage) if the export would overwrite a file of the teacher's, or publish one of the `sources`.
    """
    for source in sources:
        if _is_inside(source, site):
            raise LabError(
                f"{source} is inside {site}, where students could read its answers.", "Export to another folder.", USAGE
            )
    path = notes or _beside(site)
    if path.is_dir() or not path.suffix:
        path /= NOTES_FILE
    if path.suffix.lower() not in (".html", ".htm") or path.resolve() == (site / "index.html").resolve():
        raise LabError(f"The notes cannot be written to {path}.", f"Name a file such as {NOTES_FILE}.", USAGE)
    require_replaceable(path)
    if path.parent.is_dir():
        require_folder_of(path)
    else:
        require_folder(path.parent, ())
    return path


def _beside(site: Path) -> Path:
    folder = site.resolve() if site.name in ("", "..") else site
    return folder.parent / f"{folder.name}-{NOTES_FILE}"


def _is_inside(path: Path, folder: Path) -> bool:
    return path.resolve().is_relative_to(folder.resolve())


def teachers_notes(lessons: Sequence[RecordedLesson]) -> str:
    """Return the page, which needs no other file. `lessons` are in course order."""
    parts = [_HEAD, "<style>\n", *map(asset, _STYLESHEETS), "</style>\n", _INTRODUCTION]
    for chapter, group in groupby(lessons, key=lambda recorded: recorded.lesson.chapter):
        parts.append(f"<h2>{escape(chapter or 'More')}</h2>\n")
        parts += map(_notes, group)
    runs = [{"source": {"scenario": one.name}, "packed": one.packed} for one in lessons if one.moments]
    if runs:
        data = f'<script type="application/json" id="embedded">{script_json({"runs": runs})}</script>'
        parts += [_HATCH, import_map("notes.js"), data, '<script type="module">import "notes.js";</script>']
    return "".join(parts) + "</html>\n"


def _notes(recorded: RecordedLesson) -> str:
    lesson = recorded.lesson
    label = "Exercise:" if lesson.exercise else recorded.position
    heading = f"{label} {recorded.title}".strip()
    steps = [f"Step {step}: {moment['text']}" for step, moment in enumerate(recorded.moments, _FIRST_MOMENT_STEP)]
    parts = [
        f"<h3>{escape(heading)}</h3>",
        _task(lesson.exercise, recorded.solution) if lesson.exercise else _question(lesson),
        _labelled("The point", lesson.teaches),
        _labelled("Why", lesson.explains),
        *(_labelled("Common mistake", mistake) for mistake in lesson.mistakes),
        _picture(recorded),
        _listed("To show in the run", [*lesson.observe, *steps]),
    ]
    if lesson.change is not None:
        parts.append(_labelled("Change one thing", f"{lesson.change.text} {lesson.change.result}"))
    branches = (f"{branch.predict} {branch.answer}." for branch in lesson.branch_by_variant.values())
    return f"<section>{''.join(parts)}</section>{_listed('Further questions', branches)}\n"


def _question(lesson: Lesson) -> str:
    choices = f"<ol>{_items(lesson.choices)}</ol>" if lesson.choices else ""
    return _labelled("Question", lesson.predict) + choices + _labelled("Answer", lesson.answer)


def _task(exercise: Exercise, solution: Mapping[str, str]) -> str:
    parts = [_labelled("Task", exercise.task), _listed("Hints", exercise.hints)]
    for path, text in solution.items():
        parts.append(f"<p><b>A solution</b> for {escape(path)}:</p><pre>{escape(text or '(empty)')}</pre>")
    return "".join(parts)


def _picture(recorded: RecordedLesson) -> str:
    """Return the figure in which notes.js draws the moment that decides the question, by default the last one."""
    if not recorded.moments:
        return ""
    deciding = (index for index, moment in enumerate(recorded.moments) if moment["decides"])
    index = next(deciding, len(recorded.moments) - 1)
    picture = f'<div data-lesson="{escape(recorded.name)}" data-moment="{index}"></div>'
    caption = f"<figcaption>The deciding picture: step {index + _FIRST_MOMENT_STEP}</figcaption>"
    return f"<figure>{caption}{picture}</figure>"


def _labelled(label: str, text: str) -> str:
    return f"<p><b>{label}:</b> {escape(text)}</p>" if text else ""


def _listed(title: str, texts: Iterable[str]) -> str:
    items = _items(texts)
    return f"<p><b>{title}:</b></p><ul>{items}</ul>" if items else ""


def _items(texts: Iterable[str]) -> str:
    return "".join(f"<li>{escape(text)}</li>" for text in texts)
