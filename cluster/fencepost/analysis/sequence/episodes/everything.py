"""All messages of a period. They are read as they are drawn, because a run may have millions."""

from __future__ import annotations

from math import inf

from fencepost.analysis.sequence.conversation import Conversation
from fencepost.analysis.sequence.episodes.episode import FAULT_EVENTS, Episode
from fencepost.analysis.sequence.query import Query
from fencepost.base.trace import events, groups, transactions, waits
from fencepost.base.trace.event import TraceEvent
from fencepost.protocol.capture.rpc_types import RAFT_APIS

CONNECTION_EVENTS = (waits.ConnectionReset, waits.ConnectionFailed)
"""Each of them makes its client request metadata."""

_CHANGES: dict[type[TraceEvent], tuple[str, ...]] = {
    events.RaftRoleChanged: (*RAFT_APIS,),
    events.RaftVoted: ("RequestVote", "Deliver"),
    events.RaftCommitted: ("AppendEntries", "Deliver"),
    events.ControllerActivated: (*RAFT_APIS,),
    events.ControllerResigned: (*RAFT_APIS,),
    events.PartitionRoleChanged: ("Produce", "Fetch", "FollowMetadata"),
    events.BatchAppended: ("Produce", "Fetch"),
    events.HighWatermarkAdvanced: ("Fetch",),
    events.LogTruncated: ("Fetch",),
    groups.GroupStateChanged: ("JoinGroup", "SyncGroup", "ConsumerGroupHeartbeat", "ShareGroupHeartbeat"),
    transactions.TransactionStateChanged: ("EndTxn", "WriteMarkers"),
    transactions.TransactionEnded: ("WriteMarkers",),
    **dict.fromkeys(CONNECTION_EVENTS, ("Metadata",)),
}
"""The state changes that are drawn, each with the APIs whose filter keeps it."""


def state_changes(query: Query) -> list[type[TraceEvent]]:
    """Return the kinds of event that accompany the messages of a query."""
    kinds = [kind for kind, apis in _CHANGES.items() if not query.apis or set(apis) & set(query.apis)]
    return [*FAULT_EVENTS, events.LoadStopped, *kinds]


def everything_episode(conversation: Conversation, query: Query) -> Episode:
    """Return the query's period, which by default begins with the clients."""
    start_us = conversation.zero_us + (query.from_us or 0)
    end_us = inf if query.to_us is None else conversation.zero_us + query.to_us
    if end_us < start_us and conversation.trace:  # it ends before the clients start
        start_us = conversation.trace[0].time_us
    return Episode(
        f"Messages from {conversation.seconds(start_us):g} s on.",
        lambda: conversation.messages.between(start_us, end_us, query.apis),
        lambda: conversation.events(start_us, end_us, *state_changes(query)),
    )
