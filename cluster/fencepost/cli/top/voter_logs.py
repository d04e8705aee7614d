"""Draws the ends of the controllers' logs, one per line, from the state keys of the web UI.

          role           term  vote  commit   9 10 11 12
      c1  stale leader      1  c1        11   1  1  1│ 1
      c2  leader            2  c2        12   1  1  1  2│

Each entry shows its term under its index, and the bar is that controller's commit index.
"""

from __future__ import annotations

from dataclasses import dataclass

from fencepost.cli.top.lines import Line, Span, Tone, name_spans, shortened
from fencepost.cli.top.replica_logs import State, node_trouble, nodes_with_role

LEGEND = "A controller's log shows the term of each entry. │ is its commit index."

_ROLE_WIDTH = len("pre-candidate")
_SUMMARY_WIDTH_MIN = 20
_CELLS_MIN, _CELLS_MAX = 2, 12


@dataclass(frozen=True, slots=True)
class ShownVoter:
    """A controller's last reported state. `runs` has the first index and the term of each part of its log."""

    name: str
    trouble: str
    role: str
    term: int
    vote: str
    commit: int
    end: int
    runs: list[list[int]]

    @property
    def leads(self) -> bool:
        """Whether it runs and believes that it is the leader."""
        return self.role == "leader" and not self.trouble

    def term_at(self, index: int) -> int | None:
        """Return the term of an entry, or None if the log lacks it."""
        terms = [term for first, term in self.runs if first <= index < self.end]
        return terms[-1] if terms else None


def voters_of(state: State) -> list[ShownVoter]:
    """Return the controllers in order of name."""
    return [_voter(state, name) for name in nodes_with_role(state, "controller")]


def _voter(state: State, name: str) -> ShownVoter:
    key = f"controller/{name}"
    role = state.get(f"{key}/role") or "follower"
    if role != "leader" and name in (state.get("observers") or ()):
        role = "observer"
    return ShownVoter(
        name=name,
        trouble=node_trouble(state, name),
        role=role,
        term=state.get(f"{key}/term") or 0,
        vote=state.get(f"{key}/vote") or "",
        commit=max(state.get(f"{key}/commit") or 0, 0),
        end=state.get(f"{key}/end") or 0,
        runs=state.get(f"{key}/epochs") or [],
    )


def voter_lines(state: State, width: int, selected: str = "") -> list[Line]:
    """Return a heading, and a line for each controller."""
    voters = voters_of(state)
    if not voters:
        return []
    name_width = max(len(voter.name) for voter in voters)
    vote_width = max(name_width, len("vote"))
    heading = f"  {'':{name_width}}  {'role':{_ROLE_WIDTH}}  term  {'vote':{vote_width}}  commit  "
    end = max(voter.end for voter in voters)
    newest_term = max(voter.term for voter in voters)
    digits = len(str(max(end - 1, newest_term, 10)))
    cells = min(max((width - len(heading)) // (digits + 1), _CELLS_MIN), _CELLS_MAX)
    indexes = range(max(1, end - cells), end)
    lines = [[Span(heading + " ".join(f"{index:{digits}}" for index in indexes), "dim")]]
    for voter in voters:
        line = [*name_spans(voter.name, selected, name_width), Span("  "), _role(voter, newest_term)]
        if voter.term or voter.end:
            line.append(Span(f"  {voter.term:4}  {voter.vote or '–':{vote_width}}  {voter.commit:6}  "))
            line += _log(voter, indexes, digits)
        else:
            line.append(Span("  has not reported its log", "dim"))
        lines.append(line)
    return lines


def _role(voter: ShownVoter, newest_term: int) -> Span:
    if voter.trouble:
        return Span(voter.trouble.ljust(_ROLE_WIDTH), "bad")
    if voter.leads and voter.term < newest_term:
        return Span("stale leader".ljust(_ROLE_WIDTH), "bad")
    tones: dict[str, Tone] = {"leader": "bold", "candidate": "warning", "pre-candidate": "warning"}
    return Span(voter.role.ljust(_ROLE_WIDTH), tones.get(voter.role, ""))


def _log(voter: ShownVoter, indexes: range, digits: int) -> Line:
    if voter.end <= indexes.start:
        return [Span(f"ends at entry {max(voter.end - 1, 0)}", "warning")]
    line = []
    for index in indexes:
        line.append(Span(str(voter.term_at(index) or "").rjust(digits), "pending" if index > voter.commit else ""))
        line.append(Span("│" if index == voter.commit else " "))
    return line


def entry_lines(state: State, count: int, width: int) -> list[Line]:
    """Name the entries at the last `count` indexes. Logs that conflict have several entries at one index."""
    voters = voters_of(state)
    end = max((voter.end for voter in voters), default=0)
    lines = []
    for index in range(max(1, end - count), end):
        for term in sorted({term for voter in voters if (term := voter.term_at(index))}):
            text = state.get(f"entry/{index}/{term}") or "contents not reported"
            place = Span(f"  {index:{len(str(end - 1))}}, term {term}  ", "dim")
            status = _status(state, voters, index, term)
            room = max(width - len(place.text) - len(status.text) - 2, _SUMMARY_WIDTH_MIN)
            lines.append([place, Span(f"{shortened(text, room)}  "), status])
    return lines


def _status(state: State, voters: list[ShownVoter], index: int, term: int) -> Span:
    holders = [voter for voter in voters if voter.term_at(index) == term]
    if (wait_us := state.get(f"entry/{index}/{term}/wait")) is not None:
        return Span(f"(committed in {wait_us / 1000:,.1f} ms)", "dim")
    if any(voter.commit >= index for voter in holders):
        return Span("(committed)", "dim")
    return Span(f"(on {len(holders)} of {len(voters)}, no commit known)", "pending")
