"""An event in the life of one record. Its text is made last, from its other fields."""

from __future__ import annotations

from typing import Any, NamedTuple

from fencepost.analysis.cluster.event_text import step_text
from fencepost.analysis.cluster.processes import BACK
from fencepost.analysis.wording import process_change
from fencepost.base.ids import TopicPartition
from fencepost.base.plain_text import shown
from fencepost.base.trace import events
from fencepost.base.trace.clients import ProduceCompleted
from fencepost.base.trace.events import Traced


class RecordEvent(NamedTuple):
    """What a trace event meant for a record.

    `kind` is sent, appended, replicated, acknowledged, failed, unknown, consumed, fault, healed, elected, truncated,
    overwritten or deleted. `subject` is the node or client that acts.
    """

    traced: Traced[Any]
    kind: str
    subject: str
    offset: int = -1
    """That of the copy which a replica stores, or which another record overwrites."""
    is_retry: bool = False
    is_only_copy: bool = False
    """Whether a fault hits the leader before any follower has the record."""
    is_found_missing: bool = False
    """Whether a replica came back without the record, instead of truncating its log."""
    step: events.StepFired | None = None
    """The fault that begins or ends."""

    @property
    def clause(self) -> str:
        """Its sentence, without a full stop."""
        event = self.traced.event
        if self.step is not None:
            return f"Fault {'begins' if self.kind == 'fault' else 'ends'}: {step_text(self.step)}"
        if isinstance(event, events.PartitionMetadataApplied):
            verb = "begins" if event.is_reassigning else "ends"
            return f"A reassignment of {TopicPartition(event.topic, event.partition)} {verb}"
        return f"{shown(self.subject)} {self._action()}"

    def _action(self) -> str:
        match self.kind, event := self.traced.event:
            case "sent", _:
                return "sends it"
            case "consumed", _:
                return "reads it"
            case "appended", _ if self.is_retry:
                return f"appends the producer's retry at offset {self.offset}"
            case "appended", _:
                return f"appends it at offset {self.offset} as leader (leader epoch {event.leader_epoch})"
            case "replicated", _:
                return f"replicates offset {self.offset}"
            case "overwritten", _:
                return f"reuses offset {self.offset} for another record"
            case "elected", _:
                return f"becomes leader without it (leader epoch {event.leader_epoch})"
            case "truncated", _ if self.is_found_missing:
                return "no longer has it on disk"
            case "truncated", _:
                return f"truncates its log to offset {event.to_offset}, removing it"
            case "deleted", events.LogStartMoved():
                return f"deletes offsets below {event.log_start_offset} ({event.reason})"
            case "deleted", _:
                return "deletes the topic"
            case _, events.NodeFaulted():
                return _process_change(event) + (" before any follower has fetched it" if self.is_only_copy else "")
            case _, ProduceCompleted():
                return _response(event)
        return _outcome(event)


def _process_change(event: events.NodeFaulted) -> str:
    has_exited_by_itself = bool(event.reason) and event.state not in BACK
    return "exits" if has_exited_by_itself else process_change(event.state)


def _response(event: ProduceCompleted) -> str:
    client = shown(event.client)
    if event.is_acknowledged:
        return f"acknowledges it to {client} (acks={'all' if event.acks < 0 else event.acks})"
    return f"responds to {client} with {event.error}" if event.responded else f"sends {client} no response"


def _outcome(event: events.RecordAcknowledged | events.RecordFailed | events.RecordUnknown) -> str:
    if isinstance(event, events.RecordAcknowledged):
        return "receives the acknowledgement" if event.offset >= 0 else "counts it as delivered"
    if isinstance(event, events.RecordFailed):
        return "aborts its transaction" if event.error == events.ABORTED else "receives an error"
    return f"{'exits' if event.error in events.CLIENT_EXITS else 'gives up'} without knowing the outcome"
