"""Gives each producer of an experiment a workload with its settings, its rates and its lifetime.

The sample producer's settings are known. Another producer's rate is counted over the seconds in which none of its
records waited, because an outage makes it send in bursts, or not at all. If its timestamps do not show which seconds
those were, it gets its average rate, because a backlog would look like a faster producer.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import pairwise
from statistics import fmean, median
from typing import Any, NamedTuple

from fencepost.analysis.report.figures.measurement import NOTABLE_WAIT_S
from fencepost.lab.experiment.recording import ExperimentRecording, ObservedWriter, TopicLayout
from fencepost.lab.supervisor.samples import PRODUCER
from fencepost.scenario.saving.draft import ScenarioDraft, seconds_text
from fencepost.scenario.saving.libraries import use_announced_library
from fencepost.scenario.saving.period import FIRST_STEP_S, PRODUCERS_START_S, SavedPeriod, began_s, ended_s

ASSUMED_RATE = 10.0
_RECORDS_MAX = 30_000
"""Higher rates are scaled down, so that the simulation takes seconds."""

_SILENCE_S = 3
"""A producer that neither sends nor waits for longer than this has paused."""

_STEADY_S = 2
"""A producer is steady if its records arrive in this many seconds in a row."""

_BURSTS_MAX = 8
_RATE_WINDOW_S = 3
_RATE_CHANGE = 0.35
_LARGE_RECORD_BYTES = 300


class _Setting(NamedTuple):
    at_s: float
    rate: float
    acks: int | str


@dataclass(slots=True)
class _Burst:
    """A time in which a producer kept sending, on the scenario's clock. Without `end_s`, it lasts to the end."""

    client: str
    keys: dict[str, Any]
    settings: list[_Setting] = field(default_factory=list)
    end_s: float | None = None
    is_rate_assumed: bool = False
    is_rate_averaged: bool = False
    ends_blocked: bool = False
    software: str = ""

    def records(self, duration_s: float) -> float:
        ends_s = [*(setting.at_s for setting in self.settings[1:]), self.end_s or duration_s]
        return sum(setting.rate * (end_s - setting.at_s) for setting, end_s in zip(self.settings, ends_s, strict=True))


def add_producers(draft: ScenarioDraft, recording: ExperimentRecording, topics: Mapping[str, TopicLayout]) -> None:
    """Add the producers that were active in the draft's period. The draft must have its operations."""
    period = draft.period
    bursts = _sample_bursts(recording, period)
    with_bursts = {(burst.client, burst.keys["produce"]) for burst in bursts}
    for writer in recording.writers:
        if writer.topic in topics and (writer.client, writer.topic) not in with_bursts:
            bursts += _observed_bursts(writer, period, topics[writer.topic])
    bursts = [burst for burst in bursts if burst.keys["produce"] in topics]
    duration_s = period.scenario_s(period.end_s)
    scale = _RECORDS_MAX / max(_RECORDS_MAX, sum(burst.records(duration_s) for burst in bursts))
    if scale < 1:
        draft.omissions.append(
            f"Most records. The rates are {100 * scale:.2g} % of the cluster's, to keep the run short."
        )
    for burst in bursts:
        burst.settings = [setting._replace(rate=setting.rate * scale) for setting in burst.settings]
        _end_with_topic(draft, burst, is_observed=True)
        _add_workload(draft, burst, duration_s)


def add_earlier_producer(draft: ScenarioDraft, writer: ObservedWriter, topic: TopicLayout) -> None:
    """Add a producer whose settings are known, although none of its records arrived in the draft's period."""
    setting = _Setting(PRODUCERS_START_S, ASSUMED_RATE, _acks(writer))
    burst = _Burst(writer.client, _keys(writer, topic), [setting], is_rate_assumed=True, software=writer.software)
    _end_with_topic(draft, burst, is_observed=False)
    _add_workload(draft, burst, draft.period.scenario_s(draft.period.end_s))


def add_unseen_producer(draft: ScenarioDraft, client: str, topic: str) -> str:
    """Add a producer of which nothing is known, and return its name."""
    keys: dict[str, Any] = {"produce": topic, "rate": _rate_text(ASSUMED_RATE), "acks": "all"}
    if (last_s := draft.last_write_s(topic, is_observed=False)) is not None:
        keys["count"] = int(ASSUMED_RATE * last_s)
    return draft.add_client(client, keys)


def _end_with_topic(draft: ScenarioDraft, burst: _Burst, *, is_observed: bool) -> None:
    last_s = draft.last_write_s(burst.keys["produce"], is_observed=is_observed)
    if last_s is not None and (burst.end_s is None or burst.end_s > last_s):
        first, *later = burst.settings
        burst.settings, burst.end_s = [first, *(setting for setting in later if setting.at_s < last_s)], last_s


