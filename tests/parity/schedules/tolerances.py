"""Finds the differences between two outcomes. These are all the tolerances."""

from __future__ import annotations

from itertools import groupby, pairwise
from math import inf

TOLERANCE_S = 2.5
"""How much earlier or later a state may begin. A shorter state may therefore be missing, but no leader may be.

Counts may differ by the records that are sent in this time.
"""


_SILENT_CONTROLLERS = ("active-controller", "controllers - active-controller")


def varies_on_kafka(scenario):
    """Whether Kafka's own leaders and ISRs differ from run to run (`repeated/` has second runs that show it).

    Brokers look for a silent controller's successor at random, and are fenced if they take too long. At 400 B/s, one
    response takes many seconds, so the outcome depends on which records it happened to contain. And Kafka notices a
    timeout only at its next poll, so a controller's response that is half a timeout late is sometimes accepted.
    """
    return any(
        step.get("pause", step.get("isolate")) in _SILENT_CONTROLLERS
        or step.get("bandwidth") == "400B/s"
        or step.get("latency") == "1500ms"
        for step in scenario["steps"]
    )


def loss_differences(plan, kafka, simulated):
    """Compare only lost and duplicated records, which decide verdicts."""
    return [
        f"{name}: {difference}"
        for name, client in plan.clients.items()
        for difference in _count_differences(
            client, kafka["producers"][name], simulated["producers"][name], ("lost", "duplicates")
        )
    ]


def differences(plan, kafka, simulated):
    """Return a sentence for each difference between Kafka's outcome of a plan and the simulator's."""
    found = []
    for partition in sorted({*kafka["partitions"], *simulated["partitions"]}):
        theirs, ours = (outcome["partitions"].get(partition, []) for outcome in (kafka, simulated))
        if _leaders(theirs) != _leaders(ours):
            found.append(f"{partition}: leaders are {_leaders(theirs)} on Kafka and {_leaders(ours)} in the simulator")
        found += [f"{partition}: only Kafka has {state}" for state in _unmatched(theirs, ours)]
        found += [f"{partition}: only the simulator has {state}" for state in _unmatched(ours, theirs)]
    for name, client in plan.clients.items():
        theirs, ours = kafka["producers"][name], simulated["producers"][name]
        found += [f"{name}: {difference}" for difference in _record_differences(client, theirs, ours)]
    return found


def _leaders(timeline):
    leaders = (state.partition(",")[0].removeprefix("leader ") for _, state in timeline)
    return " ".join(leader for leader, _ in groupby(leader for leader in leaders if leader != "none"))


def _unmatched(timeline, other):
    """Yield the lasting states of a timeline that the other does not enter in the same order and at about that time."""
    position = 0
    for (began_s, state), (ended_s, _) in pairwise([*timeline, (inf, "")]):
        if ended_s - began_s < TOLERANCE_S:
            continue
        for index in range(position, len(other)):
            if other[index][1] == state and abs(other[index][0] - began_s) <= TOLERANCE_S:
                position = index + 1
                break
        else:
            yield f"'{state}' from {began_s} s"


def _count_differences(client, kafka, simulated, counts):
    slack = client.rate * TOLERANCE_S
    # These two decide verdicts, so that none and one are different. With acks=1, or with retries that are not
    # idempotent, a single record in flight during a failover decides whether the count is zero.
    is_guaranteed = {"lost": client.acks == "all", "duplicates": client.is_idempotent}
    for count in counts:
        changes_verdict = is_guaranteed.get(count) and bool(kafka[count]) != bool(simulated[count])
        if changes_verdict or abs(kafka[count] - simulated[count]) > slack:
            yield f"{count} is {kafka[count]} on Kafka and {simulated[count]} in the simulator"


def _record_differences(client, kafka, simulated):
    yield from _count_differences(client, kafka, simulated, ("acknowledged", "lost", "duplicates"))
    slack = client.rate * TOLERANCE_S
    for error in sorted({*kafka["errors"], *simulated["errors"]}):
        theirs, ours = kafka["errors"].get(error, 0), simulated["errors"].get(error, 0)
        if min(theirs, ours) == 0 and max(theirs, ours) > slack:
            yield f"{error} failed {theirs} records on Kafka and {ours} in the simulator"
