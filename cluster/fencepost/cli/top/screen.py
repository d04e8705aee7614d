"""Lays out one frame of `fencepost top`. The less important parts shrink first, so that any size has a headline."""

from __future__ import annotations

import textwrap
import time
from collections.abc import Sequence
from dataclasses import dataclass, field

from fencepost.analysis.views.headline.partition_text import with_subject
from fencepost.analysis.views.headline.status import Condition
from fencepost.analysis.views.headline.topic_text import internal_problem
from fencepost.analysis.wording import count
from fencepost.cli.top.clients import client_lines, client_names
from fencepost.cli.top.lines import Line, Section, Span, Tone, allot, name_spans
from fencepost.cli.top.replica_logs import (
    State,
    node_trouble,
    nodes_with_role,
    partition_lines,
    partitions_in_order,
    topic_of,
)
from fencepost.cli.top.watch import ClusterWatch
from fencepost.lab.home import name_flag

_HEALTH = {
    "offline": "offline",
    "under-min-isr": "below the minimum ISR",
    "troubled": "with waits, errors or a loss",
    "at-min-isr": "at the minimum ISR",
    "under-replicated": "under-replicated",
    "healthy": "healthy",
}
"""The states of a partition, worst first."""

_EVENT_TONES: dict[str, Tone] = {"bad": "bad", "good": "good", "lab": "bold"}
_ALL = 1 << 16


@dataclass(slots=True)
class Choices:
    """What the user has chosen. Without a `partition`, the screen follows the worst one."""

    topic: str = ""
    """Limits the screen to one topic."""
    partition: str = ""
    selected: str = ""
    footer: list[Line] = field(default_factory=list)
    shows_controllers: bool = False


def worst_first(state: State, choices: Choices) -> list[str]:
    """Return the partitions in the order in which they are shown: the chosen one, and then the worst."""

    def rank(name: str) -> tuple[bool, int]:
        return name != choices.partition, state[f"partition/{name}/condition"]

    return sorted(partitions_in_order(state, choices.topic), key=rank)


def selectable(watch: ClusterWatch, choices: Choices) -> list[str]:
    """Return the nodes and clients in the order in which they appear on the screen."""
    if choices.shows_controllers:
        return nodes_with_role(watch.state, "controller")
    state, shown = watch.state, worst_first(watch.state, choices)
    replicas = state[f"partition/{shown[0]}/replicas"] if shown else []
    nodes = [*nodes_with_role(state, "broker"), *nodes_with_role(state, "controller")]
    return list(dict.fromkeys([*replicas, *nodes, *client_names(watch)]))


