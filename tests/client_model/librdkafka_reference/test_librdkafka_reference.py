"""Compares the model of librdkafka with measurements of the real library, and with the installed library itself."""

import confluent_kafka
import pytest
from tests.client_model.librdkafka_reference.library_comparison import (
    Outcome,
    cases,
    disagreements,
    outcome_of,
    overlap,
)

from fencepost.scenario.language.keys.librdkafka_configs import RELEASE

MEASURED, FURTHER = cases("measured.yaml"), cases("further.yaml")
SIMULATED_IN_CI = (
    "member-is-stuck-in-a-record",
    "coordinator-paused",
    "leader-paused-with-short-timeout",
    "rejected-request",
    "unclean-election",
)
REAL_IN_CI = ("lost-replies", "rejected-request")
NEEDS_MODELED_RELEASE = ("all-brokers-down", "full-queue")
"""Before 2.17, the reconnect backoff started over whenever all brokers were down."""


def tiers(names, in_ci):
    return [pytest.param(name, marks=pytest.mark.thorough if name in in_ci else pytest.mark.extended) for name in names]


@pytest.mark.parametrize("name", tiers(MEASURED, SIMULATED_IN_CI))
def test_model_agrees_with_the_measurements(name):
    case = MEASURED[name]
    outcome = outcome_of(case, "sim")
    assert outcome.harms.keys() - set(case.get("may", ())) == set(case.get("harms", ()))
    for client, (shortest_s, longest_s) in case.get("waits", {}).items():
        assert overlap((outcome.waits[client],) * 2, (shortest_s, longest_s)), (client, outcome.waits)


@pytest.mark.live
@pytest.mark.parametrize("name", tiers(MEASURED | FURTHER, REAL_IN_CI))
def test_model_and_real_library_do_the_same_to_records(name):
    """Waits depend on the machine's load, so only `comparison.py` compares those."""
    installed = tuple(map(int, confluent_kafka.libversion()[0].split(".")[:2]))
    if name in NEEDS_MODELED_RELEASE and installed < tuple(map(int, RELEASE.split("."))):
        pytest.skip(f"it needs librdkafka {RELEASE}")
    case = (MEASURED | FURTHER)[name]
    model, real = outcome_of(case, "sim"), outcome_of(case, "local")
    by_chance = set(case.get("may", ()))
    assert model.harms.keys() - by_chance == real.harms.keys() - by_chance
    assert model.waits.keys() == real.waits.keys(), "the same waits end"


def test_disagreement_needs_a_harm_or_a_wait_that_only_one_side_has():
    assert not disagreements([Outcome({}, {"p": 60})], [Outcome({"lost": 1}, {"p": 70}), Outcome({}, {"p": 65.9})])
    assert len(disagreements([Outcome({}, {"p": 60})], [Outcome({"lost": 1}, {"p": 66.1})])) == 2
