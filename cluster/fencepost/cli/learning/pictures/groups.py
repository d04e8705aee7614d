"""Draws a group: its members, and how far it has processed and committed each partition."""

from __future__ import annotations

import math
from collections.abc import Sequence
from itertools import pairwise

from fencepost.analysis.wording import count, span
from fencepost.cli.learning.pictures.clients import activity
from fencepost.cli.learning.pictures.layout import Strip, pointer_line, table
from fencepost.cli.learning.pictures.scene import Scene, SceneLog
from fencepost.cli.top.replica_logs import high_watermark, node_trouble

_ROWS_MAX = 6
_NUMBERS_WIDTH = 24
_MARKS = {
    "x": "never processed",
    "R": "processed again",
    "▒": "not committed",
    "█": "done",
    "·": "waiting",
    "─": "before it started",
}
"""A character that stands for several records shows the first of these that applies to any of them."""


def group_lines(scene: Scene, focus: str, width: int) -> list[str]:
    """Draw the group that `focus` names, or else the first one."""
    state = scene.state
    stated = {name: client.get("group") or client.get("share-group") for name, client in scene.workloads.items()}
    groups = [*(state.get("groups") or ()), *filter(None, stated.values())]
    group = focus if focus in groups else next(iter(groups), "")
    if group not in (state.get("groups") or ()):
        return ["The group does not exist yet."]
    clients = [client for client in stated if stated[client] == group and client in state["clients"]]
    partitions = scene.partitions(group)
    logs = [SceneLog(scene, partition) for partition in partitions[:_ROWS_MAX]]
    is_shared = state.get(f"group/{group}/protocol") == "share"
    if is_shared:
        logs = logs[:1]
        progress = [line for log in logs for line in _share_strip(scene, group, log).lines(width)]
    elif len(logs) == 1:
        progress = _one_partition(scene, group, clients, logs[0], width)
    else:
        progress = _several_partitions(scene, group, clients, logs, width)
    if len(partitions) > len(logs):
        progress.append(f"and {len(partitions) - len(logs)} more")
    verb = "received" if is_shared else "processed"
    members = table([(name, _membership(scene, group, name), activity(scene, name, verb)) for name in clients])
    if len(members) > _ROWS_MAX:
        members[_ROWS_MAX:] = [f"and {len(members) - _ROWS_MAX} more clients"]
    return [_title(scene, group), *progress, *members]


def _title(scene: Scene, group: str) -> str:
    members, protocol, generation, phase, coordinator = (
        scene.state.get(f"group/{group}/{key}") for key in ("members", "protocol", "generation", "state", "coordinator")
    )
    parts = [f"group {group}", count(len(members or ()), "member")]
    if generation is not None:
        parts += [f"{'epoch' if protocol else 'generation'} {generation}", str(phase)]
    if coordinator:
        trouble = node_trouble(scene.state, coordinator)
        parts.append(f"coordinator {coordinator}" + (f" ({trouble})" if trouble else ""))
    return "  ".join(parts)


def _membership(scene: Scene, group: str, client: str) -> str:
    ids = [member["id"] for member in scene.state.get(f"group/{group}/roster") or () if member["client"] == client]
    if not ids:
        return "not a member"
    owned = sum(len(scene.state[f"group/{group}/owned"].get(member, ())) for member in ids)
    return count(owned, "partition") if owned else "no partition"


def _one_partition(scene: Scene, group: str, clients: Sequence[str], log: SceneLog, width: int) -> list[str]:
    marks = _marks(scene, group, clients, log)
    margin = len(log.partition) + 2
    length = max(width - margin - _NUMBERS_WIDTH, 10)
    bar = _bar(marks, length)
    committed, position = (scene.state.get(f"{key}/{log.partition}/{group}") for key in ("committed", "cursor"))
    lag = "no commit" if committed is None else f"lag {_lag(scene, log, committed)}"
    lines = [f"{log.partition}  {bar}  ends at {log.end}, {lag}"]
    pointers = {position: f"position {position}", committed: f"committed offset {committed}"}
    for offset in sorted(offset for offset in pointers if offset is not None):
        indent = margin + len(bar) * min(offset, log.end) // max(log.end, 1)
        lines.append(pointer_line(indent, pointers[offset], width))
    return [*lines, *_legend(bar, marks)]


