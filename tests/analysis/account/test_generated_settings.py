"""Tests the timers that an account names by experiment, in generated deployments with racks and overlapping faults.

    python -m tests.analysis.account.test_generated_settings FIRST END

If parts with a fifth of a wait name a timer, then a half of it, a quarter or its minimum must shorten the wait. If that
needs another timer too, the account must have that one as running meanwhile. If a send failed on a timer, then twice
its value must change the send's outcome or time.
"""

import logging
import sys
from collections import Counter
from copy import deepcopy
from dataclasses import replace
from random import Random

import pytest
import yaml
from tests.analysis.account.account_consistency import (
    FOLLOWER,
    LEADER,
    NEIGHBORHOOD_S,
    ROUNDING_S,
    SHRINKAGE,
    inconsistencies,
    reported_waits,
)

from fencepost.analysis.account.link import Config
from fencepost.analysis.report.account_text import account_lines
from fencepost.analysis.report.run_clock import RunClock
from fencepost.base.trace.events import RecordAcknowledged, RecordConsumed, RecordFailed, RecordSent, RecordUnknown
from fencepost.base.trace.selection import select
from fencepost.scenario import make_plan, run_in_simulation

MAIN_SHARE = 0.2
MINIMA_MS = {
    "broker.session.timeout.ms": 2500,
    "group.consumer.session.timeout.ms": 6000,
    "session.timeout.ms": 3500,
    "max.poll.interval.ms": 1000,
    "replica.lag.time.max.ms": 1000,
    "request.timeout.ms": 700,
}
"""These must outlast a heartbeat, a batch or a fetch."""
MINIMUM_MS = 50

LEADER_RETURNS, COORDINATOR_IS_CUT_OFF, SHORT_ABSENCE, LOST_RACK, NO_SUCCESSOR = 2, 10, 31, 89, 208
READ_AFTER_PAUSE, LATE_HEARTBEAT, STALE_LEADER, SLOW_READER = 248, 250, 283, 288

BROKER_SESSION, REQUEST, DELIVERY = "broker.session.timeout.ms", "request.timeout.ms", "delivery.timeout.ms"
CONFIRMED_TIMERS = {
    LEADER_RETURNS: ({BROKER_SESSION}, {REQUEST}, set()),
    COORDINATOR_IS_CUT_OFF: ({REQUEST}, {BROKER_SESSION}, {REQUEST}),
    SHORT_ABSENCE: (set(), set(), set()),
    LOST_RACK: ({"max.poll.interval.ms"}, {BROKER_SESSION}, {DELIVERY}),
    NO_SUCCESSOR: (set(), set(), set()),
    READ_AFTER_PAUSE: ({"session.timeout.ms"}, {BROKER_SESSION}, {REQUEST}),
    LATE_HEARTBEAT: ({"group.consumer.session.timeout.ms"}, set(), set()),
    STALE_LEADER: ({REQUEST}, {BROKER_SESSION}, set()),
    SLOW_READER: (set(), {BROKER_SESSION}, {DELIVERY}),
}
"""By rare seed: the main timers of its wait, those that ran meanwhile, and those on which a send failed."""

RACKS = ["a", "b", "c"]
BROKER_CONFIG = {
    "offsets.topic.num.partitions": 1,
    "group.min.session.timeout.ms": MINIMUM_MS,
    "group.consumer.min.session.timeout.ms": MINIMA_MS["group.consumer.session.timeout.ms"],
    "group.consumer.min.heartbeat.interval.ms": MINIMUM_MS,
    "group.consumer.session.timeout.ms": 15000,
}
PRODUCERS = [
    {},
    {"request.timeout.ms": 7000},
    {"request.timeout.ms": 2000, "delivery.timeout.ms": 5000, "max.block.ms": 5000},
    {"request.timeout.ms": 3000, "retries": 0},
]
MEMBERS = [
    {"session.timeout.ms": 12000},
    {"session.timeout.ms": 20000, "max.poll.interval.ms": 8000},
    {"session.timeout.ms": 12000, "partition.assignment.strategy": "cooperative-sticky"},
    {"session.timeout.ms": 12000, "group.instance.id": "worker"},
    {"group.protocol": "consumer"},
]
FAULTS = [
    *({verb: node} for verb in ("kill", "pause", "isolate") for node in (LEADER, "worker-1", "rack(a)")),
    *({verb: node} for verb in ("kill", "pause") for node in (FOLLOWER, "coordinator(group:billing)")),
    {"stop": LEADER},
    {"stop": "worker-2"},
    {"reconfigure": {"client": "worker-2", "work": "3s"}},
]
DEPLOYMENTS = [
    {"rolling-restart": "worker", "down": "2s", "up": "2s"},
    {"rolling-restart": "worker", "surge": 1, "up": "3s"},
    {"scale": "worker", "to": 3},
    {"scale": "worker", "to": 1},
]


