"""Every scenario and lesson that can run on Apache Kafka has the same verdicts there as in the simulator.

A different outcome fails the test, unless the configuration or `scenario_differences.yaml` explains it.
`make parity` runs all of them, with those in `coordinators/`, and writes build/parity.md. PARITY=lessons runs the
lessons, and PARITY=A,B those whose name contains A or B.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml
from msgspec.structs import replace
from scenario_table import row, save_row
from tests.parity.compared_releases import RELEASES

from fencepost.analysis.report import comparison_text, differences
from fencepost.lab.targets.kafka.distribution import KafkaDistribution, fetch_release
from fencepost.parity.second_opinion import reproduce
from fencepost.scenario import Plan, make_all_plans, read_document, run_in
from fencepost.scenario.language.planning.target_support import unsupported_features

pytestmark = [pytest.mark.live, pytest.mark.java]

ROOT = Path(__file__).resolve().parents[2] / "scenarios"
COORDINATORS = Path(__file__).parent / "coordinators"
LISTED: dict[str, Any] = yaml.safe_load((Path(__file__).parent / "scenario_differences.yaml").read_text()) or {}
EVERYDAY = make_all_plans(read_document((Path(__file__).parent / "everyday.yaml").read_text()))
WANTED = os.environ.get("PARITY", "")


def _plans() -> Iterator[Plan]:
    for file in sorted([*ROOT.glob("*.yaml"), *(ROOT / "lessons").glob("*.yaml"), *COORDINATORS.glob("*.yaml")]):
        for plan in make_all_plans(read_document(file.read_text())):
            if not plan.scenario.only and not unsupported_features(plan, "kafka"):
                yield plan


def _name(plan: Plan) -> str:
    return f"{plan.scenario.name}-{plan.variant or 'plain'}"


def _is_wanted(plan: Plan) -> bool:
    if WANTED == "lessons":
        return plan.scenario.lesson is not None and bool(plan.scenario.lesson.moments)
    return WANTED == "all" or any(part in _name(plan) for part in WANTED.split(","))


PLANS = list(filter(_is_wanted, _plans())) if WANTED else []


@pytest.mark.thorough
@pytest.mark.skipif(not WANTED, reason="each takes minutes: `make parity` runs them")
@pytest.mark.parametrize("plan", PLANS, ids=_name)
def test_apache_kafka_gives_the_same_verdicts(plan: Plan, distribution: KafkaDistribution, monkeypatch) -> None:
    if version := plan.scenario.cluster.version:
        monkeypatch.setenv("KAFKA_HOME", str(fetch_release(RELEASES[version], print)))
    kafka = run_in("kafka", plan, plan.scenario.seed, "")
    results = [reproduce(plan, kafka).closest, kafka.result]
    listed = LISTED.get(plan.scenario.name, {}).get(plan.variant or "plain", {})
    reported = [replace(one, reason=one.reason or listed.get(one.what, "")) for one in differences(results)]
    save_row(row(results, reported))
    unexplained = [one.sentence for one in reported if not one.reason]
    assert not unexplained, "\n".join([comparison_text(results), *unexplained])


@pytest.mark.thorough
@pytest.mark.skipif(not WANTED, reason="each takes a minute: `make parity` runs them")
@pytest.mark.parametrize("plan", list(filter(_is_wanted, EVERYDAY)), ids=_name)
def test_second_opinion_finds_no_difference_in_an_everyday_failure(plan: Plan, distribution: KafkaDistribution) -> None:
    assert reproduce(plan, run_in("kafka", plan, plan.scenario.seed, "")).persistent == []
