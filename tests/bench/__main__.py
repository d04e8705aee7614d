"""`make bench`: compares Fencepost with Apache Kafka and times the simulator, for docs/performance.md. Not part of CI.

Absolute figures depend on the machine's state (cold pages and one busy core halve them). The clusters are
therefore measured alternately, pages are touched first, and the result is the ratio of the medians. Kafka is measured
twice: new JVMs in their first minute, as in a test or on a laptop, and the same JVMs after five minutes of load.

BASELINE adds the cluster of another installation to every table. `--rows` runs only the comparison of clusters, and
`--rows TEXT...` only the rows whose names contain one of the texts.
"""

from __future__ import annotations

import argparse
import os
import statistics
import sys
import tempfile
import time
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager, ExitStack
from dataclasses import dataclass
from functools import partial

from tests.bench.baseline import in_turn, programs
from tests.bench.clusters import KAFKA, Peer, create_topic, delete_topic, fencepost_cluster, kafka_cluster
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
from tests.bench.simulator_speed import simulator_packages, simulator_speed
from tests.bench.tracing import tracing_cost
from tests.bench.transport import round_trip_ms
from tests.doubles.apache_kafka import kafka_distribution

from fencepost.lab.errors import LabError

REPEATS = 3
WARM_UP_S = 300.0
SETTLE_S = 3.0
IDLE_S = 15.0
PACKAGE_SHARE_MIN = 0.02


@dataclass(frozen=True)
class Row:
    """A measurement and the names of the figures that it returns."""

    figures: tuple[str, ...]
    measure: Callable[[Peer, str], tuple[float, ...]]
    is_cost: bool = False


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
    Row(("one record at a time, median, ms", "one record at a time, 99th percentile, ms"), _latency, is_cost=True),
    Row(("consume, 1 KiB records, MB/s",), lambda peer, topic: (consumed_mb_per_s(peer, topic),)),
)


class Comparison:
    """The measurements of several clusters. The first is this installation's."""

    def __init__(self) -> None:
        self._seen: dict[str, dict[str, list[float]]] = {}
        self._costs: set[str] = set()

    def add(self, figure: str, peer: Peer, value: float, *, is_cost: bool) -> None:
        """Record one figure. A cost is better if it is lower."""
        self._seen.setdefault(figure, {}).setdefault(peer.name, []).append(value)
        if is_cost:
            self._costs.add(figure)

    def measure(self, peers: Sequence[Peer], rows: Sequence[Row], prefix: str, repeat: int) -> None:
        """Measure every row once, on each cluster in turn."""
        for number, row in enumerate(rows):
            for peer in (peers[index] for index in in_turn(len(peers), repeat)):
                for figure, value in zip(row.figures, _measured(row, peer, f"{prefix}-{repeat}-{number}"), strict=True):
                    self.add(figure, peer, value, is_cost=row.is_cost)

    def table(self, title: str) -> str:
        """Return Markdown. A ratio says how many times better Fencepost is, with the range of the repeats."""
        ours, *others = next(iter(self._seen.values()))
        lines = [f"| {title} | {ours} |{''.join(f' {name} | ratio |' for name in others)}"]
        lines.append(f"| --- |{' ---: |' * (1 + 2 * len(others))}")
        for figure, seen in self._seen.items():
            cells = [f"{statistics.median(seen[ours]):.3g}"]
            for name in others:
                pair = (seen[name], seen[ours]) if figure in self._costs else (seen[ours], seen[name])
                cells += [f"{statistics.median(seen[name]):.3g}", _ratio(*pair)]
            lines.append(f"| {figure} | {' | '.join(cells)} |")
        return "\n".join(lines) + "\n"


def _ratio(above: Sequence[float], below: Sequence[float]) -> str:
    each = [one / other for one, other in zip(above, below, strict=True)]
    spread = f" ({min(each):.2f} to {max(each):.2f})" if len(each) > 1 else ""
    return f"{statistics.median(above) / statistics.median(below):.2f}{spread}"


