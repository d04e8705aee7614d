"""The messages and state changes of one diagram, and what the selections share."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass
from operator import attrgetter
from typing import Any

from fencepost.analysis.sequence.conversation import Conversation
from fencepost.analysis.sequence.query import Query, QueryError
from fencepost.analysis.wording import first_few, listed
from fencepost.base.trace.events import NodeFaulted, StepEnded, StepFired, Traced
from fencepost.base.trace.faults import ClientFaulted
from fencepost.base.trace.gaps import TraceInterrupted, TraceResumed
from fencepost.base.trace.messages import CaptureInterrupted, MessagesSkipped
from fencepost.base.units import US_PER_SECOND
from fencepost.protocol.capture.message import DELIVERED, CapturedMessage, Fields, partitions_in

GAP_EVENTS = (MessagesSkipped, CaptureInterrupted, TraceInterrupted, TraceResumed)
FAULT_EVENTS = (StepFired, StepEnded, NodeFaulted, ClientFaulted, *GAP_EVENTS)
"""Every diagram shows the faults of its period, and the gaps in a live capture."""

RESPONSE_US_MAX = 120 * US_PER_SECOND
"""How far a search for the response to a request goes."""

_NAMES_MAX = 8

Events = list[Traced[Any]]
Accepts = Callable[[CapturedMessage], bool]


@dataclass(frozen=True, slots=True)
class Episode:
    """`messages` and `events` return theirs in time order, and can be called again."""

    title: str
    messages: Callable[[], Iterable[CapturedMessage]]
    events: Callable[[], Iterable[Traced]]
    partition: str = ""
    is_complete: bool = True
    awaited: str = ""
    """What must still happen after an otherwise complete episode, as in "b1 to truncate its log"."""
    waiting_for: Callable[[int], str] | None = None
    """Returns what was awaited at a time. An episode that has it marks its long waits, and folds its retries."""
    selection: Query | None = None
    """For the worst harm: the selection that follows the same record, if one does."""
    has_broadcasts: bool = False
    """Whether a terminal draws the like messages and changes of several controllers in one row."""

    @classmethod
    def of(cls, title: str, messages: Iterable[CapturedMessage], events: Iterable[Traced], **details: Any) -> Episode:
        """Return an episode of messages and events that may be repeated or out of order."""
        by_key = {(message.time_us, message.id, message.outcome): message for message in messages}
        ordered_messages = [by_key[key] for key in sorted(by_key)]
        ordered_events = sorted(dict.fromkeys(events), key=attrgetter("time_us"))
        return cls(title, lambda: ordered_messages, lambda: ordered_events, **details)


def choose(conversation: Conversation, query: Query, candidates: Sequence[Events], what: str) -> Events:
    """Return the first candidate in the query's period, or by default the first after a fault. Raises QueryError."""
    if query.from_us is None:
        after_fault = [events for events in candidates if follows_fault(conversation, events)]
        return after_fault[0] if after_fault and query.to_us is None else candidates[0]
    for events in candidates:
        if events[-1].time_us >= conversation.zero_us + query.from_us:
            return events
    times = [f"{conversation.seconds(events[0].time_us):.3f}s" for events in candidates]
    raise QueryError(f"No {what} follows that time. One begins at {some(times)}.")


def follows_fault(conversation: Conversation, events: Events) -> bool:
    """Whether a candidate ends after the run's first fault."""
    return bool(conversation.faults) and events[-1].time_us >= conversation.faults[0].time_us


def some(names: Iterable[str]) -> str:
    """List the first few distinct names."""
    distinct = list(dict.fromkeys(names))
    return listed(first_few(distinct, _NAMES_MAX))


def partition_of(event: Any) -> str:
    """Return the name of an event's partition."""
    return f"{event.topic}-{event.partition}"


def part_of(message: CapturedMessage, partition: str) -> Fields:
    """Return a message's fields for one partition, which are empty if it has none."""
    return next((part for name, part in partitions_in(message.fields) if name == partition), {})


def last_delivered(
    conversation: Conversation, end_us: int, apis: Collection[str], accepts: Accepts
) -> list[CapturedMessage]:
    """Return the last matching message that was delivered up to a time, if there is one.

    The search goes back in growing steps, so that it decodes little of a long run.
    """
    step_us = 1000
    while end_us >= 0:
        messages = conversation.messages.between(end_us - step_us, end_us, apis)
        if latest := deque(
            (message for message in messages if message.outcome == DELIVERED and accepts(message)), maxlen=1
        ):
            return list(latest)
        end_us -= step_us
        step_us *= 4
    return []


def last_request(
    conversation: Conversation, before: Traced, apis: Collection[str], accepts: Accepts
) -> list[CapturedMessage]:
    """Return the last matching request that an event's node had received, if there is one."""

    def matches(message: CapturedMessage) -> bool:
        return message.target == before.node and not message.is_response and accepts(message)

    return last_delivered(conversation, before.time_us, apis, matches)


def with_responses(conversation: Conversation, messages: Iterable[CapturedMessage]) -> list[CapturedMessage]:
    """Return messages in time order, followed by the responses that refer to them."""
    exchanged = list(messages)
    if not conversation.has_fields:
        return exchanged
    requests = [
        message
        for message in exchanged
        if message.outcome == DELIVERED and not message.is_response and message.field("acks") != 0
    ]
    # A node that dies never responds. Searching by node keeps that from decoding the traffic of its successor.
    for target in dict.fromkeys(request.target for request in requests):
        exchanged += _responses(conversation, [request for request in requests if request.target == target])
    return exchanged


def _responses(conversation: Conversation, requests: list[CapturedMessage]) -> Iterator[CapturedMessage]:
    """Yield the responses to some requests to one node."""
    awaited, apis = {request.id for request in requests}, {request.api for request in requests}
    first, end_us = requests[0], requests[-1].time_us + RESPONSE_US_MAX
    for message in conversation.messages.between(first.time_us, end_us, apis, (first.target,)):
        if message.request_id in awaited:
            yield message
            if message.outcome == DELIVERED or not message.fault:
                awaited.remove(message.request_id)
            if not awaited:
                return


def truncating_fetch(conversation: Conversation, truncated: Traced[Any]) -> list[CapturedMessage]:
    """Return the Fetch response that reported a divergence before a truncation, and its request."""

    def diverges(message: CapturedMessage) -> bool:
        if message.target != truncated.node or not message.is_response:
            return False
        if message.fields is None:
            return message.time_us == truncated.time_us
        return bool(part_of(message, partition_of(truncated.event)).get("diverging"))

    recent = conversation.messages.between(truncated.time_us - US_PER_SECOND, truncated.time_us, ("Fetch",))
    responses = list(filter(diverges, recent))[-1:]
    return request_of(conversation, responses[0]) + responses if responses else []


def request_of(conversation: Conversation, response: CapturedMessage) -> list[CapturedMessage]:
    """Return the request of a response, if it was observed."""
    if response.request_id is None:
        return []
    return last_delivered(
        conversation, response.time_us, (response.api,), lambda message: message.id == response.request_id
    )