def generated(seed):
    """The steps begin within a few seconds of each other, so that most of them overlap."""
    rng = Random(seed)
    cluster = {
        "brokers": [{"id": f"b{number}", "rack": rack} for number, rack in enumerate(RACKS, 1)],
        "controllers": [{"id": f"c{number}", "rack": rack} for number, rack in enumerate(RACKS, 1)],
        "config": BROKER_CONFIG,
        "topics": {"orders": {"partitions": 3, "replication-factor": 3, "config": {"min.insync.replicas": 2}}},
    }
    if rng.random() < 0.7:
        cluster["controllers"] = 1
    worker = {"consume": "orders", "group": "billing", "instances": 2, "rack": RACKS[:2]}
    clients = {
        "shop": {"produce": "orders", "rate": "4/s", "config": rng.choice(PRODUCERS)},
        "worker": worker | {"config": {"auto.offset.reset": "earliest", **rng.choice(MEMBERS)}},
    }
    actions = [fault | {"for": f"{rng.choice([5, 12, 20])}s"} for fault in rng.sample(FAULTS, rng.randint(1, 2))]
    if rng.random() < 0.4:
        actions.insert(rng.randint(0, len(actions)), rng.choice(DEPLOYMENTS))
    times_s = sorted(rng.sample(range(9, 16), len(actions)))
    steps = [
        {"id": f"f{at_s}", "at": f"{at_s}s", **action, "optional": True}
        for at_s, action in zip(times_s, actions, strict=True)
    ]
    return {"lab": "v2", "name": "drawn", "duration": "22s", "cluster": cluster, "clients": clients, "steps": steps}


def simulated(document, seed, **options):
    return run_in_simulation(make_plan(document), seed, "", is_hashing=False, **options)


def with_values(document, seed, values):
    """Run with other values of some timers. A member's value is changed in all instances."""
    changed = deepcopy(document)
    for timer, value_ms in values.items():
        owner = changed["clients"][timer.owner.partition("-")[0]] if timer.owner else changed["cluster"]
        owner["config"][timer.name] = value_ms
    return simulated(changed, seed, narrated=())


def timers_of(link):
    timers = (config for config in link.configs if config.name.endswith(".ms"))
    return [replace(timer, owner=timer.owner.partition("-")[0]) for timer in timers]


