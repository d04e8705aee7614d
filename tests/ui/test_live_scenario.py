"""Save as scenario, for the faults of a running cluster."""

import pytest

from fencepost.scenario import make_plan, read_document
from fencepost.ui import scenario_export

NODES = [{"name": "c1", "roles": ["controller"]}, *({"name": f"b{number}", "roles": ["broker"]} for number in (1, 2))]


@pytest.fixture
def saved(monkeypatch):
    """A function that returns the plan and the omissions for some steps, each with its targets."""

    def save(*steps, nodes=NODES):
        faults = [
            {"id": f"f{number}", "verb": next(iter(step)), "step": step, "targets": targets, "options": {}}
            | {"since_ms": 1000 * number, "ended_ms": None}
            for number, (step, targets) in enumerate(steps, 1)
        ]
        responses = {"ps": {"nodes": nodes, "profile": "fast"}, "fault-history": faults, "topic-describe": []}
        monkeypatch.setattr(scenario_export, "send_command", lambda _name, command: responses[command])
        text = scenario_export.live_scenario("default", {}).text(None)
        return make_plan(read_document(text)), [line for line in text.splitlines() if line.startswith("# Left out: ")]

    return save


def test_client_that_the_page_never_saw_gets_a_workload(saved):
    plan, _ = saved(({"slow": "shop -> brokers", "latency": "100ms"}, ["shop", "b1", "b2"]))
    assert "shop" in plan.scenario.clients
    assert [step.verb for step in plan.steps] == ["slow"]


def test_nodes_keep_their_ids_if_the_numbers_have_gaps(saved):
    nodes = [*NODES, {"name": "b7", "roles": ["broker"]}, {"name": "c3", "roles": ["controller"]}]
    plan, _ = saved(({"kill": "b7"}, ["b7"]), ({"pause": "c3"}, ["c3"]), nodes=nodes)
    assert [step.verb for step in plan.steps] == ["kill", "pause"]


def test_step_whose_result_the_topics_already_have_is_listed(saved):
    plan, omissions = saved(({"create-topic": {"topic": "orders"}}, []))
    assert not plan.steps and "f1, create-topic" in omissions[0]


def test_steps_that_a_scenario_cannot_express_are_listed_and_the_others_kept(saved):
    plan, omissions = saved(
        ({"add-broker": "b2"}, ["b2"]),
        ({"kill": "leader(deleted-0)"}, ["b1"]),
        ({"isolate": "lab"}, ["lab"]),
        ({"pause": "b2"}, ["b2"]),
    )
    assert [step.verb for step in plan.steps] == ["pause"]
    assert "lab" not in plan.scenario.clients
    assert [sum(name in line for line in omissions) for name in ("Adding b2", "f2", "f3")] == [1, 1, 1]
