"""Chooses the faults that were in the way of an episode, including those that began before it."""

from __future__ import annotations

from collections.abc import Iterable, Set
from typing import Any

from fencepost.analysis.outages.periods import Period
from fencepost.analysis.outages.queries.active_steps import StepPeriod, steps_of
from fencepost.analysis.sequence.conversation import Conversation
from fencepost.analysis.sequence.episodes.episode import FAULT_EVENTS, Events
from fencepost.base.fault_catalogue import kind_of
from fencepost.base.trace.events import NodeFaulted, StepEnded, StepFired, Traced, base_step
from fencepost.base.trace.faults import ClientFaulted
from fencepost.protocol.capture.message import CapturedMessage


def faults_in_the_way(
    conversation: Conversation, start_us: int, end_us: int, parties: Set[str], messages: Iterable[CapturedMessage] = ()
) -> Events:
    """Return the events of the faults in a period, and of the earlier ones that still affected one of its parties.

    A fault can outlast its step. Damage to a party's disk is therefore included, and so is the last fault on a party if
    none was active.
    """
    steps = [step for step in steps_of(conversation.trace) if step.fired_us <= end_us and not step.is_rejected]
    named = {base_step(message.fault) for message in messages}
    relevant = [step for step in steps if step.name in named or _affects(step, parties)]
    chosen = [step for step in relevant or steps if step.is_active_during(Period(start_us, end_us))]
    if all(step.is_instantaneous for step in chosen):
        chosen += sorted(relevant, key=lambda step: step.ended_us or 0)[-1:]
    chosen += [step for step in relevant if kind_of(step.action).damages_disk]
    if any(step.action == "delete-topic" for step in chosen):
        chosen += [step for step in relevant if step.action == "create-topic"]
    events = [traced for traced in conversation.events(start_us, end_us, *FAULT_EVENTS) if not _is_marker(traced)]
    for step in chosen:
        events += (
            traced for traced in conversation.events(step.fired_us, start_us, *FAULT_EVENTS) if _is_of(traced, step)
        )
    return events


def _is_marker(traced: Traced[Any]) -> bool:
    """Whether an event is a step that only marks a time."""
    return isinstance(traced.event, StepFired) and traced.event.action in ("when", "note")


def _affects(step: StepPeriod, parties: Set[str]) -> bool:
    """Whether a step is on a party or on a link between two. An operation, such as a quota, can affect any."""
    if step.link_ends:
        return all(not parties.isdisjoint(end) for end in step.link_ends)
    return not step.targets or not parties.isdisjoint(step.targets)


def _is_of(traced: Traced[Any], step: StepPeriod) -> bool:
    match event := traced.event:
        case StepFired() | StepEnded():
            return base_step(event.step) == step.name
        case NodeFaulted():
            return event.target in step.targets and not step.link_ends
        case ClientFaulted():
            return event.client in step.targets and not step.link_ends
    return False
