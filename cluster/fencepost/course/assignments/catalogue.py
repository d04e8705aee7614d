"""The assignments: their tasks, starter code, hints and tests."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from fencepost.course.assignments.contracts import (
    COMMIT,
    ELECT,
    HIGH_WATERMARK,
    JOIN,
    PARAMETERS,
    TRUNCATE,
    VOTE,
    Call,
    shared_end,
)
from fencepost.course.assignments.raft_contracts import (
    holders,
    is_candidate_behind,
    is_second_vote,
    lacks_majority,
    rival_term,
)
from fencepost.lab.selectors import did_you_mean
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.document import Document, read_document

SAFETY_TITLE = "No call risks a record or blocks progress"
RANDOM_TITLE = "Survives random faults"

_SCHEDULES = Path(__file__).parent / "schedules"


@cache
def read_schedule(name: str) -> Document:
    """Return a bundled schedule. The caller must not modify it."""
    schedule = read_document((_SCHEDULES / f"{name}.yaml").read_text(encoding="utf-8"))
    return schedule | {"timer-phases": "fixed"}  # the schedules aim at exact races, on which grades depend


@dataclass(frozen=True, slots=True)
class WrittenSchedule:
    """A written test of `rule`, or of progress with any rule. At least one call must satisfy `situation`.

    A `when` step with a note is a goal: the test fails if it times out, and the note says what was expected.
    """

    name: str
    rule: str = ""
    situation: Callable[[Call], object] = lambda _: True
    forbids_retreat: bool = False

    @property
    def document(self) -> Document:
        return read_schedule(self.name)

    @property
    def title(self) -> str:
        return str(self.document["description"])

    def is_situation(self, call: Call) -> bool:
        """Whether a call shows that the run reached what it is meant to test."""
        return self.rule in ("", call.rule) and bool(self.situation(call))


@dataclass(frozen=True, slots=True)
class ProgrammingAssignment:
    """The student writes the functions in `rules`."""

    name: str
    title: str
    task: str
    rules: tuple[str, ...]
    schedules: tuple[WrittenSchedule, ...]

    @property
    def titles(self) -> tuple[str, ...]:
        """The titles of all tests, in the order in which they run."""
        return (*(schedule.title for schedule in self.schedules), SAFETY_TITLE, RANDOM_TITLE)

    @property
    def starter(self) -> str:
        """Code that runs, and fails in an instructive way."""
        return "\n\n".join(
            f"def {rule}({', '.join(PARAMETERS[rule])}):\n    return {_STARTERS[rule]}\n" for rule in self.rules
        )


_STARTERS = {
    HIGH_WATERMARK: "current",
    JOIN: "True",
    TRUNCATE: "len(my_epochs)",
    ELECT: "running[0] if running else None",
    VOTE: "True",
    COMMIT: "max(match_indexes.values())",
}

HINTS: Mapping[str, tuple[str, ...]] = {
    HIGH_WATERMARK: (
        "List the replicas that the controller could elect. Each of them needs every committed record.",
        "The controller changes the ISR before the leader learns of it. A log end of None proves nothing.",
        "Below min.insync.replicas, replicas that have left the ISR stay electable. Which value is always safe?",
    ),
    JOIN: (
        "Any member of the ISR can be elected at any time. Which records must it have by then?",
        "Followers learn the high watermark late. Is a new leader's high watermark up to date?",
        "A new leader had every committed record when it was elected. Where did its log end then?",
    ),
    TRUNCATE: (
        "Two records are the same if they have the same offset and leader epoch. Delete only what cannot match.",
        "The follower's high watermark lags, so records above it may be committed.",
        "A record cannot match for two reasons: its offset is too high, or its leader epoch is.",
    ),
    ELECT: (
        "A running replica is not always a complete one. Which lists guarantee every committed record?",
        "Nothing is committed while the ISR is below min.insync.replicas. What follows for the ELR?",
        "Returning None is safe, but keeps the partition offline. You are called again when a broker returns.",
    ),
    VOTE: (
        "Any two majorities share a voter. What must that voter do, so that a term has only one leader?",
        "Any of your entries may be committed. When is the candidate certain to have those that are?",
        "A long log can be full of entries that a later leader replaced. Compare the last terms before the lengths.",
    ),
    COMMIT: (
        "A candidate needs a majority of votes. How many voters must have an entry, so that one of them is asked?",
        "A new leader knows nothing about the other voters, but what was committed stays committed.",
        "Voters compare last terms, so a majority does not protect an entry of an old term. Whose entries does it?",
    ),
}


def _lags(call: Call, replicas: list[str]) -> bool:
    ends = call.arguments["log_ends"]
    return any(ends[replica] is not None and ends[replica] < ends[call.node] for replica in replicas)


def _is_complete(call: Call, replica: str) -> bool:
    ends = call.arguments["log_ends"]
    return bool(ends[replica] == ends[call.node] > call.arguments["current"])


def _only_lagging(call: Call, replica: str, group: str) -> bool:
    """Whether all replicas have the uncommitted records except one, which is in `group`, or in no group if empty."""
    given = call.arguments
    is_member = replica in given[group] if group else replica not in (*given["isr"], *given["joining"])
    others = all(_is_complete(call, other) for other in given["log_ends"] if other != replica)
    return is_member and others and _lags(call, [replica])


def _has_unknown_member(call: Call) -> bool:
    return any(call.arguments["log_ends"][replica] is None for replica in call.arguments["isr"])


def _is_below_min_isr(call: Call) -> bool:
    return len(call.arguments["isr"]) < call.arguments["min_isr"] and _is_complete(call, call.node)


def _join_order(call: Call) -> tuple[int, int]:
    """Return how far the follower is ahead of the high watermark, and of the start of the epoch."""
    given = call.arguments
    return given["follower_end"] - given["high_watermark"], given["follower_end"] - given["epoch_start"]


def _has_unknown_epoch(call: Call) -> bool:
    """Whether only the epochs, and not the offsets, show where the logs diverge."""
    given = call.arguments
    is_ordered = given["my_high_watermark"] < shared_end(call) < len(given["my_epochs"]) <= given["leader_end"]
    return is_ordered and given["leader_epoch"] not in given["my_epochs"]


def _keeps_all(call: Call) -> bool:
    return shared_end(call) == len(call.arguments["my_epochs"])


def _running_from(call: Call, group: str) -> list[str]:
    return [replica for replica in call.arguments["running"] if replica in call.arguments[group]]


_WRITTEN = (
    WrittenSchedule("slow-member", HIGH_WATERMARK, lambda call: _only_lagging(call, "b2", "isr")),
    WrittenSchedule("fallen-behind", HIGH_WATERMARK, lambda call: _only_lagging(call, "b3", "")),
    WrittenSchedule("below-min-isr", HIGH_WATERMARK, _is_below_min_isr),
    WrittenSchedule(
        "silent-member", HIGH_WATERMARK, lambda call: _has_unknown_member(call) and _is_complete(call, call.node)
    ),
    WrittenSchedule("growing-isr", HIGH_WATERMARK, lambda call: _only_lagging(call, "b3", "joining")),
    WrittenSchedule(
        "new-leader",
        HIGH_WATERMARK,
        lambda call: _has_unknown_member(call) and call.arguments["current"],
        forbids_retreat=True,
    ),
    WrittenSchedule("idle-return", JOIN, lambda call: _join_order(call) == (0, 0)),
    WrittenSchedule("incomplete-follower", JOIN, lambda call: _join_order(call)[0] < 0 <= _join_order(call)[1]),
    WrittenSchedule("stale-high-watermark", JOIN, lambda call: _join_order(call)[1] < 0 <= _join_order(call)[0]),
    WrittenSchedule(
        "former-leader", TRUNCATE, lambda call: call.arguments["leader_end"] < len(call.arguments["my_epochs"])
    ),
    WrittenSchedule("late-commit", TRUNCATE, lambda call: call.arguments["my_high_watermark"] < shared_end(call)),
    WrittenSchedule("unknown-epoch", TRUNCATE, _has_unknown_epoch),
    WrittenSchedule("empty-epoch", TRUNCATE, _keeps_all),
    WrittenSchedule(
        "stale-first-choice", ELECT, lambda call: [] != _running_from(call, "isr") != call.arguments["running"]
    ),
    WrittenSchedule("eligible-returns", ELECT, lambda call: not call.arguments["isr"] and _running_from(call, "elr")),
    WrittenSchedule("leader-returns", ELECT, lambda call: not call.arguments["isr"] and _running_from(call, "elr")),
    WrittenSchedule(
        "all-restarted",
        ELECT,
        lambda call: call.arguments["running"] and not call.arguments["isr"] and not call.arguments["elr"],
    ),
)
_ONE_FAILURE = WrittenSchedule("one-failure-at-a-time")
_TWO_FAILURES = WrittenSchedule("two-failures")


def _is_longer_but_older(call: Call) -> bool:
    return is_candidate_behind(call) and call.arguments["candidate_last_index"] > call.arguments["my_last_index"]


def _last_entry_holders(call: Call) -> list[str]:
    return holders(call, len(call.arguments["log_terms"]) - 1)


def _has_replaceable_majority(call: Call) -> bool:
    """Whether a majority has stored an uncommitted entry that another leader can still overwrite."""
    uncommitted = range(call.arguments["current"] + 1, len(call.arguments["log_terms"]))
    return any(not lacks_majority(call, index) and rival_term(call, index) is not None for index in uncommitted)


_QUORUM_FAILOVER = WrittenSchedule("quorum-failover")
_VOTE_SCHEDULES = (
    WrittenSchedule("stale-candidate", VOTE, is_candidate_behind),
    WrittenSchedule("longer-log", VOTE, _is_longer_but_older),
    WrittenSchedule("split-vote", VOTE, is_second_vote),
    _QUORUM_FAILOVER,
)
_COMMIT_SCHEDULES = (
    WrittenSchedule("lone-leader", COMMIT, lambda call: _last_entry_holders(call) == ["c1"]),
    WrittenSchedule("five-voters", COMMIT, lambda call: _last_entry_holders(call) == ["c1", "c2"]),
    WrittenSchedule("figure-8", COMMIT, _has_replaceable_majority),
    _QUORUM_FAILOVER,
)


def _single(name: str, title: str, rule: str, task: str, *progress: WrittenSchedule) -> ProgrammingAssignment:
    written = tuple(schedule for schedule in _WRITTEN if schedule.rule == rule)
    return ProgrammingAssignment(name, title, task, (rule,), (*written, *progress))


ASSIGNMENTS = (
    _single(
        "high-watermark",
        "Write the high watermark rule",
        HIGH_WATERMARK,
        "The leader calls your function whenever a log grows or the set of in-sync replicas (ISR) changes. Return the "
        "new high watermark: records below it are acknowledged to acks=all producers. Move it as far as you can, but "
        "never back, and never so far that a failover could lose them.",
        _ONE_FAILURE,
        _TWO_FAILURES,
    ),
    _single(
        "join-isr",
        "Decide who may join the ISR",
        JOIN,
        "The leader calls your function when a follower outside the set of in-sync replicas (ISR) fetches. Return True "
        "to add it, after which the controller may elect it at any time. Admit it as early as you can, but never while "
        "it might lack a committed record.",
        _ONE_FAILURE,
        _TWO_FAILURES,
    ),
    _single(
        "truncation",
        "Truncate after a leader change",
        TRUNCATE,
        "A follower calls your function when the end of its log does not match its new leader's. Return an offset: the "
        "records from there on are deleted, and the leader checks again. Remove what the leader does not have, but "
        "never a record that might be committed.",
        _ONE_FAILURE,
    ),
    _single(
        "election",
        "Elect the next leader",
        ELECT,
        "The controller calls your function when a partition needs a leader. Return a running replica that is certain "
        "to have every committed record, or None to wait. Eligible leader replicas (ELR) left the in-sync replicas "
        "(ISR) when too few remained to commit anything more.",
        _ONE_FAILURE,
    ),
    ProgrammingAssignment(
        "replication",
        "Run all four rules together",
        "Bring your four functions into one file. The brokers and the controller now use all of them at once, so each "
        "rule depends on the guarantees of the other three. The cluster must keep every committed record, and keep "
        "working while a broker is down.",
        (HIGH_WATERMARK, JOIN, TRUNCATE, ELECT),
        (*_WRITTEN, _ONE_FAILURE, _TWO_FAILURES),
    ),
    ProgrammingAssignment(
        "raft-vote",
        "Decide when to grant a vote",
        "The controllers keep the cluster's metadata in a log, and elect its leader with Raft. Elections are numbered "
        "by term, and each entry has the term in which it was written. A controller calls your function when a "
        "candidate requests its vote. Return True whenever you can, but never if a term could get two leaders, or a "
        "leader could lack a committed entry. Lessons 10.1 and 10.3 show the rule.",
        (VOTE,),
        _VOTE_SCHEDULES,
    ),
    ProgrammingAssignment(
        "raft-commit",
        "Decide when an entry is committed",
        "The controllers' leader calls your function whenever a voter, itself included, has stored more of its log. "
        "Return the index of the last committed entry. Move it as far as you can, but never back. A majority must "
        "have stored that entry, and no later leader may lack it. Voters elect a candidate whose last entry has a "
        "higher term than theirs, or the same term and at least their index. Lessons 10.2 and 10.6 show the rule.",
        (COMMIT,),
        _COMMIT_SCHEDULES,
    ),
)


def assignment_entries() -> list[dict[str, object]]:
    """Describe the assignments for the page."""
    return [
        {
            "name": assignment.name,
            "title": assignment.title,
            "task": assignment.task,
            "starter": assignment.starter,
            "tests": assignment.titles,
            "rules": {rule: {"parameters": PARAMETERS[rule], "hints": HINTS[rule]} for rule in assignment.rules},
        }
        for assignment in ASSIGNMENTS
    ]


def find_assignment(name: str) -> ProgrammingAssignment:
    """Return an assignment by name. Raises ScenarioError."""
    for assignment in ASSIGNMENTS:
        if assignment.name == name:
            return assignment
    raise ScenarioError(
        [f"no assignment is called {name!r}{did_you_mean(name, [assignment.name for assignment in ASSIGNMENTS])}"]
    )
