"""Steps fire at the right time, select the right targets, and are undone."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable

from fencepost.analysis.cluster.setting import Setting
from fencepost.analysis.cluster.state import ClusterState
from fencepost.analysis.invariants.invariant_set import InvariantSet
from fencepost.base.trace.events import PhaseBegan, StepEnded, StepFired, Traced
from fencepost.lab import LAB
from fencepost.lab.faults.injector import FaultInjector
from fencepost.runtime.sim import Simulation, run_simulation
from fencepost.scenario import make_plan, read_document
from fencepost.scenario.language.conditions.expressions import Scope, Vocabulary
from fencepost.scenario.language.planning.step_planner import StepPlanner
from fencepost.scenario.run.checks.observer import Observer
from fencepost.scenario.run.phases.lab import Lab
from fencepost.scenario.run.phases.schedule import Schedule
from scripted_target import ScriptedTarget

HEAD = """
lab: v1
name: scripted
cluster: {brokers: 3, controllers: 1, topics: {orders: {partitions: 1, replication-factor: 3}}}
clients: {p1: {produce: orders}}
"""

Script = Callable[[ScriptedTarget, Simulation], Awaitable[None]]


class Played:
    """The actions and trace of a schedule, with times in milliseconds since its start."""

    def __init__(self, target: ScriptedTarget, observer: Observer, bindings: dict[str, tuple[str, ...]]) -> None:
        self.target = target
        self.trace: list[Traced] = observer.trace
        self.bindings = bindings

    def fired(self) -> list[tuple[str, int, tuple[str, ...]]]:
        return [
            (traced.event.step, traced.time_us // 1000, traced.event.targets)
            for traced in self.trace
            if isinstance(traced.event, StepFired)
        ]

    def ended(self) -> list[tuple[str, int, str]]:
        return [
            (traced.event.step, traced.time_us // 1000, traced.event.outcome)
            for traced in self.trace
            if isinstance(traced.event, StepEnded)
        ]


def play(steps: str, script: Script, *, heal: bool = False, seed: int = 1) -> Played:
    """Run steps in virtual time against a target whose events the script emits."""

    async def main(simulation: Simulation) -> Played:
        plan = make_plan(read_document(HEAD + "steps:\n" + steps))
        began_us = simulation.now_us()
        target = ScriptedTarget(plan.cluster, lambda: simulation.now_us() - began_us)
        bindings: dict[str, tuple[str, ...]] = {}
        view = ClusterState(plan.cluster.node_ids, ["b1", "b2", "b3"], ["c1"], ["p1"])
        observer = Observer(InvariantSet([], Setting(), view), Scope(view, bindings))
        target.subscribe(observer.on_event)
        target.elect(1, 0, [1, 2, 3])
        target.emit(LAB, PhaseBegan("faults"))
        faults = FaultInjector(target, ["p1"], simulation.rng("damage"))
        words = Vocabulary(plan.cluster.node_names, ("p1",), {"orders": 1})
        planner = StepPlanner(words, [step.id for step in plan.steps], bindings)
        lab = Lab(
            target,
            observer,
            faults,
            planner,
            lambda _check: None,
            reconfigure=lambda _change: None,
            bindings=bindings,
            seed=seed,
            duration_us=60_000_000,
        )
        playing = asyncio.create_task(Schedule(plan.steps, seed=1).play(lab))
        await script(target, simulation)
        playing.cancel()
        await asyncio.wait([playing])
        if heal:
            await faults.heal_all()
        return Played(target, observer, bindings)

    return run_simulation(main, 1).value


async def pass_seconds(simulation: Simulation, seconds: float) -> None:
    """Advance virtual time."""
    future = simulation.loop.create_future()
    simulation.loop.call_later(seconds, future.set_result, None)
    await future


async def ten_seconds(target: ScriptedTarget, simulation: Simulation) -> None:
    await pass_seconds(simulation, 10)


def test_at_is_relative_to_start_and_after_to_another_step() -> None:
    played = play(
        """
  - {id: crash, at: 2s, kill: leader(orders-0), as: victim}
  - {id: back, after: crash + 3s, start: $victim}
""",
        ten_seconds,
    )
    assert played.target.done == [(2000, "kill", "b1"), (5000, "start_node", "b1")]
    assert played.fired() == [("crash", 2000, ("b1",)), ("back", 5000, ("b1",))]
    assert played.ended() == [("crash", 5000, "healed")], "the start step should heal the kill"
    assert played.bindings["victim"] == ("b1",)


def test_for_heals_fault_and_end_trigger_waits_for_it() -> None:
    played = play(
        """
  - {id: frozen, at: 1s, pause: b2, for: 2s}
  - {id: then, after: frozen.end + 1s, stop: b3}
