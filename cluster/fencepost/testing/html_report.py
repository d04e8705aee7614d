"""The HTML report of a Python test or of a running cluster."""

from __future__ import annotations

from dataclasses import replace

from fencepost.analysis.report import CheckResult
from fencepost.analysis.report.html.page import ReportedRun, render_page
from fencepost.analysis.report.html.replay import replay_of
from fencepost.scenario import Document, Run


def with_failure(run: Run, failure: str) -> Run:
    """Return the run of a test that raised an exception. It has failed, even if all of its checks hold."""
    failed = CheckResult("test", "finally", "the test raises no exception", "violated", "holds", failure)
    return replace(run, result=replace(run.result, verdict="different", checks=(failed, *run.result.checks)))


def render_report(document: Document, run: Run) -> str:
    """Return the report as one self-contained page."""
    document = {"clients": {}, **document}
    return render_page(document, [ReportedRun(run.result, replay_of(run.result, document, run.trace).packed)])
