"""Test the checker in both directions on generated scenarios with random configs, faults and operator steps.

Correct brokers must raise no alarm, however much the configuration lets them lose. A loss, a duplicate and a skip are
then planted in what the clients of the same run saw, and each must be reported as not permitted.

    python -m tests.analysis.invariants.generated_runs 2000 results.jsonl

runs the seeds up to 2,000 that have not passed yet according to the file, and appends a line for each.
"""

from __future__ import annotations

import json
import logging
import sys
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from random import Random

from fencepost.analysis.invariants.invariant_set import InvariantSet
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.events import CompactionBegan, LogStartMoved, RecordAcknowledged, RecordConsumed, Traced
from fencepost.lab import LabError
from fencepost.runtime.sim import SimulationError
from fencepost.scenario import Document, Plan, make_plan, run_in_simulation
from fencepost.scenario.run.checks.guarantees import setting_of

_TOPIC_CONFIGS: Sequence[Document] = (
    *({"min.insync.replicas": count} for count in (1, 2, 3)),
    *({"unclean.leader.election.enable": flag} for flag in (True, False)),
    {"flush.messages": 1},
    {"retention.ms": 1000, "segment.ms": 400},
    {"retention.bytes": 300, "segment.ms": 400},
    {"retention.ms": 604_800_000},
)


@dataclass(frozen=True)
class Outcome:
    """The alarms of one run, the reasons that permitted its anomalies, and what was planted in it and missed."""

    seed: int
    alarms: list[str]
    reasons: list[str]
    planted: list[str]
    missed: list[str]


def scenario(seed: int) -> Document:
    rng = Random(f"{seed}/scenario")
    topic: Document = {
        "partitions": rng.choice((1, 1, 2)),
        "replication-factor": rng.choice((1, 2, 3, 3)),
        "config": {},
    }
    for configs in rng.sample(_TOPIC_CONFIGS, rng.randrange(3)):
        topic["config"].update(configs)
    producer: Document = {"produce": "t", "rate": "5/s"}
    idempotent, transactional = (
        {"config": {"enable.idempotence": True}},
        {"transactional-id": "x", "transaction": "500ms"},
    )
    producer |= rng.choice([{"acks": 0}, {"acks": 1}, {"acks": 1}, {}, {}, idempotent, idempotent, transactional])
    if rng.random() < 0.12:
        producer["keys"] = 4
        topic["config"] |= {"cleanup.policy": "compact", "segment.ms": 400, "min.cleanable.dirty.ratio": "0.01"}
    consumer: Document = {"consume": "t", "config": {"auto.offset.reset": rng.choice(("earliest", "latest"))}}
    consumer["config"]["isolation.level"] = rng.choice(("read_committed", "read_uncommitted"))
    if rng.random() < 0.5:
        consumer |= {"group": "g", "commit": rng.choice(("before", "after")), "work": "100ms"}
        consumer |= rng.choice([{}, {"lifetime": "1500ms"}])
    steps = [step for _ in range(rng.randrange(1, 4)) for step in _episode(rng, has_group="group" in consumer)]
    config = {
        "min.insync.replicas": rng.choice((1, 2, 2)),
        "unclean.leader.election.enable": rng.random() < 0.2,
        "eligible.leader.replicas.enable": rng.random() < 0.75,
        "offsets.topic.num.partitions": 1,
        "offsets.topic.replication.factor": rng.choice((1, 3)),
        "transaction.state.log.num.partitions": 1,
        "log.retention.check.interval.ms": 500,
        "log.cleaner.backoff.ms": 500,
    }
    return {
        "lab": "v1",
        "name": "generated",
        "timer-phases": "fixed",
        "duration": "5s",
        "cluster": {"brokers": 3, "controllers": 1, "profile": "fast", "config": config, "topics": {"t": topic}},
        "clients": {"p1": producer, "r1": consumer},
        "steps": [{"id": f"s{number}", "timeout": "1s", "optional": True, **step} for number, step in enumerate(steps)],
    }


