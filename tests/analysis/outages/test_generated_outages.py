"""Compares outages and delays with what applications measured on their own clocks, in generated runs.

    python -m tests.analysis.outages.test_generated_outages FIRST END

Even seeds run aiokafka applications, which keep their own notes. Two machines run the producer, with one client ID. Odd
seeds run built-in workloads, whose notes are their reports of each record. A consumer's gap begins with a send at the
earliest, and with its acknowledgement at the latest.
"""

import asyncio
import logging
import sys
from collections import defaultdict
from functools import partial
from math import inf
from random import Random

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from aiokafka.errors import KafkaError

from fencepost.analysis.report import terminal_text
from fencepost.analysis.report.run_clock import RunClock
from fencepost.base.trace.events import RecordAcknowledged, RecordConsumed, RecordFailed, RecordSent, RecordUnknown
from fencepost.base.trace.selection import select
from fencepost.base.trace.shares import ShareRecordProcessed
from fencepost.base.trace.waits import WorkloadBlocked
from fencepost.runtime.sim.patches import patched
from fencepost.scenario import make_plan, run_in_simulation, run_story
from fencepost.testing.sim import Sim
from fencepost.testing.simulated_histories import SimulatedHistories

TOLERANCE_S = 0.15
FAULTS_FROM_S, SENDS_UNTIL_S = 6, 24
SHARED, TRANSACTIONAL, TRANSACTION_S = 3, 5, 0.1
FAULTS = [
    *((verb, node) for verb in ("kill", "stop", "pause", "isolate") for node in ("b1", "b2", "brokers", "c1")),
    *((verb, "worker") for verb in ("kill", "pause", "isolate")),
    *(("drop", link) for link in ("shop -> b1", "b2 -> shop", "worker -> b2", "b1 -> worker", "b1 -> b2")),
    ("isolate", "shop"),
]


class Notes:
    """When each record was sent, acknowledged and first processed, by partition and value.

    An application retries a failed send, so `calls`, `call_ends` and `first_reads` have the times of each attempt.
    """

    def __init__(self):
        self.sent, self.acked, self.processed = defaultdict(dict), defaultdict(dict), defaultdict(dict)
        self.machines = {}
        self.calls, self.call_ends, self.first_reads, self.failed = {}, {}, {}, 0

    def producer_gaps(self):
        """Return the gaps of each machine by itself."""
        found = []
        for machine in sorted(set(self.machines.values())):
            own = {
                partition: {value: time_s for value, time_s in acked.items() if self.machines[value] == machine}
                for partition, acked in self.acked.items()
            }
            found += gaps(self.sent, own)
        return found

    def waits(self, kind):
        ends = self.call_ends if kind == "producer" else self.first_reads
        return [(self.calls[call], end_s) for call, end_s in ends.items() if call in self.calls]


def gaps(began, finished, since_s=0, *, counts_skipped=False):
    """Return the periods in which a record of a partition was outstanding, and none was finished."""
    found = []
    for partition, ends in finished.items():
        previous_s = 0
        for end_s in sorted(set(ends.values())):
            first_s = min(began[partition].get(value, inf) for value, time_s in ends.items() if time_s >= end_s)
            if counts_skipped:  # a share group's records wait until it stores a start offset beyond them
                skipped = (time_s for value, time_s in began[partition].items() if value not in ends)
                first_s = min([first_s, *(time_s for time_s in skipped if time_s >= previous_s)])
            found.append((max(first_s, previous_s, since_s), end_s))
            previous_s = end_s
    return found


def disagreements(outages, least, most):
    for one in outages:
        if not any(
            start_s - TOLERANCE_S <= one.start_s and one.end_s <= end_s + TOLERANCE_S for start_s, end_s in most
        ):
            yield f"no application saw: {one.sentence} from {one.start_s}"
    for start_s, end_s in least:
        lengths = [one.duration_s for one in outages if one.start_s < end_s and start_s < one.end_s]
        if end_s - start_s > max(lengths, default=1) + TOLERANCE_S:
            yield f"not reported: {start_s:.2f} to {end_s:.2f}"


def delay_disagreements(delay, waits, *, is_exact):
    """Compare the longest delay and each cell of the lane. A record that was never processed can only add to them."""
    lane, longest_s = delay.lane, max(end_s - start_s for start_s, end_s in waits)
    if longest_s > delay.longest_s + TOLERANCE_S or (is_exact and delay.longest_s > longest_s + TOLERANCE_S):
        yield f"the delay of {delay.name} is {delay.longest_s}, but the application measured {longest_s:.3f}"
    for index, age_s in enumerate(lane.waited_s):
        low_s, high_s = index * lane.step_s, (index + 1) * lane.step_s
        least_s, most_s = (
            max([0, *(min(end_s, high_s) - start_s for start_s, end_s in waits if end_s >= low_s + margin_s)])
            for margin_s in (TOLERANCE_S, -TOLERANCE_S)
        )
        if least_s > (age_s or 0) + TOLERANCE_S or (is_exact and (age_s or 0) > most_s + TOLERANCE_S):
            yield f"the lane of {delay.name} has {age_s} at {low_s:.1f}, but the application measured {least_s:.3f}"
            return


