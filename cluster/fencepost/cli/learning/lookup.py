"""`fencepost learn WORDS`: prints definitions, then the questions, lessons and incidents that match."""

from __future__ import annotations

import re
import shutil
import sys

from fencepost.base.manual import manual_page
from fencepost.cli.learning.lesson_pages import print_page, wrapped
from fencepost.course.lookup.index import course_index
from fencepost.course.lookup.search import Answer, search
from fencepost.course.lookup.words import name_key

_PAGES_MIN = 3
_NUMBER_OR_FILE = re.compile(r"e?[\d.]*|.*\.ya?ml|\S*/\S*")
_LESSON_NAME = re.compile(r"\w+(-\w+)+")


def look_up(words: str) -> Answer | None:
    """Return None if nothing is found, or if the words are a mistyped lesson, which must remain an error."""
    if _NUMBER_OR_FILE.fullmatch(words):
        return None
    index = course_index()
    key = name_key(words)
    is_defined = key in index.names or key.removesuffix("s") in index.names
    is_incident = any(page.name == words for page in index.pages)
    if _LESSON_NAME.fullmatch(words) and not is_defined and not is_incident:
        return None
    answer = search(index, words)
    return answer if answer.definitions or answer.pages else None


def all_questions() -> str:
    """Return the line that ends every search, because other words may have found an answer."""
    return f"All questions: {manual_page('reference/questions.md')}"


def print_answer(answer: Answer) -> None:
    """Print the results, each with the command that opens it."""
    blocks = [
        [definition.name, *wrapped(definition.text, "  "), *wrapped(definition.remark, "  ")]
        for definition in answer.definitions
    ]
    for page in answer.pages:
        if page.link is not None:
            blocks.append([*wrapped(page.title), *wrapped(page.summary), f"  Watch it: {page.link.command}"])
            continue
        remarks = filter(None, (definition.shown_in.get(page.name) for definition in answer.definitions))
        command = f"learn {page.name}" if page.kind == "lesson" else f"run {page.name} --all-variants"
        blocks.append([page.title, *wrapped(" ".join([page.summary, *remarks]), "  "), f"  $ fencepost {command}"])
    blocks.append([all_questions()])
    for _ in answer.pages[_PAGES_MIN:]:
        if sys.stdout.isatty() and sum(len(block) + 1 for block in blocks) > shutil.get_terminal_size().lines:
            blocks.pop(-2)  # the definition would scroll off the screen
    print_page([line for block in blocks for line in ("", *block)][1:])