def _episode(rng: Random, *, has_group: bool) -> list[Document]:
    """Return a few steps that together may cause a permitted anomaly."""
    start_ms = rng.randrange(400, 2500)
    leader, followers = "leader(t-0)", "followers(t-0)"
    nodes = rng.choice((leader, leader, followers, "replicas(t-0)", "one(brokers)"))
    lasts = {"for": rng.choice(("200ms", "1s", "2s"))}
    strike = {rng.choice(("kill", "stop", "pause", "isolate")): leader, "for": "2s"}
    disk = rng.choice(("power-off", "power-off", "wipe", "torn-write"))
    change = rng.choice(_TOPIC_CONFIGS)
    outage = [(0, {"stop": followers, "for": "900ms"}), (800, {"kill": leader, "for": "3s"})]
    away = (0, {rng.choice(("isolate", "pause", "stop")): "r1", "for": "2s"})
    episodes: list[list[tuple[int, Document]]] = [
        [(0, {rng.choice(("kill", "stop", "pause", "isolate")): nodes, **lasts})],
        [(0, {disk: nodes, **lasts})],
        [(0, {disk: nodes, **lasts}), (rng.randrange(1500), {disk: "one(brokers)", **lasts})],
        [(0, {"hold": f"{leader} -> {followers}", "for": "2s"}), (600, strike)],
        [outage[0], (800, {disk: leader, **lasts})],
        [*outage, (2200, {"elect": {"unclean": "t-0"}})],
        [*outage, (1500, {"config": {"topic": "t", "set": {"unclean.leader.election.enable": True}}})],
        [(0, {"lose-reply": leader, "apis": ["Produce"], "count": 1})],
        [(0, {"config": {"topic": "t", "set": rng.choice((change, dict.fromkeys(change)))}})],
        [(0, {"config": {"broker": "b1", "set": {"log.retention.ms": 800, "log.roll.ms": 400}}})],
        [(0, {"reassign": {"partition": "t-0", "to": rng.sample(("b1", "b2", "b3"), rng.randrange(1, 4))}})],
        [(0, {"add-partitions": {"topic": "t", "total": 3}})],
        [(0, {"delete-topic": "t"}), (400, {"create-topic": {"topic": "t", "partitions": 2, "replication-factor": 2}})],
        [away, (1000, {"delete-records": {"partition": "t-0"}})],
        [away],
    ]
    if has_group:
        reset = {"reset-offsets": {"group": "g", "topic": "t", "to": rng.choice(("earliest", "latest"))}}
        episodes += [
            [(0, {"stop": "r1", "for": "1500ms"}), (1000, reset)],
            [away, (500, {disk: "coordinator(group:g)", **lasts})],
        ]
    return [{"at": f"{start_ms + delay_ms}ms", **step} for delay_ms, step in rng.choice(episodes)]


def outcome_of(seed: int, generate: Callable[[int], Document] = scenario) -> Outcome:
    plan = make_plan(generate(seed))
    try:
        run = run_in_simulation(plan, seed, "", is_hashing=False)
    except (SimulationError, AssertionError, LabError) as error:
        return Outcome(seed, [f"crashed: {error!r}"], [], [], [])
    # A stalled client library is a real finding, but it is not caused by the brokers.
    failed = [one for one in run.result.checks if not one.is_as_expected and one.id != "clients-recover"]
    alarms = [f"{one.id}: {violation}" for one in failed for violation in one.violations[:3] or [one.detail]]
    reasons = sorted({f"{one.name}: {one.reason}" for one in run.result.anomalies if one.permitted})
    caught = {} if alarms else dict(_plant(plan, run.trace, Random(f"{seed}/plant")))
    return Outcome(seed, alarms, reasons, list(caught), [name for name, is_caught in caught.items() if not is_caught])


