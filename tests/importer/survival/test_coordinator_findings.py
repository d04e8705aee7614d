"""The findings about groups and transactions equal what such clients experience in a run.

`python -m tests.importer.survival.test_coordinator_findings FIRST_SEED COUNT` compares more clusters.
"""

import logging
import sys
from copy import deepcopy
from itertools import count
from random import Random

import pytest
from tests.importer.survival.generated_clusters import document_of, results_of, with_cases_as_variants

from fencepost.analysis.report.run_clock import RunClock
from fencepost.base.key_hash import key_hash
from fencepost.base.trace.groups import OffsetCommitted
from fencepost.base.trace.selection import select
from fencepost.base.trace.transactions import TransactionResolved
from fencepost.importer.inventory import ImportedNode, Inventory
from fencepost.scenario import make_plan, run_in_simulation

OFFSETS, TRANSACTIONS = "__consumer_offsets", "__transaction_state"
PARTITIONS = 6
"""Of each internal topic. Every broker leads one, so the result does not depend on where the placement starts."""

AUTO_COMMIT = {"enable.auto.commit": "true", "auto.commit.interval.ms": "1000"}
FAULT_AT_S, OUTAGE_S, OBSERVED_S = 5, 14, 5


def cluster_with_racks(seed):
    """With an odd seed, the input lists the internal topics. Otherwise only the broker configs describe them."""
    rng, inventory = Random(seed), Inventory()
    racks = rng.choice(["aab", "aabb", "aabb", "aaab", "abc", "aabc", "aabbcc", "aaabbb"])
    factors = {name: rng.choice([1, 2, 3, 3, 3, min(4, len(racks))]) for name in (OFFSETS, TRANSACTIONS)}
    minimums = {name: rng.choice([1, 2, 2, 3]) for name in (OFFSETS, TRANSACTIONS)}
    config = {
        "broker.session.timeout.ms": 3000,
        "broker.heartbeat.interval.ms": 500,
        "group.initial.rebalance.delay.ms": 0,
        "offsets.topic.num.partitions": PARTITIONS,
        "offsets.topic.replication.factor": factors[OFFSETS],
        "min.insync.replicas": minimums[OFFSETS],
        "transaction.state.log.num.partitions": PARTITIONS,
        "transaction.state.log.replication.factor": factors[TRANSACTIONS],
        "transaction.state.log.min.isr": minimums[TRANSACTIONS],
    }
    config = {name: str(value) for name, value in config.items()}
    brokers = list(range(1, len(racks) + 1))
    combined = rng.sample(brokers, 3) if rng.random() < 0.3 else []
    for number, rack in zip(brokers, racks, strict=True):
        inventory.nodes[number] = ImportedNode(True, number in combined, rack, config, True)
    for number, rack in enumerate("" if combined else rng.choice(["abc", "abc", "aab", "c"]), 100):
        inventory.nodes[number] = ImportedNode(False, True, rack, config, True)
    inventory.add_partition("data", 0, brokers, brokers)  # it survives whatever the controllers survive
    inventory.topic("data").config = {"min.insync.replicas": "1"}
    for name in (OFFSETS, TRANSACTIONS) if seed % 2 else ():
        inventory.topic(name).config = {"min.insync.replicas": str(minimums[name])}
        for index in range(PARTITIONS):
            replicas = rng.sample(brokers, factors[name])
            inventory.add_partition(name, index, replicas, replicas)
    return inventory


def ids(prefix):
    """Return a group ID or transactional ID for each partition of the internal topic."""
    return [
        next(key for number in count() if key_hash(key := f"{prefix}{number}") % PARTITIONS == index)
        for index in range(PARTITIONS)
    ]


def stopped_clients(document, variant):
    """Return the internal topics of which some client commits nothing in the last seconds of the failure."""
    document, groups, producers = deepcopy(with_cases_as_variants(document)), ids("g"), ids("t")
    load = {"produce": "data", "rate": "1/s"}
    document["clients"] = {
        "source": load,
        **{name: {"consume": "data", "group": name, "config": AUTO_COMMIT} for name in groups},
        **{name: {**load, "transactional-id": name, "transaction": "1s"} for name in producers},
    }
    patch, end_s = document["variants"][variant]["patch"], FAULT_AT_S + OUTAGE_S
    patch["steps"] = {"failure": patch["steps"]["failure"]}
    patch["steps"]["failure"] |= {"at": f"{FAULT_AT_S}s", "for": f"{OUTAGE_S}s"}
    patch |= {"duration": f"{end_s}s", "step-jitter": None, "overtime": None, "timer-phases": None}
    trace = run_in_simulation(make_plan(document, variant), 1, "", is_hashing=False).trace
    commits = [(traced.time_us, traced.event.group) for traced in select(trace, OffsetCommitted)]
    finished = select(trace, TransactionResolved)
    commits += [(traced.time_us, traced.node) for traced in finished if traced.event.outcome == "committed"]
    clock = RunClock.of(trace)
    before = {name for time_us, name in commits if clock.seconds(time_us) < FAULT_AT_S}
    assert before == {*groups, *producers}, "each client works until the failure"
    active = {name for time_us, name in commits if end_s - OBSERVED_S <= clock.seconds(time_us) < end_s}
    return {topic for topic, names in ((OFFSETS, groups), (TRANSACTIONS, producers)) if not active.issuperset(names)}


def compare(seed):
    """Return what stops according to the findings and in the runs, for each rack and for one broker."""
    document = document_of(cluster_with_racks(seed), full=True)
    failures = document["imported"]["failures"]
    broker = Random(seed).choice([name for name, kind in failures.items() if kind == "broker"])
    variants = [broker, *(name for name, kind in failures.items() if kind == "rack")]
    found = {column.variant: column.harmed.keys() - {"data"} for column in results_of(document, variants).columns}
    return found, {variant: stopped_clients(document, variant) for variant in variants}


@pytest.mark.thorough
@pytest.mark.parametrize("seed", [0, pytest.param(1, marks=pytest.mark.soak)])
def test_findings_name_the_clients_that_stop(seed):
    found, observed = compare(seed)
    assert found == observed
    assert any(observed.values())


def main(first, clusters):
    logging.disable()  # brokers log every write that a failure rejects
    has_difference = False
    for seed in range(first, first + clusters):
        found, observed = compare(seed)
        has_difference |= found != observed
        print(seed, f"agree: {found}" if found == observed else f"DIFFER: {found} but observed {observed}", flush=True)
    return int(has_difference)


if __name__ == "__main__":
    sys.exit(main(*map(int, sys.argv[1:])))
