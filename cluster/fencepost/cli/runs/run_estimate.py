"""Estimates the time and memory of a simulation with many records, from its first seconds on this machine."""

from __future__ import annotations

from math import inf
from time import process_time  # a simulation replaces the other clocks

from fencepost.base.limits import LONG_SIMULATION_S
from fencepost.base.trace.events import RecordSent, Traced
from fencepost.base.units import US_PER_SECOND
from fencepost.scenario import Plan
from fencepost.scenario.language.keys.clients import Client

SMALLER_RUN_ADVICE = "send fewer and larger records (a lower rate, a greater size), or shorten the duration"

_LARGE_RUN_RECORDS = 100_000
_SAMPLE_CPU_S = 2.0
_NOTABLE_S = 90

# Rough figures from failovers of a few seconds at 50,000 records/s.
_ANALYSIS_FACTOR = 2.0
"""How much longer a whole run takes than sending its records."""
_PROCESS_BYTES = 100 * 2**20
_BYTES_PER_RECORD = 2_000


class RunEstimate:
    """Times the first records of a run, once its busiest producer has begun. Sparse records cost far more each."""

    def __init__(self, plan: Plan) -> None:
        replicas = {name: topic.replication_factor for name, topic in plan.scenario.cluster.topics.items()}
        records = {name: _planned_records(client, plan.scenario.duration) for name, client in plan.clients.items()}
        self._records, self._memory_bytes = sum(records.values()), _PROCESS_BYTES
        for name, client in plan.clients.items():
            self._memory_bytes += records[name] * (_BYTES_PER_RECORD + client.size * replicas.get(client.topic, 1))
        self._busiest = max(records, key=lambda name: records[name], default="")
        self._advises_skip = plan.scenario.duration >= LONG_SIMULATION_S * US_PER_SECOND
        self.is_pending = self._advises_skip or self._records >= _LARGE_RUN_RECORDS
        self._sent = 0
        self._began_s = 0.0

    def lines(self, traced: Traced) -> list[str]:
        """Return the estimate at the event that ends the sample, if the run will be long."""
        if self._advises_skip:
            self._advises_skip, self.is_pending = False, self._records >= _LARGE_RUN_RECORDS
            return ["Simulating many hours is slow. To let data expire, use a short duration and the step skip-time."]
        if not (self.is_pending and isinstance(traced.event, RecordSent)):
            return []
        if not self._sent:
            if traced.node != self._busiest:
                return []
            self._began_s = process_time()
        self._sent += 1
        if (sampled_s := process_time() - self._began_s) < _SAMPLE_CPU_S:
            return []
        self.is_pending = False
        total_s = _ANALYSIS_FACTOR * sampled_s * self._records / self._sent
        if total_s < _NOTABLE_S:
            return []
        return [
            f"Estimate: {self._records:,} records take about {total_s / 60:,.0f} minutes "
            f"and {memory_text(self._memory_bytes)} of memory.",
            f"For a faster run, {SMALLER_RUN_ADVICE}.",
        ]


def _planned_records(client: Client, duration_us: int) -> int:
    """With `rate: max`, only a stated count is known ahead."""
    if client.produce is None or client.has_max_rate:
        return client.count or 0
    return round(min(client.rate * max(0, duration_us - client.starts) / US_PER_SECOND, client.count or inf))


def memory_text(size_bytes: int) -> str:
    """Format a size, such as `300 MB` or `4.2 GB`."""
    return f"{size_bytes / 2**20:.0f} MB" if size_bytes < 2**30 else f"{size_bytes / 2**30:,.1f} GB"
