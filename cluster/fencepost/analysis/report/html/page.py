"""The HTML report of a command's runs: the web UI's Result page with their data, as one file that works offline.

Each run is reduced to a `ReportedRun` as soon as it ends, so that its trace need not be kept until the last one ends.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from fencepost.analysis.report.player import report_page
from fencepost.analysis.report.result import RunResult
from fencepost.analysis.report.terminal import check_text, closing_line, terminal_text
from fencepost.analysis.sequence.conversation import Conversation
from fencepost.analysis.sequence.exports import view_json
from fencepost.analysis.sequence.stored_names import StoredNames
from fencepost.base.trace.events import Traced

ONLY_RUN = "."
_ALL_RUNS = {"run": "*"}
_LESSON_LABELS = {
    "teaches": "What it is meant to show",
    "predict": "Question",
    "choices": "Choices",
    "answer": "Answer",
    "observe": "Observe",
    "explains": "Explanation",
    "read": "Further reading",
}


class Section(NamedTuple):
    """The findings of `--why` or of an import: `data` for the page, and `text` as the terminal has them."""

    data: Mapping[str, Any]
    text: str


class ReportedRun(NamedTuple):
    """`packed` is that of the run's `Replay`, and `folder` is relative to the report."""

    result: RunResult
    packed: str
    folder: str = ONLY_RUN
    diagram: Mapping[str, Any] | None = None
    why: Section | None = None


def diagram_of(result: RunResult, trace: Sequence[Traced], messages: Iterable[Traced]) -> dict[str, Any] | None:
    """Return the diagram on which the Sequence view opens, if messages were recorded. It omits their fields."""
    if not messages:
        return None
    conversation = Conversation(trace, StoredNames.of(messages, trace), has_fields=False, accounts=result.accounts)
    return view_json(conversation, "") | {"choices": [], "next": ""}


def render_page(
    scenario: Mapping[str, Any],
    runs: Sequence[ReportedRun],
    findings: Section | None = None,
    table: Section | None = None,
) -> str:
    """Return the report for the runs of one scenario.

    `findings` are those of an imported cluster. `table` compares several runs, and names each run's folder and seed.
    """
    embedded: dict[str, Any] = {
        "source": {"run": runs[0].folder},
        "runs": [
            {
                "source": {"run": run.folder} | ({"seed": str(run.result.seed)} if table else {}),
                "packed": run.packed,
                "diagram": run.diagram,
                "why": run.why and run.why.data,
            }
            for run in runs
        ],
        "about": list(_about(scenario)),
        "imported": findings and findings.data,
    }
    if table is not None:
        embedded |= {"source": _ALL_RUNS, "comparison": table.data}
    return report_page(scenario.get("name", ""), "\n\n".join(_texts(runs, findings or table)), embedded)


def _texts(runs: Sequence[ReportedRun], findings: Section | None) -> Iterator[str]:
    """Yield what the terminal prints, beginning with what the runs show together, and the checks that simply hold."""
    results = [run.result for run in runs]
    if findings:
        yield findings.text
    if story := results[0].incident:
        yield f"Symptom: {story.symptom}\n{story.text(offers_fix=len(results) == 1)}"
    for run in runs:
        yield terminal_text(run.result)
        yield "\n".join(f"  {check_text(check).statement}" for check in run.result.checks if not check.is_notable)
        if run.why:
            yield run.why.text
    yield closing_line(results)


def _about(scenario: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    """Yield the texts of the scenario's author, each with a label."""
    lesson = scenario.get("lesson") or {}
    labelled = [(label, lesson.get(key)) for key, label in _LESSON_LABELS.items()]
    production = lesson.get("in-production") or {}
    labelled += [(f"In production, {key}", value) for key, value in production.items() if key != "check"]
    labelled += [(f"Step {step['id']}", step.get("note")) for step in scenario.get("steps", ()) if "id" in step]
    for label, value in labelled:
        if value:
            yield label, " · ".join(map(str, value)) if isinstance(value, list | tuple) else str(value)
