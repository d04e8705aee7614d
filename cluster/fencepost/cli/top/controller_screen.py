"""Lays out the screen of `fencepost top` that shows the controllers' Raft state."""

from __future__ import annotations

from fencepost.analysis.wording import count, listed
from fencepost.cli.top.clients import client_lines
from fencepost.cli.top.lines import Line, Section, Span, Tone, allot
from fencepost.cli.top.replica_logs import State
from fencepost.cli.top.screen import Choices, event_lines, fault_lines, stacked, title_line, wrapped
from fencepost.cli.top.voter_logs import LEGEND, entry_lines, voter_lines, voters_of
from fencepost.cli.top.watch import ClusterWatch

_ENTRIES_MAX = 8


def controller_frame(watch: ClusterWatch, choices: Choices, width: int, height: int) -> list[Line]:
    """Return at most `height` lines. A line may be wider than `width`."""
    state = watch.state
    title = Section([title_line(watch, width)])
    headline = Section(wrapped(*quorum_headline(state), width), is_spaced=True)
    logs = Section(voter_lines(state, width, choices.selected), is_spaced=True)
    legend = Section([[Span(f"  {LEGEND}", "dim")]])
    entries = Section(entry_lines(state, _ENTRIES_MAX, width), is_spaced=True)
    clients = Section(client_lines(watch, width, ""), is_spaced=True, counts_rest=True)
    faults = Section(fault_lines(state, width), is_spaced=True)
    events = Section(event_lines(watch, height), is_spaced=True)
    footer = Section(choices.footer)
    body = [title, headline, logs, legend, entries, clients, faults, events]

    essential = [(headline, 2), (footer, height), (logs, height), (title, 1), (entries, 3)]
    left = allot([*essential, (faults, 1), (legend, 1), (clients, 2), (events, 2)], height)
    spaced = [section for section in body if section.is_spaced and section.height][:left]
    allot([(entries, 5), (events, 4), (entries, height), (faults, 3), (events, height)], left - len(spaced))
    for newest_last in (entries, events):
        newest_last.lines = newest_last.lines[len(newest_last.lines) - newest_last.height :]
    return stacked(body, spaced, footer, height)


def quorum_headline(state: State) -> tuple[str, Tone]:
    """Return who leads according to the controllers' own reports, and the size of a majority."""
    controllers = voters_of(state)
    if not controllers:
        return "No controller has reported its state.", "bad"
    size = len(state.get("voters") or controllers)
    majority = f"{size // 2 + 1} of {count(size, 'voter')}"
    leaders = sorted(
        (controller for controller in controllers if controller.leads), key=lambda controller: -controller.term
    )
    if not leaders:
        return f"No controller is known to lead. An election needs {majority}.", "bad"
    newest, *stale = leaders
    leads = f"{newest.name} leads term {newest.term}."
    if stale:
        return f"{leads} Still leading an older term: {listed([controller.name for controller in stale])}.", "bad"
    return f"{leads} A commit needs {majority}.", "bold"
