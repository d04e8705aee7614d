"""What each rule receives, which results are valid, and which valid results put committed records at risk.

A result is at risk if some cluster that matches the arguments could lose a committed record because of it. That depends
on the arguments alone, and is not a comparison with Kafka's result: a more cautious rule fails only if it can block a
partition permanently.
"""

from __future__ import annotations

import reprlib
from collections.abc import Mapping
from typing import Any

from msgspec import Struct

from fencepost.analysis.wording import listed
from fencepost.course.assignments.answer import Answer, AnswerError

HIGH_WATERMARK, JOIN, TRUNCATE, ELECT = "high_watermark", "may_join_isr", "truncate_to", "elect"
VOTE, COMMIT = RAFT = "grant_vote", "commit_index"
"""The controllers' rules. `raft_contracts` decides which of their results are safe."""

PARAMETERS: Mapping[str, Mapping[str, str]] = {
    HIGH_WATERMARK: {
        "current": "int: the high watermark so far",
        "log_ends": "dict[str, int | None]: next offset in each log, or None",
        "isr": "list[str]: in sync, as the leader knows it",
        "joining": "list[str]: being added to the ISR",
        "min_isr": "int: min.insync.replicas",
    },
    JOIN: {
        "follower_end": "int: next offset in the follower's log",
        "high_watermark": "int: the leader's high watermark",
        "epoch_start": "int: the leader's log end when it was elected",
    },
    TRUNCATE: {
        "my_epochs": "list[int]: the leader epoch of each record, by offset",
        "my_high_watermark": "int: the follower's high watermark",
        "leader_epoch": "int: the leader's last epoch up to the follower's",
        "leader_end": "int: where that epoch ends in the leader's log",
    },
    ELECT: {
        "replicas": "list[str]: all replicas, in order of preference",
        "isr": "list[str]: in sync, without the failed leader",
        "elr": "list[str]: eligible leader replicas",
        "running": "list[str]: replicas whose broker is available",
    },
    VOTE: {
        "candidate": "str: the controller that requests the vote",
        "voted_for": "str | None: your vote in its term so far, or None",
        "my_last_index": "int: the index of your last entry",
        "my_last_term": "int: the term of your last entry",
        "candidate_last_index": "int: the index of its last entry",
        "candidate_last_term": "int: the term of its last entry",
    },
    COMMIT: {
        "current": "int: the commit index so far",
        "match_indexes": "dict[str, int]: the last entry that each voter has stored",
        "log_terms": "list[int]: each entry's term by index; entries start at 1",
        "term": "int: the leader's term",
    },
}
"""Each rule's parameters in order, with their types and meanings."""


class Call(Struct):
    """One call of a student's function by `node`. `follower` is the replica that a JOIN call is about."""

    index: int
    rule: str
    node: str
    time_us: int
    arguments: dict[str, Any]
    follower: str = ""
    result: Any = None
    line: int = 0
    output: str = ""
    has_returned: bool = False


class Risk(Struct, frozen=True):
    """`replica` lacks, or will lack, the offsets in [start, end), although they may be committed."""

    replica: str
    start: int
    end: int
    reason: str


def _shown(value: object) -> str:
    """Return a value as Python shows it, abbreviated if it is long."""
    try:
        return reprlib.repr(value)
    except ValueError:  # an int with thousands of digits
        return "a huge number"


def make_call(answer: Answer, call: Call) -> str:
    """Call the student's function and fill in its result. Return what went wrong, or an empty string."""
    try:
        value, call.line, call.output = answer.call(call.rule, call.arguments)
    except AnswerError as error:
        call.line, call.output = error.line, error.output
        return str(error)
    value = _plain(value)
    if problem := _invalid_result(call, value):
        return f"{call.rule} returned {_shown(value)}. {problem}"
    call.result, call.has_returned = value, True
    return ""


def _plain(value: object) -> object:
    """Convert a subclass of int or str, other than bool, without running any of its methods."""
    if isinstance(value, int) and not isinstance(value, bool):
        return int.__int__(value)
    return str.__str__(value) if isinstance(value, str) else value


