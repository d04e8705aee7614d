"""Outages of three controllers. The first to fail misses the creation of a topic, which must survive."""

from __future__ import annotations

from random import Random

from tests.search.orders.outages import RECORDS, Case, Outage, Times, checks_of, step

from fencepost.base.config.configs import SAFEGUARDS

CONTROLLERS = ["c1", "c2", "c3"]

TIMES = Times(failures_ms=(50, 1200, 1250), return_ms=1500, apart_ms=700)
"""Two voters have time to elect a leader before the last return."""

_TIMES_AFTER_FAILOVER = Times(failures_ms=(50, 7200, 7250), return_ms=7500, apart_ms=700)
"""As in Kafka, a broker finds the next leader by trying random voters, which can take seconds.
Without the safeguards, its first admin request then still waits 3 s for a silent old leader."""

_FREQUENT_SNAPSHOTS = {"metadata.log.max.record.bytes.between.snapshots": 1, "metadata.max.retention.bytes": 1}


def voters(outage: Outage, _rng: Random) -> Case:
    """In a trimmed case, snapshots replace the entries that the first voter misses."""
    is_leader_first = outage.failing[0] == 0
    times, create_ms = (_TIMES_AFTER_FAILOVER, 3500) if is_leader_first else (TIMES, 1000)
    steps = [
        step("create", create_ms, {"create-topic": {"topic": "orders", "partitions": 1, "replication-factor": 1}}),
        {"id": "write", "after": "create.end", "produce": {"topic": "orders", "count": RECORDS}},
    ]
    config = {SAFEGUARDS: True, **(_FREQUENT_SNAPSHOTS if outage.is_trimmed else {})}
    document = {
        "lab": "v2",
        "name": "voter-outage",
        "duration": f"{max(outage.returns_ms(times)) + 30}ms",
        "cluster": {"brokers": 1, "controllers": 3, "profile": "fast", "config": config},
        "steps": steps + outage.steps(CONTROLLERS, times),
        # Every run checks this invariant, but would excuse it after a wipe.
        "expect": [
            *checks_of(RECORDS, f"acked == {RECORDS}"),
            {"id": "entries-kept", "always": "raft-leader-completeness"},
        ],
    }
    return Case(document, must_keep=True)


def dynamic_voters(outage: Outage, rng: Random) -> Case:
    """A wiped voter returns as an observer (KIP-853), so the topic survives even without the safeguards."""
    case = voters(outage, rng)
    case.document["cluster"]["voters"] = CONTROLLERS
    case.document["cluster"]["config"][SAFEGUARDS] = rng.choice((False, True))
    return case
