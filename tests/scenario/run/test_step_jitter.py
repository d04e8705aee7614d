"""`step-jitter` moves the timed steps with the seed, and leaves the schedule the same experiment."""

from itertools import permutations
from pathlib import Path
from random import Random

import pytest

from fencepost.analysis.report import terminal_text
from fencepost.base.trace.events import PhaseBegan, StepEnded, StepFired
from fencepost.base.trace.selection import select
from fencepost.scenario import ScenarioError, make_plan, read_document, run_in_simulation
from fencepost.scenario.explore.budget import explored
from fencepost.scenario.language.document import patched
from fencepost.scenario.language.planning.resolved import resolved_document
from fencepost.scenario.language.planning.step_jitter import exact_times_patch, jitter_warnings, jittered
from fencepost.scenario.library import scenario_file
from fencepost.ui.runs.plans import planned
from fencepost.ui.runs.sources import Source

HEAD = """
lab: v2
name: jittered
duration: 4s
step-jitter: 500ms
cluster: {brokers: 2, controllers: 1, profile: fast, topics: {t: {replicas: [[b1, b2]]}}}
clients: {p1: {produce: t, rate: 5/s}}
"""
JITTER_US = 500_000
EVERY_TRIGGER = (
    "id: lag, at: 1s, slow: p1 -> b1, latency: 5ms, for: 1s",
    "id: twin, at: 1s, note: x",
    "id: later, after: lag + 300ms, note: x",
    "id: awaited, when: leader(t-0) == b1",
    "id: tick, every: {period: 1700ms, count: 2}, note: x",
    "id: last, at: 3999ms, note: x",
)


def plan_of(*steps):
    return make_plan(read_document(HEAD + "steps:\n" + "".join(f"  - {{{step}}}\n" for step in steps)))


def delays_us(plan, seed):
    pairs = zip(plan.steps, jittered(plan, seed).steps, strict=True)
    return [moved.at_us - written.at_us for written, moved in pairs if written.at_us is not None]


