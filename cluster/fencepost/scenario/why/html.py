"""The findings of an experiment as a section of the HTML report."""

from __future__ import annotations

from fencepost.analysis.report.html.templates import environment
from fencepost.scenario.why.findings import Findings


def findings_html(findings: Findings) -> str:
    """Return the section. Names from the scenario are escaped."""
    return environment(__package__).get_template("why.html").render(findings=findings)
