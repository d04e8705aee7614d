"""What the author of an incident wrote about a run. Unlike the rest of a result, it is not measured."""

from __future__ import annotations

from dataclasses import dataclass

from fencepost.analysis.report.layout import wrapped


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

    def text(self, *, offers_fix: bool) -> str:
        """Return the story for a terminal."""
        lines = [line for label, text in self.paragraphs for line in wrapped(f"{label}: {text}", 0, 2)]
        offer = [f"Compare with the fix: {self.fix_command}"] if offers_fix and self.fix_command else []
        return "\n".join([*lines, *offer])
