"""Write JUnit XML, for runs and for service tests. An inconclusive case is an error, so that CI does not show green."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Literal
from xml.etree import ElementTree

from msgspec import Struct, field

from fencepost.analysis.report.result import CheckResult, RunResult

CaseStatus = Literal["passed", "failure", "error", "skipped"]

_COUNTS: Mapping[str, CaseStatus] = {"failures": "failure", "errors": "error", "skipped": "skipped"}
_NOT_XML = re.compile("[\x00-\x08\x0b\x0c\x0e-\x1f\ud800-\udfff\ufffe\uffff]")
"""Characters that XML forbids, even when escaped (XML 1.0, section 2.2)."""


class Case(Struct, frozen=True):
    """One `testcase`. The details of a case that passed become its standard output."""

    name: str
    status: CaseStatus
    message: str = ""
    details: Sequence[str] = ()
    time_s: float | None = None


class Suite(Struct, frozen=True):
    """One `testsuite`. Its warnings become its standard output."""

    name: str
    cases: Sequence[Case]
    time_s: float
    properties: Mapping[str, object] = field(default_factory=dict)
    warnings: Sequence[str] = ()


def junit_document(name: str, suites: Sequence[Suite]) -> str:
    """Return the XML text of some test suites."""
    root = ElementTree.Element("testsuites", name=_text(name))
    for suite in suites:
        counts = {key: sum(case.status == status for case in suite.cases) for key, status in _COUNTS.items()}
        element = _add(root, "testsuite", name=suite.name, tests=len(suite.cases), **counts, time=suite.time_s)
        if suite.properties:
            properties = _add(element, "properties")
            for key, value in suite.properties.items():
                _add(properties, "property", name=key, value=value)
        for case in suite.cases:
            testcase = _add(element, "testcase", classname=suite.name, name=case.name, time=case.time_s)
            details = _text("\n".join(case.details))
            if case.status != "passed":
                _add(testcase, case.status, message=case.message).text = details
            elif details:
                _add(testcase, "system-out").text = details
        if suite.warnings:
            _add(element, "system-out").text = _text("\n".join(f"warning: {text}" for text in suite.warnings))
    ElementTree.indent(root)
    return '<?xml version="1.0" encoding="UTF-8"?>\n' + ElementTree.tostring(root, encoding="unicode") + "\n"


def junit_xml(results: Sequence[RunResult], unfinished: Sequence[tuple[str | None, str]] = ()) -> str:
    """Return one document for the runs of one command: a test suite per variant, and a test case per check.

    `unfinished` has each variant that crashed or did not run, with the reason.
    """
    scenario = results[0].scenario if results else "fencepost"
    errors = [Suite(_name(scenario, variant), [Case("run", "error", why)], 0) for variant, why in unfinished]
    return junit_document(scenario, [*map(_suite, results), *errors])


def _name(scenario: str, variant: str | None) -> str:
    return scenario if variant is None else f"{scenario}[{variant}]"


def _suite(result: RunResult) -> Suite:
    properties = {key: getattr(result, key) for key in ("seed", "target", "verdict", "replay", "trace_hash")}
    cases = [_case(check, result.replay) for check in result.checks]
    return Suite(_name(result.scenario, result.variant), cases, result.wall_s, properties, result.remarks_beside_checks)


def _case(check: CheckResult, replay: str) -> Case:
    name = f"{check.id}: {check.statement}"
    if check.is_as_expected:
        unchecked = [f"warning: not checked: {check.detail}"] if check.outcome == "unknown" else []
        return Case(name, "passed", details=unchecked)
    message = f"{check.outcome}, expected {check.expected}: {check.detail}"
    status: CaseStatus = "error" if check.outcome == "unknown" else "failure"
    return Case(name, status, message, (*check.violations, f"replay: {replay}"))


def _add(parent: ElementTree.Element, tag: str, **attributes: object) -> ElementTree.Element:
    texts = {key: _text(str(value)) for key, value in attributes.items() if value is not None}
    return ElementTree.SubElement(parent, tag, texts)


def _text(text: str) -> str:
    return _NOT_XML.sub("�", text)
