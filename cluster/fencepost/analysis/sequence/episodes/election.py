"""A controller election, from the first candidacy until the winner becomes the active controller."""

from __future__ import annotations

from fencepost.analysis.sequence.circumstances import latest
from fencepost.analysis.sequence.conversation import Conversation
from fencepost.analysis.sequence.episodes.episode import Episode, Events, choose, follows_fault, some
from fencepost.analysis.sequence.faults import faults_in_the_way
from fencepost.analysis.sequence.query import Query, QueryError
from fencepost.analysis.wording import listed
from fencepost.base.trace.events import (
    ControllerActivated,
    ControllerResigned,
    RaftRoleChanged,
    RaftVoted,
    Traced,
)
from fencepost.base.trace.selection import select
from fencepost.protocol.capture.message import DELIVERED, CapturedMessage
from fencepost.protocol.capture.rpc_types import RAFT_APIS

_EVENTS = (RaftRoleChanged, RaftVoted, ControllerActivated, ControllerResigned)


def elections(conversation: Conversation) -> list[Events]:
    """Return the role changes of each election. One fails when its candidates follow the earlier leader again."""
    episodes: list[Events] = []
    candidates: set[str] = set()
    for traced in select(conversation.trace, RaftRoleChanged):
        role = traced.event.role
        if role in ("pre-candidate", "candidate"):
            if not candidates:
                episodes.append([])
            candidates.add(traced.node)
        if candidates:
            episodes[-1].append(traced)
        if role == "leader":
            candidates.clear()
        elif role == "follower" and traced.event.leader >= 0:
            candidates.discard(traced.node)
    return episodes


def _by_term(episodes: list[Events]) -> dict[str, Events]:
    """Return the election in which each term was won, or else one in which a controller sought it."""
    sought: dict[int, Events] = {}
    won: dict[int, Events] = {}
    for changes in episodes:
        for traced in changes:
            match traced.event.role:
                case "pre-candidate":
                    sought.setdefault(traced.event.term + 1, changes)
                case "candidate":
                    sought[traced.event.term] = changes
                case "leader":
                    won[traced.event.term] = changes
    return {str(term): changes for term, changes in (sought | won).items()}


def election_episode(conversation: Conversation, query: Query) -> Episode:
    """Return an election. By default, one that has a winner is preferred. Raises QueryError."""
    episodes = elections(conversation)
    if not episodes:
        raise QueryError("No controller election was observed.")
    if query.subject:
        by_term = _by_term(episodes)
        if query.subject not in by_term:
            raise QueryError(f"No election of term {query.subject} was observed. Terms that had one: {some(by_term)}.")
        episodes = [by_term[query.subject]]
    won = [
        election
        for election in episodes
        if election[-1].event.role == "leader" and follows_fault(conversation, election)
    ]
    has_period = query.from_us is not None or query.to_us is not None
    changes = choose(conversation, query, won if won and not has_period else episodes, "election")
    return episode_of_election(conversation, changes)


def episode_of_election(conversation: Conversation, changes: Events) -> Episode:
    """Return the episode of one of the `elections`."""
    start_us, last = changes[0].time_us, changes[-1]
    term = last.event.term
    has_winner = last.event.role == "leader"
    activations = [
        activation for activation in select(conversation.trace, ControllerActivated) if activation.event.epoch == term
    ]
    is_complete = has_winner and bool(activations)
    end_us = max(last.time_us, activations[0].time_us) if is_complete else last.time_us
    events = list(conversation.events(start_us, end_us, *_EVENTS))
    messages = list(conversation.messages.between(start_us, end_us, RAFT_APIS))
    title = f"{changes[0].node} starts an election, and no controller wins it."
    if has_winner:
        title = f"{last.node} wins the election of term {term}{_support(conversation, last, events, messages)}."
    faults = faults_in_the_way(conversation, start_us, end_us, conversation.controllers, messages)
    previous = latest(select(conversation.trace, ControllerActivated), start_us)
    if previous is not None:  # its fault may have ended before any voter's timer expired
        since = [fired for fired in conversation.faults if fired.time_us >= previous.time_us]
        if any(previous.node in fired.event.targets and fired.time_us <= start_us for fired in since):
            faults += faults_in_the_way(conversation, start_us, start_us, {previous.node})

    def waiting_for(time_us: int) -> str:
        if time_us < start_us:
            return ""
        if time_us < last.time_us:
            return "no candidate has a majority"
        return f"{last.node} waits for a majority to store its first entry"

    return Episode.of(
        title, messages, faults + events, is_complete=is_complete, waiting_for=waiting_for, has_broadcasts=True
    )


def _support(
    conversation: Conversation, win: Traced[RaftRoleChanged], events: Events, messages: list[CapturedMessage]
) -> str:
    """Name the votes that had reached the winner. Without messages, only the votes that were cast are known."""
    votes = [
        vote
        for vote in select(events, RaftVoted)
        if (vote.event.term, conversation.name(vote.event.candidate)) == (win.event.term, win.node)
        and vote.node != win.node
        and vote.time_us <= win.time_us
    ]
    if not votes:
        return ", with its own vote"

    def is_response_with(vote: Traced, message: CapturedMessage) -> bool:
        is_vote = message.api == "RequestVote" and message.is_response and not message.field("pre_vote")
        is_in_time = vote.time_us <= (message.sent_us or message.time_us) and message.time_us <= win.time_us
        return is_vote and is_in_time and (message.source, message.target) == (vote.node, win.node)

    delivered = [message for message in messages if message.outcome == DELIVERED]
    if counted := [vote.node for vote in votes if any(is_response_with(vote, message) for message in delivered)]:
        return f", with the votes of {listed(sorted([win.node, *counted]))}"
    return f", after {listed(sorted(vote.node for vote in votes))} voted for it"
