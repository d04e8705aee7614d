"""Saves a hand-written experiment as a scenario."""

from fencepost.lab.experiment.recording import (
    ClusterLayout,
    ExperimentRecording,
    TopicLayout,
)
from fencepost.scenario import make_plan, read_document
from fencepost.scenario.saving.document import saved_experiment
from fencepost.scenario.saving.outcome import not_simulated

NODES = [{"name": "c1", "roles": ["controller"]}, *({"name": f"b{number}", "roles": ["broker"]} for number in (1, 2))]
LAYOUT = ClusterLayout(100, {"orders": TopicLayout({}, [["b1", "b2"]], ["b2"], 0)}, {}, "c1")


def fault(step, targets=(), at_s=100, until_s=None):
    row = {"verb": next(iter(step)), "step": step, "targets": targets, "options": {}}
    return row | {"since_ms": 1000 * at_s, "ended_ms": until_s and 1000 * until_s}


def save(*faults, nodes=NODES, layout=LAYOUT, now_s=120, profile="fast", **recorded):
    """Return the experiment, and the plan of its file."""
    history = [{"id": f"f{number}", **row} for number, row in enumerate(faults, 1)]
    recording = ExperimentRecording(now_s, [layout], **recorded)
    experiment = saved_experiment("saved", {"nodes": nodes, "profile": profile}, history, recording)
    return experiment, make_plan(read_document(not_simulated(experiment, "").text))


KILL = fault({"kill": "b2"}, ["b2"])
