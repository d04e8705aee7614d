"""Data-driven tests: `interaction/*.txt` holds commands and their expected output.

To see the effect of a change, run `pytest tests/server/raft --rewrite` and read the diff. A block is a command, `----`,
and its output up to an empty line. Lines that begin with `#` are kept.
"""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from random import Random

import pytest
from raft_cluster import Cluster, Voter, text_of
from raft_invariants import Invariants

from fencepost.base.ids import NodeId
from fencepost.base.trace.events import RaftCommitted, RaftRoleChanged, RaftVoted, TraceEvent
from fencepost.server.raft import Entry, Message, Snapshot
from fencepost.server.raft.messages import (
    AppendEntries,
    AppendEntriesReply,
    InstallSnapshot,
    RequestVote,
    RequestVoteReply,
)

TRANSCRIPTS = sorted((Path(__file__).parent / "interaction").glob("*.txt"))


@pytest.mark.parametrize("path", TRANSCRIPTS, ids=lambda path: path.stem)
def test_output_matches_transcript(path: Path, request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("fencepost.server.raft.node.RAFT_ENTRIES_KEPT", 0)
    written = path.read_text()
    found = run_transcript(written)
    if request.config.getoption("--rewrite", default=False):
        path.write_text(found)
    else:
        assert found == written, "if this is intended, run `pytest tests/server/raft --rewrite` and review the diff"


def test_altered_transcript_does_not_match() -> None:
    written = TRANSCRIPTS[0].read_text()
    assert run_transcript(written.replace("follower", "leader")) != written.replace("follower", "leader")


def run_transcript(text: str) -> str:
    """Run a transcript's commands, and return the transcript with their actual output."""
    interpreter = Interpreter()
    blocks = []
    for block in text.strip().split("\n\n"):
        lines = block.split("\n")
        notes = [line for line in lines if line.startswith("#")]
        commands = [line for line in lines[: lines.index("----")] if line not in notes] if "----" in lines else []
        output = [line for command in commands for line in collapse(interpreter.command(command))] or ["(nothing)"]
        blocks.append("\n".join([*notes, *commands, "----", *output] if commands else notes))
    return "\n\n".join(blocks) + "\n"


def collapse(lines: Iterator[str]) -> list[str]:
    """Collapse repeated lines into one line with a count."""
    counts: dict[str, int] = {}
    for line in lines:
        counts[line] = counts.get(line, 0) + 1
    return [f"{line} ({count} times)" if count > 1 else line for line, count in counts.items()]


class Interpreter:
    """Runs commands on a cluster. `1` is voter 1, and `1-2` is the link from voter 1 to voter 2."""

    def __init__(self) -> None:
        self._cluster = Cluster(1, Random("stage"), Invariants())
        self._reported: dict[NodeId, int] = {}

    def command(self, line: str) -> Iterator[str]:
        """Run a command and yield its output."""
        name, *arguments = line.split()
        in_flight = list(self._cluster.in_flight)
        if name == "cluster":
            self._cluster = Cluster(int(arguments[0]), Random("stage"), Invariants())
            self._reported.clear()
            return
        if name in ("deliver", "drop"):
            yield from self._deliver(arguments, delivers=name == "deliver")
            return
        if name == "status":
            yield from (self._status(voter) for voter in self._cluster.voters.values())
            return
        self._act(name, arguments)
        yield from self._new_events()
        for message in self._cluster.in_flight[len(in_flight) :]:
            yield f"  sent {describe(message)}"

    def _act(self, name: str, arguments: list[str]) -> None:
        cluster = self._cluster
        if name == "elapse":
            cluster.elapse(int(arguments[0]))
            return
        voter = cluster.voters[NodeId(int(arguments[0]))]
        match name:
            case "elect":
                cluster.elect(voter.voter_id)
                for other in cluster.voters.values():
                    self._reported[other.voter_id] = len(other.events)
            case "timeout":
                cluster.time_out(voter)
            case "propose":
                cluster.propose(voter, arguments[1])
            case "sync":
                cluster.sync(voter)
            case "snapshot":
                voter.take_snapshot()
            case "transfer":
                cluster.transfer(voter, int(arguments[1]))
            case "kill" | "power-off":
                voter.crash(loses_power=name == "power-off")
                cluster.in_flight = [one for one in cluster.in_flight if voter.voter_id not in (one.source, one.target)]
            case "wipe":
                voter.lose_disk()
            case "start":
                cluster.start(voter)
            case _:
                raise AssertionError(f"unknown command {name!r}")

    def _deliver(self, arguments: list[str], delivers: bool) -> Iterator[str]:
        """Deliver or drop the messages on the given links, or on all. Delivering all also syncs, until idle."""
        while chosen := [one for one in self._cluster.in_flight if not arguments or link(one) in arguments]:
            for message in chosen:
                self._cluster.in_flight.remove(message)
                yield f"{'' if delivers else 'lost '}{describe(message)}"
                if delivers:
                    self._cluster.deliver(message)
                    yield from self._new_events()
            if arguments or not delivers:
                return
            for voter in self._cluster.alive:
                if voter.has_unsynced:
                    self._cluster.sync(voter)
                    yield f"{voter.voter_id} synced"
                    yield from self._new_events()

    def _new_events(self) -> Iterator[str]:
        for voter in self._cluster.voters.values():
            reported = self._reported.get(voter.voter_id, 0)
            for event in voter.events[reported:]:
                yield f"  {voter.voter_id} {describe_event(event)}"
            self._reported[voter.voter_id] = len(voter.events)

    def _status(self, voter: Voter) -> str:
        if not voter.is_alive:
            return f"{voter.voter_id} is down"
        node = voter.node
        terms = [str(node.term_at(index)) for index in range(node.base_index + 1, node.last_index + 1)]
        log = f"{node.base_index}|{' '.join(terms)}"
        who = f"{voter.voter_id} {node.role.value} term={node.term} leader={node.leader_id}"
        return f"{who} commit={node.commit_index} log={log}"


def link(message: Message) -> str:
    return f"{message.source}-{message.target}"


def describe(message: Message) -> str:
    """Summarize a message in one line."""
    body = message.body
    match body:
        case RequestVote():
            kind = "PreVote" if body.pre_vote else "RequestVote"
            text = f"{kind} last={body.last_log_index}/{body.last_log_term}"
            text += " transfer" if body.leadership_transfer else ""
        case RequestVoteReply():
            text = f"{'PreVote' if body.pre_vote else 'Vote'} {'granted' if body.granted else 'rejected'}"
        case AppendEntries():
            prev = f"{body.prev_log_index}/{body.prev_log_term}"
            text = f"Append prev={prev} commit={body.leader_commit} entries={entries(body.entries)}"
        case AppendEntriesReply() if body.success:
            text = f"Accepted match={body.match_index}"
        case AppendEntriesReply():
            text = f"Rejected prev={body.reject_index} hint={body.hint_index}/{body.hint_term}"
        case InstallSnapshot(Snapshot(last_index, last_term)):
            text = f"Snapshot last={last_index}/{last_term}"
        case _:
            text = type(body).__name__
    return f"{message.source}->{message.target} term={message.term} {text}"


def entries(sent: tuple[Entry, ...]) -> str:
    return "[" + " ".join(f"{one.index}/{one.term}:{text_of(one) or one.kind.name}" for one in sent) + "]"


def describe_event(event: TraceEvent) -> str:
    match event:
        case RaftRoleChanged(term, role, leader):
            return f"is {role} in term {term}, leader {leader}"
        case RaftVoted(term, candidate):
            return f"votes for {candidate} in term {term}"
        case RaftCommitted(_, index):
            return f"commits {index}"
        case _:
            return str(event)
