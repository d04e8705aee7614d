"""Faults for the terminal's lanes, and the rows that are drawn for them."""

from dataclasses import replace
from functools import cache

from tests.scenario.run.result_runs import run

from fencepost.analysis.outages.delay import Lane
from fencepost.analysis.report.lanes import lane_lines

REPLAY = "fencepost run a.yaml --on sim --seed 1"


@cache
def crash():
    text = """clients: {shop: {produce: orders, rate: 10/s}}
steps: [{id: crash, at: 2s, kill: leader(orders-0), for: 3s}]"""
    return replace(run(text), replay=REPLAY)


def delay(name="shop", waits=(0.1,) * 10, failed=(0,) * 10, **fields):
    longest_s = max(filter(None, waits), default=None)
    fields = {"unusual_s": longest_s if (longest_s or 0) >= 1 else 0.0, "pending": 0, "is_overdue": True, **fields}
    lane = Lane(1.0, tuple(waits), tuple(failed))
    return replace(crash().delays[0], name=name, longest_s=longest_s, failed=sum(failed), lane=lane, **fields)


def row(result, label):
    return next(line for line in lane_lines(result) if line.startswith(f"  {label} "))
