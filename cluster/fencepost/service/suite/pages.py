"""Render the HTML report of a suite, and the page of each schedule."""

from __future__ import annotations

from functools import cache
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from jinja2 import Environment

PAGE = "report.html"
CLUSTER_PAGE = "cluster.html"
"""The report of a schedule as a scenario, which has the brokers' checks and the replay."""

_MARKS = {"fail": "×", "inconclusive": "?", "warn": "!", "pass": "✓", "skip": "–"}
_TONES = {"fail": "bad", "inconclusive": "warn", "warn": "warn", "pass": "good", "skip": ""}


def render(template: str, **values: object) -> str:
    """Return a self-contained page."""
    return _environment().get_template(template).render(marks=_MARKS, tones=_TONES, cluster_page=CLUSTER_PAGE, **values)


@cache
def _environment() -> Environment:
    from fencepost.analysis.report.html import templates  # noqa: PLC0415 (slow)

    environment = templates.environment("fencepost.service.suite")
    environment.filters["sentence"] = lambda text: text[:1].upper() + text[1:]
    return environment
