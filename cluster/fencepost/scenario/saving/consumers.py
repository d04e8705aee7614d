"""Gives each consumer of an experiment a workload with its group, its isolation level and its lifetime."""

from __future__ import annotations

from collections.abc import Collection
from itertools import pairwise
from math import inf
from operator import attrgetter
from typing import Any

from fencepost.base.fault_catalogue import BY_VERB
from fencepost.lab.experiment.recording import ExperimentRecording, ObservedReader
from fencepost.scenario.saving.draft import ScenarioDraft, seconds_text
from fencepost.scenario.saving.libraries import use_announced_library
from fencepost.scenario.saving.period import SavedPeriod, began_s, ended_s

_ABSENCE_S = 5.0
"""A consumer has left if brokers have not seen it for this long."""

_RESET_MARGIN_S = 0.5
"""A group must have no members when its offsets are reset."""

_RESET_PAUSE_S = 2.0
"""How long a consumer is stopped for a reset. The recording has only its first and last appearance."""


def add_consumers(draft: ScenarioDraft, recording: ExperimentRecording, topics: Collection[str]) -> None:
    """Add the consumers that were present in the draft's period. The draft must have its resets."""
    period = draft.period
    samples = _sample_readers(recording)
    sample_names = {(reader.client, reader.group) for reader in samples}
    observed = [reader for reader in recording.readers if (reader.client, reader.group) not in sample_names]
    stopped = _stopped_for_reset(draft, [*samples, *observed])
    for reader in (*samples, *observed):
        is_sample = (reader.client, reader.group) in sample_names
        was_present = reader.first_s < period.end_s and reader.last_s >= period.begin_s - (0 if is_sample else 1)
        if (was_present or reader in stopped) and reader.topic in topics:
            _add_consumer(draft, reader, is_sample=is_sample)
        elif was_present:
            draft.omissions.append(f"{reader.client} reading {reader.topic}, which the scenario does not have.")


def _stopped_for_reset(draft: ScenarioDraft, readers: list[ObservedReader]) -> list[ObservedReader]:
    """Return the members that each reset group last had before the period. A reset repeats only what was read."""
    earlier = [reader for reader in readers if reader.first_s <= draft.period.begin_s and draft.resets_s(reader.group)]
    left_s = {reader.group: reader.last_s for reader in sorted(earlier, key=attrgetter("last_s"))}
    # A member that left before the newest one joined was replaced by it.
    joined_s = {reader.group: reader.first_s for reader in sorted(earlier, key=attrgetter("first_s"))}
    return [r for r in earlier if r.last_s > max(joined_s[r.group], left_s[r.group] - _ABSENCE_S)]


def _sample_readers(recording: ExperimentRecording) -> list[ObservedReader]:
    """Return a reader for each time that a sample consumer ran on a topic. Their times are exact."""
    readers: list[ObservedReader] = []
    running: dict[tuple[str, str, str], ObservedReader] = {}
    for at_s, rows in recording.samples:
        present = [(row["name"], row["topic"], row["group"]) for row in rows if row["group"]]
        for key in [key for key in running if key not in present]:
            running.pop(key).last_s = at_s
        for key in present:
            if key not in running:
                running[key] = ObservedReader(*key, "classic", at_s, inf)
                readers.append(running[key])
    return readers


def _add_consumer(draft: ScenarioDraft, reader: ObservedReader, *, is_sample: bool) -> None:
    period, keys = draft.period, _keys(reader)
    resets_s = draft.resets_s(reader.group)
    slack_s = 0 if is_sample else 1  # the observer lists members once a second
    first_s = period.scenario_s(reader.first_s) if reader.first_s > period.begin_s else 0
    last_s = period.scenario_s(reader.last_s)
    earlier_s = [reset_s + _RESET_MARGIN_S for reset_s in resets_s if reset_s <= first_s]
    later_s = [reset_s - _RESET_MARGIN_S for reset_s in resets_s if reset_s >= last_s]
    if is_sample:
        keys["commit"] = "after"
    starts_s = max([first_s, *earlier_s]) if earlier_s or reader.first_s > period.begin_s + slack_s else 0
    if starts_s:
        keys["starts"] = seconds_text(starts_s)
        if reader.client in draft.workloads and not is_sample:
            draft.assumptions.append(f"The consumer that starts at {keys['starts']} is new, and has not rejoined.")
    name = draft.add_client(reader.client, keys)
    use_announced_library(draft, name, reader.software)
    while_present_s = [reset_s for reset_s in resets_s if first_s < reset_s < last_s]
    for reset_s in _distinct([at_s for at_s in while_present_s if not _is_down(period, reader.client, at_s)]):
        pause = {"stop": name, "for": seconds_text(_RESET_PAUSE_S), "optional": True}
        draft.add_step(f"stop-{name}", reset_s - _RESET_MARGIN_S, pause)
        draft.assumptions.append(f"{name} is stopped only briefly for the reset at {reset_s:.0f} s.")
    is_faulted = any(reader.client in fault["targets"] for fault in period.faults)
    is_absent = reader.last_s < period.end_s - _ABSENCE_S and not is_faulted
    has_left = reader.last_s < period.end_s if is_sample else is_absent or bool(later_s)
    left_s = min([last_s + slack_s, *later_s]) if has_left else inf
    draft.lifetimes_s[name] = starts_s, left_s
    if has_left:
        draft.add_step(f"stop-{name}", left_s, {"stop": name, "optional": True})
    if has_left and not is_sample:
        draft.assumptions.append(f"{name} shuts down at {left_s:.0f} s, when brokers last saw it.")


def _is_down(period: SavedPeriod, client: str, scenario_s: float) -> bool:
    """Whether a step has stopped, killed or paused a client at a time of the scenario."""
    of_client = [fault for fault in period.faults if client in fault["targets"]]
    return any(
        period.scenario_s(began_s(fault)) <= scenario_s <= period.scenario_s(ended_s(fault))
        for fault in of_client
        if BY_VERB[fault["verb"]].group == "process"
    )


def _distinct(resets_s: list[float]) -> list[float]:
    """Return the first of each series of resets. A reset has a step for each partition."""
    return [later_s for earlier_s, later_s in pairwise([-inf, *resets_s]) if later_s - earlier_s > _RESET_PAUSE_S]


def _keys(reader: ObservedReader) -> dict[str, Any]:
    if reader.protocol == "share":
        return {"consume": reader.topic, "share-group": reader.group}
    config = {"auto.offset.reset": "earliest"}
    if reader.is_read_committed:
        config["isolation.level"] = "read_committed"
    if reader.protocol == "consumer":
        config["group.protocol"] = "consumer"
    return {"consume": reader.topic, **({"group": reader.group} if reader.group else {}), "config": config}
