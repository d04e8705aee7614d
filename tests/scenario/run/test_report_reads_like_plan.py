"""A report reads a scenario's document, and must find the same clients in it as the planner."""

import pytest

from fencepost.analysis.report.player import workloads_of
from fencepost.scenario import make_plan


@pytest.mark.parametrize(("lab", "library"), [("v1", "aiokafka"), ("v2", "java")])
def test_report_has_the_workloads_of_the_plan(lab, library):
    topics = {"plain": {}}
    clients = {
        "default": {"produce": "plain"},
        "chosen": {"produce": "plain", "library": "librdkafka"},
        "single": {"run": ["app"]},
        "chain": {"processes": {"api": ["app"]}},
    }
    plan = make_plan({"lab": lab, "name": "shop", "cluster": {"topics": topics}, "clients": clients})
    libraries = {name: client["library"] for name, client in workloads_of(plan.document).items()}
    assert libraries == {name: client.library for name, client in plan.clients.items()}
    assert libraries == {"default": library, "chosen": "librdkafka"}