def test_faults_that_only_end_together_move_independently_over_the_whole_range():
    plan = plan_of("id: a, at: 1s, kill: b1, for: 2s", "id: b, at: 2s, kill: b2, for: 1s")
    thirds = {tuple(3 * delay_us // JITTER_US for delay_us in delays_us(plan, seed)) for seed in range(60)}
    assert len(thirds) == 9


@pytest.mark.parametrize(
    "steps",
    [
        ("id: a, at: 1s, kill: b1", "id: b, at: 1s, kill: b2"),
        ("id: a, at: 1s, kill: b1, for: 2s", "id: b, at: 3s, kill: b2"),
        ("id: a, at: 1s, kill: b1", "id: b, at: 3s, heal: a"),
        ("id: a, at: 1s, kill: b1, for: 1s", "id: c, after: a.end + 1s, note: x", "id: b, at: 3s, kill: b2"),
        ("id: a, at: 1s, every: 2s, note: x", "id: b, at: 3s, kill: b2"),
    ],
    ids=["simultaneous", "back-to-back", "heal", "follower", "repetition"],
)
def test_steps_that_belong_together_have_one_delay(steps):
    plan = plan_of(*steps)
    first, second = zip(*(delays_us(plan, seed) for seed in range(5)), strict=True)
    assert first == second and len(set(first)) == 5


def test_step_at_the_start_stays_there():
    first, second = delays_us(plan_of("id: a, at: 0s, kill: b1", "id: b, at: 1ms, kill: b2"), 1)
    assert first == 0 < second


@pytest.mark.parametrize(("timing", "warnings"), [("for: 2s", 1), ("every: 1s, for: 100ms", 1), ("for: 1s", 0)])
def test_step_that_is_tied_to_one_at_the_start_causes_a_warning(timing, warnings):
    plan = plan_of(f"id: a, at: 0s, kill: b1, {timing}", "id: b, at: 2s, kill: b2")
    for same in (plan, jittered(plan, 1)):
        assert ["cannot move b," in warning for warning in jitter_warnings(same)] == [True] * warnings


@pytest.mark.thorough
def test_longer_run_adds_no_repetition():
    plan = plan_of("id: tick, at: 0s, every: 2001ms, note: x", "id: other, at: 1s, note: x")
    for same in (plan, make_plan(patched(plan.document, exact_times_patch(plan, 1)))):
        fired = select(run_in_simulation(same, 1, "").trace, StepFired)
        assert [traced.event.step for traced in fired] == ["tick", "other", "tick/2"]


@pytest.mark.parametrize("seed", range(20))
def test_starts_and_ends_of_a_crowded_schedule_keep_their_order_and_half_their_distance(seed):
    rng = Random(seed)
    timings = (f"at: {rng.randrange(0, 2000, 50)}ms, for: {rng.randrange(50, 1500, 50)}ms" for _ in range(6))
    plan = plan_of(*(f"id: s{number}, kill: b1, {timing}" for number, timing in enumerate(timings)))
    written, moved = (
        [time_us for step in steps for time_us in (step.at_us, step.at_us + step.lasts_us)]
        for steps in (plan.steps, jittered(plan, seed).steps)
    )
    assert all(0 <= delay_us <= JITTER_US for delay_us in delays_us(plan, seed))
    for first, second in permutations(range(len(written)), 2):
        if written[first] < written[second]:
            assert moved[second] - moved[first] >= (written[second] - written[first]) / 2


@pytest.mark.parametrize("value", ["500", "-1s", "true", "[1s]"])
def test_jitter_must_be_a_duration(value):
    with pytest.raises(ScenarioError, match=r"step-jitter.*not a duration"):
        make_plan(read_document(HEAD), None, (f"step-jitter={value}",))


@pytest.mark.thorough
def test_steps_fire_at_the_times_that_the_result_shows():
    run = run_in_simulation(plan_of(*EVERY_TRIGGER), 2, "")
    began_us = next(traced.time_us for traced in select(run.trace, PhaseBegan) if traced.event.phase == "faults")
    fired_s, ended_s = (
        {traced.event.step: (traced.time_us - began_us) / 1e6 for traced in select(run.trace, kind)}
        for kind in (StepFired, StepEnded)
    )
    shown = run.result.to_json()["step_times"]
    assert list(shown) == ["lag", "twin", "tick", "last"] and shown["last"] > 4
    assert fired_s.pop("awaited") == 0
    assert fired_s == pytest.approx(shown | {"later": shown["lag"] + 0.3, "tick/2": shown["tick"] + 1.7}, abs=1e-5)
    assert ended_s["lag"] == pytest.approx(shown["lag"] + 1, abs=1e-5)
    assert f"lag at {shown['lag']:.3f}s" in terminal_text(run.result)


@pytest.mark.thorough
def test_saved_scenario_and_exact_times_repeat_the_run():
    plan = plan_of(*EVERY_TRIGGER)
    saved = resolved_document(plan, 7)
    plans = plan, make_plan(saved), make_plan(patched(saved, exact_times_patch(plan, 7)))
    assert len({run_in_simulation(same, 7, "").result.trace_hash for same in plans}) == 1


@pytest.mark.thorough
@pytest.mark.extended
def test_moment_of_the_demos_crash_decides_its_loss():
    plan = make_plan(read_document(scenario_file(Path("demo")).read_text()), "acks-1", ("step-jitter=500ms",))
    lost = [run_in_simulation(plan, seed, "").result.lost for seed in range(1, 6)]
    assert max(lost) - min(lost) >= 5


def test_step_that_is_added_in_the_web_ui_is_exact_and_moves_no_other():
    watched = Source(scenario="demo", seed=7, changes=("step-jitter=500ms",))
    changed = Source(scenario="demo", seed=7, changes=watched.changes, steps=("{at: 1900ms, kill: b1}",))
    before, after = ([step.at_us for step in jittered(planned(source), 7).steps] for source in (watched, changed))
    assert after == [*before, 1_900_000]


def test_explored_steps_are_exact_so_that_shrinking_moves_none():
    assert "step-jitter" not in explored(read_document(HEAD) | {"duration": "30s"}, 1)
