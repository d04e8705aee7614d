"""The three verdicts, with their exit codes and the words that each command has for them.

Every command that gives a verdict ends with `closing_line`. The other words stay, because scripts match on them.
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
    test_label: str

    @property
    def run_title(self) -> str:
        """The first words of a run's result."""
        return self.run.replace("-", " ").upper()

    @property
    def label(self) -> str:
        """Its name in tables and pages for people."""
        return self.assignment

    def closing_line(self, reason: str) -> str:
        """Return a command's last line, such as `PASS: 4 checks hold.`"""
        return f"{self.word}: {reason}"


PASS = VerdictWords("PASS", 0, "as-expected", "sound", "pass", "passed", "PASS")
INCONCLUSIVE = VerdictWords("INCONCLUSIVE", 3, "inconclusive", "inconclusive", "inconclusive", "inconclusive", "????")
FAIL = VerdictWords("FAIL", 1, "different", "broken", "fail", "failed", "FAIL")

VERDICTS = (PASS, INCONCLUSIVE, FAIL)
"""From best to worst."""

FAILS_AS_EXPECTED = "FAIL-AS-EXPECTED"
"""The title of a run that passes because it shows the failure that its scenario expects."""

BY_EXIT_CODE = {words.exit_code: words for words in VERDICTS}
BY_NAME = {name: words for words in VERDICTS for name in (words.run, words.check, words.test, words.assignment)}
RUN_VERDICTS = tuple(words.run for words in VERDICTS)
EXIT_CODES = {words.run: words.exit_code for words in VERDICTS}
TEST_LABELS = {words.test: words.test_label for words in reversed(VERDICTS)} | {"warn": "WARN", "skip": "SKIP"}
"""The label of each schedule's status in `fencepost test`."""


def worst(verdicts: Iterable[VerdictWords]) -> VerdictWords:
    """Return the verdict of several results together."""
    return max(verdicts, key=VERDICTS.index, default=PASS)
