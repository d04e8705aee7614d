"""The one answer of a study. A terminal, Markdown and a page only format it."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from fencepost.analysis.report.figures.definitions import Figure
from fencepost.analysis.report.figures.table import Table
from fencepost.analysis.verdicts import VerdictWords
from fencepost.scenario.study.outcome import Outcome
from fencepost.scenario.study.ranges.thresholds import RangeResult


@dataclass(frozen=True, kw_only=True)
class Findings:
    """What the runs show together, in sentences."""

    verdict: VerdictWords
    reason: str
    """What follows the verdict in a closing line."""
    headline: Sequence[Sequence[str]] = ()
    """Paragraphs of sentences, for the text above the table."""
    further_headline: Sequence[str] = ()
    """The sentences that only a verbose text has."""
    heading: Sequence[str] = ()
    """The headline for a page, whose first sentence is its heading."""
    reason_below_heading: str = ""
    """For a page, if `reason` would repeat the heading."""
    notes: Sequence[str] = ()
    """Sentences that follow the table, the most important first."""

    @property
    def closing_line(self) -> str:
        """A command's last line."""
        return self.verdict.closing_line(self.reason)


@dataclass(frozen=True, slots=True)
class AnswerRow:
    """What a row of the tables has besides its figures. Its `outcomes` are in the order of those, the worst first."""

    outcomes: Sequence[Outcome]
    verdict: str
    """For a page."""
    needs_attention: bool
    is_in_brief: bool = True
    is_in_summary: bool = True
    """Whether a short text, and a summary, have room for it."""


@dataclass(frozen=True, slots=True)
class Cause:
    """Why the row `subject` did not pass. `finding` has the limit and the measured value, and `text` the reason."""

    subject: str
    finding: str
    text: str = ""
    check: str = ""
    settings: tuple[str, ...] = ()
    """Those that it blames."""
    outcome: Outcome | None = None
    """The run that shows it."""

    @property
    def sentences(self) -> str:
        """All of it, as one paragraph."""
        return " ".join(filter(None, (self.subject and f"{self.subject}:", self.finding, self.text)))


class Limit(NamedTuple):
    """A check's limit on the time in a column."""

    check: str
    condition: str
    title: str
    seconds: float


class FigureNote(NamedTuple):
    """A note that applies wherever a figure of one of some `kinds` is shown."""

    text: str
    kinds: Collection[str]


class SearchedValues(NamedTuple):
    """The values that a range tried, in ascending order, and those that work next to one that does not."""

    heading: int
    values: Sequence[str]
    edges: Sequence[str]
    results: Sequence[RangeResult]


@dataclass(frozen=True, kw_only=True)
class Tables:
    """The same rows with several choices of columns. The figures of failed checks lead each."""

    brief: Table
    """For a terminal and a summary."""
    wide: Table
    """For a page, which shows the columns in `first` until the reader asks for more."""
    first: Collection[Figure]
    details: Sequence[Table] = ()
    """What a verbose text adds. These may have other rows."""
    stated: Collection[Figure] = ()
    """The figures that the user checks or chose, which a narrow table keeps longest."""
    has_medians: bool = False
    compared_headings: int = 0
    """How many of the last headings have their values side by side, in a text."""
    limits: Mapping[Figure, Limit] = field(default_factory=dict)


@dataclass(frozen=True, kw_only=True)
class Answer:
    """The rows, the headline, the causes and the notes of the runs that have finished."""

    scenario: str
    basis: str
    """A sentence on where it ran, and with which seeds."""
    size: str
    preface: Sequence[str] = ()
    """Lines that come before everything else."""
    findings: Findings
    error_code: int = 0
    """The exit code of a crashed run's error."""
    tables: Tables
    rows: Sequence[AnswerRow]
    worst_row: int = 0
    recommended_row: int | None = None
    causes: Sequence[Cause] = ()
    most_harmed: Cause | None = None
    """The worst run, if it has harm that no cause describes."""
    failed_checks: Sequence[str] = ()
    """Also those that failed as expected."""
    warnings: Sequence[str] = ()
    figure_notes: Sequence[FigureNote] = ()
    repeats_moments: bool = False
    """Whether several seeds passed with their steps at the same times."""
    has_several_seeds: bool = False
    has_cases: bool = False
    """Whether a row stands for several variants."""
    plotted: Sequence[Figure] = ()
    searched: SearchedValues | None = None
    replay: Callable[[Outcome], str]
    """Returns the command that repeats a run."""

    @property
    def table(self) -> Table:
        """The brief table."""
        return self.tables.brief

    @property
    def worst(self) -> Outcome | None:
        """The run to look at first."""
        return next(iter(self.rows[self.worst_row].outcomes), None)

    @property
    def exit_code(self) -> int:
        """That of a crashed run's error, or else that of the verdict."""
        return self.error_code or self.findings.verdict.exit_code

    def notes_on(self, figures: Collection[Figure]) -> list[str]:
        """Return the notes that some columns need."""
        return [note.text for note in self.figure_notes if any(figure.kind in note.kinds for figure in figures)]

    def moments_hint(self, setting: str = "the key step-jitter: 500ms") -> list[str]:
        """Return the hint for `repeats_moments`, if it applies."""
        return [f"All seeds tried the same moments. To vary them, add {setting}"] if self.repeats_moments else []
