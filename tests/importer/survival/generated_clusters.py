"""Generates clusters, and compares the findings of their reduced imports with those of `--full`.

`python -m tests.importer.survival.generated_clusters FIRST_SEED COUNT` compares more of them than the tests do.
"""

import sys
from random import Random
from unittest.mock import patch

from fencepost.base.features import ELR_FEATURE
from fencepost.importer import reduction
from fencepost.importer.generator import generate_scenario
from fencepost.importer.inventory import ImportedClient, ImportedNode, Inventory
from fencepost.scenario import make_all_plans, read_document, run_in_simulation
from fencepost.scenario.language.planning.planner import with_failures
from fencepost.scenario.run.survival.findings import SurvivalResults


def generated_cluster(seed, brokers=5, topics=9):
    """The four lowest bits of the seed select combined nodes, acks=1, ephemeral storage and an old release."""
    rng, inventory = Random(seed), Inventory()
    is_combined, has_acks_1, has_ephemeral, is_old = (bool(seed >> bit & 1) for bit in range(4))
    racks = rng.choice([[""], ["a", "b"], ["a", "b", "c"]])
    config = {"broker.session.timeout.ms": "3000", "broker.heartbeat.interval.ms": "500"}
    for number in range(1, brokers + 1):
        is_controller = is_combined and number <= 3
        node = inventory.nodes[number] = ImportedNode(True, is_controller, racks[number % len(racks)], config, True)
        node.is_ephemeral = has_ephemeral and number > 3
    if has_acks_1:
        inventory.producers.append(ImportedClient("java", {"acks": "1"}))
    if is_old:
        inventory.features[ELR_FEATURE] = 0
    shapes = [(3, 2), *rng.sample([(1, 1), (1, 2), (2, 1), (2, 2), (3, 1), (3, 3)], 2)]
    for name in ("__consumer_offsets", *(f"t{number}" for number in range(topics))):
        factor, min_isr = rng.choice(shapes)
        for index in range(rng.randint(1, 4)):
            replicas = rng.sample(range(1, brokers + 1), factor)
            inventory.add_partition(name, index, replicas, replicas)
        other = rng.choice([{}, {}, {}, {"cleanup.policy": "compact"}, {"unclean.leader.election.enable": "true"}])
        inventory.topic(name).config = {"min.insync.replicas": str(min_isr), **other}
    return inventory


def document_of(inventory, *, full=False):
    """Import with limits so low that even a small cluster is reduced."""
    with patch.multiple(reduction, BROKERS_KEPT=4, TOPICS_KEPT=0):
        return read_document(generate_scenario(inventory, "generated", racks={}, topics=None, full=full))


def with_cases_as_variants(document):
    """Return a document whose cases can be edited."""
    return {key: value for key, value in with_failures(document).items() if key != "failures"}


def results_of(document, variants=None, overrides=()):
    base, *plans = make_all_plans(document, overrides)
    results, imported = SurvivalResults(base), base.scenario.imported
    chosen = (plan for plan in plans if imported.failure_key(plan.variant) in (variants or imported.failures))
    results.add_worst((plan.variant, run_in_simulation(plan, 1, "", is_hashing=False).observation) for plan in chosen)
    return results


def facts_of(results):
    """Return every harm to every partition, every cause, and every unknown result."""
    return {
        *(
            (column.name, topic, index, harm)
            for column in results.columns
            for topic, own in column.harmed.items()
            for index, impact in own.items()
            for harm in impact.harms
        ),
        *(
            (column.name, topic, "unknown")
            for column in results.columns
            for topic, impact in column.topics.items()
            if impact.is_unknown
        ),
        *((each.effect, each.cause, topic) for each in results.findings() for topic in each.topics),
    }


def compare(seed):
    """Return the facts of the reduced import and those of the full one, in which each partition is measured.

    Unsynced records survive a power loss by chance. There, the reduced import may report more losses, but never fewer.
    """
    reduced, full = (facts_of(results_of(document_of(generated_cluster(seed), full=full))) for full in (False, True))
    spared = {fact for fact in reduced - full if (fact[0], fact[-1]) == ("power loss", "loses-records")}
    return reduced - spared, full


def main(first, count):
    has_difference = False
    for seed in range(first, first + count):
        reduced, full = compare(seed)
        has_difference |= reduced != full
        print(
            f"{seed}: {len(full & reduced)} agree; only reduced {[*reduced - full]}; only full {[*full - reduced]}",
            flush=True,
        )
    return int(has_difference)


if __name__ == "__main__":
    sys.exit(main(*map(int, sys.argv[1:])))
