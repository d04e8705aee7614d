"""Records the throughput and latency of Kafka's Java producer on one cluster of Apache Kafka.

    python -m tests.parity.throughput

It needs a JDK and a quiet machine, and takes about four minutes. The proxies of `--on kafka` add the latencies.

kafka.csv has the sweep of producer-tuning. round-trips.csv varies the latency to the followers, before and after the
JVMs have warmed up. A cost of the machine adds a constant to each round of replication, whereas a different rule of
replication would add a multiple of the latency.

`records_per_batch` is the producer's own metric, which covers the whole run and not only the window.
"""

import asyncio
import json

from tests.doubles.apache_kafka import kafka_distribution
from tests.parity.throughput import points

from fencepost.analysis.report.csv_rows import write_csv
from fencepost.analysis.report.figures.steady_state import median_and_p99_ms
from fencepost.base.units import US_PER_SECOND
from fencepost.lab.targets.kafka.distribution import SMALL_JVM
from fencepost.lab.targets.kafka.target import KafkaTarget
from fencepost.lab.targets.topology import TOPOLOGY, rack_rules

WARM_UP = (points.links(0, 0), "clients/app/config/batch.size=1", "clients/app/rate=1000/s", "duration=15s")
LINE_BYTES_MAX = 2**24


async def measure(target, producer, plan):
    await target.set_link_rule(TOPOLOGY, rack_rules(plan.cluster))
    ((name, client),) = plan.clients.items()
    config = {**client.producer_properties, "client.id": name, "bootstrap.servers": target.bootstrap}
    words = [client.topic, client.rate, client.size, plan.scenario.duration, *map("=".join, config.items())]
    producer.stdin.write(" ".join(map(str, words)).encode() + b"\n")
    while not (line := await producer.stdout.readline()).startswith(b"{"):  # the client logs there too
        assert line, "the producer has exited"
    report = json.loads(line)
    assert not report["errors"], "sends have failed"
    window_us = range(plan.scenario.measure.from_, plan.scenario.duration)
    latencies_us = [ended_us - called_us for called_us, ended_us in report["sends"] if ended_us in window_us]
    median_ms, p99_ms = median_and_p99_ms(latencies_us)
    figures = {
        "records_per_second": round(len(latencies_us) * US_PER_SECOND / len(window_us), 1),
        "records_per_batch": round(report["records_per_batch"], 1),
        "steady_p50_ms": round(median_ms, 1),
        "steady_p99_ms": round(p99_ms, 1),
    }
    print(figures, flush=True)
    return figures


def save(name, rows):
    with (points.FOLDER / name).open("w") as file:
        write_csv(rows, file)


async def record(target, producer):
    async def round_trips(jvm):
        return [
            {"jvm": jvm, **point, **await measure(target, producer, points.round_trip_plan(point))}
            for point in points.ROUND_TRIP_POINTS
        ]

    cold = await round_trips("cold")
    await measure(target, producer, points.plan_of(*WARM_UP))
    save("round-trips.csv", cold + await round_trips("warm"))
    save(
        "kafka.csv",
        [point | await measure(target, producer, points.tuning_plan(point)) for point in points.TUNING_POINTS],
    )


async def main():
    distribution = kafka_distribution(fetch=True)
    command = [
        distribution.java,
        *SMALL_JVM,
        "-cp",
        f"{distribution.libraries}/*",
        points.FOLDER / "PacedProducer.java",
    ]
    pipe = asyncio.subprocess.PIPE
    target = KafkaTarget(points.plan_of().cluster, distribution)
    try:
        producer = await asyncio.create_subprocess_exec(*command, stdin=pipe, stdout=pipe, limit=LINE_BYTES_MAX)
        try:
            await target.start()
            await record(target, producer)
        finally:
            producer.stdin.close()
            await producer.communicate()
    finally:
        await target.close()


if __name__ == "__main__":
    asyncio.run(main())