def _add_workload(draft: ScenarioDraft, burst: _Burst, duration_s: float) -> None:
    first = burst.settings[0]
    keys = {**burst.keys, "acks": first.acks, "rate": _rate_text(first.rate), "starts": seconds_text(first.at_s)}
    if burst.end_s is not None:
        keys["count"] = max(1, round(burst.records(duration_s)))
    name = draft.add_client(burst.client, keys)
    if burst.is_rate_assumed:
        draft.assumptions.append(f"{name} sends {keys['rate']}. Too few of its records arrived to measure that.")
    if burst.is_rate_averaged:
        draft.assumptions.append(
            f"{name} sends {keys['rate']} throughout, the average of what arrived. Its backlog could not be measured."
        )
    if burst.ends_blocked:
        draft.assumptions.append(f"{name} had records to send while its partition could not take them. None arrived.")
    if "transaction" in keys:
        keys["transactional-id"] = name
        draft.assumptions.append(f"{name} commits a transaction every {keys['transaction']}, also during faults.")
    use_announced_library(draft, name, burst.software)
    for before, after in pairwise(burst.settings):
        change: dict[str, Any] = {}
        if after.acks != before.acks:
            change["acks"] = after.acks
        if after.rate != before.rate:
            change["rate"] = _rate_text(after.rate)
        if change:
            draft.add_step(f"change-{name}", after.at_s, {"reconfigure": {"client": name, **change}})


def _sample_bursts(recording: ExperimentRecording, period: SavedPeriod) -> list[_Burst]:
    earlier = [(PRODUCERS_START_S, rows) for at_s, rows in recording.samples if at_s <= period.begin_s]
    later = [
        (period.scenario_s(at_s), rows) for at_s, rows in recording.samples if period.begin_s < at_s < period.end_s
    ]
    bursts: list[_Burst] = []
    running = None
    for at_s, rows in [*earlier[-1:], *later]:
        row = next((row for row in rows if row["name"] == PRODUCER), None)
        if running is not None and (row is None or row["topic"] != running.keys["produce"]):
            running.end_s, running = at_s, None
        if row is None:
            continue
        if running is None:
            running = _Burst(PRODUCER, {"produce": row["topic"]})
            bursts.append(running)
        running.settings.append(_Setting(at_s, row["rate"], "all" if row["acks"] == "all" else int(row["acks"])))
    return bursts


def _observed_bursts(writer: ObservedWriter, period: SavedPeriod, topic: TopicLayout) -> Iterator[_Burst]:
    waiting = _waiting_seconds(writer, period)
    first_s = period.begin_s - (FIRST_STEP_S - PRODUCERS_START_S)
    active = [second for second in sorted({*writer.sent, *waiting}) if first_s - 1 <= second <= period.end_s]
    runs: list[list[int]] = []
    for second in active:
        if not runs or second - runs[-1][-1] > _SILENCE_S:
            runs.append([])
        runs[-1].append(second)
    for run in runs if len(runs) <= _BURSTS_MAX else [active]:
        burst = _Burst(writer.client, _keys(writer, topic), software=writer.software)
        burst.ends_blocked = writer.blocked_s is not None and run[-1] >= writer.blocked_s
        _set_pace(burst, writer, range(run[0], run[-1] + 1), waiting, period)
        yield burst


def _set_pace(burst: _Burst, writer: ObservedWriter, seconds: range, waiting: set[int], period: SavedPeriod) -> None:
    """Set a burst's beginning, its rates and its end."""
    acks = _acks(writer)
    counts = {second: writer.sent.get(second, (0, 0))[1] for second in seconds}
    times_s = [writer.sent[second][0] for second in seconds if second in writer.sent] or [seconds[0]]
    if seconds[0] not in writer.sent:  # its first record waited
        times_s.insert(0, seconds[0] + 1)
    records = sum(counts.values())
    was_sending = writer.was_connected and min(times_s[0], seconds[0]) < period.begin_s + 1
    begin_s = PRODUCERS_START_S if was_sending or times_s[0] < period.begin_s else period.scenario_s(times_s[0])
    is_ongoing = seconds[-1] >= period.end_s - _SILENCE_S
    evidence = writer.waits.measure(seconds[0], seconds[-1])
    on_time = frozenset() if evidence is None else evidence.on_time
    # A second without an arrival has no timestamp to be on time.
    quiet = {second for second in seconds if on_time and not counts[second]}
    undisturbed = _without_backlog({second: counts[second] for second in seconds[1:-1]}, (quiet | on_time) - waiting)
    arrivals = [second for second in seconds if counts[second]]
    if len(undisturbed) >= 2 and any(undisturbed.values()):
        (_, rate), *changes = _rates(undisturbed)
        burst.settings = [_Setting(begin_s, rate, acks)]
        burst.settings += [_Setting(period.scenario_s(second), later, acks) for second, later in changes]
        burst.end_s = None if is_ongoing else period.scenario_s(seconds.stop)
    elif len(arrivals) > _STEADY_S:
        last_s, last_records = writer.sent[arrivals[-1]]  # the last second is incomplete
        rate = (records - last_records) / (last_s - times_s[0])
        burst.settings, burst.is_rate_averaged = [_Setting(begin_s, rate, acks)], True
        burst.end_s = None if is_ongoing else period.scenario_s(seconds.stop)
    elif writer.blocked_s is not None and is_ongoing:
        burst.settings, burst.is_rate_assumed = [_Setting(begin_s, ASSUMED_RATE, acks)], True
    elif was_sending and is_ongoing:
        burst.settings = [_Setting(begin_s, max(1, records) / len(seconds), acks)]
    else:  # a few records, such as those of a console producer
        if times_s[0] >= period.begin_s:
            begin_s = period.scenario_s(times_s[0])
        length_s = max(times_s[-1] - times_s[0], 0.1)
        burst.settings, burst.end_s = [_Setting(begin_s, max(1, records) / length_s, acks)], begin_s + length_s


