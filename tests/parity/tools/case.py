"""One command of the comparison, and the evidence without which equal results prove nothing."""

from __future__ import annotations

import re
from dataclasses import dataclass
from enum import Enum


class Kind(Enum):
    SHOWS = "prints the evidence, and changes nothing"
    CHANGES = "has an effect that matches the evidence"
    FAILS = "reports the evidence as an error, and changes nothing"
    IGNORES = "succeeds, and changes nothing; it does not count as a test of its action"


@dataclass(frozen=True)
class Case:
    kind: Kind
    command: str
    """In it, <name> is a file of `FILES` or a value of `PreparedCluster.names`."""
    evidence: str
    """A regular expression that both tools' results must match."""
    differences: tuple[str, ...]
    lines: str = ""
    """The standard input."""
    ours: str = ""
    """Our command, if it is written differently."""

    @property
    def tool(self):
        return self.command.split()[0]

    def is_shown_in(self, lines):
        return any(re.search(self.evidence, line) for line in lines)

    def lacks_evidence(self, result):
        """Return why a result is not what this case was written to compare, or an empty string."""
        searched = result["effect"] if self.kind is Kind.CHANGES else [*result["out"], *result["err"]]
        if bool(result["effect"]) != (self.kind is Kind.CHANGES):
            return f"the effect is {result['effect']}"
        if self.kind in (Kind.SHOWS, Kind.IGNORES) and result["exit"] != 0:
            return f"the exit code is {result['exit']}: {searched}"
        if self.kind is not Kind.IGNORES and not self.is_shown_in(searched):
            return f"no line matches {self.evidence!r}: {searched}"
        return ""


def shows(command, evidence, *differences, **more):
    return Case(Kind.SHOWS, command, evidence, differences, **more)


def changes(command, evidence, *differences, **more):
    return Case(Kind.CHANGES, command, evidence, differences, **more)


def fails(command, evidence, *differences, **more):
    return Case(Kind.FAILS, command, evidence, differences, **more)


def ignores(command, *differences, **more):
    return Case(Kind.IGNORES, command, "", differences, **more)
