"""The lines of `fencepost top` about clients and groups: what each does, how fast, and its latest error."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from typing import Any, NamedTuple

from fencepost.analysis.wording import count
from fencepost.base.plain_text import shown
from fencepost.base.units import US_PER_SECOND
from fencepost.cli.top.lines import Line, Span, name_spans, shortened
from fencepost.cli.top.replica_logs import topic_of
from fencepost.cli.top.watch import ClusterWatch
from fencepost.lab.home import name_flag

_NO_ID = "(no client.id)"
_NAME_WIDTH_MAX = 20
_ACTIVITY_WIDTH_MAX = 32
_ERROR_IS_SHOWN_US = 60 * US_PER_SECOND


class _Client(NamedTuple):
    """`counters` are the state keys that grow with its records, and `problem` says why it is not connected."""

    name: str
    is_producer: bool
    topics: list[str]
    acks: str
    group: str
    counters: list[str]
    problem: str


def client_names(watch: ClusterWatch) -> list[str]:
    """Return the IDs of the clients, in the order of their lines."""
    return list(dict.fromkeys(client.name for client in _clients(watch)))


def client_lines(watch: ClusterWatch, width: int, selected: str) -> list[Line]:
    """Return a line for each client, and for each group that has none of them as a member."""
    state, clients = watch.state, _clients(watch)
    rows = [(client.name, _activity(client), _rate(watch, client), _notes(watch, client)) for client in clients]
    covered = {client.group for client in clients}
    for group in state.get("groups") or ():
        members, lag = len(state.get(f"group/{group}/members") or ()), _lag(watch, group)
        if group not in covered and (members or lag):
            rows.append((group, f"group with {count(members, 'member')}", "", lag))
    name_width = min(max((len(shown(name)) for name, *_ in rows), default=0), max(_NAME_WIDTH_MAX, width // 4))
    activity_width = min(max((len(shown(row[1])) for row in rows), default=0), max(_ACTIVITY_WIDTH_MAX, width // 3))
    lines = [
        [
            *name_spans(name, selected, name_width),
            Span(f"  {shortened(shown(activity), activity_width):<{activity_width}} {rate:>6}"),
            *(part for note in notes for part in (Span("  "), note)),
        ]
        for name, activity, rate, notes in rows
    ]
    if state.get("connected") is None:
        return [*lines, [Span("  No broker has reported its clients.", "dim")]]
    command = f"fencepost sample start{name_flag(watch.name)}"
    return lines or [[Span(f"  No client is connected. `{command}` adds two.", "dim")]]


def _clients(watch: ClusterWatch) -> list[_Client]:
    """Return the sample clients, also while they are down, and the connected ones. Current errors come first."""
    running = (entry for entry in watch.state.get("connected") or () if entry["problem"] != "disconnected")
    connected = sorted(running, key=lambda entry: bool(entry["problem"]))
    clients = []
    for sample in watch.samples:
        entry = next((entry for entry in connected if entry["client"] == sample["name"]), None)
        if entry is not None:
            connected.remove(entry)
        clients.append(_sample_client(sample, entry))
    clients += map(_connected_client, connected)
    uses = Counter(client.name for client in clients)
    clients = [client if uses[client.name] > 1 else _counted_by_id(client) for client in clients]
    return sorted(clients, key=lambda client: not watch.state.get(f"client/{client.name}/failing"))


def _connected_client(entry: Mapping[str, Any]) -> _Client:
    return _Client(
        name=entry["client"] or _NO_ID,
        is_producer=entry["role"] == "producer",
        topics=list(dict.fromkeys(map(topic_of, entry["partitions"]))),
        acks=entry["acks"],
        group=entry["group"],
        counters=[*entry["counters"], *entry["positions"].values()],
        problem=entry["problem"],
    )


def _sample_client(sample: Mapping[str, Any], entry: Mapping[str, Any] | None) -> _Client:
    is_idle_member = entry is not None and entry["role"] == "member" and not entry["partitions"]
    return _Client(
        name=sample["name"],
        is_producer=sample["role"] == "producer",
        topics=[] if is_idle_member else [sample["topic"]],
        acks=sample["acks"] or "",
        group=sample["group"] or "",
        counters=[] if entry is None else _connected_client(entry).counters,
        problem=_sample_problem(sample, entry),
    )


def _sample_problem(sample: Mapping[str, Any], entry: Mapping[str, Any] | None) -> str:
    if sample["state"] != "running":
        return str(sample["state"])
    return "" if entry is None else str(entry["problem"])


def _counted_by_id(client: _Client) -> _Client:
    """Use the totals of a client ID that only one client has. Unlike those of connections, they survive a failover."""
    is_never_acknowledged = client.acks == "0"
    if client.name == _NO_ID or is_never_acknowledged:
        return client
    return client._replace(counters=[f"client/{client.name}/{'acked' if client.is_producer else 'read'}"])


def _activity(client: _Client) -> str:
    topics = ", ".join(client.topics)
    if client.is_producer:
        return f"writes {topics}, acks={client.acks}"
    if not topics:
        return f"in {client.group}, no partition" if client.group else "connected"
    return f"reads {topics}" + (f" in {client.group}" if client.group not in ("", client.name) else "")


def _rate(watch: ClusterWatch, client: _Client) -> str:
    if not client.topics:
        return ""
    rate = watch.rate(client.counters)
    if rate is None:
        return "?/s"
    return f"{rate:.1f}/s" if 0 < rate < 1 else f"{rate:,.0f}/s"


def _notes(watch: ClusterWatch, client: _Client) -> Line:
    notes = [Span(client.problem, "bad")] if client.problem else []
    notes += _lag(watch, client.group) if client.group else []
    error = _recent_error(watch, client.name)
    if error and watch.state.get(f"client/{client.name}/failing"):
        notes.append(Span(error["name"] + (f", {error['count']:,} times" if error["count"] > 1 else ""), "bad"))
    elif error:
        notes.append(Span(f"{error['name']} {(watch.now_us - error['t']) // US_PER_SECOND} s ago", "dim"))
    return notes


def _lag(watch: ClusterWatch, group: str) -> Line:
    lag = watch.state.get(f"metric/Consumer lag of {group}")
    return [] if lag is None else [Span(f"lag {lag:,}")]


def _recent_error(watch: ClusterWatch, name: str) -> dict[str, Any] | None:
    """Return a client's latest error, unless it is old. One at time zero is from before the watch began."""
    error: dict[str, Any] | None = watch.state.get(f"client/{name}/error")
    return error if error and error["t"] > 0 and watch.now_us - error["t"] <= _ERROR_IS_SHOWN_US else None
