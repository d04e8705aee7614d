"""Renders a sweep as a page and as SVG files. All of the user's text is escaped."""

from __future__ import annotations

import re
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING

import yaml
from markupsafe import Markup

from fencepost.analysis.report.csv_rows import save_csv
from fencepost.analysis.report.figures.definitions import Figure
from fencepost.analysis.report.figures.text import time_legend
from fencepost.analysis.report.html.templates import environment
from fencepost.analysis.report.player import report_page
from fencepost.lab.output_files import free_path, require_own, write_own, writing
from fencepost.scenario.language.programs.secret_values import without_secrets
from fencepost.scenario.run.output.run_folder import REPORT, SUMMARY_FILE, save_summary
from fencepost.scenario.study import plots
from fencepost.scenario.study.one_table import fitted
from fencepost.scenario.study.results import SweepResults
from fencepost.scenario.study.summary import sweep_summary

if TYPE_CHECKING:
    from jinja2 import Template

_ROWS_FILE = "sweep.csv"
SWEEP_FILES = (_ROWS_FILE, REPORT, SUMMARY_FILE)
_NAME_LENGTH_MAX = 80
_STYLESHEETS = ("drawing.css", "page.css", "result.css")


def save_sweep(results: SweepResults, folder: Path) -> Path:
    """Write the page, its plots and the runs as CSV, and return the path of the page. Raises OSError and LabError."""
    require_own(folder, SWEEP_FILES)
    with writing(folder, [_ROWS_FILE]):
        save_csv(results.rows(), folder / _ROWS_FILE)
    names: list[str] = []
    table = results.table()
    for figure in _figures_with_files(results):
        stem = "-".join(re.findall(r"[a-z0-9_]+", figure.name.lower()))[:_NAME_LENGTH_MAX]
        name = f"{stem}.{len(names)}.svg" if f"{stem}.svg" in names else f"{stem}.svg"
        path = free_path(folder / name)  # the names depend on the results, so they were not checked before the runs
        names.append(path.name)
        write_own(path, plot_svg(plots.plot_of(results, table, figure)))
    plan, page = results.plan, folder / REPORT
    scenario = yaml.safe_dump(
        without_secrets(plan.document), sort_keys=False, allow_unicode=True, default_flow_style=None
    )
    summary = sweep_summary(results)
    save_summary(folder, comparison=summary, scenario=scenario)
    embedded = {"comparison": summary, "scenario": scenario, "files": [_ROWS_FILE, *names]}
    text = sweep_text(results)
    write_own(page, report_page(summary["name"], text, embedded, entry="report-sweep.js", stylesheets=_STYLESHEETS))
    return page


def sweep_text(results: SweepResults) -> str:
    """Return the headline, table and verdict as the terminal has them."""
    ending = filter(None, (results.moments_hint(), results.closing_line()))
    lines = fitted(results.table(), results.plan).lines
    return "\n".join([results.headline(), *lines, *results.footnotes(), *results.remarks(), *ending])


def _figures_with_files(results: SweepResults) -> list[Figure]:
    """Return each figure that differs between the combinations, even if the page omits it."""
    table = results.table()
    figures = [*results.wide_table().columns, *table.columns, *table.others, *table.totals]
    return list(dict.fromkeys(filter(table.differs, figures)))


def plot_svg(plot: plots.Plot) -> Markup:
    """Return a plot as an SVG document."""
    return Markup(_template("plot.svg").render(plot=plot, area=plots))


def notebook_html(results: SweepResults) -> str:
    """Return the headline, plots and table, without styles that would affect the rest of a notebook."""
    drawn = map(plot_svg, plots.plots_of(results))
    return _template("notebook.html").render(
        results=results, table=results.table(), plots=drawn, time_legend=time_legend
    )


@cache
def _template(name: str) -> Template:
    return environment(__package__).get_template(name)