def cluster_of(rng):
    topic = {"partitions": rng.randint(1, 3), "replication-factor": rng.randint(1, 3)}
    config = {"min.insync.replicas": rng.randint(1, 2), "offsets.topic.num.partitions": 1}
    config |= {"transaction.state.log.num.partitions": 1, "share.coordinator.state.topic.num.partitions": 1}
    return {"controllers": 1, "profile": rng.choice(["fast", "kafka"]), "config": config, "topics": {"orders": topic}}


def run_applications(document, faults, rng, seed):
    notes, labs = Notes(), []
    partitions, pause_s = document["cluster"]["topics"]["orders"]["partitions"], rng.choice([0.1, 0.3, 1.5])

    async def story(lab):
        labs.append(lab)
        sim, clock = Sim(lab, seed), asyncio.get_running_loop().time
        began_s = clock()

        async def shop(machine):
            async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap, client_id="shop", acks="all") as producer:
                while (now_s := clock() - began_s) < SENDS_UNTIL_S:
                    partition, value = rng.randrange(partitions), f"{machine} {now_s}".encode()
                    notes.sent[partition][value], notes.machines[value] = now_s, machine
                    while value not in notes.acked[partition]:
                        call = str(len(notes.calls)).encode()
                        notes.calls[call] = clock() - began_s
                        try:
                            await producer.send_and_wait("orders", value, call, partition=partition)
                            notes.acked[partition][value] = clock() - began_s
                        except KafkaError:
                            notes.failed += 1
                        notes.call_ends[call] = clock() - began_s
                    await asyncio.sleep(pause_s)

        async def worker():
            options = {"group_id": "billing", "client_id": "worker", "auto_offset_reset": "earliest"}
            async with AIOKafkaConsumer("orders", bootstrap_servers=sim.bootstrap, **options) as consumer:
                async for record in consumer:
                    notes.processed[record.partition].setdefault(record.value, clock() - began_s)
                    notes.first_reads.setdefault(record.key, clock() - began_s)
                    if seed % 4:
                        sim.processed(record)

        sending = asyncio.gather(*(lab.client(name, partial(shop, name)) for name in ("shop", "second")))
        working = asyncio.create_task(lab.client("worker", worker))
        for at_s, verb, target, length_s in faults:
            await asyncio.sleep(began_s + at_s - clock())
            await getattr(lab, verb)(target, for_=f"{length_s}s", optional=True)
        await sending
        while any(notes.acked[one].keys() - notes.processed[one].keys() for one in range(partitions)):
            done, _ = await asyncio.wait([working], timeout=1)
            assert not done, working.exception()
        working.cancel()

    def emit(node, event):
        labs[0].target.emit(node, event)

    with patched(SimulatedHistories(emit).patches()):
        return run_story({**document, "duration": "10m"}, story, seed=seed).result, notes


def run_workloads(document, faults, rng, seed):
    """One seed in four has a share group, and one in four has transactions."""
    config = {"auto.offset.reset": "earliest", "group.protocol": rng.choice(["classic", "consumer"])}
    member = {"consume": "orders", "group": "billing", "config": config, **rng.choice([{}, {"commit": "after"}])}
    clients = {"shop": {"produce": "orders", "rate": rng.choice(["1/s", "8/s"])}, "worker": member}
    if seed % 8 == SHARED:
        member = clients["worker"] = {"consume": "orders", "share-group": "billing"}
    elif seed % 8 == TRANSACTIONAL:
        clients["shop"] |= {"rate": "8/s", "transactional-id": "shop", "transaction": f"{TRANSACTION_S}s"}
        config["isolation.level"] = "read_committed"
    clients |= rng.choice([{}, {"second": member}])
    steps = [{"id": f"f{at}", "at": f"{at}s", verb: target, "for": f"{length}s"} for at, verb, target, length in faults]
    run = run_in_simulation(make_plan({**document, "duration": "70s", "clients": clients, "steps": steps}), seed, "")
    notes, clock = Notes(), RunClock.of(run.trace)
    processed = ShareRecordProcessed if seed % 8 == SHARED else RecordConsumed
    for kind, times in ((RecordSent, notes.sent), (RecordAcknowledged, notes.acked), (processed, notes.processed)):
        for one in select(run.trace, kind):
            if one.node in clients:
                times[one.event.partition].setdefault(one.event.value, clock.seconds(one.time_us))
    for one in select(run.trace, RecordSent, RecordAcknowledged, RecordFailed, RecordUnknown, processed):
        if one.node in clients and getattr(one.event, "acknowledgement", "") != "release":
            times = {RecordSent: notes.calls, processed: notes.first_reads}.get(type(one.event), notes.call_ends)
            times.setdefault(one.event.value, clock.seconds(one.time_us))
            notes.machines[one.event.value] = "shop"
            notes.failed += isinstance(one.event, RecordFailed | RecordUnknown)
    for blocked in select(run.trace, WorkloadBlocked):  # the wait for metadata belongs to the next record
        blocked_s = clock.seconds(blocked.time_us)
        later = (call for call, time_s in notes.calls.items() if blocked.node == "shop" and time_s >= blocked_s)
        if (call := next(later, None)) is not None:
            notes.calls[call] = clock.seconds(blocked.time_us - blocked.event.waited_us)
    return run.result, notes


