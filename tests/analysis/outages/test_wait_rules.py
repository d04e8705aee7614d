"""A whole run, the headline and a saved experiment measure the same writes, and agree on how long they waited."""

from random import Random

import pytest

from fencepost.analysis.clients.trace_model import TraceModel
from fencepost.analysis.cluster.state import ClusterState
from fencepost.analysis.outages.tracking.tracker import OutageTracker
from fencepost.analysis.outages.write_waits import NO_WAITS, WriteWaits
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.events import PhaseBegan
from fencepost.lab.experiment.observer import ExperimentObserver
from fencepost.lab.experiment.recording import ExperimentRecording
from fencepost.runtime.sim.patches import EPOCH_S
from fencepost.scenario import make_plan, run_in_simulation
from fencepost.scenario.explore.generate import ScheduleGenerator

SECOND = 1_000_000
PARTITION = TopicPartition("t", 0)
PRODUCERS = {
    "idempotent": {},
    "acks-1": {"acks": 1},
    "impatient": {"config": {"enable.idempotence": False, "delivery.timeout.ms": 3000, "request.timeout.ms": 2000}},
    "lingering": {"config": {"linger.ms": 1500}},
    "transactional": {"transactional-id": "till", "transaction": "8s"},
}


def scenario(producer):
    return {
        "lab": "v2",
        "name": "waits",
        "duration": "16s",
        "cluster": {"brokers": 3, "controllers": 1, "topics": {"t": {"partitions": 1, "replication-factor": 3}}},
        "clients": {"p1": {"produce": "t", "rate": "4/s", "acks": "all", **PRODUCERS[producer]}},
    }


def events_and_ticks(trace, step_us):
    """Yield each event until the final read-back, and between them the times that are multiples of a step."""
    due_us = step_us
    for traced in trace:
        while due_us < traced.time_us:
            yield due_us
            due_us += step_us
        if traced.event == PhaseBegan("read-back"):
            return
        yield traced


def assert_headline_agrees(trace):
    """Return the whole run's measurement of the producer, and the longest wait that the headline showed."""
    model = TraceModel(ClusterState(clients=("p1",)))
    whole, present, shown_s = OutageTracker(model), WriteWaits(model), 0
    model.subscribe(present.handlers)
    for item in events_and_ticks(trace, SECOND // 4):
        if not isinstance(item, int):
            model.apply(item)
        elif (producer := whole.sends.producers.get("p1")) is not None:
            waits = present.measure(PARTITION, item)
            if waits.producer and not waits.error:
                assert waits.producer_s <= producer.waiting(item).longest_us // SECOND, item
                shown_s = max(shown_s, waits.producer_s)
            # The headline has no memory of failed sends, and does not blame a partition for a wait for metadata.
            has_failed = any(writes.failures for writes in producer.partitions.values())
            has_old_send = any(item - send.queued_us >= SECOND for send in producer.client.pending.values())
            for wait in producer.periods(item) if has_old_send and not has_failed else ():
                if wait.partition == PARTITION and wait.is_open:
                    assert waits != NO_WAITS, item
                    assert waits.error or not waits.producer or waits.producer_s >= wait.length_us // SECOND, item
    return whole.sends.producers["p1"], shown_s


def assert_saved_experiment_agrees(trace, producer):
    """Return the longest wait that the brokers' events alone show."""
    model, recording = TraceModel(ClusterState(), keeps_details=False, follows_reads=False), ExperimentRecording()
    observer = ExperimentObserver(model, [], recording, 0, EPOCH_S)
    for item in events_and_ticks(trace, SECOND):
        if isinstance(item, int):
            observer.update(item)
        elif item.node != "p1":
            model.apply(item)
    observer.traffic.record_waits(model.state.now_us)
    longest_s, seen_s = producer.delays.longest_us / SECOND, 0
    for writer in recording.writers:
        if writer.client == "p1" and (evidence := writer.waits.measure(EPOCH_S, 2 * EPOCH_S)) is not None:
            seen_s = max(seen_s, evidence.seen_s, evidence.by_timestamps_s)
            assert not (evidence.is_outage_excluded and producer.periods(model.state.now_us))
    assert int(seen_s) <= longest_s
    return seen_s


@pytest.mark.thorough
@pytest.mark.parametrize("kind", ["idempotent", "lingering", "transactional"])
def test_headline_shows_the_outage_of_a_producer_that_is_cut_off(kind):
    document = scenario(kind) | {"duration": "9s", "steps": [{"id": "cut", "at": "2s", "isolate": "p1", "for": "4s"}]}
    producer, shown_s = assert_headline_agrees(run_in_simulation(make_plan(document), 1, "", is_hashing=False).trace)
    assert shown_s == pytest.approx(producer.longest_stall_us / SECOND, abs=1.25) and shown_s >= 3


@pytest.mark.thorough
def test_saved_experiment_has_the_wait_of_a_failover():
    document = scenario("idempotent") | {"steps": [{"id": "crash", "at": "2s", "kill": "leader(t-0)"}]}
    trace = run_in_simulation(make_plan(document), 1, "", is_hashing=False).trace
    producer, _ = assert_headline_agrees(trace)
    assert producer.longest_stall_us > 5 * SECOND
    assert assert_saved_experiment_agrees(trace, producer) == pytest.approx(producer.longest_stall_us / SECOND, abs=0.1)


@pytest.mark.thorough
@pytest.mark.extended_except(r"\[([0-3]|84)\]")
@pytest.mark.soak_except(r"\[([0-4]|84|89)\]")
@pytest.mark.parametrize("seed", range(100))
def test_all_three_agree_under_generated_faults(seed):
    document = scenario(list(PRODUCERS)[seed % len(PRODUCERS)])
    document["steps"] = ScheduleGenerator(make_plan(document), Random(seed), 16, 1).steps()
    trace = run_in_simulation(make_plan(document), seed, "", is_hashing=False).trace
    producer, _ = assert_headline_agrees(trace)
    assert_saved_experiment_agrees(trace, producer)
