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
from fencepost.analysis.report.html.templates import environment, source
from fencepost.lab.output_files import free_path, require_own, write_own, writing
from fencepost.scenario.language.programs.secret_values import without_secrets
from fencepost.scenario.run.output.run_folder import REPORT, SUMMARY_FILE, save_summary
from fencepost.scenario.sweep import plots
from fencepost.scenario.sweep.remarks import settings_of
from fencepost.scenario.sweep.results import SweepResults
from fencepost.scenario.sweep.summary import sweep_summary

if TYPE_CHECKING:
    from jinja2 import Template

_ROWS_FILE = "sweep.csv"
_NAME_LENGTH_MAX = 80


def prepare_folder(folder: Path) -> None:
    """Create a sweep's folder. Raises OSError, or LabError if a user's file is in the way."""
    folder.mkdir(parents=True, exist_ok=True)
    require_own(folder, [_ROWS_FILE, REPORT, SUMMARY_FILE])


def save_sweep(results: SweepResults, folder: Path) -> Path:
    """Write the page, its plots and the runs as CSV, and return the path of the page. Raises as `prepare_folder`."""
    prepare_folder(folder)
    with writing(folder, [_ROWS_FILE]):
        save_csv(results.rows(), folder / _ROWS_FILE)
    files: dict[Figure, str] = {}
    table = results.table()
    for figure in _figures_with_files(results):
        stem = "-".join(re.findall(r"[a-z0-9_]+", figure.name.lower()))[:_NAME_LENGTH_MAX]
        name = f"{stem}.{len(files)}.svg" if f"{stem}.svg" in files.values() else f"{stem}.svg"
        path = free_path(folder / name)  # the names depend on the results, so they were not checked before the runs
        files[figure] = path.name
        write_own(path, plot_svg(plots.plot_of(results, table, figure)))
    plan, page = results.plan, folder / REPORT
    scenario = yaml.safe_dump(
        without_secrets(plan.document), sort_keys=False, allow_unicode=True, default_flow_style=None
    )
    save_summary(folder, comparison=sweep_summary(results), scenario=scenario)
    html = _template("sweep.html").render(
        results=results,
        table=table,
        detail=results.detail,
        time_legend=time_legend,
        files={files[plot.figure]: plot for plot in plots.plots_of(results)},
        plot_svg=plot_svg,
        settings_of=settings_of,
        scenario=scenario,
        style=Markup(source("report.css")),
    )
    write_own(page, html)
    return page


def _figures_with_files(results: SweepResults) -> list[Figure]:
    """Return each figure that differs between the combinations, even if the page omits it."""
    table = results.table()
    figures = [*results.wide_table().columns, *table.columns, *table.others, *table.totals]
    return list(dict.fromkeys(filter(table.differs, figures)))


def plot_svg(plot: plots.Plot, *, is_in_page: bool = False) -> Markup:
    """Return a plot as an SVG document. In the page, it has the page's colors, and each point links to its runs."""
    return Markup(_template("plot.svg").render(plot=plot, area=plots, is_in_page=is_in_page))


def notebook_html(results: SweepResults) -> str:
    """Return the headline, plots and table, without styles that would affect the rest of a notebook."""
    drawn = map(plot_svg, plots.plots_of(results))
    return _template("notebook.html").render(
        results=results, table=results.table(), plots=drawn, time_legend=time_legend
    )


@cache
def _template(name: str) -> Template:
    return environment(__package__).get_template(name)
