"""Runs three overload scenarios in the simulator and on Apache Kafka, and exits with 1 if an outcome differs.

    python -m tests.parity.overload.compare_overload [SCENARIO...]

It needs a JDK and a quiet machine, and takes about three minutes. Both brokers have one handler, on which a Produce
request takes 100 ms. Kafka gets that cost from an authorizer that sleeps. The simulator gets it from a cost per byte,
because each request has one 10 KB record. The clients are the same, and connect to Kafka without a proxy.
"""

import logging
import subprocess
import sys
import tempfile
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

from tests.doubles.apache_kafka import StandaloneKafka, kafka_distribution

from fencepost.base.trace.events import PhaseBegan, RecordAcknowledged, RecordFailed, RecordSent, RecordUnknown
from fencepost.base.trace.selection import select
from fencepost.base.trace.waits import ConnectionFailed
from fencepost.lab.client.security import ClientSecurity
from fencepost.lab.targets.kafka.cluster import SMALL_MACHINE
from fencepost.lab.targets.kafka.external import ExternalTarget, attached_spec
from fencepost.scenario import make_plan, run_in_simulation
from fencepost.scenario.run.backends.launch import run_in_real_time

PRODUCERS = 6
SURGE_BEGINS_S, SURGE_ENDS_S, END_S = 6, 10, 30
SCENARIOS = {
    # The rate of each producer during the surge, its request.timeout.ms and its delivery.timeout.ms.
    "below-capacity": ("80/m", 30_000, 120_000),
    "backlog-drains": ("3/s", 30_000, 120_000),
    "retry-storm": ("3/s", 500, 10_000),
}


def plan_of(name, capacity):
    surge, request_ms, delivery_ms = SCENARIOS[name]
    config = {"request.timeout.ms": request_ms, "delivery.timeout.ms": delivery_ms}
    clients = {
        f"p{index}": {"produce": name, "rate": "1/s", "size": "10KB", "starts": f"{index * 166}ms", "config": config}
        for index in range(PRODUCERS)
    }
    timing = {"at": f"{SURGE_BEGINS_S}s", "for": f"{SURGE_ENDS_S - SURGE_BEGINS_S}s"}
    steps = [{"id": f"surge-{one}", **timing, "reconfigure": {"client": one, "rate": surge}} for one in clients]
    cluster = {"brokers": 1, "controllers": 1, "topics": {name: {}}, **capacity}
    document = {"lab": "v2", "name": name, "duration": f"{END_S}s"}
    return make_plan({**document, "cluster": cluster, "clients": clients, "steps": steps})


def outcome(label, run):
    """Print a run's backlog, and return whether it grew, whether it outlasted the surge, and the clients' errors."""
    start_us = next(one.time_us for one in run.trace if one.event == PhaseBegan("faults"))

    def until(seconds, *kinds):
        return [one.event for one in select(run.trace, *kinds) if one.time_us < start_us + seconds * 1e6]

    def backlog(seconds):
        ended = until(seconds, RecordAcknowledged, RecordFailed, RecordUnknown)
        return len(until(seconds, RecordSent)) - len(ended)

    errors = {one.error for one in until(END_S, RecordFailed, RecordUnknown)}
    if until(END_S, ConnectionFailed):
        errors.add("failed connections")
    found = {
        "grows": backlog(SURGE_ENDS_S) > backlog(SURGE_BEGINS_S) + PRODUCERS,
        "outlasts": backlog(END_S) > PRODUCERS,
        "errors": sorted(errors),
    }
    print(f"  {label:5} {found}; {len(until(END_S, RecordAcknowledged))} acknowledged")
    print("        backlog every 2 s:", *map(backlog, range(2, END_S + 1, 2)))
    print("        connection failures:", sorted({one.reason for one in until(END_S, ConnectionFailed)}), flush=True)
    return found


@contextmanager
def slow_kafka(directory):
    original, libraries, classes = kafka_distribution(fetch=True), directory / "libs", directory / "classes"
    libraries.mkdir()
    for jar in original.libraries.glob("*.jar"):
        (libraries / jar.name).symlink_to(jar)
    source = Path(__file__).with_name("SleepingAuthorizer.java")
    subprocess.run(["javac", "-proc:none", "-cp", f"{libraries}/*", "-d", classes, source], check=True)
    subprocess.run(["jar", "cf", libraries / "authorizer.jar", "-C", classes, "."], check=True)
    configs = {
        **SMALL_MACHINE,
        "num.io.threads": "1",
        "authorizer.class.name": "SleepingAuthorizer",
        "allow.everyone.if.no.acl.found": "true",
        "produce.sleep.ms": "100",
    }
    # A full-size node leaves no class archive of these temporary jars in the cache.
    distribution = replace(original, libraries=libraries)
    cluster = StandaloneKafka(distribution, directory / "kafka", 1, configs=configs, is_full_size=True)
    try:
        cluster.start()
        yield {1: cluster.bootstrap}
    finally:
        cluster.stop()


class OwnKafka(ExternalTarget):
    async def verify_topics(self, node_id):
        """The broker is this script's own. A check before each write would pace the producers, and prevent timeouts."""


def on_kafka(name, addresses):
    plan = plan_of(name, {})
    plan = replace(plan, cluster=attached_spec(plan.cluster, addresses))
    security = ClientSecurity.from_properties({})
    return run_in_real_time(lambda: OwnKafka(plan.cluster, addresses, security, ()), plan, 1, "")


def simulated(name, seed=1):
    capacity = {"capacity": {"handler-rate": "101KB/s"}, "config": {"num.io.threads": 1}}
    return run_in_simulation(plan_of(name, capacity), seed, "", measures_waits=False)


def main():
    logging.disable(logging.CRITICAL)
    different = []
    with tempfile.TemporaryDirectory() as directory, slow_kafka(Path(directory)) as addresses:
        for name in sys.argv[1:] or SCENARIOS:
            print(name)
            if outcome("sim", simulated(name)) != outcome("kafka", on_kafka(name, addresses)):
                different.append(name)
    print(f"Different: {', '.join(different)}" if different else "All scenarios agree.")
    return bool(different)


if __name__ == "__main__":
    sys.exit(main())