def compare(seed):
    rng = Random(seed)
    # The regression seeds reproduce exact races.
    document = {"lab": "v2", "name": "generated", "timer-phases": "fixed", "cluster": cluster_of(rng)}
    faults = [(at_s, *rng.choice(FAULTS), rng.randint(1, 7)) for at_s in (FAULTS_FROM_S, 16)]
    result, notes = (run_workloads if seed % 2 else run_applications)(document, faults, rng, seed)
    writes, reads = ([one for one in result.outages if one.kind == kind] for kind in ("producer", "group"))
    sends = notes.producer_gaps()
    at_most = gaps(notes.sent, notes.processed, counts_skipped=seed % 8 == SHARED)
    problems = [
        *disagreements(writes, sends, sends),
        *disagreements(reads, gaps(notes.acked, notes.processed, FAULTS_FROM_S), at_most),
    ]
    delays = {delay.kind: delay for delay in result.delays}
    is_all_read = all(acked.keys() <= notes.processed[partition].keys() for partition, acked in notes.acked.items())
    problems += delay_disagreements(delays["producer"], notes.waits("producer"), is_exact=True)
    problems += delay_disagreements(delays["group"], notes.waits("group"), is_exact=is_all_read)
    if delays["producer"].failed != notes.failed:
        problems.append(f"{delays['producer'].failed} failed sends, but the application counted {notes.failed}")
    return result, [f"{faults}: {one}" for one in problems]


def run_healthy(seed):
    rng = Random(seed)
    transactions = {"transactional-id": "job", "transaction": rng.choice(["300ms", "3s"]), "abort-every": 3}
    producers = [{}, {"acks": 0}, {"config": {"linger.ms": 2000}}, {"starts": "5s"}, transactions]
    config = {"auto.offset.reset": rng.choice(["earliest", "latest"])}
    config |= rng.choice(
        [{}, {"isolation.level": "read_committed"}, {"fetch.min.bytes": 9999, "fetch.max.wait.ms": 2000}]
    )
    group = {"group": "g", "work": rng.choice(["1ms", "200ms", "1500ms"])}
    group["config"] = config | {"group.protocol": rng.choice(["classic", "consumer"])}
    reader = {"consume": "orders", **rng.choice([group, group, {"config": config}, {"share-group": "s"}])}
    clients = {
        f"p{number}": {"produce": "orders", "rate": rng.choice(["0.3/s", "4/s"]), **keys}
        for number, keys in enumerate(rng.sample(producers, 2))
    }
    clients |= {f"r{number}": reader for number in range(rng.randint(1, 3))}
    document = {"lab": "v2", "name": "healthy", "duration": "25s", "cluster": cluster_of(rng), "clients": clients}
    return run_in_simulation(make_plan(document), seed, str(clients)).result


@pytest.mark.extended
@pytest.mark.soak_except(r"\[(38|55)\]")
@pytest.mark.parametrize("seed", [*range(12, 16), 38, 55])  # tests/pinned checks 0 to 11
def test_outages_and_delays_agree_with_what_applications_measured(seed):
    result, problems = compare(seed)
    assert problems == [], terminal_text(result)


@pytest.mark.thorough
@pytest.mark.extended_except(r"\[[12]\]")
@pytest.mark.soak_except(r"\[([0-2]|10|26)\]")
@pytest.mark.parametrize("seed", [*range(14), 26])
def test_healthy_run_has_no_outage(seed):
    result = run_healthy(seed)
    assert result.acked and result.outages == (), terminal_text(result)
    assert not any(delay.failed for delay in result.delays)


def test_comparison_notices_a_missing_outage():
    measured = gaps({0: {"a": 7, "b": 8}}, {0: {"a": 7.1, "b": 12}})
    assert list(disagreements([], measured, measured)) == ["not reported: 8.00 to 12.00"]


if __name__ == "__main__":
    logging.disable()
    compared = unexplained = failures = 0
    for number in range(*map(int, sys.argv[1:])):
        (outcome, found), healthy = compare(number), run_healthy(number)
        of_clients = [one for one in outcome.outages if one.kind in ("producer", "group")]
        compared += len(of_clients)
        unexplained += sum(not one.events for one in of_clients)
        for shown in [outcome] * bool(found) + [healthy] * bool(healthy.outages):
            failures += 1
            print(*found, terminal_text(shown), sep="\n")
    print(f"{compared} outages of clients, {unexplained} without a cause; {failures} runs disagree")
    sys.exit(bool(failures))
