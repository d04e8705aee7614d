"""Replays a recorded schedule in the simulator."""

from __future__ import annotations

from math import ceil
from random import Random

from tests.parity.schedules.group_cases import only_cases

from fencepost.base.fault_catalogue import BY_VERB
from fencepost.parity.outcome import group_of, outcome_of
from fencepost.parity.tolerances import count_differences, group_differences, outcome_findings
from fencepost.scenario.language.planning.planner import make_plan
from fencepost.scenario.run.backends.launch import run_in_simulation

ATTEMPTS = 16
"""Kafka's own outcome varies with the phase of its timers, so one of this many simulated runs must agree in full."""


def differences(plan, kafka, simulated):
    """Return a sentence for each difference between Kafka's outcome of a plan and the simulator's."""
    return list(map(str, outcome_findings(plan, kafka, simulated)))


def loss_differences(plan, kafka, simulated):
    """Compare only lost and duplicated records, which decide verdicts."""
    return [
        f"{name}: {text}"
        for name, theirs in kafka["producers"].items()
        for text in count_differences(plan.clients[name], theirs, simulated["producers"][name], ("lost", "duplicates"))
    ]


def with_jvm_delays(fixture):
    """Return the scenario, with each process returning only when its JVM had started on Kafka."""
    scenario, returns = fixture["scenario"], fixture["returns"]
    steps = [
        {key: value for key, value in step.items() if key != "for" or step["id"] not in returns}
        for step in scenario["steps"]
    ]
    steps += [{"id": f"{step}-ends", "at": f"{time_s}s", "heal": step} for step, time_s in returns.items()]
    duration_s = max([int(scenario["duration"].removesuffix("s")), *(ceil(one) + 1 for one in returns.values())])
    return {**scenario, "duration": f"{duration_s}s", "steps": steps}


def _with_other_phases(scenario, seed):
    """Move each step by up to half a second, which puts it anywhere between two heartbeats of a broker."""
    rng = Random(seed)
    steps = [
        {**step, "at": f"{float(step['at'].removesuffix('s')) + rng.uniform(-0.5, 0.5):.2f}s"}
        for step in scenario["steps"]
    ]
    return {**scenario, "steps": steps}


def _with_late_members(scenario, seed):
    """Delay the share groups' members by up to 1.5 s. A new JVM needs about that long for its first assignment."""
    rng = Random(seed)
    clients = {
        name: {"starts": f"{rng.uniform(0, 1.5):.2f}s", **client} if "share-group" in client else client
        for name, client in scenario["clients"].items()
    }
    return {**scenario, "clients": clients}


def simulate(scenario, seed):
    """Return the outcome of a simulated run. Kafka was recorded just after it started, so its timers were new too."""
    plan = make_plan({**scenario, "timer-phases": "fixed"})
    trace = run_in_simulation(plan, seed, "", is_hashing=False, measures_waits=False).trace
    return outcome_of(plan, trace)


def closest_run(fixture, attempts=ATTEMPTS, compare=differences, first_seed=1):
    """Return the differences from Kafka and the outcome of the simulated run that has the fewest.

    `first_seed` changes only the order of the attempts.
    """
    scenario = with_jvm_delays(fixture)
    plan, runs = make_plan(scenario), []
    for seed in sorted(range(1, attempts + 1), key=lambda seed: seed != first_seed):
        outcome = simulate(scenario if seed == 1 else _with_other_phases(scenario, seed), seed)
        runs.append((compare(plan, fixture["outcome"], outcome), outcome))
        if not runs[-1][0]:
            break
    return min(runs, key=lambda run: len(run[0]))


def _without_other_clients(scenario, groups):
    """Leave out the clients of other groups, the producers that only they read, and the steps that name either."""
    clients = make_plan(scenario).clients
    read = {client.topic for name, client in clients.items() if group_of(name, client) in groups}
    others = {name for name, one in clients.items() if group_of(name, one) not in groups and one.writes not in read}
    steps = [
        step for step in scenario["steps"] if not any(step.get(verb) == name for verb in BY_VERB for name in others)
    ]
    kept = {name: client for name, client in scenario["clients"].items() if name not in others}
    return {**scenario, "clients": kept, "steps": steps}


def unreproduced_groups(fixture, attempts=ATTEMPTS, ignored=()):
    """Return the differences of each group that agrees in no simulated run. Only those that differ are run again."""
    scenario = with_jvm_delays(fixture)
    plan, remaining = make_plan(scenario), [group for group in fixture["outcome"]["groups"] if group not in ignored]
    for seed in range(1, attempts + 1):
        cases = only_cases(scenario, remaining)
        cases = cases if seed == 1 else _without_other_clients(cases, remaining)
        delayed = _with_late_members(cases, seed) if seed % 2 == 0 else cases
        outcome = simulate(cases if seed == 1 else _with_other_phases(delayed, seed), seed)
        assert all(outcome["groups"][group].keys() == fixture["outcome"]["groups"][group].keys() for group in remaining)
        found = {group: group_differences(plan, group, fixture["outcome"], outcome) for group in remaining}
        remaining = {group: sentences for group, sentences in found.items() if sentences}
        if not remaining:
            break
    return remaining
