"""`make bench`: compares Fencepost with Apache Kafka and times the simulator, for docs/performance.md. Not part of CI.

Absolute figures depend on the machine's state (cold pages and one busy core halve them). The two clusters are
therefore measured alternately, pages are touched first, and the result is the ratio of the medians. Kafka is measured
twice: new JVMs in their first minute, as in a test or on a laptop, and the same JVMs after five minutes of load.

`--rows TEXT...` runs only the Kafka comparison, and only the rows whose names contain one of the texts.
"""

from __future__ import annotations

import argparse
import os
import statistics
import sys
import tempfile
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from dataclasses import dataclass

from tests.bench import experiments
from tests.bench.clusters import Peer, create_topic, delete_topic, fencepost_cluster, kafka_cluster
from tests.bench.measures import (
    Load,
    consumed_mb_per_s,
    first_response,
    java_produced_mb_per_s,
    latencies_ms,
    processor_s,
    produced_mb_per_s,
    resident_mb,
)
from tests.bench.simulator_speed import explored_per_hour, simulator_packages, simulator_speed
from tests.bench.tracing import tracing_cost
from tests.bench.transport import round_trip_ms

from fencepost.lab.errors import LabError
from fencepost.lab.targets.kafka.distribution import KafkaDistribution, find_distribution

REPEATS = 3
WARM_UP_S = 300.0
PACKAGE_SHARE_MIN = 0.02


@dataclass(frozen=True)
class Row:
    """A measurement and the names of the figures that it returns."""

    figures: tuple[str, ...]
    measure: Callable[[Peer, str], tuple[float, ...]]
    is_time: bool = False


def _throughput(load: Load) -> Row:
    return Row((f"produce, {load.name}, MB/s",), lambda peer, topic: (produced_mb_per_s(peer, topic, load),))


