"""Recomputes the counts and waits of runs that lose records, and checks their outages and causes against each other.

The runs are those of `test_reference` with splits and unclean elections added, and those of `recreated_runs`.
Verdicts are checked on the runs of `limit_runs`.
`python -m tests.analysis.outages.test_recomputed FIRST END` checks more seeds, as `make explore` does.

The rows of `--records` give a reader's longest wait only as a range, because the manual defines some waits by times
that they lack:

- The wait of a record that the log lost, or that the reader skipped, ends then. So does that of a second copy when it
  is read. That is no later than the reader's next record.
- Probes have no rows, but their waits are measured. They are sent after the duration.

A producer's is a range if it was blocked in a send that failed. The records that were due meanwhile have no rows, and
wait until its next success.

A group's first join is part of its delays, so it needs no exception.
"""

import logging
import sys
from collections import Counter
from random import Random

import pytest
from tests.analysis.invariants import recreated_runs
from tests.analysis.outages import limit_runs, reference, test_reference

from fencepost.analysis.report.run_clock import RunClock
from fencepost.base.trace.clients import ProduceAppended
from fencepost.base.trace.events import NodeFaulted, NodeReady, RecordSent
from fencepost.base.trace.selection import select
from fencepost.base.trace.waits import WorkloadEnded
from fencepost.scenario import make_plan, run_in_simulation
from fencepost.scenario.run.output.records import records_of

pytestmark = pytest.mark.thorough

ROUNDING_S = 0.002
FIXED_SEEDS = (*range(5), 14, 60, 110, 455, 5199)
"""In seed 14 a late broker serves a deleted topic. In 60, a reader pauses after it has read a replaced log. In 110 and
455, an election brings back dropped records. In 5199, an unsent record has the longest wait."""
LIMIT_SEEDS = (0, 48, 231, 432)
"""In seeds 48 and 231, a reader with the group's client ID reconnects before the group does. In 432, a
member returns that was replaced."""


def generate(seed):
    rng = Random(f"{seed}/recomputed")
    if seed % 5 == 4:
        return recreated_runs.scenario(seed) | {"expect": []}
    document = test_reference.generate(seed).document | {"duration": "9s", "expect": []}
    del document["measure"]
    cluster = document["cluster"]
    cluster["config"] |= {"broker.session.timeout.ms": 1500, "broker.heartbeat.interval.ms": 500}
    cluster["config"] |= {"unclean.leader.election.enable": rng.random() < 0.8}
    cluster["config"] |= {"min.insync.replicas": rng.choice([1, 1, 1, 2])}
    cluster["topics"]["t"] = {"replicas": rng.choice([[["b1", "b2"]], [["b1", "b2"], ["b2", "b1"]]])}
    steps = STORIES[seed % 5](rng)
    if rng.random() < 0.7:
        steps.append({"at": _ms(rng, 4500, 7000), "pause": "r", "for": _ms(rng, 300, 2000)})
    return document | {"steps": [step | {"optional": True} for step in steps]}


def _ms(rng, low, high):
    return f"{rng.randrange(low, high)}ms"


def _split(rng):
    island = ["b1", *rng.choice([[], ["p"], ["r"], ["p", "r"], ["p", "r"], ["b2"]])]
    return [{"at": _ms(rng, 1200, 1600), "partition": {"a": island, "b": ["rest"]}, "for": _ms(rng, 1500, 4500)}]


def _split_from_stale_follower(rng):
    steps = [{"at": "500ms", "stop": "b2", "for": _ms(rng, 1200, 2000)}, *_split(rng)]
    if rng.random() < 0.3:  # the first leader may get its log back
        steps.append({"at": _ms(rng, 3500, 5500), "kill": "b2", "for": "3s"})
    return steps


def _wrong_replica_returns(rng):
    second = {"at": _ms(rng, 2000, 3000), rng.choice(["stop", "kill"]): "b1"}
    return [{"at": "1s", "stop": "b2", "for": _ms(rng, 1500, 3000)}, second | rng.choice([{}, {"for": "4s"}])]


def _isolation(rng):
    return [{"at": _ms(rng, 1000, 3000), "isolate": rng.choice(["b1", "b2", "c1", "p"]), "for": _ms(rng, 1200, 4000)}]


STORIES = _split_from_stale_follower, _split, _wrong_replica_returns, _isolation


def play(document, seed):
    return run_in_simulation(make_plan(document), seed, "", is_hashing=False)


