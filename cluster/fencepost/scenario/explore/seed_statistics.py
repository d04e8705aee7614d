"""Run one schedule with many seeds, and collect the statistics of each run."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from statistics import quantiles

from fencepost.analysis.clients.activity import Clients
from fencepost.analysis.clients.model import Send
from fencepost.analysis.report.result import Verdict
from fencepost.base.trace.events import Traced
from fencepost.scenario.explore.process_pool import ProcessPool
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.planning.planner import make_plan
from fencepost.scenario.run.launch import run_in_simulation
from fencepost.scenario.run.runner import Run


@dataclass(frozen=True, slots=True)
class SeedFigures:
    """The statistics of one run. Latencies are from send to acknowledgement, in milliseconds."""

    variant: str
    seed: int
    verdict: Verdict
    acked: int
    failed: int
    unknown: int
    lost: int
    duplicates: int
    leaderless_s: float
    p50_ms: float
    p99_ms: float


def run_seeds(
    document: Document, variants: Sequence[str | None], overrides: tuple[str, ...], seeds: Sequence[int], jobs: int
) -> Iterator[SeedFigures]:
    """Yield the statistics of each variant and seed as they complete. Exceptions from runs propagate."""
    with ProcessPool(jobs) as pool:
        calls = ((document, variant, overrides, seed) for variant in variants for seed in seeds)
        yield from pool.map_unordered(figures_of, calls)


def figures_of(document: Document, variant: str | None, overrides: tuple[str, ...], seed: int) -> SeedFigures:
    """Run one variant on one seed in the simulation."""
    return figures_of_run(run_in_simulation(make_plan(document, variant, overrides), seed, "", is_hashing=False))


def figures_of_run(run: Run) -> SeedFigures:
    """Return the statistics of a finished run."""
    result = run.result
    p50_ms, p99_ms = latencies_ms(run.trace)
    return SeedFigures(
        variant=result.variant or "",
        seed=result.seed,
        verdict=result.verdict,
        acked=result.acked,
        failed=result.failed,
        unknown=result.unknown,
        lost=result.lost,
        duplicates=result.duplicates,
        leaderless_s=result.leaderless_s,
        p50_ms=p50_ms,
        p99_ms=p99_ms,
    )


def latencies_ms(trace: Sequence[Traced]) -> tuple[float, float]:
    """Return the median and 99th percentile of the produce latency, or zeros if nothing was acknowledged."""
    waited_ms: list[float] = []

    def add(send: Send) -> None:
        if send.is_acknowledged and send.count:
            waited_ms.append((send.ended_us - send.called_us) / 1000)

    clients = Clients()
    clients.on.ended.append(add)
    clients.follow(trace)
    if len(waited_ms) < 2:  # quantiles() needs two data points
        return (waited_ms[0], waited_ms[0]) if waited_ms else (0.0, 0.0)
    parts = quantiles(waited_ms, n=100, method="inclusive")
    return round(parts[49], 3), round(parts[98], 3)
