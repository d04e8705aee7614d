"""A slow reference for the standard failures: each kind written by hand on every target, under a long fixed load.

    python -m tests.scenario.study.failures_by_hand [--designs 30] [--first 1] [--kinds N] [--moments 4]

It shares no code with the generator of the cases. A row is a *miss* if the table passes a check that the reference
breaks, or shows a wait that is shorter by more than a tenth and 2 s. `--kinds` draws that many kinds for each design.
"""

from __future__ import annotations

import argparse
import gc
from math import inf
from random import Random
from typing import NamedTuple

from fencepost.runtime.worker import silence_clients
from fencepost.scenario import make_plan, run_in_simulation
from fencepost.scenario.language.planning.standard_failures import SEEDS
from fencepost.scenario.study.study import StudyRequest, cases_of

LOAD_S = 50
RACKS = "abc"


def design(seed):
    """Return a small design. Its timeouts are short, so that the fixed load outlasts them several times."""
    rng = Random(f"design/{seed}")
    rate, partitions = rng.choice((2, 3, 4)), rng.choice((1, 2, 3))
    topic = {"partitions": partitions, "replication-factor": 3, "config": {"min.insync.replicas": 2}}
    topics, clients = {"orders": topic}, {"shop": _producer(rng, rate)}
    checks = ["delay(shop) < 900s", "delay(group:billing) < 900s", "no-lost-acks", "no-duplicates"]
    copier = rng.choice((None, None, "consume", "transact"))
    if copier:
        topics["copies"] = topic
        clients["job"] = _member(rng, rate, "job", {copier: "orders", "to": "copies"})
        checks += ["delay(group:job) < 900s", "copied-at-least-once"]
    clients["worker"] = _member(rng, rate, "billing", {"consume": "copies" if copier else "orders"})
    if copier == "transact":
        clients["job"]["config"] |= {"transaction.timeout.ms": 15000}
        clients["job"]["abort-every"] = 0
        clients["worker"]["config"]["isolation.level"] = "read_committed"
    config = {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}
    if rng.random() < 0.3:
        config["replica.selector.class"] = "org.apache.kafka.common.replica.RackAwareReplicaSelector"
        clients["worker"]["config"]["client.rack"] = rng.choice(RACKS)
    brokers = [{"id": f"b{number}", "rack": rack} for number, rack in enumerate(RACKS * rng.choice((1, 1, 2)), 1)]
    if rng.random() < 0.15:
        config["share.coordinator.state.topic.num.partitions"] = 1
        clients["worker"] = _share_member(clients["worker"])
    return {
        "lab": "v2",
        "name": f"design-{seed}",
        "cluster": {"brokers": brokers, "controllers": 1, "config": config, "topics": topics},
        "clients": clients,
        "expect": [{"finally": check} for check in (*checks, "worked-at-least-once")],
    }


def _library(rng, *, needs_java=False):
    if rng.random() < 0.5 or needs_java:
        return {"library": "java", "config": {"request.timeout.ms": 8000}}
    return {"library": "librdkafka", "config": {"socket.timeout.ms": 8000}}


def _producer(rng, rate):
    producer = {"produce": "orders", "rate": f"{rate}/s", **_library(rng)}
    if producer["library"] == "librdkafka" and rng.random() < 0.5:
        producer["config"]["queue.buffering.max.messages"] = rng.choice((20, 60))
    return producer


def _member(rng, rate, group, role):
    member = {**role, "group": group, "committed": "end", "instances": 2, "rack": ["a", "b"]}
    member |= _library(rng, needs_java="transact" in role)
    member["config"]["session.timeout.ms"] = 7000
    if busy_share := rng.choice((0, 0.05, 0.3, 0.6)):
        member["work"] = f"{round(1000 * busy_share / rate)}ms"
    if "consume" in role and (commit := rng.choice((None, "after", "after" if "to" in role else "before"))):
        member["commit"] = commit
    return member


def _share_member(member):
    kept = {key: value for key, value in member.items() if key in ("consume", "instances", "rack", "work")}
    return kept | {"share-group": "billing", "config": {"request.timeout.ms": 8000}}