""",
        ten_seconds,
    )
    assert played.target.done == [(1000, "pause", "b2"), (3000, "resume", "b2"), (4000, "stop", "b3")]


def test_when_fires_once_its_condition_is_true() -> None:
    async def script(target: ScriptedTarget, simulation: Simulation) -> None:
        await pass_seconds(simulation, 4)
        target.elect(2, 1, [2, 3])
        await pass_seconds(simulation, 4)

    played = play(
        """
  - {id: crash, at: 1s, kill: leader(orders-0), as: victim}
  - {id: elected, after: crash, when: leader(orders-0) != $victim}
  - {id: again, after: elected, kill: leader(orders-0)}
""",
        script,
    )
    assert played.fired() == [("crash", 1000, ("b1",)), ("elected", 4000, ()), ("again", 4000, ("b2",))]


def test_timed_out_when_skips_step_and_its_dependents() -> None:
    played = play(
        """
  - {id: never, at: 1s, kill: b1}
  - {id: waits, after: never, when: isr(orders-0).size == 1, timeout: 2s}
  - {id: follows, after: waits, kill: b2}
""",
        ten_seconds,
    )
    assert [step for step, _, _ in played.fired()] == ["never"]
    assert played.ended() == [("waits", 3000, "timed-out")]
    assert played.target.done == [(1000, "kill", "b1")]


def test_step_waits_until_its_selector_matches() -> None:
    async def script(target: ScriptedTarget, simulation: Simulation) -> None:
        target.elect(-1, 1, [])
        await pass_seconds(simulation, 3)
        target.elect(3, 2, [3])
        await pass_seconds(simulation, 3)

    played = play("  - {id: crash, at: 1s, kill: leader(orders-0)}\n", script)
    assert played.target.done == [(3000, "kill", "b3")]


def test_partition_cuts_links_between_sides_and_binds_their_names() -> None:
    async def script(target: ScriptedTarget, simulation: Simulation) -> None:
        await pass_seconds(simulation, 2)
        (rules,) = target.rules.values()
        pairs = {(rule.source, rule.target) for rule in rules}
        assert all(rule.cut for rule in rules)
        assert pairs == {
            (one, other)
            for one, other in [
                *(("b1", name) for name in ("b2", "b3", "c1", "*")),
                *(("p1", name) for name in ("b2", "b3", "c1", "*")),
            ]
        } | {
            (other, one)
            for one, other in [
                *(("b1", name) for name in ("b2", "b3", "c1", "*")),
                *(("p1", name) for name in ("b2", "b3", "c1", "*")),
            ]
        }
        await pass_seconds(simulation, 2)
        assert not target.rules, "the fault should be healed after its duration"

    played = play(
        "  - {id: split, at: 1s, partition: {main: [rest], cut: [leader(orders-0), p1]}, as: side, for: 2s}\n", script
    )
    assert played.bindings["side.cut"] == ("b1", "p1")
    assert played.bindings["side.main"] == ("c1", "b2", "b3")
    assert played.ended() == [("split", 3000, "healed")]


def test_random_side_of_partition_is_selected_once() -> None:
    for seed in range(8):
        played = play(
            "  - {id: split, at: 1s, partition: {cut: [one(brokers)], main: [rest]}, as: side}\n",
            lambda _, simulation: pass_seconds(simulation, 2),
            seed=seed,
        )
        assert len(played.bindings["side.cut"]) == 1, "the side should be drawn once, or a node could be on both sides"
        assert not set(played.bindings["side.cut"]) & set(played.bindings["side.main"])


def test_overlapping_sides_make_a_bridge() -> None:
    async def script(target: ScriptedTarget, simulation: Simulation) -> None:
        await pass_seconds(simulation, 2)
        pairs = {(rule.source, rule.target) for rule in target.rules["split"]}
        assert pairs == {("b1", "b3"), ("b3", "b1")}, "b2 bridges the sides, and nodes on no side keep all links"

    play("  - {id: split, at: 1s, partition: {left: [b1, b2], right: [b2, b3]}}\n", script)


def test_isolated_nodes_cannot_reach_each_other() -> None:
    async def script(target: ScriptedTarget, simulation: Simulation) -> None:
        await pass_seconds(simulation, 2)
        pairs = {(rule.source, rule.target) for rule in target.rules["alone"]}
        assert {("b2", "b3"), ("b3", "b2"), ("b1", "b2"), ("p1", "b3")} <= pairs
        assert ("b1", "c1") not in pairs

    play("  - {id: alone, at: 1s, isolate: followers(orders-0)}\n", script)


def test_link_faults_apply_to_given_direction_and_apis() -> None:
    async def script(target: ScriptedTarget, simulation: Simulation) -> None:
        await pass_seconds(simulation, 2)
        assert [(rule.source, rule.target, rule.latency_ms, rule.apis) for rule in target.rules["lag"]] == [
            ("b2", "b1", 300.0, ("Fetch",)),
            ("b3", "b1", 300.0, ("Fetch",)),
        ]
        both = {(rule.source, rule.target) for rule in target.rules["lossy"]}
        assert both == {("b1", "c1"), ("c1", "b1")}

    play(
        """
  - {id: lag, at: 1s, slow: followers(orders-0) -> leader(orders-0), apis: [Fetch], latency: 300ms}
  - {id: lossy, at: 1s, drop: b1 -> c1, rate: 20%, direction: both}
