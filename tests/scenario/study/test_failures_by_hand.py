"""The table of the standard failures is no better than the same faults written by hand."""

import pytest
from tests.scenario.study.failures_by_hand import compare, design, faults

from fencepost.scenario import make_plan, run_in_simulation
from fencepost.scenario.language.keys.failures import KINDS


def test_reference_has_every_kind_of_all():
    assert list(faults(design(1))) == [name for name, kind in KINDS.items() if kind.is_in_all]


@pytest.mark.thorough
def test_pause_just_below_the_session_evicts_its_member():
    member = {"consume": "orders", "group": "g", "committed": "end", "instances": 2, "library": "java"}
    member["config"] = {"session.timeout.ms": 7700, "auto.commit.interval.ms": 60_000}
    clients = {"shop": {"produce": "orders", "rate": "2/s"}, "worker": member}
    document = design(4) | {"clients": clients, "failures": "consumer-pause"}
    document["expect"] = [{"id": "evicted", "finally": "rebalances(g) > 0"}]
    assert run_in_simulation(make_plan(document, "consumer-pause-worker-1"), 1, "").result.verdict == "as-expected"


@pytest.mark.thorough
def test_small_design_has_no_miss():
    assert compare(design(4), "consumer-crash", moments=1).misses == []
