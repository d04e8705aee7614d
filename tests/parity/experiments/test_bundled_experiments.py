"""A few points of each bundled experiment agree with its reference. tests/parity/throughput has `producer-tuning`."""

import pytest
from tests.parity.experiments.draw_plots import REFERENCES
from tests.scenario.study.sweep_runs import simulated

from fencepost.scenario import read_document
from fencepost.scenario.library import known_scenario
from fencepost.scenario.study.combinations import Combination
from fencepost.scenario.study.study import StudyRequest, plan_study

pytestmark = pytest.mark.thorough


def document_of(name):
    return read_document(known_scenario(name).path.read_text())


def figures(name, *settings, variant=None):
    return simulated(document_of(name), Combination(variant, (), settings), 1).figures.by_name()


@pytest.mark.parametrize("name", REFERENCES)
def test_stated_sweep_is_valid_and_varies_the_settings_of_its_reference(name):
    document = document_of(name)
    sweep = plan_study(StudyRequest(document=document, has_stated_sweep=True))
    assert {variation.name for variation in sweep.variations} == set(REFERENCES[name].settings) - {"variant"}


@pytest.mark.soak_except("isolation-all|crash-1-2")
@pytest.mark.parametrize(
    "kafka",
    REFERENCES["cost-of-durability"].rows(),
    ids=lambda row: f"{row['variant']}-{row['acks']}-{row['min.insync.replicas']}",
)
def test_durability_settings_lose_what_they_lose_on_kafka(kafka):
    settings = (f"{name}={kafka[name]}" for name in ("acks", "min.insync.replicas"))
    lost = figures("cost-of-durability", *settings, variant=kafka["variant"])["lost"]
    assert bool(lost) == bool(int(kafka["lost"]))
    assert lost == pytest.approx(int(kafka["lost"]), rel=0.2, abs=7)  # the followers lag by up to seven records


@pytest.mark.parametrize("timeout_ms", [12, 150])
def test_crashed_controller_is_noticed_after_the_stated_timeout(timeout_ms):
    measured = figures("election-timeouts", f"controller.quorum.*.timeout.ms={timeout_ms}", variant="crash")
    noticed_ms = 1000 * (measured["inactive_s"] - measured["election_s"])
    assert timeout_ms / 2 <= noticed_ms <= timeout_ms + 5  # the last heartbeat may still have been on its way


def test_delays_cause_elections_only_with_a_short_timeout():
    short, long = (
        figures("election-timeouts", f"controller.quorum.*.timeout.ms={timeout_ms}", variant="no-crash")["elections"]
        for timeout_ms in (6, 50)
    )
    assert short > long == 0
