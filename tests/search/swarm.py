"""Turns a seed into a scenario: random settings, aimed steps, and often the faults of `fencepost explore`."""

from __future__ import annotations

import traceback
from random import Random

from tests.search.settings import draw_features, draw_scenario
from tests.search.steps import AimedSteps

from fencepost.scenario import Document, Trial, explored, make_plan, try_document
from fencepost.scenario.explore.generate import LOSSES, WITH_LOSSES
from fencepost.scenario.explore.steps import LossBudget
from fencepost.scenario.explore.trial import crash_of

WITH_FAULTS = 0.3
"""The fraction of seeds that also have the faults of `explore`. Those make many operators' steps fail."""

WITH_ACKS_1 = 0.1
"""The fraction of seeds in which a plain producer has acks=1. It is small, because those may lose records."""

LOG_START = "log-start-needs-deletion"
"""Finds a wrong checkpoint on any replica. The checks of `explore` see it only on one that later leads."""


def scenario_of(seed: int) -> Document:
    """Return the scenario of a seed."""
    rng = Random(f"{seed}/search")
    features = draw_features(rng)
    drawn = draw_scenario(rng, features)
    if "transactions" not in features and Random(f"{seed}/acks").random() < WITH_ACKS_1:
        drawn["clients"]["p1"]["acks"] = 1
    document = explored(drawn, seed) | {"clients": drawn["clients"]}
    document["expect"] = [*document["expect"], {"id": LOG_START, "always": LOG_START}]
    faults = document["steps"]
    # `explore` limits these faults by the replicas' flushing and moves, which the aimed steps change.
    needs_fixed_topic = any(step.get("power-off") == "brokers" or "directory" in step for step in faults)
    if rng.random() >= WITH_FAULTS:
        faults = []
        del document["cluster"]["network"]  # on a slow network, a step arrives after the work that it was aimed at
        losses = LossBudget(rng.choice(("power-off", "torn-write")), 1) if rng.random() < WITH_LOSSES else LossBudget()
    elif needs_fixed_topic:
        return document
    else:
        losses = LossBudget(next((verb for step in faults for verb in LOSSES if verb in step), ""), 0)
    aimed = AimedSteps(make_plan(drawn), rng, features, losses)
    duration = document["duration"] if faults else f"{aimed.duration_ms}ms"
    return document | {"duration": duration, "steps": faults + aimed.documents()}


def try_seed(seed: int, *, is_hashing: bool = False) -> Trial:
    """Run a seed. Any exception is a failure of that seed, so that a bug in the analysis does not end a search."""
    try:
        return try_document(scenario_of(seed), seed, f"python -m tests.search --seed {seed}", is_hashing)
    except Exception as error:  # noqa: BLE001
        return Trial(seed, "crashed", crash_of(error), traceback.format_exc(), 0.0, 0.0, None)
