"""Cluster measurements: throughput, latency, time to the first response, memory and CPU time.

The client is librdkafka, the same for both clusters. A throughput is measured for a fixed time, not for a fixed
number of records: a slow cluster costs no more time than a fast one, and a JVM can be measured in its first minute.
"""

from __future__ import annotations

import ctypes
import os
import re
import time
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from confluent_kafka import Consumer, KafkaError, Message, Producer, TopicPartition
from tests.bench.clusters import PARTITIONS, Peer
from tests.real_clients.java_tools import JavaTools

MEASURED_S = 4.0
RECORDS_AT_ONCE = 1000
READ_BYTES = 64_000_000
"""The bytes that a consumer reads in each round: half of its topic."""


@dataclass(frozen=True)
class Load:
    """A producer configuration to measure."""

    name: str
    record_bytes: int
    batch_bytes: int
    is_idempotent: bool = False


class DeliveryFailed(Exception):
    """A benchmark lost records, so its result is invalid."""


def _raise_on_error(error: KafkaError | None, message: Message) -> None:
    if error is not None:
        raise DeliveryFailed(f"{message.topic()}-{message.partition()}: {error}")


def producer_for(peer: Peer, load: Load, linger_ms: int) -> Producer:
    """Return a producer with acks=all."""
    return Producer(
        {
            "bootstrap.servers": peer.bootstrap,
            "acks": "all",
            "enable.idempotence": load.is_idempotent,
            "batch.size": load.batch_bytes,
            "batch.num.messages": 1_000_000,
            "linger.ms": linger_ms,
            "queue.buffering.max.messages": 1_000_000,
            "queue.buffering.max.kbytes": 32_768,  # limits the final flush
            "delivery.report.only.error": True,
            **dict(peer.login),
        }
    )


def produced_mb_per_s(peer: Peer, topic: str, load: Load) -> float:
    """Produce with acks=all over all partitions; return MB/s until everything is acknowledged."""
    producer = producer_for(peer, load, linger_ms=5)
    producer.list_topics(topic, timeout=10)
    # Producing small records one by one would measure Python's call overhead.
    records = [{"value": b"x" * load.record_bytes} for _ in range(RECORDS_AT_ONCE)]
    begun = time.perf_counter()
    sent = turn = 0
    while time.perf_counter() - begun < MEASURED_S:
        queued = producer.produce_batch(topic, records, partition=turn % PARTITIONS, on_delivery=_raise_on_error)
        if queued < len(records):
            producer.poll(0.005)
        sent += queued
        turn += 1
    if producer.flush(120) > 0:
        raise DeliveryFailed(f"{topic}: not everything was acknowledged in 120 s")
    return sent * load.record_bytes / (time.perf_counter() - begun) / 1e6


def java_produced_mb_per_s(peer: Peer, topic: str) -> float:
    """Produce 100 MB with Kafka's Java producer and its defaults: idempotent, acks=all, 16 KiB batches."""
    load = ("--topic", topic, "--num-records", "100000", "--record-size", "1024", "--throughput", "-1")
    tools = JavaTools("4.2.0", shares_classes=False)  # or a later run would have an advantage
    output = tools.run("producer-perf-test", *load, "--bootstrap-server", peer.bootstrap)
    summary = re.search(r"^100000 records sent, ([\d.]+) records/sec.*99th", output, re.MULTILINE)
    if summary is None:
        raise DeliveryFailed(output)
    return float(summary[1]) * 1024 / 1e6


def produce_and_wait(producer: Producer, topic: str, partition: int, values: Sequence[bytes]) -> None:
    """Send records to one partition, and wait until they are acknowledged."""
    for value in values:
        producer.produce(topic, value, partition=partition, on_delivery=_raise_on_error)
    if producer.flush(30) > 0:
        raise DeliveryFailed(f"{topic}: a request was not acknowledged in 30 s")


def latencies_ms(peer: Peer, topic: str) -> list[float]:
    """Send single records with acks=all, one in flight; return the sorted times until each was acknowledged."""
    producer = producer_for(peer, Load("", 1024, 16_384), linger_ms=0)
    producer.list_topics(topic, timeout=10)
    times: list[float] = []
    begun = time.perf_counter()
    while (sent := time.perf_counter()) - begun < MEASURED_S:
        produce_and_wait(producer, topic, len(times) % PARTITIONS, [b"x" * 1024])
        times.append((time.perf_counter() - sent) * 1000)
    return sorted(times)


def consumed_mb_per_s(peer: Peer, topic: str) -> float:
    """Read a topic of 1 KiB records from the beginning, repeatedly for a fixed time; return MB/s.

    Only the first half is read, because a fetch at the end of a partition waits for more data.
    """
    producer = producer_for(peer, Load("", 1024, 1_000_000), linger_ms=5)
    records = READ_BYTES // 1024
    for number in range(2 * records):
        while True:
            try:
                producer.produce(topic, b"x" * 1024, partition=number % PARTITIONS, on_delivery=_raise_on_error)
                break
            except BufferError:
                producer.poll(0.005)
    producer.flush(60)
    consumer = Consumer(
        {
            "bootstrap.servers": peer.bootstrap,
            "group.id": "bench",
            "enable.auto.commit": False,
            "fetch.queue.backoff.ms": 5,  # its default of a second stalls a fast consumer
            "queued.max.messages.kbytes": 16_384,  # its default fetches ahead to the end of the partitions
        }
    )
    rounds = 0
    begun = time.perf_counter()
    while time.perf_counter() - begun < MEASURED_S:
        consumer.assign([TopicPartition(topic, partition, 0) for partition in range(PARTITIONS)])
        seen = 0
        while seen < records:
            batch = consumer.consume(min(10_000, records - seen), timeout=10)
            if not batch:
                raise DeliveryFailed(f"{topic}: {seen} of {records} records arrived, then none for 10 s")
            seen += len(batch)
        rounds += 1
    elapsed = time.perf_counter() - begun
    consumer.close()
    return rounds * records * 1024 / elapsed / 1e6


def first_response(peer: Peer) -> None:
    """Wait until one record with acks=all is acknowledged."""
    producer = producer_for(peer, Load("", 1, 16_384), linger_ms=0)
    producer.produce("first", b"x", on_delivery=_raise_on_error)
    if producer.flush(60) > 0:
        raise DeliveryFailed(f"{peer.name} did not respond in 60 s")


def resident_mb(peer: Peer) -> float:
    """Sum the proportional set size of the cluster's processes, so that shared memory is counted once."""
    total_kib = 0
    for pid in peer.pids:
        rollup = Path(f"/proc/{pid}/smaps_rollup").read_text()
        total_kib += next(int(line.split()[1]) for line in rollup.splitlines() if line.startswith("Pss:"))
    return total_kib / 1024


def processor_s(peer: Peer) -> float:
    """Return the CPU seconds, user and system, that the cluster's processes have used so far."""
    return sum(time.clock_gettime(_cpu_clock(pid)) for pid in peer.pids)


def _cpu_clock(pid: int) -> int:
    """Return the ID of a process's CPU clock. The ticks in /proc are too coarse for an idle cluster."""
    clock = ctypes.c_int()
    if error := ctypes.CDLL(None).clock_getcpuclockid(pid, ctypes.byref(clock)):
        raise OSError(error, os.strerror(error))
    return clock.value
