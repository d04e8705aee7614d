"""What the author of an incident wrote about a run, and the measured curve of its symptom."""

from __future__ import annotations

from dataclasses import dataclass

from fencepost.analysis.report.layout import wrapped
from fencepost.analysis.report.timeline import StepLane

ChartPoint = tuple[float, float | None]
"""The seconds since the faults began, and the value then, if it was known."""


@dataclass(frozen=True, slots=True)
class SymptomCurve:
    """One run's part of an incident's chart. Durations are in seconds. `figure` is its label, such as `up to 5 s`."""

    title: str
    is_duration: bool
    length_s: float
    points: tuple[ChartPoint, ...]
    figure: str
    steps: tuple[StepLane, ...]


@dataclass(frozen=True, slots=True)
class IncidentStory:
    """`paragraphs` are the symptom, the cause and the fix, each after its label."""

    paragraphs: tuple[tuple[str, str], ...]
    fix_command: str = ""
    """Runs the incident beside its fix. Empty if this run has the fix, or if there is no such command."""
    fix_scenario: str = ""
    """The bundled incident that the run repeats. A saved run has no variants of its own."""
    picture: tuple[str, str, int, str] | None = None
    """The view, its focus, the microseconds since the faults began, and a caption."""
    is_fixed: bool = False
    curve: SymptomCurve | None = None
    chart_problem: str = ""
    """Why there is no curve, although the file has a chart."""
    fix_settings: tuple[str, ...] = ()
    """What the variant `fix` changes, such as `w1, w2: max.poll.records=4`."""

    @property
    def symptom(self) -> str:
        """The written symptom."""
        return self.paragraphs[0][1]

    def text(self, *, offers_fix: bool) -> str:
        """Return the story for a terminal. A run without the fix has already begun with its symptom."""
        paragraphs = self.paragraphs if self.is_fixed else self.paragraphs[1:]
        lines = [line for label, text in paragraphs for line in wrapped(f"{label}: {text}", 0, 2)]
        lines += [line for setting in self.fix_settings for line in wrapped(setting, 4, 6)]
        if self.chart_problem:
            lines += wrapped(f"○ {self.chart_problem}", 0, 2)
        offer = [f"Compare with the fix: {self.fix_command}"] if offers_fix and self.fix_command else []
        return "\n".join([*lines, *offer])
