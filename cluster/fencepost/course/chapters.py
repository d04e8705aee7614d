"""Groups the bundled lessons and exercises into the chapters of the course."""

from __future__ import annotations

from functools import cache
from typing import NamedTuple

from fencepost.scenario.language.document import read_document
from fencepost.scenario.library import KnownScenario, known_scenarios

_QUESTIONS = {
    "Kafka basics": "How do records get from a producer to a consumer?",
    "Retention and compaction": "How long does Kafka keep a record?",
    "Replication": "What happens when a broker fails?",
    "Leader election": "Which broker may lead a partition?",
    "Acknowledgements": "When is a record safe?",
    "Consumer groups": "Which consumer processes a record, and how often?",
    "Transactions": "How do several writes succeed or fail together?",
    "Disks and power loss": "What survives a power loss?",
    "Security": "What happens when permissions or passwords change?",
    "Raft": "How do the controllers agree?",
}


class Chapter(NamedTuple):
    """A chapter, the question that it answers, and its lessons followed by its exercises."""

    title: str
    question: str
    entries: tuple[KnownScenario, ...]
    entry_titles: tuple[str, ...]


@cache
def chapters() -> tuple[Chapter, ...]:
    """Return the chapters in course order."""
    entries: dict[str, dict[KnownScenario, str]] = {}
    for scenario in known_scenarios():
        if scenario.is_lesson or scenario.is_exercise:
            lesson = read_document(scenario.path.read_text(encoding="utf-8"))["lesson"]
            entries.setdefault(lesson["chapter"], {})[scenario] = lesson["title"]
    return tuple(
        Chapter(title, _QUESTIONS.get(title, ""), tuple(lessons), tuple(lessons.values()))
        for title, lessons in entries.items()
    )