def main() -> None:
    """Run every measurement and print the tables."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", nargs="*", metavar="TEXT")
    parser.add_argument("--repeats", type=int, default=REPEATS)
    parser.add_argument("--starts", type=int, help="how many new clusters to measure; by default, the repeats")
    parser.add_argument("--warm-up", type=float, default=WARM_UP_S, metavar="SECONDS")
    parser.add_argument("--no-kafka", action="store_true", help="compare with BASELINE only")
    options = parser.parse_args()
    rows = [row for row in ROWS if any(text in row.figures[0] for text in options.rows or [""])]
    if not rows:
        parser.error(f"no such row; there are: {'; '.join(row.figures[0] for row in ROWS)}")
    clusters: list[Callable[[], AbstractContextManager[Peer]]] = [
        partial(fencepost_cluster, program=program, name=name)
        for program, name in zip(programs(), ("Fencepost", "baseline"), strict=False)
    ]
    _log(f"{os.cpu_count()} cores, load average {os.getloadavg()[0]:.1f}")
    _touch_pages(1_500_000_000)
    for start in clusters:
        with start():  # fills the bytecode cache
            pass
    if not options.no_kafka:
        try:
            clusters.append(partial(kafka_cluster, kafka_distribution(fetch=True)))
        except LabError as missing:
            _log(f"Apache Kafka is not measured. {missing}")
    _compare(clusters, rows, options.starts or options.repeats, options.repeats, options.warm_up)
    if options.rows is not None:
        return
    tracing_cost()
    _transport()
    _simulator()
    _log(f"load average {os.getloadavg()[0]:.1f}")


def _compare(
    clusters: Sequence[Callable[[], AbstractContextManager[Peer]]],
    rows: Sequence[Row],
    start_count: int,
    repeats: int,
    warm_up_s: float,
) -> None:
    starts, cold, warm = Comparison(), Comparison(), Comparison()
    for repeat in range(start_count):
        with ExitStack() as stack:
            peers = []
            for start in clusters:
                begun = time.perf_counter()
                peers.append(peer := stack.enter_context(start()))
                starts.add("first response with acks=all, s", peer, _until_first_response(peer, begun), is_cost=True)
            for peer in peers:
                starts.add("memory once started, MB", peer, resident_mb(peer), is_cost=True)
            has_kafka = peers[-1].name == KAFKA
            if not has_kafka:  # a new JVM is still compiling, and is not idle
                _measure_idle(peers, starts)
            cold.measure(peers, rows, "cold", repeat)
            if has_kafka and repeat == start_count - 1:
                _warm_up(peers[-1], rows, warm_up_s)
                for again in range(repeats):
                    warm.measure(peers, rows, "warm", again)
                _measure_idle(peers, starts)
    print(starts.table("a new cluster"))
    print(cold.table("in the first minute"))
    if has_kafka:
        print(warm.table(f"after {warm_up_s:g} s of load"))


def _measure_idle(peers: Sequence[Peer], figures: Comparison) -> None:
    time.sleep(SETTLE_S)
    used = [processor_s(peer) for peer in peers]
    time.sleep(IDLE_S)
    for peer, before in zip(peers, used, strict=True):
        percent = 100 * (processor_s(peer) - before) / IDLE_S
        figures.add("processor time while idle, % of a core", peer, percent, is_cost=True)


def _until_first_response(peer: Peer, begun: float) -> float:
    create_topic(peer, "first")
    first_response(peer)
    return time.perf_counter() - begun


def _measured(row: Row, peer: Peer, topic: str) -> tuple[float, ...]:
    create_topic(peer, topic)
    figures = row.measure(peer, topic)
    delete_topic(peer, topic)
    _log(f"{peer.name:9} {topic:8} " + ", ".join(f"{figure:.3g}" for figure in figures))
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
    print()
    shares = [f"{package} {share:.0%}" for package, share in simulator_packages().items() if share >= PACKAGE_SHARE_MIN]
    print(f"Where the simulator's time goes: {', '.join(shares)}.")


def _touch_pages(size_bytes: int) -> None:
    """Touch as many pages as the measurements will, so that the host has backed them."""
    with tempfile.TemporaryFile() as scratch:
        chunk = bytes(1 << 20)
        for _ in range(size_bytes >> 20):
            scratch.write(chunk)


def _log(line: str) -> None:
    print(line, file=sys.stderr, flush=True)


if __name__ == "__main__":
    main()
