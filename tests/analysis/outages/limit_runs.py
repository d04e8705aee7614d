"""Checks verdicts against the clients' records: a limit just below the truth never passes, and one well above it does.

Each seed is played twice: once to learn the truth, and once with limits on either side of it. The truth is a range,
because the records lack some times by which the manual defines a wait.

Built-in clients cannot share a client ID. So the trace is also read as if the readers were a user's, with one ID.
"""

from collections import defaultdict
from math import inf
from random import Random

from msgspec.structs import replace
from tests.analysis.outages import reference

from fencepost.analysis.clients.trace_model import TraceModel
from fencepost.analysis.cluster.state import ClusterState
from fencepost.analysis.outages.queries.limits import longest_outage
from fencepost.analysis.outages.tracking.tracker import OutageTracker
from fencepost.analysis.report.run_clock import RunClock
from fencepost.base.trace.events import PhaseBegan, RecordConsumed, StepFired, Traced, base_step
from fencepost.base.trace.selection import select
from fencepost.scenario import make_plan, run_in_simulation
from fencepost.scenario.run.output.records import records_of

DURATION_S = 26
FIRST_STEP_S = 5
"""By then, the group has started."""
WINDOW_S = 3
JUST_BELOW_S = 0.05
MEMBERS, READERS = ("m1", "m2"), ("m1", "m2", "cache")
FAULTS = (
    *({verb: target} for verb in ("stop", "kill", "pause", "isolate") for target in ("b1", "m2")),
    {"stop": "b2"},
    {"isolate": "p"},
    {"blackhole": "clients -> b1"},
    {"blackhole": "p -> brokers"},
    {"hold": "b1 -> clients", "apis": ["Produce"]},
    {"hold": "m1 -> brokers", "apis": ["Fetch"]},
    {"hold": "b1 -> b2"},
    {"drop": "clients -> b1", "rate": "90%"},
    {"lose-reply": "b1", "apis": ["Produce"]},
    {"slow": "clients -> b1", "latency": "1500ms"},
)


def generate(seed):
    rng = Random(f"{seed}/limits")
    timeouts = {"request.timeout.ms": 1000, "delivery.timeout.ms": rng.choice([1500, 30_000, 30_000])}
    clients = {name: {"produce": "t", "rate": "2/s", "config": timeouts} for name in rng.choice(["p", "pq"])}
    config = {"auto.offset.reset": "earliest", "max.poll.records": 1, "request.timeout.ms": 2000}
    clients["cache"] = {"consume": "t", "config": config, "starts": rng.choice(["1ms", "3s"])}
    config = config | {"session.timeout.ms": 6000, "heartbeat.interval.ms": 500}
    for name in MEMBERS:
        work = f"{rng.choice([1, 20, 100])}ms"
        clients[name] = {"consume": "t", "group": "g", "commit": "after", "work": work, "config": config}
    step = {"id": "fault", "at": f"{rng.randrange(6000, 7500)}ms", "optional": True, **rng.choice(FAULTS)}
    if rng.random() < 0.4:
        step |= {"every": {"period": "6s", "count": 2}, "for": f"{rng.randrange(500, 3500)}ms"}
    else:
        step["for"] = f"{rng.randrange(500, 7000)}ms"
    job = {"client": "m1", "work": f"{rng.randrange(1500, 7000)}ms"}
    steps = [step, {"at": f"{FIRST_STEP_S}s", "reconfigure": job, "for": "1s"}][: rng.choice([1, 2])]
    brokers = {"offsets.topic.num.partitions": 1, "group.initial.rebalance.delay.ms": 300, "min.insync.replicas": 1}
    brokers |= {"broker.session.timeout.ms": 3000, "broker.heartbeat.interval.ms": 500}
    topics = {"t": {"replicas": rng.choice([[["b1", "b2"]], [["b1", "b2"], ["b2", "b1"]]])}}
    cluster = {"brokers": 2, "controllers": 1, "config": brokers, "topics": topics}
    document = {"lab": "v2", "name": "limits", "duration": f"{DURATION_S}s", "cluster": cluster}
    return document | {"clients": clients, "steps": steps}


def _seconds(duration):
    return int(duration.removesuffix("ms")) / 1000