def _several_partitions(
    scene: Scene, group: str, clients: Sequence[str], logs: Sequence[SceneLog], width: int
) -> list[str]:
    rows, bars = [], [_bar(_marks(scene, group, clients, log), width // 4) for log in logs]
    for log, bar in zip(logs, bars, strict=True):
        owner, committed = (scene.state.get(f"{key}/{log.partition}/{group}") for key in ("owner", "committed"))
        reader = "no owner" if owner is None else owner["label"] + (" (must release)" if "is_revoking" in owner else "")
        commit = "no commit" if committed is None else f"committed {committed}, lag {_lag(scene, log, committed)}"
        rows.append((log.partition, bar, f"→ {reader}", commit))
    return [*table(rows), *_legend("".join(bars))]


def _lag(scene: Scene, log: SceneLog, committed: int) -> int:
    return max((high_watermark(scene.state, log.partition) or 0) - committed, 0)


def _marks(scene: Scene, group: str, clients: Sequence[str], log: SceneLog) -> str:
    """Return one of `_MARKS` for each offset."""
    committed, position = (scene.state.get(f"{key}/{log.partition}/{group}") or 0 for key in ("committed", "cursor"))
    if not any("consume" in scene.workloads[client] for client in clients):  # only consumers report what they process
        return ("█" * min(committed, log.end)).ljust(log.end, "·")
    reads = [log.read_count(offset, clients) for offset in range(log.end)]
    skipped = scene.state.get(f"skipped/{log.partition}/{group}") or {"ranges": ()}
    first_read = next((offset for offset, times in enumerate(reads) if times), position)
    start = min([first_read, *(offsets["first"] for offsets in skipped["ranges"])])

    def mark_at(offset: int) -> str:
        times = reads[offset]
        if offset < start:
            return "─"
        if times > 1:
            return "R"
        if not times and offset >= position:
            return "·"
        if not times and log.is_deliverable(offset):
            return "x"
        return "█" if offset < committed else "▒"

    return "".join(map(mark_at, range(log.end)))


def _bar(marks: str, length_max: int) -> str:
    if len(marks) <= length_max:
        return marks
    # Rounding up puts each offset in the cell at which its pointer is drawn.
    bounds = [math.ceil(cell * len(marks) / length_max) for cell in range(length_max + 1)]
    return "".join(min(marks[first:end], key=list(_MARKS).index) for first, end in pairwise(bounds))


def _legend(bar: str, marks: str = "") -> list[str]:
    """Explain the marks of a bar. Given the `marks` of its offsets, name those that are neither done nor waiting."""
    entries = []
    for mark in dict.fromkeys(bar):
        offsets = ""
        if marks and mark not in "█·":
            first, end, total = marks.index(mark), marks.rindex(mark) + 1, marks.count(mark)
            offsets = f": {span(first, end) if total == end - first else count(total)}"
        entries.append(f"{mark} {_MARKS[mark]}{offsets}")
    return [f"  ({', '.join(entries)})"] if entries else []


def _share_strip(scene: Scene, group: str, log: SceneLog) -> Strip:
    rows = {offset: scene.records.shares.get((log.partition, group, offset)) for offset in range(log.end)}
    start = (scene.state.get(f"share/{log.partition}/{group}") or {}).get("start", 0)

    def cells_at(offset: int) -> tuple[str, str, str]:
        row = rows[offset]
        if row is None:
            return "waiting" if offset >= start else "skipped", "", ""
        deliveries = str(row["deliveries"]) if row["deliveries"] > 1 else ""
        if row["state"] == "acquired":
            return "locked" if row["until"] > scene.now_us else "expired", row["member"], deliveries
        word = {"acknowledged": "done", "new": "waiting"}.get(row["state"], row["state"])
        return word, row["member"] if deliveries else "", deliveries

    anchors = [offset for offset, row in rows.items() if row and (row["state"] == "acquired" or row["deliveries"] > 1)]
    return Strip(log.partition, log.end, ("state", "member", "delivery"), cells_at, anchors=anchors)
