"""Compares the figures, values and verdicts of generated runs with `reference`.

`python -m tests.analysis.outages.test_reference FIRST END` compares more seeds.
"""

import logging
import sys
from collections import Counter
from dataclasses import replace
from math import inf
from random import Random
from typing import NamedTuple
from unittest.mock import patch

import pytest
from tests.analysis.outages import reference

from fencepost.analysis.clients.model import Send
from fencepost.analysis.outages.tracking.producers import PartitionWrites
from fencepost.analysis.outages.tracking.unsent import UnsentRecords
from fencepost.analysis.outages.wait_times import WHOLE_RUN, WaitTimes, Window
from fencepost.analysis.report.figures.measurement import figures_of
from fencepost.base.trace.selection import select
from fencepost.base.trace.waits import WorkloadEnded
from fencepost.scenario import make_plan, run_in_simulation
from fencepost.scenario.language.conditions.expressions import Vocabulary, parse_expression
from fencepost.scenario.run.checks.evaluation import Evaluation
from fencepost.scenario.run.output.records import records_of

pytestmark = pytest.mark.thorough

DURATION_S = 12
TRANSACTION_S = 0.3
LIMIT_S = 2
ROUNDING_S = 0.002
WORDS = Vocabulary((), ("p", "r"), {})
FIXED_SEEDS = (11, *range(4), 33, 59, 77, 111, 257, 343, 1286, 1509, 2149, 2236, 2355, 2765, 2890)
"""Seed 3 and those from 33 on each have a wait that is easy to get wrong. In 11, unsent records decide a percentile."""


class Case(NamedTuple):
    document: dict
    rate: int
    window: tuple[float, float]
    is_transactional: bool


class Comparison(NamedTuple):
    """The reference gives a range where the table lacks a time that the product knows."""

    name: str
    measured: float | None
    low: float
    high: float

    @property
    def agrees(self):
        return self.measured is not None and self.low - ROUNDING_S <= self.measured <= self.high + ROUNDING_S


def generate(seed):
    rng = Random(seed)
    rate, kind = rng.choice([5, 8, 10]), rng.choice(["idempotent", "plain", "acks-1", "transactional"])
    producer = {"produce": "t", "rate": f"{rate}/s", "config": {}}
    if kind == "transactional":
        producer |= {"transactional-id": "x", "transaction": f"{TRANSACTION_S}s"}
    elif kind != "idempotent":
        producer |= {"acks": 1 if kind == "acks-1" else "all", "config": {"enable.idempotence": False}}
    if rng.random() < 0.3:
        producer["config"] |= {"request.timeout.ms": 1000, "delivery.timeout.ms": rng.choice([1500, 30_000])}
    reader = {"consume": "t", "config": {"auto.offset.reset": "earliest", "isolation.level": "read_committed"}}
    steps = [{"id": "start", "at": "0s", "note": "The window counts from here."}]
    for target in rng.sample(["b1", "b2", rng.choice("pr")], rng.choice([1, 2, 2])):
        verbs = {"p": ["isolate"], "r": ["isolate", "pause"]}.get(target, ["kill", "stop", "pause", "isolate"])
        times = {"at": f"{rng.randrange(2000, 4500)}ms", "for": f"{rng.randrange(300, 5000)}ms"}
        steps.append({rng.choice(verbs): target, "optional": True, **times})
    since_ms = rng.randrange(1500, 8500)
    window_ms = since_ms, since_ms + rng.randrange(1000, 3500)
    between = [f"start + {time_ms}ms" for time_ms in window_ms]
    topic = {"partitions": rng.choice([1, 2]), "replication-factor": 2}
    config = {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}
    config |= {"group.initial.rebalance.delay.ms": 0, "min.insync.replicas": rng.choice([1, 2])}
    config |= {"broker.session.timeout.ms": rng.choice([3000, 9000])}
    limited = rng.sample(["delay(p)", "outage(p)", "latency(p, max)", "delay(r)", "outage(r)"], 2)
    document = {
        "lab": "v2",
        "name": "reference",
        "duration": f"{DURATION_S}s",
        "measure": {"from": f"{window_ms[0]}ms", "until": f"{window_ms[1]}ms"},
        "cluster": {"brokers": 2, "controllers": 1, "config": config, "topics": {"t": topic}},
        "clients": {"p": producer, "r": reader | rng.choice([{}, {"group": "g"}])},
        "steps": steps,
        "expect": [{"always": f"{term} < {LIMIT_S}s", "between": between} for term in limited],
    }
    return Case(document, rate, (window_ms[0] / 1000, window_ms[1] / 1000), kind == "transactional")


def open_time_s(case):
    return TRANSACTION_S + 1 / case.rate if case.is_transactional else 0