def wrong_figures(document, run, rows):
    result, clock = run.result, RunClock.of(run.trace)
    for name, count in reference.counts(rows).items():
        if getattr(result, name) != count:
            yield name, f"is {getattr(result, name)}, not {count}"
    exits_s = {one.node: clock.seconds(one.time_us) for one in select(run.trace, WorkloadEnded)}
    probes_s = [clock.seconds(one.time_us) for one in select(run.trace, RecordSent) if "probe-" in one.event.value]
    producer, reader = document["clients"]
    for delay in result.delays:
        if delay.kind == "producer":
            exit_s, (fewest, most) = exits_s[producer], (len(rows), len(rows))
            low = high = max(ended - sent for sent, ended in reference.waits(rows, "ended_s", exit_s))
            if delay.unsent:
                high = max(high, reference.longest_wait_for_success(rows, exit_s))
        else:
            exit_s, (fewest, most) = exits_s[reader], reference.records_for_reader(rows)
            low, high = reference.longest_read_wait(rows, exit_s)
        high = max([high, *(exit_s - sent_s for sent_s in probes_s)])
        if not low - ROUNDING_S <= (delay.longest_s or 0) <= high + ROUNDING_S:
            yield f"{delay.kind}'s wait", f"is {delay.longest_s}, not {low:.3f} to {high:.3f}"
        if not fewest <= delay.records <= most:
            yield f"{delay.kind}'s records", f"are {delay.records}, not {fewest} to {most}"


def wrong_spelling(document, seed, run, rows):
    """Write `isolate` as a network partition."""
    first, *others = document["steps"]
    if "isolate" not in first:
        return
    step = {key: value for key, value in first.items() if key != "isolate"}
    step["partition"] = {"a": [first["isolate"]], "b": ["rest"]}
    twin = play(document | {"steps": [step, *others]}, seed)
    outages, twins = (
        [(one.name, one.problem, one.start_s, one.end_s) for one in each.result.outages] for each in (run, twin)
    )
    if outages != twins and list(records_of(twin)) == rows:
        yield "spelling", f"{outages} with isolate, and {twins} with partition"


def late_causes(run, rows):
    """A record's append precedes its acknowledgement, and an election precedes the reuse of the offset that it lost."""
    clock = RunClock.of(run.trace)
    for anomaly in run.result.anomalies:
        for fact in anomaly.proof:
            for event in fact.events:
                effects_s = []
                if event["kind"] == "ProduceAppended" and anomaly.name == "nonmonotonic-send":
                    place = event["partition"], event["base_offset"], "acknowledged"
                    stored = (row for row in rows if row["copies"])
                    effects_s = [r["ended_s"] for r in stored if (r["partition"], r["offset"], r["send"]) == place]
                elif event["kind"] == "PartitionRoleChanged":
                    effects_s = [
                        clock.seconds(one.time_us)
                        for one in select(run.trace, ProduceAppended)
                        if one.event.partition == event["partition"] and one.event.leader_epoch >= event["leader_epoch"]
                    ]
                if effects_s and min(effects_s) + ROUNDING_S < fact.at_s:
                    yield "cause", f"of {anomaly.name} follows its effect at {min(effects_s)}: {fact.text}"


def needless_brokers(run):
    """A broker that the headline waits for has not been ready since its last fault."""
    clock, away = RunClock.of(run.trace), set()
    for one in select(run.trace, NodeFaulted, NodeReady):
        if clock.seconds(one.time_us) >= run.result.healing_s:
            break
        if isinstance(one.event, NodeReady):
            away.discard(one.node)
        elif one.event.state == "resumed":
            away.discard(one.event.target)
        else:
            away.add(one.event.target)
    for outage in run.result.outages:
        if outage.is_lower_bound and outage.kind in ("producer", "group", "consumer"):
            awaited = {"b1", "b2", "b3"}.intersection(outage.waited_for).difference(outage.no_longer_awaited)
            if running := awaited - away:
                yield "headline", f"says that {outage.name} waits for {sorted(running)}"


def disagreements(seed):
    document = generate(seed)
    run = play(document, seed)
    rows = list(records_of(run))
    found = [*wrong_figures(document, run, rows), *wrong_spelling(document, seed, run, rows), *needless_brokers(run)]
    # The epochs and offsets of a recreated topic start again.
    return found if document["name"] == "recreated" else [*found, *late_causes(run, rows)]


@pytest.mark.extended_except(r"\[(14|60|110|455|5199)\]")
@pytest.mark.parametrize("seed", [*FIXED_SEEDS, *(pytest.param(seed, marks=pytest.mark.soak) for seed in range(5, 10))])
def test_result_agrees_with_its_records(seed):
    assert disagreements(seed) == []


@pytest.mark.extended_except(r"\[48\]")
@pytest.mark.parametrize("seed", [*LIMIT_SEEDS, pytest.param(1, marks=pytest.mark.soak)])
def test_limit_passes_only_above_the_truth(seed):
    assert limit_runs.disagreements(seed) == []


if __name__ == "__main__":
    logging.disable()  # brokers log their errors
    totals = Counter()
    for number in range(int(sys.argv[1]), int(sys.argv[2])):
        wrong = disagreements(number) + limit_runs.disagreements(number)
        totals.update(runs=1, disagreeing_runs=bool(wrong))
        for subject, problem in wrong:
            print(f"seed {number}: {subject} {problem}", flush=True)
    print(dict(totals))
    sys.exit(bool(totals["disagreeing_runs"]))