def _waiting_seconds(writer: ObservedWriter, period: SavedPeriod) -> set[int]:
    waiting: set[int] = set()
    for second, waits in writer.waits.seconds.items():
        if waits.longest_s >= NOTABLE_WAIT_S:
            waiting.update(range(int(waits.ended_s - waits.longest_s), second + 1))
    for stalled_s, served_s in writer.waits.stalls.items():
        waiting.update(_sending_seconds(writer, int(stalled_s), int(served_s)))
    if writer.blocked_s is not None:
        waiting.update(range(int(writer.blocked_s), int(writer.last_s) + 1))
    if writer.is_transactional:  # it creates no record while it waits for a commit, so no timestamp shows that wait
        for earlier, later in pairwise(sorted({int(writer.first_s), *writer.sent})):
            faults = (fault for fault in period.faults if began_s(fault) <= earlier + _SILENCE_S)
            is_stopped_by_fault = any(ended_s(fault) >= earlier for fault in faults)
            if later - earlier > _SILENCE_S and is_stopped_by_fault:
                waiting.update(range(earlier, later + 1))
    return waiting


def _sending_seconds(writer: ObservedWriter, first: int, last: int) -> range:
    """Return the seconds of a stall in which the scenario's producer is to send.

    One that was steady before or after it sends throughout, and so does one whose timestamps are not from the stall.
    Any other begins at the timestamp of the record that ended it.
    """
    neighbors = range(first - _STEADY_S, first), range(last + 1, last + 1 + _STEADY_S)
    if any(all(second in writer.sent for second in seconds) for seconds in neighbors):
        return range(first, last + 1)
    ending = writer.waits.seconds.get(last)
    if ending is None:
        return range(0)
    created = first if ending.ages_s is None else int(ending.ended_s - ending.ages_s[1])
    return range(created if first <= created <= last else first, last + 1)


def _without_backlog(counts: Mapping[int, int], undisturbed: set[int]) -> dict[int, int]:
    """Return the counts of the undisturbed seconds, except those that make up for the records that are overdue.

    An application can queue its work during an outage, and then sends that backlog with new timestamps.
    """
    usual = median([count for second, count in counts.items() if second in undisturbed] or [0])
    kept, overdue = {}, 0.0
    for second, count in counts.items():
        # Retries that were not recognized may seem to have made up for the records already.
        may_be_behind = overdue > 0 or (second - 1 in counts and second - 1 not in undisturbed)
        is_catching_up = may_be_behind and count > usual + max(1, _RATE_CHANGE * usual)
        if second not in undisturbed or is_catching_up:
            overdue += usual - count
        else:
            kept[second], overdue = count, 0.0
    return kept


def _rates(counts: Mapping[int, int]) -> list[tuple[int, float]]:
    """Return the first second and the mean of each run of similar counts."""
    values = list(counts.values())
    runs: list[tuple[int, list[int]]] = []
    for index, second in enumerate(counts):
        if not runs or _has_changed(runs[-1][1], values[index : index + _RATE_WINDOW_S]):
            runs.append((second, []))
        runs[-1][1].append(values[index])
    return [(second, fmean(run)) for second, run in runs]


def _has_changed(before: Sequence[int], after: Sequence[int]) -> bool:
    if len(before) < 2 or len(after) < _RATE_WINDOW_S:
        return False
    mean = fmean(before)
    margin = max(1, _RATE_CHANGE * mean)
    return min(after) > mean + margin or 0 < max(after) < mean - margin


def _acks(writer: ObservedWriter) -> int | str:
    return "all" if writer.acks == -1 else writer.acks


def _keys(writer: ObservedWriter, topic: TopicLayout) -> dict[str, Any]:
    keys: dict[str, Any] = {"produce": writer.topic, "config": {"enable.idempotence": writer.is_idempotent}}
    if len(writer.partitions) == 1 and min(writer.partitions) < len(topic.replicas) > 1:
        keys["partition"] = min(writer.partitions)
    if writer.record_bytes >= _LARGE_RECORD_BYTES:
        keys["size"] = f"{writer.record_bytes}B"
    if writer.is_transactional:
        keys["transaction"] = "500ms"
    return keys


def _rate_text(rate: float) -> str:
    return f"{max(rate, 0.01):.2f}".rstrip("0").rstrip(".") + "/s"