def lower_values(timer):
    value_ms, minimum_ms = int(timer.value), MINIMA_MS.get(timer.name, MINIMUM_MS)
    return [max(minimum_ms, lower_ms) for lower_ms in (value_ms // 4, 0, value_ms // 2)]


def wait_in_partition(run, harm):
    """Return the longest wait of the records that were sent to the harm's partition at about its start."""
    sends = (sent.event for sent in select(run.trace, RecordSent))
    values = {sent.value for sent in sends if f"{sent.topic}-{sent.partition}" == harm.partition}
    if harm.kind == "read-wait":  # a send that failed may have left nothing to read
        failed = {one.event.value for one in select(run.trace, RecordFailed, RecordUnknown)}
        values -= failed - {read.event.value for read in select(run.trace, RecordConsumed)}
    waits = [wait for value, wait in reported_waits(run, harm).items() if value in values]
    return max((wait_s for at_s, wait_s in waits if 0 <= at_s - harm.start_s + ROUNDING_S <= NEIGHBORHOOD_S), default=0)


def main_timers(account):
    """Return the timers that are named for at least a fifth of a wait, with their seconds."""
    named_s = Counter()
    for part in account.parts:
        named_s.update(dict.fromkeys(timers_of(part), part.wait_s))
    return {timer: time_s for timer, time_s in named_s.items() if time_s >= MAIN_SHARE * account.wait_s}


def timers_meanwhile(account):
    return [timer for link in account.links if link.meanwhile_s for timer in timers_of(link)]


def expired_timers(account):
    return [timer for link in account.links if link.kind == "gave-up" for timer in timers_of(link)]


def idle_timers(document, seed, account):
    """Yield the timers of a wait's main parts that do not shorten it."""
    meanwhile = timers_meanwhile(account)

    def shortens(timers, by_s):
        trials = dict.fromkeys(zip(*map(lower_values, timers), strict=True))
        runs = (with_values(document, seed, dict(zip(timers, values, strict=True))) for values in trials)
        return any(wait_in_partition(run, account.harm) <= account.wait_s - by_s for run in runs)

    for timer, time_s in main_timers(account).items():
        if shortens([timer], SHRINKAGE * time_s):
            continue
        if not (meanwhile and shortens([timer, *meanwhile], SHRINKAGE * time_s)):
            yield f"idle: no lower value of {timer} shortens the wait"


def ending_of(run, value):
    """Return the kind and the time of a send's outcome."""
    outcomes = select(run.trace, RecordAcknowledged, RecordFailed, RecordUnknown)
    clock = RunClock.of(run.trace)
    return next(((one.event.kind, clock.seconds(one.time_us)) for one in outcomes if one.event.value == value), None)


def unexpired_timers(document, seed, run, account):
    """Yield the timers on which a send is said to have failed, and which do not affect it."""
    for timer in expired_timers(account):
        kind, at_s = ending_of(run, account.harm.value)
        raised = ending_of(with_values(document, seed, {timer: 2 * int(timer.value)}), account.harm.value)
        if raised == (kind, pytest.approx(at_s, abs=ROUNDING_S)):
            yield f"unexpired: the send fails at the same time with twice {timer}"


def first_account(run, *kinds):
    return next((each for each in run.result.accounts if each.harm and each.harm.kind in kinds), None)


def problems_of(seed):
    """Return the problems of a run's first wait and its first failed send, followed by what reproduces them."""
    document = generated(seed)
    run, problems = simulated(document, seed), []
    if wait := first_account(run, "send-wait", "read-wait"):
        found = [*inconsistencies(run, wait), *idle_timers(document, seed, wait)]
        problems += [*found, *account_lines(wait)] if found else []
    if failure := first_account(run, "failed-send"):
        found = list(unexpired_timers(document, seed, run, failure))
        problems += [*found, *account_lines(failure)] if found else []
    scenario = yaml.safe_dump({key: document[key] for key in ("clients", "steps")}, default_flow_style=None, width=200)
    return "\n".join([f"# seed {seed}", *problems, scenario]) if problems else ""


@pytest.mark.extended
@pytest.mark.parametrize("seed", [0, *CONFIRMED_TIMERS])
def test_named_timers_decide_the_wait_or_the_failure(seed):
    assert problems_of(seed) == ""


@pytest.mark.thorough
@pytest.mark.extended_except(r"\[(2|10|31|89|250)\]")
@pytest.mark.parametrize("seed", CONFIRMED_TIMERS)
def test_rare_case_names_the_timers_that_the_experiment_confirms(seed):
    run = simulated(generated(seed), seed)
    wait, failure = first_account(run, "send-wait", "read-wait"), first_account(run, "failed-send")
    assert list(inconsistencies(run, wait)) == []
    named = main_timers(wait), timers_meanwhile(wait), expired_timers(failure) if failure else ()
    assert tuple({timer.name for timer in timers} for timers in named) == CONFIRMED_TIMERS[seed]


@pytest.mark.extended
def test_timer_that_decides_nothing_is_refuted():
    document = generated(0) | {"steps": [{"at": "9s", "kill": LEADER}]}
    document["clients"]["shop"]["config"] = PRODUCERS[2]
    run, wrong = simulated(document, 0), (Config("max.block.ms", "5000", "shop"),)

    def mislabeled(account):
        return replace(account, links=tuple(replace(link, configs=wrong) for link in account.links))

    assert list(idle_timers(document, 0, mislabeled(first_account(run, "send-wait", "read-wait"))))
    assert list(unexpired_timers(document, 0, run, mislabeled(first_account(run, "failed-send"))))


if __name__ == "__main__":
    logging.disable()
    seeds, failures = range(*map(int, sys.argv[1:])), 0
    for seed in seeds:
        if problems := problems_of(seed):
            failures += 1
            print(problems, flush=True)
    print(f"{failures} of {len(seeds)} seeds failed.")
    sys.exit(bool(failures))
