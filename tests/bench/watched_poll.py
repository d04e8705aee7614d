"""Time `poll()` of a confluent-kafka consumer with and without `cluster.watch`.

With the Python of a release as the argument, the target is that watching costs at most a fifth of what it costs there.
The time includes the wait until the supervisor has every event.
"""

import subprocess
import sys
import time
from statistics import median

from confluent_kafka import Consumer, Producer, TopicPartition

import fencepost

RECORDS = 10_000
ROUNDS = 5
GAIN_MIN = 5


def poll_s(cluster: fencepost.Cluster, *, watches: bool) -> float:
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "billing", "enable.auto.commit": False})
    consumer = cluster.watch(consumer) if watches else consumer
    consumer.assign([TopicPartition("orders", 0, 0)])
    consumer.poll(30)
    began_s = time.perf_counter()
    for _ in range(RECORDS):
        assert consumer.poll(30) is not None
    cluster.mark()
    elapsed_s = time.perf_counter() - began_s
    consumer.close()
    return elapsed_s / RECORDS


def watching_cost_s() -> float:
    with fencepost.Cluster(1, {"orders": 1}, controllers=1) as cluster:
        producer = Producer({"bootstrap.servers": cluster.bootstrap})
        for number in range(RECORDS + 1):
            producer.produce("orders", b"order %d" % number)
        producer.flush()
        return median(poll_s(cluster, watches=True) - poll_s(cluster, watches=False) for _ in range(ROUNDS))


def main() -> int:
    """Return 1 if the target is missed."""
    cost_s = watching_cost_s()
    print(f"{cost_s * 1e6:.0f} µs for each watched poll")
    if not sys.argv[1:]:
        return 0
    release_us = float(subprocess.check_output([sys.argv[1], __file__], text=True).split()[0])
    gain = release_us / (cost_s * 1e6)
    print(f"{release_us:.0f} µs in the release, which is {gain:.1f} times as much")
    return int(gain < GAIN_MIN)


if __name__ == "__main__":
    sys.exit(main())
