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
from fencepost.scenario.run.output.run_folder import save_summary
from fencepost.scenario.sweep import plots
from fencepost.scenario.sweep.remarks import settings_of
from fencepost.scenario.sweep.results import SweepResults
from fencepost.scenario.sweep.summary import sweep_summary

if TYPE_CHECKING:
    from jinja2 import Template

_NAME_LENGTH_MAX = 80


def save_sweep(results: SweepResults, folder: Path) -> Path:
    """Write the page, its plots and the runs as CSV, and return the path of the page. Raises OSError."""
    folder.mkdir(parents=True, exist_ok=True)
    save_csv(results.rows(), folder / "sweep.csv")
    files: dict[Figure, str] = {}
    table = results.table()
    for figure in _figures_with_files(results):
        stem = "-".join(re.findall(r"[a-z0-9_]+", figure.name.lower()))[:_NAME_LENGTH_MAX]
        name = f"{stem}.{len(files)}.svg" if f"{stem}.svg" in files.values() else f"{stem}.svg"
        files[figure] = name
        (folder / name).write_text(plot_svg(plots.plot_of(results, table, figure)), encoding="utf-8")
    plan, page = results.plan, folder / "report.html"
    scenario = yaml.safe_dump(plan.document, sort_keys=False, allow_unicode=True, default_flow_style=None)
    save_summary(folder, comparison=sweep_summary(results), scenario=scenario)
    _template("sweep.html").stream(
        results=results,
        table=table,
        detail=results.detail,
        time_legend=time_legend,
        files={files[plot.figure]: plot for plot in plots.plots_of(results)},
        plot_svg=plot_svg,
        settings_of=settings_of,
        scenario=scenario,
        style=Markup(source("report.css")),
    ).dump(str(page), encoding="utf-8")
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
