"""The record of steps merges the firings of a repeated step, and keeps timeouts apart from ends."""

from fencepost.analysis.cluster.steps import Steps
from fencepost.base.trace.events import REFUSED, TIMED_OUT, StepEnded, StepFired, Traced
from fencepost.base.trace.faults import FaultHits


def steps_of(*events):
    return Steps.of([Traced(time_us, "lab", event) for time_us, event in enumerate(events)])


def test_repeated_step_has_the_times_of_its_first_firing():
    steps = steps_of(StepFired("a", "kill", ()), StepEnded("a", "healed"), StepFired("a/2", "kill", ()))
    assert (steps.fired_us("a"), steps.ended_us("a"), steps.times_fired("a")) == (0, 1, 2)
    assert [one.ended_us for one in steps.executions.values()] == [1, None]


def test_timeout_is_not_an_end_and_a_rejection_is():
    steps = steps_of(StepEnded("a", TIMED_OUT), StepFired("b", "elect", ()), StepEnded("b", f"{REFUSED}no"))
    assert (list(steps.timed_out), steps.fired_us("a"), steps.ended_us("a")) == (["a"], None, None)
    assert (steps.refused, steps.ended_us("b")) == ({"b": "refused: no"}, 2)


def test_step_misses_only_if_none_of_its_firings_hit():
    hits = [("a", 0), ("a/2", 3), ("b", 0), ("b/2", 0)]
    steps = steps_of(*(FaultHits(step, count, clients_seen=(step,), final=True) for step, count in hits))
    assert {step: miss.clients_seen for step, miss in steps.misses().items()} == {"b": ("b", "b/2")}
    assert steps.misses(since_us=4) == {}
