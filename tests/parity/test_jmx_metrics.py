"""The simulator's metrics have the names and values of Apache Kafka's MBeans under the same faults."""

from __future__ import annotations

import subprocess
import time
from collections.abc import Iterator
from datetime import timedelta
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from aiokafka import AIOKafkaProducer
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic
from conversation import Probe
from tests.doubles.apache_kafka import StandaloneKafka

from fencepost.analysis.cluster.metrics.catalogue import METRICS
from fencepost.analysis.cluster.metrics.definition import Gauge
from fencepost.analysis.cluster.metrics.prometheus import samples
from fencepost.analysis.cluster.state import ClusterState
from fencepost.lab.targets.kafka.distribution import KafkaDistribution
from fencepost.scenario import Lab, run_story

pytestmark = [pytest.mark.live, pytest.mark.java, pytest.mark.thorough]

Values = dict[tuple[str, ...], float]

PLACEMENT = {"safe": [1, 2, 3], "moved": [3, 1, 2], "strict": [1, 3], "single": [3], "pair": [1, 2]}
CONFIG = {"min.insync.replicas": "2"}
NO_REBALANCE = {"auto.leader.rebalance.enable": "false"}
NEED_CAPACITY = ("RequestQueueSize", "RequestHandlerAvgIdlePercent")
MBEANS = {name: metric for name, metric in METRICS.items() if ":type=" in metric.group}
COMPARED = {
    *(name for name, metric in MBEANS.items() if isinstance(metric, Gauge) and "-metrics" not in metric.group),
    "MessagesInPerSec",
    "BytesInPerSec",
    "UncleanLeaderElectionsPerSec",
    "ElectionFromEligibleLeaderReplicasPerSec",
}.difference(NEED_CAPACITY)
"""The quorum's offsets and epochs, connections, and the other counters depend on timing."""


def add(values: Values, name: str, labels: dict[str, str], value: float) -> None:
    """Kafka's nodes are also its controllers here, so the controllers' values are compared for the whole cluster."""
    metric = METRICS[name]
    if metric.group.startswith("kafka.controller"):
        combine = metric.combine if isinstance(metric, Gauge) else max
        values[name,] = combine([values.get((name,), 0), value])
    elif labels.get("topic", "safe") in PLACEMENT:
        values[name, *(labels.get(label, "") for label in metric.labels)] = value


def simulated_stages() -> Iterator[Values]:
    times_us = []

    async def story(lab: Lab) -> None:
        async def produce() -> None:
            async with AIOKafkaProducer(bootstrap_servers=lab.bootstrap, acks="all") as producer:
                await producer.send_and_wait("safe", b"record")

        async def settle() -> None:
            await lab.sleep("15s")
            times_us.append(lab.now_us())
            await lab.sleep("1ms")

        await lab.client("writer", produce)
        await settle()
        for step in (("kill", "b3"), ("reassign", {"partition": "pair-0", "to": ["b1", "b3"]}), ("start", "b3")):
            await lab.do(*step)
            await settle()

    topics = {
        name: {"partitions": 1, "replication-factor": len(ids), "replicas": [[f"b{n}" for n in ids]], "config": CONFIG}
        for name, ids in PLACEMENT.items()
    }
    run = run_story({"lab": "v1", "name": "jmx", "cluster": {"brokers": 3, "topics": topics}}, story)
    state = ClusterState()
    for traced in run.trace:
        if times_us and traced.time_us > times_us[0]:
            now_us, values = times_us.pop(0), Values()
            for name in COMPARED:
                for labels, value in samples(METRICS[name], state, now_us):
                    add(values, name, labels, value)
            yield values
        state.apply(traced)


def queries() -> Iterator[str]:
    for name, metric in MBEANS.items():
        if "-metrics" in metric.group:
            yield from (f"{metric.group},*", name)
        else:
            is_gauge = isinstance(metric, Gauge) and name != "RequestHandlerAvgIdlePercent"  # Kafka's is a meter
            yield from (f"{metric.group},name={name},*", "Value" if is_gauge else "Count")


def read_jmx(reader: Any, cluster: StandaloneKafka, names: set[str]) -> Values:
    values = Values()
    for node in (node for node in cluster.nodes if node.pid() is not None):
        print(node.pid(), file=reader.stdin, flush=True)
        while line := reader.stdout.readline().strip():
            mbean, attribute, value = line.split()
            labels = dict(pair.split("=") for pair in mbean.partition(":")[2].split(","))
            name = labels.get("name", attribute)
            names.add(name)
            if name in COMPARED:
                add(values, name, {**labels, "node": f"b{node.node_id}"}, float(value))
    return values


def kafka_stages(cluster: StandaloneKafka) -> Iterator[str]:
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap, "log_level": 0})
    topics = [NewTopic(name, 1, replica_assignment=[ids], config=CONFIG) for name, ids in PLACEMENT.items()]
    for created in admin.create_topics(topics).values():
        created.result(60)
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "log_level": 0})
    producer.produce("safe", b"record")
    assert producer.flush(60) == 0
    yield "healthy"
    cluster.kill_node(cluster.nodes[2])
    yield "b3 killed"
    probe = Probe(SimpleNamespace(kind="kafka", brokers={1: cluster.nodes[0].address}), "")
    move = [{"name": "pair", "partitions": [{"partition_index": 0, "replicas": [1, 3]}]}]
    probe.settled("AlterPartitionReassignments", timeout=timedelta(seconds=30), topics=move)
    probe.close_all()
    yield "reassigning to b3"
    cluster.start_node(cluster.nodes[2])
    yield "b3 restarted"


@pytest.mark.extended
def test_metrics_match_jmx(distribution: KafkaDistribution, tmp_path: Path) -> None:
    expected, names = list(simulated_stages()), set[str]()
    cluster = StandaloneKafka(distribution, tmp_path / "kafka", 3, configs=NO_REBALANCE)
    command = distribution.command(str(Path(__file__).with_name("ReadMBeans.java")), *queries())
    try:
        cluster.start()
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as reader:
            for stage, ours in zip(kafka_stages(cluster), expected, strict=True):
                deadline_s = time.monotonic() + 120
                while (theirs := read_jmx(reader, cluster, names)) != ours and time.monotonic() < deadline_s:
                    time.sleep(2)
                assert theirs == ours, stage
    finally:
        cluster.purge()
    assert names == set(MBEANS)
