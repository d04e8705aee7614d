"""Every figure that `new --from-cluster` prints agrees with the callbacks of real client libraries and the log."""

import time
from operator import itemgetter
from random import Random

import pytest
from tests.lab.experiment.outside_clients import OutsideProducer, running

pytestmark = [pytest.mark.live, pytest.mark.thorough]

LEADER = "leader(orders-0)"
LOSE_RESPONSES = "lose-reply", "brokers", "--api", "Produce", "--count", "3"
FAULTS = [
    ("kill", LEADER),
    ("stop", LEADER),
    ("pause", LEADER),
    ("isolate", LEADER),
    ("kill", "followers(orders-0)"),
    ("hold", f"{LEADER} -> followers(orders-0)"),
    ("isolate", "java"),
    ("slow", "brokers -> librdkafka", "--latency", "2s"),
    ("fail", "brokers", "--api", "Produce", "--error", "NOT_ENOUGH_REPLICAS"),
    LOSE_RESPONSES,
]
TIMESTAMPS = [
    {},
    {},
    {"shift_s": -3600},
    {"shift_s": -4},
    {"shift_s": 30},
    {"speed": 0},
    {"speed": 3},
    {"jitter_s": 20},
]

# A stalled node can merge events that are seconds apart, so these cases use the complete trace. With two replicas for
# each write, a stall that shrinks the ISR loses nothing.
ON_ANY_MACHINE = "--trace", "--config", "min.insync.replicas=2"


def test_librdkafka_with_a_wrong_clock_through_a_failover(tmp_path):
    with running(tmp_path, [OutsideProducer("till", "librdkafka", 50, shift_s=-3600)], *ON_ANY_MACHINE) as experiment:
        experiment.inject(*LOSE_RESPONSES)
        experiment.await_service()
        experiment.inject("kill", LEADER)
        experiment.await_service()
        experiment.await_service(3)
        outcome = experiment.save()
    assert list(outcome.false_figures()) == [], outcome.printed
    assert outcome.cells["longest wait"] != "under a second"


@pytest.mark.extended
@pytest.mark.java
def test_java_producer_that_retries_without_idempotence(tmp_path):
    producer = OutsideProducer("till", "java", 50, {"enable.idempotence": "false"})
    with running(tmp_path, [producer], *ON_ANY_MACHINE) as experiment:
        experiment.inject(*LOSE_RESPONSES)
        experiment.await_service(2)
        outcome = experiment.save()
    assert list(outcome.false_figures()) == [], outcome.printed


@pytest.mark.soak
@pytest.mark.java
@pytest.mark.parametrize("seed", range(20))
def test_generated_clients_under_generated_faults(tmp_path, seed):
    rng, producers = Random(seed), []
    for library in ("librdkafka", "java"):
        configs = {
            "enable.idempotence": rng.choice(["true", "false"]),
            "compression.type": rng.choice(["none", "gzip"]),
        }
        if configs["enable.idempotence"] == "false" and rng.random() < 0.5:
            configs |= {"delivery.timeout.ms": 3000, "request.timeout.ms": 2000}
        rate = rng.choice([5, 50, 300, 1000])
        producers.append(OutsideProducer(library, library, rate, configs, **rng.choice(TIMESTAMPS)))
    with running(tmp_path, producers, partitions=rng.choice([1, 3])) as experiment:
        for fault in rng.sample(FAULTS, rng.randint(1, 2)):
            experiment.inject(*fault)
            time.sleep(rng.choice([3, 12]))
            experiment.shell.run_json("heal", "all")
            experiment.await_service()
            experiment.await_service(3)
        outcome = experiment.save()
    assert [*outcome.false_figures(), *outcome.false_estimates()] == [], outcome.printed


@pytest.mark.soak
@pytest.mark.parametrize("fault", [("hold", f"{LEADER} -> followers(orders-0)"), ("pause", LEADER)], ids=itemgetter(0))
def test_librdkafka_whose_delivery_timeout_is_below_its_request_timeout(tmp_path, fault):
    """The Java client rejects these settings. librdkafka abandons the request after the delivery timeout."""
    producer = OutsideProducer("till", "librdkafka", 20, {"delivery.timeout.ms": 2000, "request.timeout.ms": 30_000})
    with running(tmp_path, [producer]) as experiment:
        experiment.inject(*fault)
        time.sleep(6)
        experiment.shell.run_json("heal", "all")
        experiment.await_service(3)
        outcome = experiment.save()
    assert list(outcome.false_figures()) == [], outcome.printed