def _plant(plan: Plan, trace: Sequence[Traced], rng: Random) -> Iterator[tuple[str, bool]]:
    """Plant each kind of anomaly for which the run has a suitable record, and yield whether it is reported."""
    reads = [(traced, traced.event) for traced in trace if isinstance(traced.event, RecordConsumed)]
    ends = {TopicPartition(one.topic, one.partition): one.offset + 1 for _, one in reads if one.final}

    def is_reported(tampered: list[Traced], *anomalies: str) -> bool:
        checker = InvariantSet([], setting_of(plan))
        checker.on_events(tampered)
        checker.at_end(Evidence(trace[-1].time_us, read_back=True, stable_offsets=ends))
        return any(one.anomaly in anomalies and not one.permitted for one in checker.summaries)

    intact = _intact_records(trace)
    if not intact:
        return
    victim = rng.choice(intact)
    is_unread = rng.random() < 0.5
    gone = {id(traced) for traced, one in reads if one.value == victim.value and (one.final or is_unread)}
    yield "loss", is_reported([one for one in trace if id(one) not in gone], "unseen", "vanished")

    if others := [one for one in intact if one.partition == victim.partition and one is not victim]:
        other = rng.choice(others)
        copy = replace(victim, offset=other.offset)
        yield (
            "duplicate",
            is_reported([replace(one, event=copy) if one.event is other else one for one in trace], "duplicate"),
        )

    live = [one for _, one in reads if not one.final and one.partition == victim.partition]
    deliveries, values = Counter(one.offset for one in live), {one.value for one in intact}
    middles = [
        one
        for before, one, after in zip(live, live[1:], live[2:], strict=False)
        if before.offset + 1 == one.offset == after.offset - 1
        and all(each.value in values and deliveries[each.offset] == 1 for each in (before, one, after))
        and not _is_near_restart(trace, before, after)
    ]
    if middles:
        skipped = rng.choice(middles)
        yield (
            "skip",
            is_reported([one for one in trace if one.event is not skipped], "poll-skip", "int-poll-skip", "group-skip"),
        )


def _intact_records(trace: Sequence[Traced]) -> list[RecordConsumed]:
    """Return the acknowledged records that were read back once, and that no replica deleted or compacted."""
    events = [traced.event for traced in trace]
    removed = [(one.partition, one.log_start_offset) for one in events if isinstance(one, LogStartMoved)]
    removed += [(one.partition, one.end_offset) for one in events if isinstance(one, CompactionBegan)]
    acknowledged = {one.value for one in events if isinstance(one, RecordAcknowledged)}
    final = [one for one in events if isinstance(one, RecordConsumed) and one.final and one.value in acknowledged]
    copies = Counter(one.value for one in final)
    return [
        one
        for one in final
        if copies[one.value] == 1 and all(partition != one.partition or one.offset >= end for partition, end in removed)
    ]


def _is_near_restart(trace: Sequence[Traced], before: RecordConsumed, after: RecordConsumed) -> bool:
    """Whether the consumer got a new assignment between two records, which would explain a skip."""
    first, last = (index for index, traced in enumerate(trace) if traced.event is before or traced.event is after)
    return any(traced.event.kind == "ConsumerPlaced" for traced in trace[first:last])


def sweep(count: int, path: Path) -> int:
    """Run the seeds that have not passed yet, and return how many fail."""
    rows = [Outcome(**json.loads(line)) for line in path.read_text().splitlines()] if path.exists() else []
    passed = {one.seed for one in rows if not one.alarms and not one.missed}
    failures = 0
    for seed in range(1, count + 1):
        if seed not in passed:
            outcome = outcome_of(seed)
            with path.open("a") as results:
                results.write(json.dumps(asdict(outcome)) + "\n")
            if outcome.alarms or outcome.missed:
                failures += 1
                print(f"seed {seed}: alarms {outcome.alarms}, missed {outcome.missed}", flush=True)
    return failures


if __name__ == "__main__":
    logging.disable()
    sys.exit(1 if sweep(int(sys.argv[1]), Path(sys.argv[2])) else 0)
