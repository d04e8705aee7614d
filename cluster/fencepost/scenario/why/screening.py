"""Proposes cheaper forms of a scenario, on which an experiment can rule out the changes that do not help.

At a lower rate, each record stands for several. A consumer's `work` grows and its batches shrink by that factor, so
that it stays as busy, and a batch and a backlog take as long.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from math import ceil

from fencepost.analysis.report import RunResult
from fencepost.analysis.report.figures.definitions import Figure
from fencepost.base.units import US_PER_SECOND
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.keys.clients import Client, source_topics
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.planning.planner import make_plan
from fencepost.scenario.why.changes import Change, Path, patch_of, paths_of, runnable
from fencepost.scenario.why.values import client_number

_LOW_RATE = 10
"""Records per second that still measure a wait to a tenth of a second."""
_LOW_RATE_PER_PARTITION = 3
_WIDE_TOPIC_RATE = 30
"""A fault usually stops several partitions of a wide topic, so each of them needs fewer records."""
_SETTLING_S = 5
_SAVING_MIN = 2
"""A rate or a duration must fall by this factor to repay the additional runs."""

_LIMIT_KEYS = frozenset({"capacity", "limit", "throttle", "quota"})
_LIMIT_CONFIG_ENDINGS = (".rate", ".per.second")


@dataclass(frozen=True, slots=True)
class Screening:
    """Lower `rates` for some producers, a shorter duration, or both."""

    rates: Mapping[str, int]
    duration_s: int | None

    @property
    def text(self) -> str:
        """Such as `runs of 25 s at a lower rate`."""
        length = f" of {self.duration_s} s" if self.duration_s else ""
        return f"runs{length}{' at a lower rate' if self.rates else ''}"

    def applied_to(self, document: Document) -> Document:
        """Return the cheaper scenario, or the same one if that would be invalid."""
        edits: dict[Path, str | int] = {
            ("clients", name, "rate"): f"{rate}/s" for name, rate in self.rates.items() if name in document["clients"]
        }
        if edits and any("work" in client for client in document["clients"].values()):
            work = _slower_work(make_plan(document), self.rates)
            edits = {} if work is None else edits | work
        if self.duration_s:
            edits["duration",] = f"{self.duration_s}s"
        change = runnable(Change("setting", self.text, patch_of(edits)), document)
        return document if change is None else change.applied_to(document)


def lower_load(plan: Plan) -> Screening | None:
    """Return the scenario at a lower rate and its full length, unless that saves little or would change its waits."""
    rates = {} if _limits_throughput(plan) else _lower_rates(plan, _lowest_rate)
    return Screening(rates, None) if rates else None


def screenings(plan: Plan, result: RunResult, harms: Sequence[Figure]) -> Iterator[Screening]:
    """Yield the candidates, the cheapest first. Only a run can show whether one has the same harms."""
    studies_check = any(harm.kind == "check" for harm in harms)  # it may state any count or time
    if studies_check or _limits_throughput(plan):
        return
    duration_s = _shorter_duration_s(plan, result)
    if all(harm.is_time for harm in harms) and (rates := _lower_rates(plan, _low_rate)):
        yield Screening(rates, duration_s)
    if duration_s:
        yield Screening({}, duration_s)


def _limits_throughput(plan: Plan) -> bool:
    """Whether the scenario limits or measures throughput. A change may then help only under the full load."""
    sections = [plan.document.get("cluster", {}), *plan.document.get("steps", ())]
    keys = {str(key) for section in sections for path in paths_of(section) for key in path}
    states_limit = any(key in _LIMIT_KEYS or key.endswith(_LIMIT_CONFIG_ENDINGS) for key in keys)
    brokers = plan.scenario.cluster.brokers
    has_small_disk = isinstance(brokers, list) and any(broker.capacity for broker in brokers)
    return states_limit or has_small_disk or plan.scenario.measures_throughput


def _low_rate(partitions: int) -> int:
    return max(_LOW_RATE, _LOW_RATE_PER_PARTITION * partitions)


def _lowest_rate(partitions: int) -> int:
    """Return the rate for a search whose answer is confirmed at the full load. It measures a wait to a second."""
    return min(_low_rate(partitions), max(_WIDE_TOPIC_RATE, partitions))


def _lower_rates(plan: Plan, rate_of: Callable[[int], int]) -> dict[str, int]:
    """`rate_of` takes the number of a topic's partitions."""
    partitions = {topic.name: topic.partitions for topic in plan.cluster.topics}
    fixed = {topic for client in plan.stated_clients.values() for topic in _topics_with_fixed_work(plan, client)}
    rates = {}
    for name, client in plan.stated_clients.items():
        rate = rate_of(partitions.get(client.topic, 1))
        if client.produce and not client.count and client.topic not in fixed and _SAVING_MIN * rate <= client.rate:
            rates[name] = rate
    return rates


def _topics_with_fixed_work(plan: Plan, reader: Client) -> list[str]:
    """Return a reader's sources if its `work` cannot grow, because it also gets records that no lower rate reduces."""
    topics = source_topics(plan.stated_clients.values(), reader) if reader.work else []
    is_prefilled = any(topic.records for name, topic in plan.scenario.cluster.topics.items() if name in topics)
    has_counted_records = any(client.count for client in plan.stated_clients.values() if client.produce in topics)
    return topics if is_prefilled or has_counted_records else []


def _slower_work(plan: Plan, rates: Mapping[str, int]) -> dict[Path, str | int] | None:
    """Return the `work` and batch size that keep each consumer as busy, or None if a batch is too small to shrink."""
    edits: dict[Path, str | int] = {}
    for name, reader in plan.stated_clients.items():
        topics = source_topics(plan.stated_clients.values(), reader)
        producers = {other: client for other, client in plan.stated_clients.items() if client.produce in topics}
        if not reader.work or rates.keys().isdisjoint(producers):
            continue
        full = sum(client.rate * (client.instances or 1) for client in producers.values())
        lower = sum(rates.get(other, client.rate) * (client.instances or 1) for other, client in producers.items())
        edits["clients", name, "work"] = f"{round(reader.work * full / lower)}us"
        if batch := client_number(reader, "max.poll.records"):
            if batch * lower < full:
                return None
            edits["clients", name, "config", "max.poll.records"] = round(batch * lower / full)
    return edits


def _shorter_duration_s(plan: Plan, result: RunResult) -> int | None:
    """Return a time soon after the last step and the last harm. A fault that is never undone counts by its start."""
    if plan.scenario.is_settled:
        return None
    written_s = plan.scenario.duration / US_PER_SECOND
    steps_s = (time_s for step in result.timeline.steps for period in step.periods for time_s in period)
    times_s = [time_s for time_s in steps_s if time_s < written_s]
    times_s += [client.starts / US_PER_SECOND for client in plan.clients.values()]
    times_s += [outage.end_s for outage in result.outages if outage.kind != "broker"]
    times_s += [delay.longest_end_s for delay in result.delays if delay.unusual_s]
    duration_s = ceil(max(times_s, default=0) + plan.scenario.step_jitter / US_PER_SECOND) + _SETTLING_S
    return duration_s if _SAVING_MIN * duration_s <= written_s else None
