"""The HTML report of a Python test or of a running cluster."""

from __future__ import annotations

from pathlib import Path

from fencepost.analysis.report.html.page import render_page, summarize_run
from fencepost.lab.output_files import write_page
from fencepost.scenario import Document, Run


def render_report(document: Document, run: Run) -> str:
    """Return the report as one self-contained page."""
    document = {"clients": {}, **document}
    return render_page(document, [summarize_run(run.result, document, run.trace, ())])


def write_report(path: Path, document: Document, run: Run) -> Path:
    """Write the report to a file, and create its directory if necessary."""
    write_page(path, render_report(document, run))
    return path