def frame(watch: ClusterWatch, choices: Choices, width: int, height: int) -> list[Line]:
    """Return at most `height` lines. A line may be wider than `width`."""
    state = watch.state
    if not watch.is_open:
        return [[Span(f"Reading the state of {watch.name} …", "dim")]]
    partitions = worst_first(state, choices)
    first, others = partitions[:1], partitions[1:]
    text, detail, tone, earlier = _headline(state, first, choices, name_flag(watch.name))

    title = Section([title_line(watch, width)])
    headline = Section(wrapped(text, "bad" if tone == "loss" else "bold", width), is_spaced=True)
    explanation = Section(wrapped(detail, "dim", width))
    notices = [earlier, *_warnings(state)]
    warnings = Section([line for warning in notices for line in wrapped(warning, "bad", width)])
    logs = Section(partition_lines(state, first[0], width, choices.selected) if first else [], is_spaced=True)
    records = Section(_record_lines(watch, first[0]) if first else [])
    summary = Section(wrapped(_summary(state, partitions), "bold", width) if others else [], is_spaced=True)
    briefs = [_brief(state, name) for name in partitions[1:height]]
    rest = Section(briefs, len(others) - len(briefs), counts_rest=True)
    nodes = Section(_node_lines(state, width, choices.selected), is_spaced=True)
    clients = Section(_with_selection_first(client_lines(watch, width, choices.selected)), 0, True, counts_rest=True)
    faults = Section(fault_lines(state, width), is_spaced=True)
    events = Section(event_lines(watch, height), is_spaced=True)
    footer = Section(choices.footer)
    body = [title, headline, explanation, warnings, logs, records, summary, rest, nodes, clients, faults, events]

    essential = [(headline, 2), (footer, _ALL), (title, 1), (logs, 5), (warnings, 2), (summary, 1), (clients, 2)]
    useful = [(nodes, 2), (faults, 1), (events, 2), (explanation, 2), (logs, _ALL), (rest, 2), (nodes, _ALL)]
    left = allot([*essential, *useful, (clients, 4)], height)
    spaced = [section for section in body if section.is_spaced and section.height][:left]
    extras = [(records, 2), (events, 4), (faults, 2), (rest, 4), (clients, 8), (events, 6)]
    remainder = [(section, _ALL) for section in (headline, warnings, summary, faults, clients)]
    left = allot([*extras, *remainder], left - len(spaced))
    if others and (drawn := _drawn_in_full(state, others, width, rest.height + left)):
        left, rest.lines, rest.height = left + rest.height - len(drawn), drawn, len(drawn)
    allot([(rest, rest.height + left // 2), (events, _ALL), (rest, _ALL)], left)
    events.lines = events.lines[len(events.lines) - events.height :]
    return stacked(body, spaced, footer, height)


def stacked(body: Sequence[Section], spaced: Sequence[Section], footer: Section, height: int) -> list[Line]:
    """Return the visible lines of the sections, with the footer at the bottom of the screen."""
    lines: list[Line] = []
    for section in body:
        lines += [[], *section.visible()] if section in spaced else section.visible()
    padding: list[Line] = [[]] * (height - len(lines) - footer.height) if footer.height else []
    return [*lines, *padding, *footer.visible()]


def title_line(watch: ClusterWatch, width: int) -> Line:
    faults = len(watch.state.get("faults") or ())
    status = f"{count(faults, 'fault')} active" if faults else "no fault active"
    room = width - len(watch.name) - len(status) - 4
    address = watch.bootstrap if len(watch.bootstrap) <= room else watch.bootstrap.partition(",")[0]
    address = address if len(address) <= room else ""
    return [Span(watch.name, "bold"), Span(f"  {address:<{max(room, 0)}}  "), Span(status, "bad" if faults else "dim")]


def _headline(state: State, first: Sequence[str], choices: Choices, named: str) -> Sequence[str]:
    """Return the headline of the chosen partition, or else that of the worst partition's topic, as in the web UI."""
    if first:
        subject = f"partition/{first[0]}" if first[0] == choices.partition else f"topic/{topic_of(first[0])}"
        return list(state[f"{subject}/headline"])
    if _reaches_none(state, state.get("nodes") or ()):
        return "No node can be reached, so the topics cannot be seen.", f"`fencepost ps{named}` shows why.", "", ""
    if all(node_trouble(state, node) for node in state.get("nodes") or ()):
        remedy = f"`fencepost heal{named}` undoes the faults."
        return "No node is running, so the topics cannot be seen.", remedy, "loss", ""
    if choices.topic:
        remedy = f"`fencepost topic ls{named}` lists the topics."
        return f"No running node knows the topic {choices.topic}.", remedy, "", ""
    remedy = f"`fencepost sample start{named}` adds a topic, a producer and a consumer."
    return "The cluster has no topics.", remedy, "", ""


def _reaches_none(state: State, nodes: Sequence[str]) -> bool:
    """Whether none of these nodes responds, although some may be running."""
    troubles = [node_trouble(state, node) for node in nodes]
    return all(troubles) and "unreachable" in troubles


def _warnings(state: State) -> list[str]:
    """Describe what is wrong with the cluster as a whole, and what the screen can therefore not show."""
    warnings = []
    controller = state.get("controller")
    is_in_headline = bool(state.get("health"))
    if _reaches_none(state, state.get("nodes") or ()):
        return ["No node can be reached. The cluster may still work; its last known state is shown."]
    candidates = nodes_with_role(state, "controller") if controller is None else [controller]
    if any(node_trouble(state, name) == "unreachable" for name in candidates):
        warnings.append("No active controller can be reached, so leaders and ISRs may be outdated.")
    elif not is_in_headline and (controller is None or node_trouble(state, controller)):
        warnings.append("No controller is active. Leaders and ISRs cannot change; the last known are shown.")
    internal = state.get("internal-health") or {}
    if offline := internal.get("offline"):
        warnings.append(f"{count(offline, 'internal partition')} offline: some groups or transactions cannot work.")
    elif not is_in_headline and (problem := internal_problem(internal)):
        warnings.append(f"{problem}.")
    brokers = nodes_with_role(state, "broker")
    if _reaches_none(state, brokers):
        warnings.append("No broker can be reached, so clients cannot be seen.")
    elif brokers and all(node_trouble(state, broker) for broker in brokers):
        warnings.append("No broker is running, so clients cannot be seen.")
    return warnings


def _summary(state: State, partitions: Sequence[str]) -> str:
    states = [_health(state, name) for name in partitions]
    parts = [f"{states.count(health):,} {label}" for health, label in _HEALTH.items() if health in states]
    summary = f"{len(partitions):,} partitions: {', '.join(parts)}"
    internal = internal_problem(state.get("internal-health") or {})
    return f"{summary}; {internal}" if internal else summary


def _health(state: State, partition: str) -> str:
    """Return a key of `_HEALTH`. A full ISR does not show that writes succeed."""
    health: str = state[f"partition/{partition}/health"]
    is_working = Condition(state[f"partition/{partition}/condition"]).is_working
    return health if is_working or health in ("offline", "under-min-isr") else "troubled"


def _brief(state: State, partition: str) -> Line:
    text, _, tone, _ = state[f"partition/{partition}/headline"]
    return [Span(f"  {with_subject(text, partition)}", "bad" if tone == "loss" else "")]


def _drawn_in_full(state: State, partitions: Sequence[str], width: int, height: int) -> list[Line]:
    """Return the logs of all these partitions, or nothing unless they fit."""
    lines: list[Line] = []
    for partition in partitions:
        lines += partition_lines(state, partition, width)
        if len(lines) > height:
            return []
    return lines


def _record_lines(watch: ClusterWatch, partition: str) -> list[Line]:
    """Show a record that was lost, and one of the leader's newest."""
    state, lines = watch.state, []
    for first, _, epoch, _ in (state.get(f"partition/{partition}/lost") or [])[-1:]:
        if (record := watch.value_at(partition, first, epoch)) and record[0] == first and record[1]:
            lines.append([Span(f"  lost {first}: {record[1]}", "bad")])
    log = f"replica/{partition}/{state.get(f'partition/{partition}/leader')}"
    if epochs := state.get(f"{log}/epochs"):
        record = watch.value_at(partition, state[f"{log}/end"] - 1, epochs[-1][1])
        if record and record[1] and record[0] >= state[f"{log}/start"]:
            lines.append([Span(f"  record {record[0]}: {record[1]}", "dim")])
    return lines


def _node_lines(state: State, width: int, selected: str) -> list[Line]:
    lines: list[Line] = []
    for role in ("broker", "controller"):
        items = [
            [*name_spans(node, selected), *_node_notes(state, node, role)] for node in nodes_with_role(state, role)
        ]
        lines += _flowed(f"{role}s", items, width)
    return lines


def _node_notes(state: State, node: str, role: str) -> Line:
    rack = state.get(f"node/{node}/rack") if role == "broker" else None
    notes = [Span(f" ({rack})", "dim")] if rack else []
    if trouble := node_trouble(state, node):
        return [*notes, Span(f" {trouble}", "bad")]
    if role == "broker":
        return [*notes, Span(" fenced", "warning")] if state.get(f"node/{node}/fenced") else notes
    if node == state.get("controller"):
        return [Span(" active", "good")]
    return [Span(" observer", "dim")] if node in (state.get("observers") or ()) else []


def fault_lines(state: State, width: int) -> list[Line]:
    items = [[Span(f"  {fault_id} "), Span(text, "bad")] for fault_id, *_, text in state.get("faults") or ()]
    return _flowed("faults", items, width) if items else []


def _flowed(label: str, items: Sequence[Line], width: int) -> list[Line]:
    """Put items after a label, on as many lines as they need."""
    indent = len("controllers")
    lines, used = [[Span(label.ljust(indent), "dim")]], indent
    for item in items:
        length = sum(len(span.text) for span in item) + 1
        if used > indent and used + length > width:
            lines.append([Span(" " * indent)])
            used = indent
        lines[-1] += [Span(" "), *item]
        used += length
    return lines


def _with_selection_first(lines: list[Line]) -> list[Line]:
    """Scroll a long list, so that its selected line is visible in a short section."""
    index = next((index for index, line in enumerate(lines) if any(span.tone == "selected" for span in line)), 0)
    return lines if len(lines) <= 2 else [*lines[index:], *lines[:index]]


def event_lines(watch: ClusterWatch, height: int) -> list[Line]:
    return [
        [
            Span(time.strftime("%H:%M:%S  ", time.localtime(event.time_s)), "dim"),
            Span(event.text, _EVENT_TONES.get(event.tone, "")),
            Span(f", {event.repeats:,} times" if event.repeats > 1 else "", "dim"),
        ]
        for event in list(watch.events)[-height:]
    ]


def wrapped(text: str, tone: Tone, width: int) -> list[Line]:
    return [[Span(line, tone)] for line in textwrap.wrap(text, max(width, 1), break_on_hyphens=False)]