def faults(document):
    """Return the steps of each kind, with one list for each target."""
    brokers = [broker["id"] for broker in document["cluster"]["brokers"]]
    groups = [name for name, client in document["clients"].items() if "instances" in client]
    members = [f"{name}-{number}" for name in groups for number in (1, 2)]
    zones = [
        (brokers[index :: len(RACKS)], [f"{name}-{index + 1}" for name in groups if index < 2])
        for index in range(len(RACKS))
    ]
    slow = {"operations": ["write"], "latency": "500ms", "for": "10s"}
    roll = {"surge": "25%", "unavailable": "25%", "up": "10s"}
    return {
        "broker-crash": [[{"kill": name}] for name in brokers],
        "broker-silent": [[{"isolate": name}] for name in brokers],
        "broker-pause": [[{"pause": name, "for": "5s"}] for name in brokers],
        "slow-disk": [[{"disk-slow": name, **slow}] for name in brokers],
        "broker-restart": [[{"rolling-restart": "brokers", "down": "2s", "up": "1s", "rejoin": "10m"}]],
        "controller-crash": [[{"kill": "c1"}]],
        "controller-silent": [[{"isolate": "c1"}]],
        "zone-crash": [[{"kill": [*own, *lost], "lost": bool(lost)}] for own, lost in zones],
        "zone-silent": [
            [{"isolate": [*own, *lost]}, *([{"after": "fault", "kill": lost, "lost": True}] if lost else [])]
            for own, lost in zones
        ],
        "consumer-crash": [[{"kill": name, "for": "2s"}] for name in members],
        "consumer-pause": [[{"pause": name, "for": "5s"}] for name in members],
        "deploy": [[{"rolling-restart": name, **roll}] for name in groups],
        "connection-silent": [[{"blackhole": f"clients -> {name}"}] for name in brokers],
        "client-cut": [[{"isolate": "clients", "for": "10s"}]],
    }


def _worst(runs):
    """Return each check's greatest figure with its run. A violated one has no bound. An undecided one is omitted."""
    worst = {}
    for plan, seed in runs:
        for check in run_in_simulation(plan, seed, "", is_hashing=False, narrated=()).result.checks:
            if check.id.startswith("check-") and check.outcome != "unknown":
                figure = inf if check.outcome == "violated" else check.margin.figure
                run = f"{plan.variant or plan.document['steps']} on seed {seed}"
                worst[check.statement] = max((figure, run), worst.get(check.statement, (0, "")))
        gc.collect()
    return worst


def by_hand(document, kind, moments):
    rng = Random(f"{document['name']}/{kind}")
    started_us = 6_000_000 if "share-group" in document["clients"]["worker"] else 0  # the other groups are running
    runs = []
    for first, *further in faults(document)[kind]:
        for _ in range(moments):
            steps = [{"id": "fault", "at": f"{started_us + rng.randrange(2_000_000, 8_000_000)}us", **first}, *further]
            plan = make_plan(document | {"steps": steps, "duration": f"{LOAD_S}s", "timer-phases": "varied"})
            runs.append((plan, rng.randrange(100, 10_000)))
    return _worst(runs)


def in_table(document, kind):
    plans = cases_of(StudyRequest(document=document | {"failures": [kind]})).plans
    return _worst((plan, seed) for plan in plans for seed in range(1, 1 + SEEDS))


class Row(NamedTuple):
    """The checks in which the table is clearly below the reference, and those in which its wait is clearly above."""

    misses: list[str]
    longer: list[str]


def compare(document, kind, moments):
    table, reference = in_table(document, kind), by_hand(document, kind, moments)
    row = Row([], [])
    for check, (expected, by_hand_run) in reference.items():
        shown, case = table.get(check, (None, "undecided"))
        text = f"{check}: {shown} in the table ({case}), {expected} by hand ({by_hand_run})"
        if shown is None or expected > max(1.1 * shown, shown + 2):
            row.misses.append(text)
        elif inf > shown > max(1.1 * expected, expected + 2):
            row.longer.append(text)
    return row


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    for option, default in (("--designs", 30), ("--first", 1), ("--kinds", None), ("--moments", 4)):
        parser.add_argument(option, type=int, default=default)
    options, rows = parser.parse_args(), []
    silence_clients()
    for seed in range(options.first, options.first + options.designs):
        document = design(seed)
        kinds = list(faults(document))
        for kind in Random(seed).sample(kinds, options.kinds or len(kinds)):
            rows.append(row := compare(document, kind, options.moments))
            findings = [*(f"MISS {text}" for text in row.misses), *(f"longer {text}" for text in row.longer)]
            print(f"design {seed}, {kind}: {'; '.join(findings) or 'agrees'}", flush=True)
    missed, agreeing = sum(bool(row.misses) for row in rows), sum(not any(row) for row in rows)
    print(f"Of {len(rows)} rows, {agreeing} agree and {missed} miss something.")
    raise SystemExit(1 if missed else 0)


if __name__ == "__main__":
    main()
