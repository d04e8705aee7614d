"""The rows of a diagram: messages, and the state changes between them."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from heapq import merge
from operator import itemgetter

from msgspec.structs import replace

from fencepost.analysis.sequence.conversation import Conversation
from fencepost.analysis.sequence.episodes.episode import Episode
from fencepost.analysis.sequence.phrases import row_phrase
from fencepost.analysis.sequence.query import Query
from fencepost.analysis.sequence.stored_names import UNDELIVERED
from fencepost.analysis.sequence.summaries import summary
from fencepost.analysis.sequence.votes import rejection_reason
from fencepost.base.plain_text import shown
from fencepost.base.trace.events import LoadStopped, StepEnded, StepFired, Traced
from fencepost.base.trace.messages import CaptureInterrupted
from fencepost.protocol.capture.message import DELIVERED, DROPPED, CapturedMessage


@dataclass(frozen=True, slots=True)
class SequenceRow:
    """A `message`, an `event`, or without either a wait or a count of folded rows. `text` is printable."""

    at_s: float
    text: str
    lanes: tuple[str, ...] = ()
    """A message's source and target, or an event's node. A step has none."""
    tone: str = ""
    message: CapturedMessage | None = None
    event: Traced | None = None
    joined: tuple[SequenceRow, ...] = ()
    """The rows of other nodes that are drawn in this one, such as the rest of a broadcast."""
    label: str = ""
    """A message's text without its outcome, or an event's without its subject."""


def rows_of(conversation: Conversation, episode: Episode, query: Query) -> Iterator[SequenceRow]:
    """Yield the rows that pass a query's filters. At one instant, arrivals precede events, and sends follow them."""
    messages = (
        (message.time_us, 2 if message.sent_us == message.time_us else 0, message) for message in episode.messages()
    )
    events = ((traced.time_us, 1, traced) for traced in episode.events())
    items: Iterable[tuple[int, int, CapturedMessage | Traced]] = merge(messages, events, key=itemgetter(0, 1))
    for time_us, _, item in items:
        since_zero_us = time_us - conversation.zero_us
        if query.to_us is not None and since_zero_us > query.to_us:
            return
        if query.from_us is not None and since_zero_us < query.from_us:
            continue
        if isinstance(item, CapturedMessage):
            if _passes(item, query):
                yield _message_row(conversation, item, episode.partition)
        elif (row := _event_row(conversation, item, episode.partition)) and (
            not query.nodes or {*row.lanes} <= {*query.nodes}
        ):
            yield row


def _passes(message: CapturedMessage, query: Query) -> bool:
    """One node selects all its messages, and several select those among them."""
    if query.apis and message.api not in query.apis:
        return False
    named_ends = (message.source in query.nodes) + (message.target in query.nodes)
    return named_ends >= min(len(query.nodes), 2)


def _message_row(conversation: Conversation, message: CapturedMessage, partition: str) -> SequenceRow:
    if message.outcome == DROPPED and not message.fault:
        message = replace(message, fault=conversation.fault_that_stopped(message.target, message.time_us))
    content = summary(message, conversation.name, partition)
    if reason := rejection_reason(conversation, message):
        content += f": {reason}"
    if throttle_ms := message.field("throttle_time_ms"):
        content += f", throttled for {throttle_ms:,} ms"
    if not message.is_response:
        text = f"{message.api}  {content}"
    else:
        text = f"{message.api} → {content}" if content else f"{message.api} response"
    label = shown(text.rstrip())
    outcome = outcome_text(message)
    text = label + shown(f" ({outcome})") if outcome else label
    tone = "" if message.outcome == DELIVERED else "bad"
    lanes = message.source, message.target
    return SequenceRow(conversation.seconds(message.time_us), text, lanes, tone, message, label=label)


def outcome_text(message: CapturedMessage) -> str:
    """Return what stopped or delayed a message, or an empty string."""
    if message.outcome == UNDELIVERED:
        return "held or dropped"
    if message.outcome != DELIVERED:
        return f"{message.outcome} by {message.fault}" if message.fault else message.outcome
    if message.fault and message.sent_us is not None:
        return f"took {(message.time_us - message.sent_us) / 1000:,.0f} ms: {message.fault}"
    return ""


def _event_row(conversation: Conversation, traced: Traced, partition: str) -> SequenceRow | None:
    event = traced.event
    description = row_phrase(conversation, traced, partition)
    if description is None:
        return None
    subject = description.subject or traced.node
    lanes = () if isinstance(event, StepFired | StepEnded | LoadStopped | CaptureInterrupted) else (subject,)
    text, label = shown(f"{subject} {description}"), shown(str(description))
    return SequenceRow(conversation.seconds(traced.time_us), text, lanes, description.tone, event=traced, label=label)
