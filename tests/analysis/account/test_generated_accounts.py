"""Tests the account of a wait by experiment, in generated scenarios.

    python -m tests.analysis.account.test_generated_accounts FIRST END

The parts must add up to the wait that the clients reported, and their evidence must be in the trace. The scenario then
runs twice more. Without the steps that the account names, the wait must shrink. With only those, it must remain.

An earlier step also shifts timers, such as that of a consumer's next commit. That does not make it a cause, so a wait
also remains if the named steps lead to it with other phases of the timers, which other seeds have.
"""

import logging
import sys
from dataclasses import replace
from random import Random
from typing import NamedTuple

import pytest
import yaml
from tests.analysis.account.account_consistency import (
    FOLLOWER,
    LEADER,
    NEIGHBORHOOD_S,
    SHRINKAGE,
    inconsistencies,
    reported_waits,
)

from fencepost.analysis.report.account_text import account_lines
from fencepost.base.trace.events import (
    StepFired,
    base_step,
)
from fencepost.base.trace.selection import select
from fencepost.scenario import make_plan, run_in_simulation

PHASE_S = {"fast": 1.5, "kafka": 3.5}
"""Removing a step changes the phases of heartbeats and backoffs, and so a wait by up to this much."""

OTHER_PHASES = 4

RESTART_SHIFTS_A_COMMIT, SLOW_FOLLOWER_RETURNS, FORMER_LEADER_WITHOUT_QUORUM = 241, 250, 320

FAULTS = [
    *({verb: node} for verb in ("kill", "stop", "pause", "isolate") for node in (LEADER, LEADER, FOLLOWER)),
    *({verb: "majority(controllers)"} for verb in ("kill", "pause")),
    {"kill": "active-controller"},
    {"kill": "followers(orders-0)"},
    *({verb: "w1"} for verb in ("kill", "stop", "pause", "isolate")),
    {"isolate": "shop"},
    {"drop": f"{LEADER} -> shop"},
    {"slow": f"{LEADER} -> followers(orders-0)", "latency": "2s"},
    {"slow": f"{LEADER} -> w1", "latency": "2s"},
    {"quota": {"client": "w1", "consumer-byte-rate": "1KB/s"}},
    {"quota": {"client": "shop", "producer-byte-rate": "1KB/s"}},
]
GROUP_FAULTS = [
    *({verb: "coordinator(group:billing)"} for verb in ("kill", "pause")),
    *({verb: "w2"} for verb in ("kill", "stop", "pause")),
    {"reconfigure": {"client": "w1", "work": "4s"}},
]


def generated(seed):
    """Odd seeds have a group of two. The steps begin after its start-up, and name roles instead of brokers."""
    rng, has_group = Random(seed), seed % 2
    topic = {"partitions": 2 if has_group else 1, "config": {"min.insync.replicas": rng.randint(1, 2)}}
    cluster = {
        "controllers": rng.choice([1, 3]),
        "profile": rng.choice(["fast", "kafka"]),
        "config": {"offsets.topic.num.partitions": 1},
        "topics": {"orders": {**topic, "replication-factor": 3}},
    }
    config = {"auto.offset.reset": "earliest"}
    if has_group:
        config |= rng.choice([{"session.timeout.ms": rng.choice([6000, 12000])}, {"group.protocol": "consumer"}])
    member = {"consume": "orders", "config": config} | ({"group": "billing"} if has_group else {})
    clients = {"shop": {"produce": "orders", "rate": "4/s", "size": "1KB"}, "w1": member}
    faults = rng.sample(FAULTS + 2 * GROUP_FAULTS * has_group, rng.randint(1, 3))
    steps = []
    for at_s, fault in zip(sorted(rng.sample(range(9, 24), len(faults))), faults, strict=True):
        length = {} if "quota" in fault else {"for": f"{rng.choice([2, 5, 12, 20])}s"}
        steps.append({"id": f"f{at_s}", "at": f"{at_s}s", **fault, **length, "optional": True})
    clients |= {"w2": member} if has_group else {}
    return {"lab": "v2", "name": "drawn", "duration": "30s", "cluster": cluster, "clients": clients, "steps": steps}


def run_with(document, step_ids, seed):
    steps = [step for step in document["steps"] if step["id"] in step_ids]
    return run_in_simulation(make_plan({**document, "steps": steps}), seed, "", is_hashing=False)


def longest_wait_near(run, harm):
    waits = reported_waits(run, harm).values()
    return max((wait_s for at_s, wait_s in waits if abs(at_s - harm.start_s) <= NEIGHBORHOOD_S), default=0)


