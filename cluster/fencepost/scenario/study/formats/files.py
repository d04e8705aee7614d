"""Renders an answer as a page without runs, as SVG files and for a notebook. All of the user's text is escaped."""

from __future__ import annotations

import re
from dataclasses import replace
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
from fencepost.scenario.study.answer.answer import Answer
from fencepost.scenario.study.formats import plots
from fencepost.scenario.study.formats.page import simulating_page_data
from fencepost.scenario.study.formats.rows import data_rows
from fencepost.scenario.study.formats.terminal import answer_text
from fencepost.scenario.study.outcome_set import OutcomeSet

if TYPE_CHECKING:
    from jinja2 import Template

_ROWS_FILE = "sweep.csv"
SWEEP_FILES = (_ROWS_FILE, REPORT, SUMMARY_FILE)
_NAME_LENGTH_MAX = 80
_STYLESHEETS = ("drawing.css", "page.css", "result.css")


def save_sweep(answer: Answer, outcomes: OutcomeSet, folder: Path) -> Path:
    """Write the page, its plots and the runs as CSV, and return the path of the page. Raises OSError and LabError."""
    require_own(folder, SWEEP_FILES)
    with writing(folder, [_ROWS_FILE]):
        save_csv(data_rows(outcomes), folder / _ROWS_FILE)
    names: list[str] = []
    for figure in _figures_with_files(answer):
        stem = "-".join(re.findall(r"[a-z0-9_]+", figure.name.lower()))[:_NAME_LENGTH_MAX]
        name = f"{stem}.{len(names)}.svg" if f"{stem}.svg" in names else f"{stem}.svg"
        path = free_path(folder / name)  # the names depend on the results, so they were not checked before the runs
        names.append(path.name)
        write_own(path, plot_svg(plots.plot_of(answer, figure)))
    study, page = outcomes.study, folder / REPORT
    scenario = yaml.safe_dump(
        without_secrets(study.document), sort_keys=False, allow_unicode=True, default_flow_style=None
    )
    summary = simulating_page_data(answer, study)
    save_summary(folder, comparison=summary, scenario=scenario)
    embedded = {"comparison": summary, "scenario": scenario, "files": [_ROWS_FILE, *names]}
    text = answer_text(answer)
    write_own(page, report_page(summary["name"], text, embedded, entry="report-sweep.js", stylesheets=_STYLESHEETS))
    return page


def _figures_with_files(answer: Answer) -> list[Figure]:
    """Return each figure that differs between the rows, even if the page omits it."""
    table, wide = answer.table, answer.tables.wide
    figures = [*wide.columns, *table.columns, *table.others, *wide.totals]
    return list(dict.fromkeys(filter(table.differs, figures)))


def plot_svg(plot: plots.Plot) -> Markup:
    """Return a plot as an SVG document."""
    return Markup(_template("plot.svg").render(plot=plot, area=plots))


def notebook_html(answer: Answer) -> str:
    """Return the headline, plots, table and causes, without styles that would affect the rest of a notebook."""
    table = replace(
        answer.tables.wide, columns=[each for each in answer.tables.wide.columns if each in answer.tables.first]
    )
    drawn = map(plot_svg, plots.plots_of(answer))
    return _template("notebook.html").render(answer=answer, table=table, plots=drawn, time_legend=time_legend)


@cache
def _template(name: str) -> Template:
    return environment(__package__).get_template(name)
