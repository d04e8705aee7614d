"""The printable teacher's notes of an exported course: answers and common mistakes."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from html import escape
from itertools import groupby
from pathlib import Path
from typing import Any

import yaml

from fencepost.lab.errors import USAGE, LabError

NOTES_FILE = "notes.html"

_HEAD = """<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Notes for teachers · Fencepost</title>
<style>
body { max-width: 760px; margin: 0 auto; padding: 24px 20px; font: 16px/1.5 system-ui, "DejaVu Sans", sans-serif; }
h1, h2 { font-family: Georgia, "DejaVu Serif", serif; font-weight: 400; } h3 { margin: 28px 0 4px; font-size: 17px; }
section { break-inside: avoid; } pre { white-space: pre-wrap; } p, ul { margin: 4px 0; }
</style>
<h1>Notes for teachers</h1>
<p>Have students predict before you show the run, then discuss the wrong predictions.</p>
"""


def prepare_notes(site: Path, notes: Path | None, sources: Sequence[Path]) -> Path:
    """Return the path of the notes, and create its folder.

    Raises LabError (usage) if the export would overwrite or publish one of the teacher's `sources`.
    """
    for source in sources:
        if _is_inside(source, site):
            raise LabError(
                f"{source} is inside {site}, where students could read its answers.", "Export to another folder.", USAGE
            )
    if notes is None:
        return site / NOTES_FILE
    path = notes
    if path.is_dir() or not path.suffix:
        path /= NOTES_FILE
    if path.suffix.lower() not in (".html", ".htm") or path.resolve() == (site / "index.html").resolve():
        raise LabError(f"The notes cannot be written to {path}.", f"Name a file such as {NOTES_FILE}.", USAGE)
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise LabError(f"{path.parent} cannot be created: {error.strerror}.", "Choose another place.", USAGE) from None
    return path


def exposure_warnings(site: Path, notes: Path) -> list[str]:
    """Return a warning for each copy of the notes that students would receive with the site."""
    warnings = []
    if _is_inside(notes, site):
        warnings.append(f"Warning: {notes} has the answers and is in the students' folder. Move it with --notes FILE.")
    earlier = site / NOTES_FILE
    if earlier.exists() and earlier.resolve() != notes.resolve():
        warnings.append(f"Warning: {earlier} from an earlier export is still in the students' folder. Delete it.")
    return warnings


def _is_inside(path: Path, folder: Path) -> bool:
    return path.resolve().is_relative_to(folder.resolve())


def teachers_notes(lessons: Sequence[Mapping[str, Any]]) -> str:
    """Return the page. `lessons` are in course order."""
    parts = [_HEAD]
    for chapter, group in groupby(lessons, key=lambda lesson: str(lesson["chapter"])):
        parts.append(f"<h2>{escape(chapter or 'More')}</h2>\n")
        parts += map(_notes, group)
    return "".join(parts) + "</html>\n"


def _notes(lesson: Mapping[str, Any]) -> str:
    exercise = lesson.get("exercise") or {}
    number = f"{lesson['number']}. " if lesson["number"] else "Exercise. " if exercise else ""
    parts = [f"<h3>{escape(number)}{escape(exercise.get('task') or lesson.get('predict') or lesson['name'])}</h3>"]
    if lesson.get("answer"):
        parts.append(f"<p><b>{escape(lesson['answer'])}</b></p>")
    parts += [f"<p>{escape(text)}</p>" for text in (lesson.get("teaches", ""), lesson.get("explains", "")) if text]
    parts += _listed("Common mistakes", lesson.get("mistakes", ()))
    parts += _listed(
        "To show in the run", [*lesson.get("observe", ()), *(moment["text"] for moment in lesson.get("moments", ()))]
    )
    branches = lesson.get("branches", {}).get("variants", {})
    parts += _listed("Further questions", (f"{branch['predict']} {branch['answer']}." for branch in branches.values()))
    changes = (f"{name}: {change}" for name, change in lesson["variants"].items() if name not in branches)
    parts += _listed("Variants", changes)
    parts += _listed("Hints", exercise.get("hints", ()))
    if exercise.get("solution"):
        solution = yaml.safe_dump(
            exercise["solution"], sort_keys=False, width=90, allow_unicode=True, default_flow_style=None
        )
        parts.append(f"<p>A solution:</p><pre>{escape(solution)}</pre>")
    return f"<section>{''.join(parts)}</section>\n"


def _listed(title: str, items: Iterable[str]) -> list[str]:
    rows = "".join(f"<li>{escape(item)}</li>" for item in items)
    return [f"<p>{title}:</p><ul>{rows}</ul>"] if rows else []
