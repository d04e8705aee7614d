"""The three verdicts, with their exit codes and the words that each command has for them.

Text for people has one verdict, in its `closing_line`. The other words are for JSON and CSV, which scripts read.
Exit code 2 is a usage error, 4 a cluster that could not start, and 130 an interrupt.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple


class VerdictWords(NamedTuple):
    """One verdict. `run`, `check`, `test` and `assignment` are its names in the JSON of those commands."""

    word: str
    exit_code: int
    run: str
    check: str
    test: str
    assignment: str

    @property
    def label(self) -> str:
        """Its name in tables and pages for people."""
        return self.assignment

    def closing_line(self, reason: str) -> str:
        """Return a command's last line, such as `PASS: 4 checks hold.`"""
        return f"{self.word}: {reason}"


PASS = VerdictWords("PASS", 0, "as-expected", "sound", "pass", "passed")
INCONCLUSIVE = VerdictWords("INCONCLUSIVE", 3, "inconclusive", "inconclusive", "inconclusive", "inconclusive")
FAIL = VerdictWords("FAIL", 1, "different", "broken", "fail", "failed")

VERDICTS = (PASS, INCONCLUSIVE, FAIL)
"""From best to worst."""

BY_EXIT_CODE = {words.exit_code: words for words in VERDICTS}
BY_NAME = {name: words for words in VERDICTS for name in (words.run, words.check, words.test, words.assignment)}
RUN_VERDICTS = tuple(words.run for words in VERDICTS)
EXIT_CODES = {words.run: words.exit_code for words in VERDICTS}
TEST_LABELS = {words.test: words.word for words in reversed(VERDICTS)} | {"warn": "WARN", "skip": "SKIP"}
"""The label of each schedule's status in `fencepost test`."""


def worst(verdicts: Iterable[VerdictWords]) -> VerdictWords:
    """Return the verdict of several results together."""
    return max(verdicts, key=VERDICTS.index, default=PASS)
