"""Exports the course as a static site: the web UI with every lesson's runs recorded. It needs no web server."""

from __future__ import annotations

import asyncio
import glob
import json
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from fencepost.analysis.report.player import pack, standalone_page
from fencepost.base.plain_text import shown
from fencepost.course.answers import editable_parts
from fencepost.course.assignments.catalogue import assignment_entries
from fencepost.course.catalogue import library_entry, mission_names
from fencepost.course.chapters import chapters
from fencepost.course.exercises import solved, task_text
from fencepost.course.lookup.index import build_index
from fencepost.course.lookup.search import for_browser
from fencepost.course.notes import RecordedLesson, teachers_notes
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.output_files import require_folder, safe_name, write_own, write_page
from fencepost.lab.text_files import read_text
from fencepost.scenario import Lesson, check_schema, read_document
from fencepost.scenario.language.solutions import without_solution
from fencepost.scenario.library import KnownScenario, known_scenarios
from fencepost.ui.browser.engine import engine_files, write_engine
from fencepost.ui.runs.library import faults
from fencepost.ui.runs.sources import Source
from fencepost.ui.workers.jobs import Workers


@dataclass(frozen=True, slots=True)
class CourseLesson:
    """A lesson or an exercise, and its name in the course. `is_own` is set for a user's file."""

    path: Path
    name: str
    number: int = 0
    is_own: bool = False


@dataclass(frozen=True, slots=True)
class _Recording:
    packed: str
    moments: list[dict[str, Any]]


def write_course(
    directory: Path,
    lessons: Sequence[CourseLesson],
    jobs: int,
    on_recorded: Callable[[str], None],
    *,
    solutions: bool = False,
    notes: Path,
    playground: bool = False,
) -> int:
    """Write the site and return its size in bytes. Raises LabError if a lesson cannot be run.

    Only the `notes` can hold solutions of exercises, and only if `solutions` is set.
    `playground` adds the simulator.
    """
    entries = {lesson: library_entry(lesson.name, lesson.path, lesson.number) for lesson in lessons}
    runs = [
        (f"{lesson.name}-{variant}" if variant else lesson.name, lesson.path, variant)
        for lesson in lessons
        for variant in ("", *entries[lesson]["variants"])
    ]
    for name, count in Counter(name for name, _, _ in runs).items():
        if count > 1:
            raise LabError(f"Two lessons are called {name}.", "Give your file another name.", USAGE)
        if safe_name(name) != name:
            raise LabError(f"{shown(name)} cannot be the name of a file.", "Rename the lesson or its variant.", USAGE)
    tasks = [lesson for lesson, entry in entries.items() if lesson.is_own and entry["kind"] == "exercise"]
    names = ["index.html", *(f"runs/{name}.js" for name, _, _ in runs), *(task.path.name for task in tasks)]
    require_folder(directory, [glob.escape(name) for name in names])
    engine_content, engine = _engine(lessons) if playground else ({}, None)  # first, because a download may fail
    require_folder(directory, [glob.escape(name) for name in engine_content])
    recordings = asyncio.run(_record(runs, jobs, on_recorded))

    by_chapter: dict[str, list[CourseLesson]] = {}
    for lesson, entry in entries.items():
        by_chapter.setdefault(entry["chapter"], []).append(lesson)
    texts = [
        _for_notes(lesson, entries[lesson], recordings[lesson.name], solutions=solutions)
        for members in by_chapter.values()
        for lesson in members
    ]
    questions = {chapter.title: chapter.question for chapter in chapters()}
    contents = [
        {"title": title or "More", "question": questions.get(title, ""), "lessons": [member.name for member in members]}
        for title, members in by_chapter.items()
    ]
    index = build_index(
        KnownScenario(lesson.name, lesson.path, lesson.number, entry["position"])
        for lesson, entry in entries.items()
        if entry["kind"] != "exercise"
    )
    library = {
        "scenarios": list(entries.values()),
        "chapters": contents,
        "faults": faults(),
        "search": for_browser(index),
    }
    if playground:
        library["assignments"] = assignment_entries()
        library["missions"] = mission_names()
    page = standalone_page({"library": library, "engine": engine})

    # Nothing is written before this point, because any lesson may be rejected.
    if playground:
        write_engine(directory, engine_content)
    for name, recording in recordings.items():
        write_own(directory / "runs" / f"{name}.js", f'document.currentScript.dataset.packed = "{recording.packed}";\n')
    for task in tasks:
        write_own(directory / task.path.name, task_text(read_document(read_text(task.path))))
    write_page(notes, teachers_notes(texts))
    write_own(directory / "index.html", page)
    return sum(path.stat().st_size for path in directory.rglob("*") if path.is_file())


def _engine(lessons: Sequence[CourseLesson]) -> tuple[dict[str, bytes], dict[str, Any]]:
    chosen = {lesson.path for lesson in lessons}
    course = [scenario.path for scenario in known_scenarios() if scenario.is_lesson or scenario.is_exercise]
    own = {lesson.name: lesson.path for lesson in lessons if lesson.is_own}
    return engine_files(own, [path for path in course if path not in chosen])


async def _record(
    runs: Sequence[tuple[str, Path, str]], jobs: int, on_recorded: Callable[[str], None]
) -> dict[str, _Recording]:
    recordings = {}
    slots, workers = asyncio.Semaphore(jobs), Workers(jobs)

    async def record(name: str, path: Path, variant: str) -> None:
        async with slots:
            messages: list[str] = []
            await workers.run_job("run", {"query": Source(scenario=str(path), variant=variant).query}, messages.append)
            packed = await asyncio.to_thread(pack, messages, 9)
        recordings[name] = _Recording(packed, _moments(messages))
        on_recorded(name)

    try:
        await asyncio.gather(*(record(*run) for run in runs))
    finally:
        await workers.close()
    return recordings


def _moments(messages: Sequence[str]) -> list[dict[str, Any]]:
    """Return a run's guided moments. Each message about them repeats the earlier ones, and frames are not decoded."""
    lists = [json.loads(message)["moments"] for message in messages if message.startswith('{"moments"')]
    return lists[-1] if lists else []


def _for_notes(
    lesson: CourseLesson, entry: Mapping[str, Any], recording: _Recording, *, solutions: bool
) -> RecordedLesson:
    document = read_document(read_text(lesson.path))
    texts = check_schema(document if solutions else without_solution(document)).lesson or Lesson(teaches="")
    exercise, solution = texts.exercise, {}
    if exercise is not None and exercise.solution:
        solution = editable_parts(solved(document, exercise), exercise.yours)
    return RecordedLesson(
        lesson.name, entry["position"], entry["title"], texts, recording.moments, recording.packed, solution
    )