def truths(document, run):
    """Return the least and the greatest true value of each term, and the scope of the checks that limit it."""
    clock, reads = RunClock.of(run.trace), defaultdict(list)
    for one in select(run.trace, RecordConsumed):
        if one.node in MEMBERS:
            reads[one.event.value].append((clock.seconds(one.time_us), one.node))
    rows = [row | {"read_s": reads[row["value"]][0][0] if reads[row["value"]] else None} for row in records_of(run)]
    own, end_s = [row for row in rows if row["client"] == "p"], clock.seconds(run.trace[-1].time_us)
    has_failures = any(row["send"] != "acknowledged" for row in rows)

    def longest(periods):
        return max(reference.lengths(periods), default=0)

    def exactly(value):
        return value, inf if has_failures else value  # a failed send may have been repeated

    sends = reference.waits(own, "ended_s", end_s)
    yield "delay(p)", *exactly(longest(sends)), {}
    yield "latency(p, max)", *exactly(longest(sends)), {}
    fired_s = [
        clock.seconds(one.time_us) for one in select(run.trace, StepFired) if base_step(one.event.step) == "fault"
    ]
    in_windows = [length for at_s in fired_s for length in reference.lengths(sends, (at_s, at_s + WINDOW_S))]
    if in_windows and not has_failures:
        yield "delay(p)", max(in_windows), max(in_windows), {"within": f"{WINDOW_S}s", "of": "fault"}
    of_p, of_all = (longest(reference.outages(one, "ended_s", end_s)) for one in (own, rows))
    yield "outage(p)", *exactly(of_p), {}
    # Another producer's successes throughout a wait excuse the short gaps between them.
    yield "outage(t)", of_all, max(longest(reference.waits(rows, "ended_s", end_s)), exactly(0)[1]), {}

    read = [row for row in rows if row["read_s"]]
    longest_read_s = longest(reference.waits(read, "read_s", end_s))
    is_all_read = len(read) == len(rows)
    yield "delay(group:g)", longest_read_s, longest_read_s if is_all_read else inf, {}
    job_s = max((_seconds(step["reconfigure"]["work"]) for step in document["steps"][1:]), default=0)
    idle = reference.idle_owners(read, reads, long_job=("m1", FIRST_STEP_S, job_s))
    idle = [(max(began, FIRST_STEP_S), ended) for began, ended in idle]
    yield "outage(group:g)", longest(idle), longest_read_s if is_all_read else inf, {}
    yield "lag(group:g)", reference.peak_unread(read, since_s=FIRST_STEP_S), len(rows), {}
    unsuccessful = sum(row["send"] != "acknowledged" for row in own)
    yield "failed(p)", unsuccessful, unsuccessful, {}


def limits(document, run, rng):
    """Yield each check, and whether it has to pass."""
    for term, low, high, scope in truths(document, run):
        is_count = term.startswith(("lag", "failed"))
        kind = "always" if scope or term.startswith(("lag", "latency")) else rng.choice(["always", "finally"])
        below = f"{low}" if is_count else f"{round(1000 * (low - JUST_BELOW_S))}ms"
        if low >= (1 if is_count else 1.2):
            yield {kind: f"{term} < {below}", **scope}, False
        if high < inf:
            above = f"{high + 10}" if is_count else f"{round(1000 * (1.5 * high + 3))}ms"
            yield {kind: f"{term} < {above}", **scope}, True


def group_outage(trace, client_ids):
    """Return the group's longest outage as brokers alone see it, and the upper bound of that."""
    model = TraceModel(ClusterState({"b1": 1, "b2": 2}, ("b1", "b2")))
    tracker = OutageTracker(model)
    for traced in trace:
        event = traced.event
        if isinstance(event, PhaseBegan) and event.phase == "heal":
            break
        if getattr(event, "client", "") in client_ids:
            event = replace(event, client=client_ids[event.client])
        if getattr(event, "host", "") in READERS:
            event = replace(event, host="127.0.0.1")
        if traced.node not in READERS:
            model.apply(Traced(traced.time_us, traced.node, event))
    longest = longest_outage(tracker, "group", "g", model.state.now_us)
    worst_us = (longest.worst_us or inf) if longest.uncertainty else longest.length_us
    return longest.length_us / 1e6, worst_us / 1e6


def hidden_by_shared_id(run):
    own, _ = group_outage(run.trace, {name: f"app-{name}" for name in READERS})
    least, most = group_outage(run.trace, dict.fromkeys(READERS, "app"))
    if not least - 1 <= own <= max(most + JUST_BELOW_S, 1.2):
        yield "outage with one client ID", f"is {least} to {most}, not {own}"


def disagreements(seed):
    document = generate(seed)
    first = run_in_simulation(make_plan(document), seed, "", is_hashing=False)
    stated = list(limits(document, first, Random(seed)))
    checks = [{"id": f"c{index}", **check} for index, (check, _) in enumerate(stated)]
    run = run_in_simulation(make_plan(document | {"expect": checks}), seed, "", is_hashing=False)
    found = list(hidden_by_shared_id(first))
    for (check, has_to_pass), result in zip(stated, run.result.checks, strict=False):
        if (result.outcome == "holds") != has_to_pass:
            found.append((str(check), f"is {result.outcome}: {result.detail}"))
    return found
