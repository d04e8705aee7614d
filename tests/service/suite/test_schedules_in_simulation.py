"""The steps of each bundled schedule run in the simulator, on a built-in worker in place of the user's service.

This shows that each fault finds its target and hits something, and that a correct worker survives it. The verdict on a
service and the conditions about one need processes: `test_every_schedule.py` has those.
"""

import copy

import pytest

from fencepost.analysis.report import terminal_text
from fencepost.base.trace.events import StepFired
from fencepost.scenario import make_plan, run_in_simulation
from fencepost.service.suite.schedules import load_suite

WORKER = {"transact": "input", "to": "output", "rate": "5/s", "starts": "1s"}
MEMBER = {"consume": "input", "group": "service", "config": {"auto.offset.reset": "earliest"}}
SIMULATED = [schedule for schedule in load_suite() if len(schedule.document["steps"]) > 1]
"""The others inject no fault, and differ only in their input."""


def simulated(schedule):
    document = copy.deepcopy(schedule.document)
    has_two = document["clients"]["service"].get("instances") == 2
    workers = dict.fromkeys(("service-1", "service-2"), MEMBER) if has_two else {"service": WORKER}
    guarantee = "worked-at-least-once" if has_two else "copied-exactly-once"
    document["clients"] = {"feed": {"produce": "input", "rate": "2/s"}, **workers}
    document["duration"] = "30s"
    for topic in document["cluster"]["topics"].values():  # the worker copies each partition to the same number
        topic.update({"replicas": topic["replicas"][:1]} if "replicas" in topic else {"partitions": 1})
    steps = []
    for step in document["steps"]:
        if "(service)" in step.get("when", ""):  # a condition about a program becomes a pause
            pause = {"id": f"before-{step['id']}", "when": "acked(feed) > 0"}
            steps.append(pause | {key: step[key] for key in ("after",) if key in step})
            step.update(after=f"{pause['id']} + 3s", when=pause["when"])
        if "count" in step and "for" in step:  # the time limit is for a slow service
            step["for"] = "5s"
        steps.append(step)
    return document | {"steps": steps, "expect": [{"finally": "no-lost-acks"}, {"finally": guarantee}]}


@pytest.mark.thorough
@pytest.mark.parametrize("schedule", SIMULATED, ids=lambda schedule: schedule.name)
def test_every_step_takes_effect_and_a_correct_worker_survives(schedule):
    run = run_in_simulation(make_plan(simulated(schedule)), 1, "")
    assert run.result.verdict == "as-expected", terminal_text(run.result)
    fired = {traced.event.step for traced in run.trace if isinstance(traced.event, StepFired)}
    assert fired >= {step["id"] for step in schedule.document["steps"]}
