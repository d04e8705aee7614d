"""Each scenario in `releases/` has other outcomes on 3.9 than on 4.2, both in the simulator and on Apache Kafka."""

from __future__ import annotations

import os
from pathlib import Path

import pytest
from tests.parity.compared_releases import RELEASES

from fencepost.analysis.report import terminal_text
from fencepost.lab.targets.kafka.distribution import fetch_release
from fencepost.scenario import Plan, make_all_plans, read_document, run_in

pytestmark = pytest.mark.thorough

FILES = sorted((Path(__file__).parent / "releases").glob("*.yaml"))


def plan_for(file: Path, version: str) -> Plan:
    (plan,) = (
        one for one in make_all_plans(read_document(file.read_text())) if one.scenario.cluster.version == version
    )
    return plan


def expected_outcomes(backend: str, plan: Plan) -> dict[str, str]:
    """Run a plan, require its verdicts, and return the outcomes of the checks that it states."""
    result = run_in(backend, plan, plan.scenario.seed, "").result
    assert result.verdict == "as-expected", terminal_text(result)
    stated = {check["id"] for check in plan.document["expect"] if check.get("verdict") != "any"}
    outcomes = {check.id: check.outcome for check in result.checks if check.id in stated}
    assert {*outcomes.values()} <= {"holds", "violated"}, terminal_text(result)
    return outcomes


@pytest.mark.extended_except("^(?!.*consumer-protocol)")
@pytest.mark.parametrize("file", FILES, ids=lambda file: file.stem)
def test_outcome_depends_on_the_release(file: Path) -> None:
    old, new = (expected_outcomes("sim", plan_for(file, version)) for version in RELEASES)
    assert old != new


@pytest.mark.live
@pytest.mark.java
@pytest.mark.skipif(os.environ.get("PARITY") != "all", reason="each takes a minute: `make parity` runs them")
@pytest.mark.parametrize("version", RELEASES)
@pytest.mark.parametrize("file", FILES, ids=lambda file: file.stem)
def test_apache_kafka_has_the_same_outcome(file: Path, version: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("KAFKA_HOME", str(fetch_release(RELEASES[version], print)))
    assert expected_outcomes("kafka", plan_for(file, version))
