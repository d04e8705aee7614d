"""Like `diagnosis`, for the controllers' rules: finds the decisive call, and explains the steps to the harm."""

from __future__ import annotations

from collections.abc import Iterable

from fencepost.analysis.sequence.query import Query
from fencepost.analysis.wording import listed
from fencepost.course.assignments.contracts import COMMIT, VOTE, Call
from fencepost.course.assignments.diagnosis import Diagnosis, ExplanationLine, call_step
from fencepost.course.assignments.raft_contracts import (
    blocks_progress,
    committable,
    holders,
    is_second_vote,
    is_unsafe,
    lacks_majority,
    rival_term,
)
from fencepost.course.assignments.raft_recording import QuorumRecorder
from fencepost.course.assignments.recording import Loss, RunRecorder

_RESPONSE_US = 50_000
"""Long enough for the response to a vote request to arrive."""


def lost_entries(recording: RunRecorder, loss: Loss) -> Diagnosis | None:
    """Explain a leader that lacks committed entries or, without any, that is the second of its term."""
    commit = recording.commits[loss.records[0]].call if loss.records else None
    causes = [
        call
        for call in recording.calls
        if call.has_returned and is_unsafe(call) and (call is commit or call.arguments.get("candidate") == loss.leader)
    ]
    if not causes:
        return first_unsafe(call for call in recording.calls if call.has_returned)
    call = causes[-1]
    if loss.records:
        entries = _entries(loss.records[0][0], loss.records[-1][0])
        summary, harm = "committed entries lost", f"{loss.leader} becomes leader without the committed {entries}."
        headline = (
            "Your rule elects a leader that lacks committed entries."
            if call.rule == VOTE
            else "Your rule commits entries that the next leader lacks."
        )
    else:
        summary, headline = "two leaders in one term", "Your rule elects two leaders in one term."
        harm = f"{loss.leader} becomes the second leader of its term. They can write different entries at one index."
    steps = [call_step(call, _effect(call)), ExplanationLine(loss.time_us, "harm", f"{loss.leader} elected", harm)]
    if isinstance(recording, QuorumRecorder) and recording.overwrite:
        steps.append(ExplanationLine(recording.time_us, "harm", "overwritten", f"{recording.overwrite}."))
    context = "Paused at the decisive call."
    return Diagnosis("loss", summary, headline, context, call.line, call, tuple(steps), loss.records)


def first_unsafe(calls: Iterable[Call]) -> Diagnosis | None:
    """Explain the first call that was unsafe or lowered the commit index, although nothing was lost."""
    for call in calls:
        if is_unsafe(call):
            steps = (call_step(call, _effect(call)), ExplanationLine(call.time_us, "harm", "at risk", _risk(call)))
            headline = "Your rule puts committed entries at risk."
            context = "No schedule had the failure that would lose one after this call."
            return Diagnosis("risk", "an unsafe result", headline, context, call.line, call, steps)
        if call.rule == COMMIT and call.result < (current := call.arguments["current"]):
            harm = f"The controllers have already applied {_entries(call.result + 1, current)}, and cannot undo that."
            steps = (
                call_step(call, f"Your rule returns {call.result}, but {current} was committed."),
                ExplanationLine(call.time_us, "harm", "applied", harm),
            )
            headline = f"Your rule moves the commit index back from {current} to {call.result}."
            context = "What a leader knows of the other voters can lag behind what is committed."
            return Diagnosis("backwards", "moved backwards", headline, context, call.line, call, steps)
    return None


def stall(recording: RunRecorder) -> Diagnosis | None:
    """Explain why the quorum makes no progress, by a voter's latest decision. None if no call explains it."""
    latest = {(call.node, call.arguments.get("candidate")): call for call in recording.calls}
    call = max(filter(blocks_progress, latest.values()), key=lambda call: call.index, default=None)
    context = f"Paused at the call that blocks progress. {recording.missed_goal}"
    return None if call is None else _no_progress(call, recording.time_us, context)


def blocked(call: Call) -> Diagnosis:
    """Explain a direct call whose result would block the quorum."""
    return _no_progress(call, call.time_us, "No schedule reached this state, but a quorum can, and may stay in it.")


def deciding_messages(call: Call) -> Query:
    """Select a voter's requests and votes around a call, or what a leader had sent and learned before it."""
    if call.rule == VOTE:
        return Query("all", nodes=(call.node,), apis=("RequestVote",), to_us=call.time_us + _RESPONSE_US)
    return Query("all", nodes=(call.node,), apis=("AppendEntries",), to_us=call.time_us)


def _no_progress(call: Call, time_us: int, context: str) -> Diagnosis:
    if call.rule == VOTE:
        summary, headline = "no leader", "Your rule leaves the controllers without a leader."
        effect = f"Your rule returns False, although {call.node} could safely vote for {call.arguments['candidate']}."
        harm = "If that vote is needed for a majority, no controller becomes active."
    else:
        summary, headline = "entries are never committed", "Your rule stops committing entries."
        effect = f"Your rule returns {call.result}, although it could safely commit up to entry {committable(call)}."
        harm = "The change waits, and your function is not called again until a voter stores another entry."
    steps = (call_step(call, effect), ExplanationLine(time_us, "harm", "no progress", harm))
    return Diagnosis("stall", summary, headline, context, call.line, call, steps)


def _effect(call: Call) -> str:
    given, returns = call.arguments, f"Your rule returns {call.result}, so {call.node}"
    if call.rule == VOTE and is_second_vote(call):
        return f"{returns} votes for {given['candidate']} after voting for {given['voted_for']} in the same term."
    if call.rule == VOTE:
        is_older = given["candidate_last_term"] < given["my_last_term"]
        flaw = "ends in an older term" if is_older else "ends in the same term and is shorter"
        return f"{returns} votes for {given['candidate']}, whose log {flaw}."
    if lacks_majority(call, call.result):
        stored = holders(call, call.result)
        return (
            f"{returns} commits entry {call.result}, which {len(stored)} of {len(given['match_indexes'])} voters "
            f"{'has' if len(stored) == 1 else 'have'} stored{f': {listed(stored)}' if stored else ''}."
        )
    return (
        f"{returns} commits entry {call.result}. A majority has stored it, but it is from term "
        f"{given['log_terms'][call.result]}. A log that ends in term {rival_term(call, call.result)} counts as newer."
    )


def _risk(call: Call) -> str:
    if call.rule == VOTE and is_second_vote(call):
        return "Both candidates can reach a majority, and lead in the same term."
    if call.rule == VOTE:
        return f"{call.node}'s last entry may be committed. If {call.arguments['candidate']} wins, it is lost."
    if lacks_majority(call, call.result):
        return "That is not a majority, so the entry need not survive the next election."
    return (
        f"A voter without it may have an entry from term {rival_term(call, call.result)}. Its log then counts as "
        "newer, so it can be elected and overwrite the entry, although a majority has stored it."
    )


def _entries(first: int, last: int) -> str:
    return f"entry {first}" if first == last else f"entries {first} to {last}"