def expected_ranges(case, rows, exits_s, window):
    """Return the least and the greatest value of each term that has something to measure in a window."""
    open_s = open_time_s(case)
    ranges = {}
    for client, end in ("p", "ended_s"), ("r", "read_s"):
        if delays := reference.lengths(reference.waits(rows, end, exits_s[client]), window, 1 + open_s):
            ranges[f"delay({client})"] = max(delays), max(delays)
            outages = certain = reference.outages(rows, end, exits_s[client])
            if case.is_transactional and client == "p":
                # The table lacks when the transaction idled, and whether its commit took less than an outage.
                certain = [(began + open_s, ended - 1) for began, ended in outages]
            elif case.is_transactional:
                certain = [(began + open_s, ended) for began, ended in outages]
            elif client == "r":  # a read in another partition divides two waits that are both too short for an outage
                reads_s = [row["read_s"] for row in rows if row["read_s"]]
                certain = [one for one in outages if not any(one[1] - 1 < read_s < one[0] + 1 for read_s in reads_s)]
            certain = [(began, ended) for began, ended in certain if ended - began >= 1 + open_s]
            ranges[f"outage({client})"] = [max(reference.lengths(one, window), default=0) for one in (certain, outages)]
    if sent := reference.lengths(reference.waits(rows, "ended_s", exits_s["p"]), window, 1 + open_s):
        # The table does not show to which tick a blocked call belongs, so a wait or a rank may be off by one.
        unsent, tick_s = reference.unsent(rows, case.rate, DURATION_S), 1 / case.rate
        early = reference.lengths([(due + tick_s, ended) for due, ended, _ in unsent], window, 1 + open_s)
        late = reference.lengths([(due - tick_s, ended) for due, _, ended in unsent], window, 1 + open_s)
        samples = [*sent, 0, *sorted(early)[:-1]], [*sent, *sorted(late)[1:], *sorted(late)[-1:]]
        for name, share in ("p50", 0.5), ("p95", 0.95), ("max", 1):
            low, high = (max(reference.percentile(sent, share), reference.percentile(one, share)) for one in samples)
            ranges[f"latency(p, {name})"] = min(low, high), max(low, high) * 33 / 32
    return ranges


def measure(case, seed):
    """Return the run, and the scope of its checks."""
    with patch.object(Evaluation, "result", autospec=True, side_effect=Evaluation.result) as result:
        run = run_in_simulation(make_plan(case.document), seed, "", is_hashing=False)
    return run, result.call_args.args[0].observer.scope


def comparisons(seed):
    case = generate(seed)
    run, scope = measure(case, seed)
    rows, figures = list(records_of(run)), figures_of(run.result).by_name()
    for name, count in reference.counts(rows).items():
        yield Comparison(name, getattr(run.result, name), count, count)
    unsent = len(reference.unsent(rows, case.rate, DURATION_S))
    yield Comparison("unsent", figures["unsent"], unsent - 1, unsent + 1)
    throughput = reference.records_per_second(rows, case.window)
    yield Comparison("records_per_second", figures["records_per_second"], throughput, throughput)
    with patch.object(Send, "is_probe", new=False):  # an outage lasts until a send succeeds, even if that is a probe
        rows = list(records_of(run))
    exits_s = {one.node: (one.time_us - scope.began_us) / 1e6 for one in select(run.trace, WorkloadEnded)}
    in_window = Window(*(scope.began_us + round(time_s * 1e6) for time_s in case.window))
    for label, window, window_us in ("", reference.WHOLE_RUN, WHOLE_RUN), (" in window", case.window, in_window):
        for term, (low, high) in expected_ranges(case, rows, exits_s, window).items():
            value_ms = parse_expression(term, WORDS).numbers[0](replace(scope, window=window_us))
            yield Comparison(term + label, None if value_ms is None else value_ms / 1000, low, high)
    ranges = expected_ranges(case, rows, exits_s, case.window)
    given_up = reference.waits([row for row in rows if row["send"] != "acknowledged"], "ended_s", exits_s["p"])
    if reference.lengths([wait for wait in given_up if wait[1] < exits_s["p"]], case.window, 1 + open_time_s(case)):
        ranges["delay(p)"] = inf, inf
    for stated, check in zip(case.document["expect"], run.result.checks, strict=False):
        term = stated["always"].partition(" <")[0]
        if term in ranges and check.outcome != "unknown":
            low, high = ranges[term]
            yield Comparison(f"{term} is violated", check.outcome == "violated", low >= LIMIT_S, high >= LIMIT_S)


def disagreements(seed):
    return [comparison for comparison in comparisons(seed) if not comparison.agrees]


@pytest.mark.extended_except(r"\[(3|\d{2,})\]")
@pytest.mark.parametrize("seed", [*FIXED_SEEDS, *(pytest.param(seed, marks=pytest.mark.soak) for seed in range(4, 11))])
def test_product_agrees_with_the_reference(seed):
    assert disagreements(seed) == []


@pytest.mark.extended
@pytest.mark.parametrize(
    ("owner", "method", "bug", "noticed_by"),
    [
        (PartitionWrites, "stalls", lambda *_: (), "outage(p)"),
        (WaitTimes, "longest_in", lambda waits, *_: waits.longest_us, "delay(r) in window"),
        (Window, "includes", lambda *_: True, "outage(r) in window"),
        (UnsentRecords, "called", lambda *_, **__: None, "unsent"),
        (UnsentRecords, "called", lambda *_, **__: None, "latency(p, p95)"),
    ],
)
def test_comparison_notices_a_planted_bug(owner, method, bug, noticed_by):
    with patch.object(owner, method, bug):
        assert any(found.name == noticed_by for seed in FIXED_SEEDS for found in disagreements(seed))


if __name__ == "__main__":
    logging.disable()  # brokers log their errors
    totals = Counter()
    for number in range(int(sys.argv[1]), int(sys.argv[2])):
        compared = list(comparisons(number))
        wrong = [one for one in compared if not one.agrees]
        exact = sum(one.high <= one.low * 33 / 32 for one in compared)
        totals.update(runs=1, values=len(compared), exact=exact, disagreeing_runs=bool(wrong))
        for one in wrong:
            print(f"seed {number}: {one.name} is {one.measured}, not {one.low:.3f} to {one.high:.3f}", flush=True)
    print(dict(totals))
    sys.exit(bool(totals["disagreeing_runs"]))
