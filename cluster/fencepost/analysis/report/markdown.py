"""The short answer that `--summary` writes for a pull request or a ticket, as data and as Markdown.

Every field is plain text. The markup is added here, after the secrets are masked, so a user's text stays text.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from fencepost.analysis.verdicts import VerdictWords
from fencepost.analysis.wording import count, first_few
from fencepost.base.plain_text import shown

_ROWS_MAX = 30
_FAILURES_MAX = 5
_TEXT_LENGTH_MAX = 2000

_MARKUP = re.compile(r"[\\`*\[\]|~$#]|(?<![^\W_])_|_(?![^\W_])")
"""An underscore inside a word, as in the name of an error, is no markup."""
_LIST_MARKER = re.compile(r"^(\d*)([-+.)])(?=[\s-]|$)")
_LINKED = re.compile(r"((?<![\w.+-])[\w.+-]*(?:@[^\W\d]|://|www\.|#\d|:\w+:)(?:[\w@:/.#?=&%+-]*[\w/:])?)")
"""GitHub turns these into mentions, links or emoji even if they are escaped, but not in a code span."""
_ENTITIES = str.maketrans({"&": "&amp;", "<": "&lt;", ">": "&gt;"})
_NUMBER = re.compile(r"[≥\d?-]")


class SummaryRow(NamedTuple):
    """One variant, configuration or schedule. If it `needs_attention`, its last label is bold, and it is kept."""

    cells: Sequence[str]
    needs_attention: bool = False


class SummaryTable(NamedTuple):
    """The first `label_count` columns name a row and its verdict. Later ones with numbers are aligned right."""

    headings: Sequence[str]
    rows: Sequence[SummaryRow]
    label_count: int = 1


class Failure(NamedTuple):
    """A check that failed, or could not be decided, in the row `subject`.

    `finding` is a sentence with the check's limit and the measured value. `cause` has sentences with the settings.
    """

    subject: str
    finding: str
    cause: str = ""
    check: str = ""


@dataclass(frozen=True, kw_only=True)
class MarkdownSummary:
    """`reason` follows the verdict, as in a closing line. `basis` names the backend and the seeds."""

    verdict: VerdictWords
    reason: str
    basis: str
    command: str
    preface: Sequence[str] = ()
    """The items of a list above the tables."""
    tables: Sequence[SummaryTable] = ()
    failures: Sequence[Failure] = ()
    notes: Sequence[str] = ()
    """Paragraphs on what limits the verdict, such as assumptions."""

    def markdown(self, mask: Callable[[str], str] = str) -> str:
        """Return CommonMark with GitHub's tables. `mask` gets each text before it is escaped."""

        def text(plain: str) -> str:
            return _escaped(shown(mask(plain), _TEXT_LENGTH_MAX).strip())

        command = mask(self.command)
        blocks = [
            f"**{text(self.verdict.closing_line(self.reason))}** {text(self.basis)}".rstrip(),
            "\n".join(f"- {text(item)}" for item in first_few(self.preface, _ROWS_MAX)),
            *("\n".join(_table_lines(table, text)) for table in self.tables if table.rows),
            "\n".join(_failure_lines(self.failures, text)),
            *map(text, self.notes),
            f"Repeat with {_code(shown(command, len(command)))}.",
        ]
        return "\n\n".join(filter(None, blocks)) + "\n"


def _table_lines(table: SummaryTable, text: Callable[[str], str]) -> Iterator[str]:
    def line(cells: Sequence[str]) -> str:
        return f"| {' | '.join(cells)} |"

    def alignment(column: int) -> str:
        has_numbers = all(_NUMBER.match(row.cells[column]) for row in table.rows if row.cells[column])
        return "---:" if has_numbers and column >= table.label_count else "---"

    by_attention = sorted(range(len(table.rows)), key=lambda index: not table.rows[index].needs_attention)
    yield line([text(heading) for heading in table.headings])
    yield line([alignment(column) for column in range(len(table.headings))])
    for index in sorted(by_attention[:_ROWS_MAX]):
        row = table.rows[index]
        cells, last_label = list(map(text, row.cells)), table.label_count - 1
        if row.needs_attention and cells[last_label]:
            cells[last_label] = f"**{cells[last_label]}**"
        yield line(cells)
    if omitted := [table.rows[index] for index in by_attention[_ROWS_MAX:]]:
        bad = sum(row.needs_attention for row in omitted)
        yield f"\nThe table omits {count(len(omitted), 'row')}, of which {len(omitted) - bad} passed."


def _failure_lines(failures: Sequence[Failure], text: Callable[[str], str]) -> Iterator[str]:
    """Rows that failed in the same way share an item."""
    subjects: dict[str, list[str]] = {}
    for failure in failures:
        subjects.setdefault(f"{text(failure.finding)} {text(failure.cause)}".strip(), []).append(failure.subject)
    for sentences, names in list(subjects.items())[:_FAILURES_MAX]:
        subject = text("; ".join(filter(None, names)))
        yield f"- **{subject}:** {sentences}" if subject else f"- {sentences}"
    if omitted := sum(map(len, list(subjects.values())[_FAILURES_MAX:])):
        yield f"- The command's output has {omitted} more."


def _escaped(text: str) -> str:
    pieces = _LINKED.split(text)
    pieces[::2] = [_MARKUP.sub(r"\\\g<0>", piece).translate(_ENTITIES) for piece in pieces[::2]]
    pieces[1::2] = map(_code, pieces[1::2])
    escaped = "".join(pieces)
    return escaped if escaped == "-" else _LIST_MARKER.sub(r"\1\\\2", escaped)


def _code(text: str) -> str:
    longest_run = max(map(len, re.findall("`+", text)), default=0)
    fence, padding = "`" * (longest_run + 1), " " if longest_run else ""
    return f"{fence}{padding}{text}{padding}{fence}"
