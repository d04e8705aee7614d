"""`tune` screens a wide topic with fewer records for each partition."""

import pytest

from fencepost.scenario import make_plan, read_document
from fencepost.scenario.tune.trials import Case, RunSpec, simulate
from fencepost.scenario.why.screening import lower_load

DOCUMENT = read_document("""
lab: v2
name: wide
cluster: {topics: {orders: {}}}
clients: {shop: {produce: orders, rate: 200/s}}
""")


def screening_of(partitions):
    return lower_load(make_plan(DOCUMENT, None, (f"cluster/topics/orders/partitions={partitions}",)))


@pytest.mark.parametrize(("partitions", "rate"), [(1, 10), (6, 18), (24, 30), (100, 100)])
def test_each_partition_gets_a_record_every_second(partitions, rate):
    assert screening_of(partitions).rates == {"shop": rate}


def test_rate_that_cannot_be_halved_is_not_screened():
    assert screening_of(101) is None


@pytest.mark.thorough
@pytest.mark.parametrize(("variant", "acked"), [(None, 10), ("faster", 20)])
def test_screened_run_has_the_lower_rate_even_if_its_variant_sets_one(variant, acked):
    patch = {"duration": "2s", "clients": {"shop": {"rate": "400/s"}}}
    document = DOCUMENT | {
        "duration": "1s",
        "cluster": {"brokers": 1, "controllers": 1, "topics": {"orders": {"partitions": 1}}},
        "expect": [{"id": "many", "finally": "acked(shop) > 100"}],
        "variants": {"faster": {"patch": patch}},
    }
    trial = simulate(document, (), RunSpec((), Case(variant, 1, is_screened=True)))
    assert trial.checks[0].margin.figure == pytest.approx(acked, abs=1)
