"""Explain the inputs that an application without an output topic has not reported as processed.

Each report stands for an output, so that these inputs get the timelines and the causes of any other missing output.
The findings only explain a failure. They do not decide it.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from fencepost.scenario.language.programs.program import Verify
from fencepost.service.recording.records import ServiceRecord
from fencepost.service.recording.saved_activity import SavedActivity, extract_activity
from fencepost.service.recording.tracker import InputTracker, TrackedInput
from fencepost.service.result import Cause, ServiceFinding, counted
from fencepost.service.verdict.comparison.findings import Comparison
from fencepost.service.verdict.diagnosis.stall_causes import explain_waiting
from fencepost.testing.goals.goal import Goal
from fencepost.testing.goals.observation import Observation, Written
from fencepost.testing.goals.recording import place

_DESTINATION = "processed()"


def explain_unreported(
    goal: Goal, observation: Observation, inputs: Sequence[Written], stall_cause: Cause
) -> list[ServiceFinding]:
    """Return the findings for the inputs that the group has moved past, and for those that are still waiting."""
    tracker = InputTracker(first_id=0, required=len(inputs))
    for number, (record, time_us) in enumerate(inputs):
        entry = TrackedInput(number, record, time_us, partition=record.partition, offsets=[record.offset])
        tracker.inputs.append(replace(entry, label=f"{record.source}@{record.offset}"))
        if (reported_us := observation.reported.get((record.source, record.offset))) is not None:
            tracker.add_output(ServiceRecord(None, None, topic=_DESTINATION), [number], reported_us)
    activity = SavedActivity(extract_activity(observation.activity, records=(), siblings=(), copies=()))
    activity.began_us, activity.ended_us = observation.activity.began_us, observation.now_us
    activity.faults = observation.faults()
    verify = Verify(input=goal.input[0], output=[_DESTINATION], guarantee=goal.guarantee, backlog=True)
    comparison = Comparison(verify, tracker, activity)

    lost: list[TrackedInput] = []
    waiting: list[TrackedInput] = []
    for entry in filter(tracker.lacks_output, tracker.inputs):
        is_skipped = activity.skipped_by_reset_us(entry.source, entry.record.offset)
        (lost if is_skipped or observation.is_committed(entry.record) else waiting).append(entry)
    findings = comparison.findings(lost)
    if waiting:
        summary = f"stalled with {counted(len(waiting), 'record')} waiting"
        evidence = f"The first is {place(waiting[0].record)}."
        stall = ServiceFinding("stall", "fail", len(waiting), summary, stall_cause, evidence)
        is_fault_active = any(fault.end_us is None for fault in activity.faults)
        findings.append(explain_waiting(comparison.timelines, stall, waiting, is_fault_active=is_fault_active))
    return findings