def with_same_targets(document, run):
    """Name the processes that the steps hit. Without an earlier step, a role may belong to another broker."""
    hit = {base_step(fired.event.step): fired.event for fired in select(run.trace, StepFired)}

    def pinned(step):
        fired = hit.get(step["id"])
        is_on_process = fired and fired.action in ("kill", "stop", "pause", "isolate")
        return {**step, fired.action: list(fired.targets)} if is_on_process else step

    return {**document, "steps": list(map(pinned, document["steps"]))}


def refutations(document, seed, run, account):
    all_steps, named = {step["id"] for step in document["steps"]}, set(map(base_step, account.steps))
    if named:
        without_s = longest_wait_near(run_with(document, all_steps - named, seed), account.harm)
        if without_s > (1 - SHRINKAGE) * account.wait_s:
            yield f"root: without {sorted(named)}, the wait is still {without_s:.1f} s"
    if named != all_steps:
        least_s = (1 - SHRINKAGE) * account.wait_s - PHASE_S[document["cluster"]["profile"]]
        repeats = [(document, seed), (with_same_targets(document, run), seed)]
        repeats += [(document, seed + 1 + number) for number in range(OTHER_PHASES)]
        waits_s = (longest_wait_near(run_with(repeated, named, own), account.harm) for repeated, own in repeats)
        if all(wait_s < least_s for wait_s in waits_s):
            yield f"omitted: without {sorted(all_steps - named)}, the wait stays below {least_s:.1f} s"


class Trial(NamedTuple):
    account: object
    problems: list[str]
    text: str


def trial(seed):
    """Return the first account of a wait with its problems, or None if the run had no unusual wait."""
    document = generated(seed)
    run = run_with(document, {step["id"] for step in document["steps"]}, seed)
    account = next((each for each in run.result.accounts if each.harm and each.harm.kind.endswith("-wait")), None)
    if account is None:
        return None
    problems = [*inconsistencies(run, account), *refutations(document, seed, run, account)]
    scenario = yaml.safe_dump(document, default_flow_style=None, sort_keys=False, width=200)
    return Trial(account, problems, "\n".join([f"# seed {seed}", *problems, *account_lines(account), scenario]))


@pytest.mark.thorough
@pytest.mark.extended_except(r"\[3\]")
@pytest.mark.parametrize(
    "seed",
    [
        *(1, 3, 4, SLOW_FOLLOWER_RETURNS, FORMER_LEADER_WITHOUT_QUORUM),
        RESTART_SHIFTS_A_COMMIT,  # it needs other phases of the timers
        *(pytest.param(seed, marks=pytest.mark.soak) for seed in (0, 2, 5)),
    ],
)
def test_account_adds_up_and_names_the_steps_that_its_wait_needs(seed):
    tried = trial(seed)
    assert tried.problems == [], tried.text


@pytest.mark.extended
def test_restart_that_only_shifts_a_commit_is_not_named():
    run = run_with(generated(RESTART_SHIFTS_A_COMMIT), {"f11", "f19", "f20"}, RESTART_SHIFTS_A_COMMIT)
    account = run.result.accounts[0]
    assert account.steps == ("f19", "f20")
    assert list(inconsistencies(run, account)) == []


@pytest.mark.extended
def test_account_without_a_needed_step_is_refuted():
    document = generated(RESTART_SHIFTS_A_COMMIT)
    run = run_with(document, {"f11", "f19", "f20"}, RESTART_SHIFTS_A_COMMIT)
    account = run.result.accounts[0]
    assert account.steps == ("f19", "f20")
    incomplete = replace(account, links=tuple(link for link in account.links if "f20" not in link.steps))
    *_, last = refutations(document, RESTART_SHIFTS_A_COMMIT, run, incomplete)
    assert last.startswith("omitted: without ['f11', 'f20']")


if __name__ == "__main__":
    logging.disable()
    trials = list(filter(None, map(trial, range(*map(int, sys.argv[1:])))))
    failures = [tried.text for tried in trials if tried.problems]
    waited_s, unexplained_s = (
        sum(getattr(one.account, name) for one in trials) for name in ("wait_s", "unexplained_s")
    )
    print(*failures, sep="\n")
    print(f"{len(trials)} runs had a wait, and {len(failures)} failed.")
    print(f"{unexplained_s:.1f} of {waited_s:.1f} s are unexplained.")
    sys.exit(bool(failures))