def _invalid_result(call: Call, value: object) -> str:
    """Return why the broker cannot use a value as the call's result, or an empty string."""
    remedy = " Is a return statement missing?" if value is None else ""
    if call.rule in (JOIN, VOTE):
        return "" if isinstance(value, bool) else f"It must return True or False.{remedy}"
    if call.rule == ELECT:
        if value is None or (type(value) is str and value in call.arguments["running"]):
            return ""
        is_replica = type(value) is str and value in call.arguments["replicas"]
        return (
            f"{value} is not running, so it cannot lead." if is_replica else "It must return a replica's name or None."
        )
    if type(value) is not int or not 0 <= value < 2**63:
        return f"It must return an {'index' if call.rule == COMMIT else 'offset'}: an int that is 0 or more.{remedy}"
    if call.rule == COMMIT and value > (last := len(call.arguments["log_terms"]) - 1):
        return f"The leader's last entry is {last}, and it cannot commit entries that it does not have."
    if call.rule == HIGH_WATERMARK and value > (end := call.arguments["log_ends"][call.node]):
        return f"The leader's own log ends at {end}, and it cannot commit records that it does not have."
    return ""


def moves_backwards(call: Call) -> bool:
    """Whether a call lowers the high watermark."""
    return bool(call.rule == HIGH_WATERMARK and call.result < call.arguments["current"])


def shared_end(call: Call) -> int:
    """Return the offset up to which a diverging follower's log may match the leader's."""
    given = call.arguments
    older = [epoch for epoch in given["my_epochs"] if epoch <= given["leader_epoch"]]
    return int(min(len(older), given["leader_end"]))


def blocks_progress(call: Call) -> bool:
    """Whether a result withholds a safe step in a state that may never change, so that waiting does not help."""
    given, result = call.arguments, call.result
    if call.rule == HIGH_WATERMARK:
        end = given["log_ends"][call.node]
        is_settled = not given["joining"] and all(given["log_ends"][replica] == end for replica in given["isr"])
        return bool(is_settled and len(given["isr"]) >= given["min_isr"] and result <= given["current"] < end)
    if call.rule == JOIN:
        return not result and given["follower_end"] >= max(given["high_watermark"], given["epoch_start"])
    if call.rule == TRUNCATE:
        return bool(shared_end(call) < len(given["my_epochs"]) <= result)
    return result is None and bool(electable(call))


def electable(call: Call) -> list[str]:
    """Return the running replicas that are certain to have every committed record."""
    given = call.arguments
    return [replica for replica in given["running"] if replica in (*given["isr"], *given["elr"])]


def risks(call: Call) -> list[Risk]:
    """Return how a valid result endangers committed records. Empty if it is safe."""
    given, result = call.arguments, call.result
    if call.rule == HIGH_WATERMARK:
        return _commit_risks(call) if result > given["current"] else []
    if call.rule == JOIN and result:
        end = given["follower_end"]
        if end < given["high_watermark"]:
            return [Risk(call.follower, end, given["high_watermark"], "That is below the high watermark.")]
        if end < given["epoch_start"]:
            reason = f"The previous leader may have committed more than {call.node} knows."
            return [Risk(call.follower, end, given["epoch_start"], reason)]
    if call.rule == TRUNCATE and result < (end := shared_end(call)):
        reason = "They may be committed: a follower learns of commits late."
        return [Risk(call.node, result, end, "They are committed." if end <= given["my_high_watermark"] else reason)]
    if call.rule == ELECT and result is not None and result not in (*given["isr"], *given["elr"]):
        return [Risk(result, 0, 0, "Records may have been committed without it.")]
    return []


def _commit_risks(call: Call) -> list[Risk]:
    given, risks = call.arguments, []
    for replica, end in given["log_ends"].items():
        if (end or 0) >= call.result:
            continue
        if replica in given["isr"]:
            reason = f"{replica} is in the ISR, so it can be elected."
        elif replica in given["joining"]:
            reason = f"The controller may have added {replica} to the ISR, but {call.node} does not know yet."
        elif len(given["isr"]) < given["min_isr"]:
            reason = (
                f"With only {listed(given['isr'])} in the ISR, the controller may elect a replica that has left it."
            )
        else:
            continue
        risks.append(Risk(replica, max(end or 0, given["current"]), call.result, reason))
    return risks
