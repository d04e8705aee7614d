"""The longest wait of an experiment, with what it assumes and what remains unknown."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass

from fencepost.analysis.report.figures.measurement import NOTABLE_WAIT_S
from fencepost.analysis.wording import listed
from fencepost.lab.experiment.recording import ExperimentRecording, ObservedWriter
from fencepost.lab.supervisor.samples import PRODUCER
from fencepost.scenario.saving.period import SavedPeriod


@dataclass(frozen=True, slots=True)
class LongestWait:
    """`seconds` is a lower bound. It is None if an outage was neither seen nor excluded. `remarks` are sentences."""

    seconds: float | None
    remarks: list[str]


def longest_wait(
    recording: ExperimentRecording, period: SavedPeriod, late_groups: Collection[str], resuming_groups: Collection[str]
) -> LongestWait:
    """Return how long a record waited for its acknowledgement, or in the log for its first fetch.

    `late_groups` have no member when the scenario begins. `resuming_groups` have one then, and another later.
    """
    waits_s = _read_waits_s(recording, period) + _restart_waits_s(recording, period, late_groups)
    remarks = []
    may_have_given_up = False
    is_outage_excluded = recording.incomplete_s < period.measured_from_s
    if unobserved := sorted(set(resuming_groups) - _groups_that_had_read(recording, period)):
        is_outage_excluded = False
        remarks.append(f"The restart of {listed(unobserved)} was not measured: it had stopped before observing began.")
    for writer in recording.writers:
        is_sample = _is_sample(writer, recording, period)
        evidence = writer.waits.measure(period.measured_from_s, period.end_s, has_send_times=is_sample)
        if evidence is None or writer.acks == 0:
            continue
        wait_s = max(evidence.seen_s, evidence.by_timestamps_s)
        waits_s.append(wait_s)
        is_outage_excluded &= evidence.is_outage_excluded
        name = writer.client or "(no client.id)"
        if int(evidence.by_timestamps_s) > int(evidence.seen_s) and not is_sample:
            remarks.append(
                f"{name} had a record acknowledged at least {int(wait_s)} s after its send, "
                "if its timestamps are the times of its sends."
            )
        may_have_given_up |= wait_s >= NOTABLE_WAIT_S and not is_sample
        if evidence.stall_s >= wait_s + NOTABLE_WAIT_S:
            remarks.append(
                f"A partition of {writer.topic} acknowledged no write of {name} for {int(evidence.stall_s)} s. "
                "Brokers cannot see how long records waited at the producer."
            )
        elif wait_s < NOTABLE_WAIT_S and not evidence.is_outage_excluded:
            remarks.append(f"Neither its requests nor its timestamps show how long {name} waited.")
    if may_have_given_up:
        remarks.append("Brokers cannot see whether a producer had already given up on a record that reached them.")
    has_outage = any(wait_s >= NOTABLE_WAIT_S for wait_s in waits_s)
    longest_s = max(waits_s, default=None) if has_outage or is_outage_excluded else None
    return LongestWait(longest_s, list(dict.fromkeys(remarks)))


def _read_waits_s(recording: ExperimentRecording, period: SavedPeriod) -> list[float]:
    waits_s = period.measured(recording.read_waits_s)
    for appended_s, seen_s in recording.unfetched:
        if appended_s < period.end_s and seen_s >= period.measured_from_s:
            waits_s.append(min(seen_s, period.end_s) - max(appended_s, period.begin_s))
    return waits_s


def _restart_waits_s(recording: ExperimentRecording, period: SavedPeriod, late_groups: Collection[str]) -> list[float]:
    """Return the waits for groups that resumed. As in a simulation, the wait for a group's first join is no harm."""
    # The first join of a group that had never read before is not recorded as a restart.
    joining = _groups_that_had_read(recording, period).intersection(late_groups)
    waits_s = []
    for restart in recording.restarts:
        if not period.measured_from_s <= restart.at_s <= period.end_s:
            continue
        if restart.group in joining:
            joining.remove(restart.group)
        elif restart.longest_wait_s:
            waits_s.append(restart.longest_wait_s)
    return waits_s


def _groups_that_had_read(recording: ExperimentRecording, period: SavedPeriod) -> set[str]:
    return {reader.group for reader in recording.readers if reader.first_s < period.begin_s}


def _is_sample(writer: ObservedWriter, recording: ExperimentRecording, period: SavedPeriod) -> bool:
    """Whether it is the sample producer, which runs in the supervisor and so has the trace's clock."""
    before = [rows for at_s, rows in recording.samples if at_s <= period.begin_s]
    during = [rows for at_s, rows in recording.samples if period.begin_s < at_s < period.end_s]
    running = {(row["name"], row["topic"]) for rows in (*before[-1:], *during) for row in rows}
    return writer.client == PRODUCER and (PRODUCER, writer.topic) in running
