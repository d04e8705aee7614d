"""The lines of `fencepost top` about clients and groups: what each does, how fast, and its latest error."""

from __future__ import annotations

from typing import Any

from fencepost.analysis.cluster.wording import count
from fencepost.base.units import US_PER_SECOND
from fencepost.cli.top.lines import Line, Span, name_spans
from fencepost.cli.top.watch import ClusterWatch

_NAME_WIDTH_MAX = 20
_ACTIVITY_WIDTH_MAX = 32
_ERROR_IS_CURRENT_US = 3 * US_PER_SECOND
_ERROR_IS_SHOWN_US = 60 * US_PER_SECOND


def client_names(watch: ClusterWatch) -> list[str]:
    """Return the sample clients and the connected ones. Those with a current error come first."""
    state = watch.state
    connected = [name for name in state.get("clients") or () if state.get(f"client/{name}/brokers")]
    names = dict.fromkeys([*(sample["name"] for sample in watch.samples), *connected])
    return sorted(names, key=lambda name: _error(watch, name, _ERROR_IS_CURRENT_US) is None)


def client_lines(watch: ClusterWatch, width: int, selected: str) -> list[Line]:
    """Return a line for each client, and for each group that has none of them as a member."""
    state, samples = watch.state, {sample["name"]: sample for sample in watch.samples}
    rows = [(name, *_client_columns(watch, name, samples.get(name))) for name in client_names(watch)]
    covered = {_group_of(watch, name, samples.get(name)) for name, *_ in rows}
    for group in state.get("groups") or ():
        if group not in covered:
            members = count(len(state.get(f"group/{group}/members") or ()), "member")
            rows.append((group, f"group with {members}", "", _lag(watch, group)))
    if not rows:
        return [[Span("  No client is connected. `fencepost sample start` adds two.", "dim")]]
    name_width = min(max(len(name) for name, *_ in rows), max(_NAME_WIDTH_MAX, width // 4))
    activity_width = min(max(len(activity) for _, activity, *_ in rows), max(_ACTIVITY_WIDTH_MAX, width // 3))
    return [
        [
            *name_spans(name, selected, name_width),
            Span(f"  {_shortened(activity, activity_width):<{activity_width}} {rate:>6}"),
            *(part for note in notes for part in (Span("  "), note)),
        ]
        for name, activity, rate, notes in rows
    ]


def _client_columns(watch: ClusterWatch, name: str, sample: dict[str, Any] | None) -> tuple[str, str, Line]:
    state, group = watch.state, _group_of(watch, name, sample)
    writes, reads = state.get(f"client/{name}/writes") or [], state.get(f"client/{name}/reads") or []
    acks = state.get(f"client/{name}/acks")
    if sample is not None:
        writes, reads = ([sample["topic"]], []) if sample["role"] == "producer" else ([], [sample["topic"]])
        acks = sample["acks"]
    activities = []
    if writes:
        activities.append(f"writes {', '.join(writes)}" + ("" if acks is None else f", acks={acks}"))
    if reads:
        activities.append(f"reads {', '.join(reads)}" + (f" in {group}" if group and group != name else ""))
    elif group:
        activities.append(f"member of {group}")
    rate = _rate_text(watch.rate(name, "acked" if writes else "read")) if writes or reads else ""
    notes = [Span(sample["state"], "bad")] if sample is not None and sample["state"] != "running" else []
    notes += [*_error_notes(watch, name), *(_lag(watch, group) if group else ())]
    return "; ".join(activities) or "connected", rate, notes


def _group_of(watch: ClusterWatch, name: str, sample: dict[str, Any] | None) -> str | None:
    group: str | None = watch.state.get(f"client/{name}/group") if sample is None else sample["group"]
    return group


def _lag(watch: ClusterWatch, group: str) -> Line:
    lag = watch.state.get(f"metric/Consumer lag of {group}")
    return [] if lag is None else [Span(f"lag {lag:,}")]


def _error(watch: ClusterWatch, name: str, age_max_us: int) -> dict[str, Any] | None:
    """Return a client's latest error, unless it is older. One at time zero is from before the watch began."""
    error: dict[str, Any] | None = watch.state.get(f"client/{name}/error")
    return error if error and error["t"] > 0 and watch.now_us - error["t"] <= age_max_us else None


def _error_notes(watch: ClusterWatch, name: str) -> Line:
    if error := _error(watch, name, _ERROR_IS_CURRENT_US):
        return [Span(error["name"] + (f", {error['count']:,} times" if error["count"] > 1 else ""), "bad")]
    if error := _error(watch, name, _ERROR_IS_SHOWN_US):
        return [Span(f"{error['name']} {(watch.now_us - error['t']) // US_PER_SECOND} s ago", "dim")]
    return []


def _rate_text(rate: float | None) -> str:
    if rate is None:
        return "?/s"
    return f"{rate:.1f}/s" if 0 < rate < 1 else f"{rate:,.0f}/s"


def _shortened(text: str, width: int) -> str:
    return text if len(text) <= width else f"{text[: width - 1]}…"