def _latency(peer: Peer, topic: str) -> tuple[float, ...]:
    times = latencies_ms(peer, topic)
    return times[len(times) // 2], times[len(times) * 99 // 100]


ROWS = (
    _throughput(Load("1 KiB records in 1 MB batches", 1024, 1_000_000)),
    _throughput(Load("1 KiB records in 16 KiB batches", 1024, 16_384)),
    _throughput(Load("100-byte records in 1 MB batches", 100, 1_000_000)),
    _throughput(Load("idempotent, 1 KiB records in 16 KiB batches", 1024, 16_384, is_idempotent=True)),
    Row(("produce, Java defaults, 1 KiB records, MB/s",), lambda peer, topic: (java_produced_mb_per_s(peer, topic),)),
    Row(("one record at a time, median, ms", "one record at a time, 99th percentile, ms"), _latency, is_time=True),
    Row(("consume, 1 KiB records, MB/s",), lambda peer, topic: (consumed_mb_per_s(peer, topic),)),
)


class Comparison:
    """The measurements of two clusters."""

    def __init__(self) -> None:
        self._seen: dict[str, tuple[list[float], list[float]]] = {}
        self._times: set[str] = set()

    def add(self, figure: str, ours: float, theirs: float, *, is_time: bool) -> None:
        """Record one pair of figures."""
        kept = self._seen.setdefault(figure, ([], []))
        kept[0].append(ours)
        kept[1].append(theirs)
        if is_time:
            self._times.add(figure)

    def measure(self, peers: tuple[Peer, Peer], rows: Sequence[Row], prefix: str) -> None:
        """Measure every row once, alternating between the clusters."""
        for number, row in enumerate(rows):
            topic = f"{prefix}-{number}"
            ours, theirs = (_measured(row, peer, topic) for peer in peers)
            for figure, mine, other in zip(row.figures, ours, theirs, strict=True):
                self.add(figure, mine, other, is_time=row.is_time)

    def table(self, title: str) -> str:
        """Return a table in Markdown; the last column says how many times better Fencepost is."""
        lines = [f"| {title} | Fencepost | Kafka | ratio |", "| --- | ---: | ---: | ---: |"]
        for figure, kept in self._seen.items():
            ours, theirs = map(statistics.median, kept)
            ratio = theirs / ours if figure in self._times else ours / theirs
            lines.append(f"| {figure} | {ours:.3g} | {theirs:.3g} | {ratio:.2f} |")
        return "\n".join(lines) + "\n"


def main() -> None:
    """Run every measurement and print the tables."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", nargs="+", metavar="TEXT")
    parser.add_argument("--repeats", type=int, default=REPEATS)
    parser.add_argument("--warm-up", type=float, default=WARM_UP_S, metavar="SECONDS")
    options = parser.parse_args()
    rows = [row for row in ROWS if any(text in row.figures[0] for text in options.rows or [""])]
    if not rows:
        parser.error(f"no such row; there are: {'; '.join(row.figures[0] for row in ROWS)}")
    _say(f"{os.cpu_count()} cores, load average {os.getloadavg()[0]:.1f}")
    _touch_pages(1_500_000_000)
    try:
        distribution = find_distribution(fetch=True)
    except LabError as missing:
        _say(f"Apache Kafka is not measured. {missing}")
    else:
        _compare(distribution, rows, options.repeats, options.warm_up)
    if options.rows:
        return
    tracing_cost()
    _transport()
    _simulator()
    experiments.main()
    _say(f"load average {os.getloadavg()[0]:.1f}")


def _compare(distribution: KafkaDistribution, rows: Sequence[Row], repeats: int, warm_up_s: float) -> None:
    starts, cold, warm = Comparison(), Comparison(), Comparison()
    for repeat in range(repeats):
        with ExitStack() as stack:
            begun = time.perf_counter()
            ours = stack.enter_context(fencepost_cluster())
            mine_s = _until_first_response(ours, begun)
            begun = time.perf_counter()
            theirs = stack.enter_context(kafka_cluster(distribution))
            starts.add("first response with acks=all, s", mine_s, _until_first_response(theirs, begun), is_time=True)
            starts.add("memory once started, MB", resident_mb(ours), resident_mb(theirs), is_time=True)
            cold.measure((ours, theirs), rows, "cold")
            if repeat == repeats - 1:
                _warm_up(theirs, rows, warm_up_s)
                for again in range(repeats):
                    warm.measure((ours, theirs), rows, f"warm-{again}")
                used = [processor_s(peer) for peer in (ours, theirs)]
                time.sleep(10)
                mine, other = (processor_s(peer) - before for peer, before in zip((ours, theirs), used, strict=True))
                starts.add("processor time while idle, % of a core", mine * 10, other * 10, is_time=True)
    print(starts.table("a new cluster"))
    print(cold.table("in the first minute"))
    print(warm.table(f"after {warm_up_s:g} s of load"))


def _until_first_response(peer: Peer, begun: float) -> float:
    create_topic(peer, "first")
    first_response(peer)
    return time.perf_counter() - begun


def _measured(row: Row, peer: Peer, topic: str) -> tuple[float, ...]:
    create_topic(peer, topic)
    figures = row.measure(peer, topic)
    delete_topic(peer, topic)
    _say(f"{peer.name:9} {topic:8} " + ", ".join(f"{figure:.3g}" for figure in figures))
    return figures


def _warm_up(peer: Peer, rows: Sequence[Row], duration_s: float) -> None:
    """Run every workload against a cluster, to warm up the JIT compilers of its JVMs."""
    begun = time.perf_counter()
    rounds = 0
    while time.perf_counter() - begun < duration_s:
        for number, row in enumerate(rows):
            _measured(row, peer, f"load-{rounds}-{number}")
        rounds += 1


def _transport() -> None:
    seen = [round_trip_ms() for _ in range(REPEATS)]
    print("| a message of 300 bytes to another process and back, ms | |\n| --- | ---: |")
    for way in seen[0]:
        print(f"| over {way} | {statistics.median(times[way] for times in seen):.2f} |")
    print()


def _simulator() -> None:
    speed = statistics.median(simulator_speed() for _ in range(REPEATS))
    print("| the simulator | |\n| --- | ---: |")
    print(f"| virtual seconds a second, with 100 records a second written and read | {speed:.0f} |")
    explored = f"{explored_per_hour():,.0f}"
    print(f"| explored runs an hour on all cores (`explore standard-cluster`, all checks) | {explored} |\n")
    shares = [f"{package} {share:.0%}" for package, share in simulator_packages().items() if share >= PACKAGE_SHARE_MIN]
    print(f"Where the simulator's time goes: {', '.join(shares)}.")


def _touch_pages(size_bytes: int) -> None:
    """Touch as many pages as the measurements will, so that the host has backed them."""
    with tempfile.TemporaryFile() as scratch:
        chunk = bytes(1 << 20)
        for _ in range(size_bytes >> 20):
            scratch.write(chunk)


def _say(line: str) -> None:
    print(line, file=sys.stderr, flush=True)


if __name__ == "__main__":
    main()
