"""A reduced import gives every topic the finding that a full one does."""

import pytest
from tests.importer.survival.generated_clusters import compare, document_of, generated_cluster

from fencepost.importer.reported_losses import node_losses
from fencepost.scenario import make_plan
from fencepost.scenario.run.survival.classes import class_of, settings_of
from fencepost.scenario.run.survival.findings import SurvivalResults
from fencepost.scenario.run.survival.observation import UNAFFECTED, Observation


@pytest.mark.extended
@pytest.mark.parametrize("seed", [2, pytest.param(5, marks=pytest.mark.soak)])
def test_findings_equal_those_of_the_full_cluster(seed):
    reduced, full = compare(seed)
    assert reduced == full != set()
    assert {fact for fact in full if "unknown" in fact} == {
        ("power loss", name, "unknown") for name in ("__consumer_offsets", "__transaction_state")
    }


@pytest.mark.thorough
@pytest.mark.parametrize("seed", [0, 1, 4, 5])
def test_every_class_of_every_real_failure_has_a_simulated_partition(seed):
    inventory = generated_cluster(seed, brokers=20, topics=40)
    plan = make_plan(document_of(inventory))
    results = SurvivalResults(plan)
    partitions = [(settings_of(each.name, each.configs), own) for each in plan.cluster.topics for own in each.placement]
    for failure in node_losses(inventory):
        classes = {class_of(*each, failure.hits): UNAFFECTED for each in partitions}
        results.add(failure.name, Observation(failure.hits, {}, classes, False, False))
    assert len(plan.cluster.brokers) < len(results.of_kind("broker")) == 20
    listed = [name for name, topic in results.cluster.topics.items() if not topic.is_derived]
    assert len(listed) == 41
    assert {column.topics[name] for column in results.columns for name in listed} == {UNAFFECTED}
