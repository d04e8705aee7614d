"""The examples of scenarios in the guides work, and the scenario reference is complete."""

from __future__ import annotations

import re
from fnmatch import fnmatch
from functools import partial

import pytest
from tests.doubles.manual import DOCS, blocks

from fencepost.analysis.report import terminal_text
from fencepost.course.moments import locate_moments
from fencepost.scenario import make_all_plans, make_plan, read_document, run_in_simulation
from fencepost.scenario.language.keys.client_configs import JAVA_CONSUMER, JAVA_PRODUCER


def without_numbers(text: str) -> str:
    return " ".join(re.sub(r"\d+", "N", text).split())


@pytest.mark.thorough
@pytest.mark.parametrize(("index", "variant", "verdict"), [(0, None, "different"), (1, "acks-all", "as-expected")])
def test_the_tutorial_fails_and_then_passes(index: int, variant: str | None, verdict: str) -> None:
    plan = make_plan(read_document("".join(blocks("tutorial.md", "yaml"))), variant)
    result = run_in_simulation(plan, 1, "").result
    assert result.verdict == verdict and (result.lost > 0) == (variant is None)
    headline = re.findall(r"^orders .* seed .*", blocks("tutorial.md", "console")[index], re.MULTILINE)[0]
    assert without_numbers(headline) in without_numbers(terminal_text(result))


@pytest.mark.thorough
def test_claims_of_example_lesson_hold() -> None:
    plans = make_all_plans(read_document(blocks("lessons.md", "yaml")[0]))
    runs = [run_in_simulation(plan, 1, "") for plan in plans]
    assert [run.result.verdict for run in runs] == ["as-expected"] * 2
    assert [moment.failed for moment in locate_moments(plans[0], runs[0].trace)] == [()]


@pytest.mark.thorough
@pytest.mark.extended_except(r"\[(?!replace-a-disk|slow-restart)")
@pytest.mark.parametrize("text", blocks("operations.md", "yaml"), ids=lambda text: read_document(text)["name"])
def test_example_of_planned_work_goes_as_expected(text: str) -> None:
    assert run_in_simulation(make_plan(read_document(text)), 1, "").result.verdict == "as-expected"


def test_the_reference_lists_every_config_of_the_java_client() -> None:
    """For librdkafka's, the manual refers to that library."""
    page = (DOCS / "reference/scenarios.md").read_text()
    patterns = re.findall(r"`([a-z][a-z.*]+)`", page)
    assert {name for name in JAVA_CONSUMER | JAVA_PRODUCER if not any(map(partial(fnmatch, name), patterns))} == set()
