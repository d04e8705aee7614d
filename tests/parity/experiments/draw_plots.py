"""Runs the bundled experiments, and draws the plots of docs/three-experiments.md beside their references.

    python -m tests.parity.experiments.draw_plots

That page says where each reference comes from. Update its text if the plots change.
"""

from __future__ import annotations

import csv
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from tests.scenario.study.sweep_runs import Results

import fencepost
from fencepost.analysis.report.figures.definitions import LOST, Figure
from fencepost.analysis.report.figures.measurement import Figures
from fencepost.analysis.verdicts import PASS
from fencepost.scenario.study.combinations import Combination
from fencepost.scenario.study.formats.files import plot_svg
from fencepost.scenario.study.formats.plots import plots_of
from fencepost.scenario.study.outcome import Outcome
from fencepost.scenario.study.study import Study
from fencepost.scenario.study.variations import Variation

HERE = Path(__file__).resolve().parent
PLOTS = HERE.parents[2] / "docs" / "pictures" / "plots"

Rows = Sequence[Mapping[str, Any]]


@dataclass(frozen=True)
class Reference:
    """A CSV file with a column for each of an experiment's settings and figures."""

    file: Path
    settings: tuple[str, ...]
    figures: tuple[Figure, ...]

    def rows(self) -> Rows:
        return list(csv.DictReader(self.file.read_text().splitlines()))


REFERENCES = {
    "producer-tuning": Reference(
        HERE.parent / "throughput" / "kafka.csv",
        ("batch.size", "linger.ms", "acks"),
        (Figure("records_per_second"), Figure("steady_p50")),
    ),
    "election-timeouts": Reference(
        HERE / "election-timeouts.csv",
        ("variant", "controller.quorum.*.timeout.ms"),
        (Figure("inactive"), Figure("elections")),
    ),
    "cost-of-durability": Reference(
        HERE / "cost-of-durability.csv",
        ("variant", "acks", "min.insync.replicas"),
        (LOST, Figure("wait", "shop", "producer")),
    ),
}


def as_one_sweep(reference: Reference, rows_by_source: Mapping[str, Rows]) -> Results:
    """Return a sweep in which the source is one more setting, so that all sources get the same axes."""
    runs = []
    for source, rows in rows_by_source.items():
        for number, row in enumerate(rows):
            combination = Combination(None, (*(str(row[name]) for name in reference.settings), source), ())
            values = {
                figure: float(row[figure.name]) for figure in reference.figures if row.get(figure.name) is not None
            }
            runs.append(Outcome(combination, number, PASS.run, Figures(values)))
    variations = [Variation(name, ()) for name in (*reference.settings, "source")]
    totals = [Figure(figure.kind) for figure in reference.figures]
    combinations = list(dict.fromkeys(run.combination for run in runs))
    return Results(Study({}, combinations, range(1), variations, is_sweep=True, figures=totals), runs)


def drawings(name: str, simulated: Rows) -> Iterator[tuple[str, str]]:
    """Yield the file name and the SVG of each plot."""
    reference = REFERENCES[name]
    rows_by_source = {"simulated": simulated, "reference": reference.rows()}
    for plot in plots_of(as_one_sweep(reference, rows_by_source).answer):
        for source, rows in rows_by_source.items():
            if plot.figure.name not in rows[0]:
                continue
            series = [
                replace(
                    one,
                    label=one.label.rpartition(", ")[0],
                    points=[replace(point, text=point.text.rpartition(" (")[0]) for point in one.points],  # no verdict
                )
                for one in plot.series
                if one.label.endswith(source)
            ]
            yield f"{name}-{plot.figure.kind}-{source}.svg", plot_svg(replace(plot, series=series))


if __name__ == "__main__":
    for experiment in REFERENCES:
        sweep = fencepost.sweep(experiment)
        print(sweep)
        for file, svg in drawings(experiment, sweep.rows):
            (PLOTS / file).write_text(svg, encoding="utf-8")
