"""A cluster and a schema registry as a user starts them, and generated transactions whose outcomes are known."""

import json
import os
import random
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from confluent_kafka import Producer
from tests.cli.in_process import CLUSTER_CALLS, run_in_process
from tests.doubles.waiting import eventually

from fencepost.lab.schemas.schema_tree import SchemaTree
from fencepost.tools.admin.transactions import TransactionCalls
from fencepost.tools.schemas.registry_client import SchemaRegistry
from fencepost.ui.console.connection import ClusterConnection

FENCEPOST = [sys.executable, "-m", "fencepost"]
ORDER = {
    "type": "record",
    "name": "Order",
    "fields": [
        {"name": "id", "type": "long"},
        {"name": "item", "type": "string"},
        {"name": "price", "type": {"type": "bytes", "logicalType": "decimal", "precision": 8, "scale": 2}},
        {"name": "due", "type": ["null", {"type": "int", "logicalType": "date"}], "default": None},
    ],
}
_COORDINATOR_TOPICS = ("offsets.topic", "transaction.state.log", "share.coordinator.state.topic")


def fencepost(*words):
    """Return what a command prints. One that only calls the cluster runs in this process."""
    if words[0] not in CLUSTER_CALLS:
        return subprocess.run([*FENCEPOST, *words], check=True, stdout=subprocess.PIPE, text=True).stdout
    done = run_in_process(*words)
    assert done.returncode == 0, done.stderr
    return done.stdout


@contextmanager
def running_cluster(*options):
    """Start the default cluster of FENCEPOST_HOME. Yield the config of its clients, and the URL of its page, if any.

    With `--schema-registry`, its registry has the subject of `running_registry`.
    """
    small = [f"--config={topic}.num.partitions=1" for topic in _COORDINATOR_TOPICS]
    lifetime = "--until-exit-of", str(os.getpid())
    quick = "--config=group.initial.rebalance.delay.ms=0"
    started = json.loads(fencepost("up", "-d", "--json", "-c", "1", "--port", "0", *lifetime, *small, quick, *options))
    login = started.get("client_properties", {}).get("librdkafka", {})
    if "schema_registry" in started:
        _register_orders(started["schema_registry"])
    try:
        yield {"bootstrap.servers": started["bootstrap"], "log_level": 0, **login}, started.get("http", {}).get("ui")
    finally:
        fencepost("down")


@contextmanager
def running_registry():
    """Yield the URL of a registry in which `orders-value` is `ORDER`, with the ID 1."""
    with subprocess.Popen([*FENCEPOST, "schema-registry", "--port", "0"], stdout=subprocess.PIPE, text=True) as server:
        try:
            url = server.stdout.readline().strip()
            _register_orders(url)
            yield url
        finally:
            server.kill()


def _register_orders(url):
    SchemaRegistry(url).register("orders-value", "AVRO", SchemaTree(json.dumps(ORDER)))


def write_transactions(config, topic, seed, steps=40):
    """Interleave three transactional producers and a plain one in two partitions.

    The first producer leaves a transaction open halfway. Returns the producers, and the outcome of each record by its
    partition and offset.
    """
    rng, outcomes = random.Random(seed), {}
    patient = {**config, "transaction.timeout.ms": 900_000}
    producers = [Producer({**patient, "transactional.id": f"{topic}-{number}"}) for number in range(3)]
    pending = [[] for _ in producers]
    plain = Producer(config)

    def send(producer, places):
        producer.list_topics(topic, 60)
        for _ in range(rng.randint(1, 3)):
            producer.produce(
                topic,
                "paid",
                partition=rng.randrange(2),
                on_delivery=lambda _, one: places.append((one.partition(), one.offset())),
            )
        assert producer.flush(60) == 0
        return places

    for producer in producers:
        producer.init_transactions(60)
    for step in range(steps):
        number = 0 if step == steps // 2 else rng.randrange(step > steps // 2, 4)
        if number == len(producers):
            outcomes |= dict.fromkeys(send(plain, []), "")
        elif pending[number] and step != steps // 2 and rng.random() < 0.7:
            outcome, producer = rng.choice(["committed", "aborted"]), producers[number]
            (producer.commit_transaction if outcome == "committed" else producer.abort_transaction)(60)
            outcomes |= dict.fromkeys(pending[number], outcome)
            pending[number] = []
        else:
            if not pending[number]:
                producers[number].begin_transaction()
            outcomes |= dict.fromkeys(send(producers[number], pending[number]), "open")
    with ThreadPoolExecutor(1) as thread:  # Playwright runs an event loop in this one
        eventually(lambda: "Prepare" not in thread.submit(_transaction_states).result(), timeout_s=90)
    return [*producers, plain], outcomes


def _transaction_states():
    with ClusterConnection("default") as cluster:
        return str(TransactionCalls(cluster, 0).listings(-1, None))