""",
        script,
    )


def test_heal_undoes_named_step_or_all_steps() -> None:
    async def script(target: ScriptedTarget, simulation: Simulation) -> None:
        await pass_seconds(simulation, 5)
        assert list(target.rules) == ["two"]
        await pass_seconds(simulation, 4)
        assert not target.rules

    played = play(
        """
  - {id: one, at: 1s, isolate: b1}
  - {id: two, at: 2s, isolate: b2}
  - {id: three, at: 3s, kill: b3}
  - {id: repair, at: 4s, heal: one}
  - {id: repair-all, at: 6s, heal: all}
""",
        script,
    )
    assert played.ended() == [("one", 4000, "healed"), ("two", 6000, "healed"), ("three", 6000, "healed")]
    assert played.target.done[-1] == (6000, "start_node", "b3")


def test_heal_all_undoes_every_kind_of_fault() -> None:
    played = play(
        """
  - {id: one, at: 1s, kill: b1}
  - {id: two, at: 1s, pause: b2}
  - {id: three, at: 1s, isolate: b3}
""",
        ten_seconds,
        heal=True,
    )
    assert not played.target.rules
    assert [verb for _, verb, _ in played.target.done] == ["kill", "pause", "start_node", "resume"]


def test_dead_node_is_not_killed_again() -> None:
    played = play("  - {id: one, at: 1s, kill: b1}\n  - {id: two, at: 2s, kill: brokers}\n", ten_seconds)
    assert [name for _, _, name in played.target.done] == ["b1", "b2", "b3"]


def test_node_stays_down_until_its_last_fault_ends() -> None:
    played = play(
        """
  - {id: short, at: 1s, kill: b1, for: 2s}
  - {id: long, at: 2s, stop: b1, for: 4s}
  - {id: doze, at: 1s, pause: b2, for: 2s}
  - {id: sleep, at: 2s, pause: b2, for: 4s}
""",
        ten_seconds,
    )
    assert played.target.done == [
        (1000, "kill", "b1"), (1000, "pause", "b2"), (6000, "start_node", "b1"), (6000, "resume", "b2"),
    ]  # fmt: skip
    assert played.ended() == [
        ("short", 3000, "healed"), ("doze", 3000, "healed"), ("long", 6000, "healed"), ("sleep", 6000, "healed"),
    ]  # fmt: skip


def test_every_repeats_step_and_undoes_each_firing() -> None:
    played = play(
        "  - {id: beat, after: first, every: {period: 2s, count: 3}, pause: b2, for: 500ms}\n"
        "  - {id: first, at: 1s, note: begin}\n"
        "  - {id: over, after: beat.end, kill: b3}\n",
        ten_seconds,
    )
    assert [(time_ms, verb) for time_ms, verb, name in played.target.done if name == "b2"] == [
        (1000, "pause"), (1500, "resume"), (3000, "pause"), (3500, "resume"), (5000, "pause"), (5500, "resume"),
    ]  # fmt: skip
    assert [step for step, _, _ in played.fired() if step.startswith("beat")] == ["beat", "beat/2", "beat/3"]
    assert (1500, "kill", "b3") in played.target.done, "the first firing should have ended"


def test_every_alone_first_fires_after_one_period_with_jitter() -> None:
    played = play("  - {id: beat, every: {period: 2s, jitter: 500ms}, restart: b2}\n", ten_seconds)
    times_ms = [time_ms for step, time_ms, _ in played.fired()]
    assert len(times_ms) in (4, 5)
    assert all(abs(time_ms - 2000 * number) <= 501 for number, time_ms in enumerate(times_ms, start=1))
    assert any(time_ms % 2000 for time_ms in times_ms)


def test_heal_of_repeated_step_undoes_all_firings() -> None:
    played = play(
        "  - {id: beat, every: {period: 1s, count: 3}, slow: b1 -> b2, latency: 5ms}\n"
        "  - {id: repair, at: 5s, heal: beat}\n",
        ten_seconds,
    )
    assert [step for step, time_ms, _ in played.ended() if time_ms == 5000] == ["beat", "beat/2", "beat/3"]
    assert not played.target.rules
