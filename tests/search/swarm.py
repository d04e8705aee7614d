"""Turns a seed into a scenario: random settings, aimed steps, and often the faults of `fencepost explore`.

Each seed turns on a random subset of the settings and clients, and runs for up to 12 simulated seconds. In each of its
rounds, an *aim* prolongs some work, an *action* interrupts it, and a *consequence* makes the cluster depend on the
result. Several controllers have their own rounds meanwhile. A fifth of the seeds have the faults of `explore`.

- Settings: flushing, small segments and fetches, compaction, retention, snapshots, log directories, changes of voters,
  a release from 3.9 to 4.4, its rolling upgrade, unclean elections, the safeguards, combined nodes.
- Clients: plain and transactional producers, a copier, a consumer, a group of consumers or of copiers with either or
  both protocols, a share group.
- Aims: a sync, cleaning, move, snapshot, election, ISR change, transaction or rebalance; a diverging replica or voter;
  a late request or a lost response; a copier that its group replaces.
- Actions: fail a node, recreate the topic, trim, add a partition, reassign, reconfigure, reuse an address.
- Consequences: fail the other replicas, the next leader or the controller; return the leadership; restart a client or
  every node.

Transactions are checked under compaction and retention too. `make soak` requires the search to find the two bugs in
`tests/mutants/flusher_mutants.py` within 300 seeds.
"""

from __future__ import annotations

import traceback
from dataclasses import replace
from functools import partial
from random import Random

from tests.search.consequences import expose
from tests.search.draft import Draft, at
from tests.search.exemptions import exempting_known_patterns
from tests.search.settings import DURATION_MS, draw_features, draw_layout, draw_release, draw_scenario, draw_sharing
from tests.search.state.node_comparison import with_state_compared
from tests.search.steps import add_rounds
from tests.search.stuck_clients import CLIENTS_RECOVER

from fencepost.analysis.invariants.catalogue.reassignment_waits_for_isr import ReassignmentWaitsForIsr
from fencepost.scenario import Document, Failure, Plan, ScenarioError, Trial, explored, make_plan, try_document
from fencepost.scenario.explore.budget import expectations, guarantees_of
from fencepost.scenario.explore.generate import LOSSES, WITH_LOSSES
from fencepost.scenario.explore.steps import LossBudget
from fencepost.scenario.explore.trial import crash_of
from fencepost.scenario.explore.upgrades import add_restarts_and_upgrades
from fencepost.scenario.explore.voter_changes import add_voter_changes

WITH_FAULTS = 0.2
"""The fraction of seeds that have the faults of `explore`. Those make many aimed steps miss."""

LOG_START = "log-start-needs-deletion"
"""Finds a wrong checkpoint on any replica. The checks of `explore` see it only on one that later leads."""


def scenario_of(seed: int) -> Document:
    """Return the scenario of a seed."""
    rng = Random(f"{seed}/search")
    release, features = draw_release(Random(f"{seed}/release"), draw_features(rng))
    features += draw_layout(seed) + draw_sharing(seed, features)
    drawn = draw_scenario(rng, features, release)
    plan = make_plan(drawn)
    document = explored(drawn, seed) | {"clients": drawn["clients"]}
    if rng.random() < WITH_FAULTS:
        document["steps"] += _steps_around(document["steps"], plan, rng, features)
    else:
        del document["cluster"]["network"]  # on a slow network, a step arrives after the work that it was aimed at
        document |= _aimed_schedule(plan, rng, features)
    return document | {"expect": _checks(plan, document["steps"])}


def _aimed_schedule(plan: Plan, rng: Random, features: list[str]) -> Document:
    loses_data = guarantees_of(plan).losses_max > 0 and rng.random() < WITH_LOSSES
    # A wiped voter may elect a leader that lacks entries, and a dynamic quorum needs an operator to add it again.
    survives_wipe = "combined" not in features or ("safeguards" in features and "voters" not in features)
    verbs = [verb for verb in (*LOSSES, "torn-write") if verb != "wipe" or survives_wipe]
    losses = LossBudget(rng.choice(verbs), 1) if loses_data else LossBudget()
    draft = Draft(plan, rng, features, losses)
    needed_ms = add_rounds(draft)
    draft.steps.duration_ms = max(needed_ms, DURATION_MS if "upgrade" in features else 3_000)
    add_voter_changes(plan.cluster, rng, draft.steps)
    add_restarts_and_upgrades(plan, rng, draft.steps, loses_data=loses_data, keeps_release="upgrade" not in features)
    return {"duration": f"{draft.steps.duration_ms}ms", "steps": draft.steps.documents()}


def _steps_around(faults: list[Document], plan: Plan, rng: Random, features: list[str]) -> list[Document]:
    """Return rounds to run during the faults of `explore`, or a consequence to follow them."""
    # `explore` limits these faults by the replicas' flushing, moves and restarts, which further steps would change.
    if any(step.get("power-off") == "brokers" or "directory" in step for step in faults):
        return []
    spent = LossBudget(next((verb for step in faults for verb in LOSSES if verb in step), ""), 0)
    draft = Draft(plan, rng, features, spent)
    draft.steps.duration_ms = DURATION_MS
    if rng.random() < 0.3:
        add_rounds(draft)
    else:
        healed = draft.add(at(DURATION_MS - 2_500), {"heal": "all"})
        expose(draft, healed, rng.choice(draft.brokers), rng.choice((*draft.partitions, *draft.coordinated)))
    return draft.steps.documents()


def _checks(plan: Plan, steps: list[Document]) -> list[Document]:
    """Return the checks of `explore`, made stricter. Transactions must also survive compaction and retention."""
    promises = guarantees_of(plan)
    deletes_input = any("delete-topic" in step or "delete-records" in step for step in steps)
    promises = replace(
        promises, keeps_transactions=promises.has_transactions, copies=promises.copies and not deletes_input
    )
    checks = [check for check in expectations(promises) if check["id"] != CLIENTS_RECOVER]
    checks.append({"id": ReassignmentWaitsForIsr.name, "always": ReassignmentWaitsForIsr.name, "optional": True})
    return [*checks, {"id": CLIENTS_RECOVER, "finally": CLIENTS_RECOVER}, {"id": LOG_START, "always": LOG_START}]


def try_scenario(document: Document, seed: int, *, is_hashing: bool = False) -> Trial:
    """Run a scenario with the search's comparison of state and its exemptions."""
    replay = f"python -m tests.search --seed {seed}"
    version = document["cluster"].get("features", {}).get("transaction.version", 2)
    review = partial(exempting_known_patterns, transaction_version=version)
    return with_state_compared(lambda: try_document(document, seed, replay, is_hashing, review=review))


def fails_alike(document: Document, seed: int, failure: Failure) -> bool:
    """Whether a smaller scenario is valid, and still has a failure that is not exempt."""
    try:
        trial = try_scenario(document, seed)
    except ScenarioError:
        return False
    return trial.verdict != "inconclusive" and trial.failure is not None and trial.failure.includes(failure)


def try_seed(seed: int, *, is_hashing: bool = False) -> Trial:
    """Run a seed. Any exception is a failure of that seed, so that a bug in the analysis does not end a search."""
    try:
        return try_scenario(scenario_of(seed), seed, is_hashing=is_hashing)
    except Exception as error:  # noqa: BLE001
        return Trial(seed, "crashed", crash_of(error), traceback.format_exc(), 0.0, 0.0, None)
