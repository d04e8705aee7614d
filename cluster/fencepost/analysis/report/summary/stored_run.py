"""What a saved summary keeps of a run, so that the run can be compared with others later."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import msgspec

from fencepost.analysis.report.check_findings import CheckFindings
from fencepost.analysis.report.figures.definitions import Figure
from fencepost.analysis.report.figures.measurement import Figures, figures_of, with_checked_terms
from fencepost.analysis.report.measured_checks import MeasuredCheck, measured_checks
from fencepost.analysis.report.remarks import sentences
from fencepost.analysis.report.result import RunResult
from fencepost.analysis.report.terminal import AS_WRITTEN, unchecked_loss, verdict_label


def stored_run(result: RunResult) -> dict[str, Any]:
    """Return a run in a form for JSON, whose keys cannot be figures."""
    figures = with_checked_terms(figures_of(result), result.checks).for_table()
    readings = [
        [list(figure), value, figure in figures.harmful, figures.periods.get(figure, 0)]
        for figure, value in figures.values.items()
    ]
    return {
        "scenario": result.scenario,
        "name": result.variant or AS_WRITTEN,
        "target": result.target,
        "verdict": result.verdict,
        "verdict_label": verdict_label(result),
        "verdict_word": verdict_label(result, as_word=True),
        "has_unchecked_loss": bool(unchecked_loss(result)),
        "changes": result.changes,
        "varied": result.varied,
        "warnings": sentences(result.remarks),
        "figures": readings,
        "lower_bounds": list(map(list, sorted(figures.lower_bounds))),
        "checks": CheckFindings.of(result)._asdict(),
        "measured_checks": msgspec.to_builtins(measured_checks(result, figures)),
    }


def stored_figures(stored: Mapping[str, Any]) -> Figures:
    """Return the figures of a stored run."""
    readings = [(Figure(*figure), *rest) for figure, *rest in stored["figures"]]
    figures = Figures(
        {figure: value for figure, value, _, _ in readings},
        frozenset(figure for figure, _, is_harmful, _ in readings if is_harmful),
        {figure: periods for figure, _, _, periods in readings if periods},
    )
    return replace(figures, lower_bounds=frozenset(Figure(*figure) for figure in stored.get("lower_bounds", ())))


def stored_checks(stored: Mapping[str, Any]) -> tuple[MeasuredCheck, ...]:
    """Return the checks of a stored run. Releases up to 0.14.0 stored none."""
    return msgspec.convert(stored.get("measured_checks", ()), tuple[MeasuredCheck, ...])
