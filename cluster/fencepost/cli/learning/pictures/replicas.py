"""Draws a partition's replicas as `fencepost top` does, and adds what the last offsets of their logs do not show."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from itertools import pairwise

from fencepost.analysis.wording import count, listed, span
from fencepost.cli.learning.pictures.brokers import directory_lines
from fencepost.cli.learning.pictures.scene import Scene, SceneLog
from fencepost.cli.top.lines import plain
from fencepost.cli.top.replica_logs import high_watermark, partition_lines

LEGEND = "Each row shows the last offsets of one broker's log."
WATERMARK_LEGEND = "│ is the high watermark."


def replica_lines(scene: Scene, partition: str, point: str, width: int) -> list[str]:
    """Draw the logs, with details of the broker or the page cache if the moment points at it."""
    state = scene.state
    logs = [SceneLog(scene, partition, broker) for broker in state[f"partition/{partition}/replicas"]]
    for narrowed in range(width, width // 2, -2):  # fewer offsets leave room for long notes
        lines = [plain(line) for line in partition_lines(state, partition, narrowed, lesson_details=scene.details)]
        if max(map(len, lines[1 : len(logs) + 1])) <= width:
            break
    if len(logs) == 1:
        lines[0] = partition  # the first chapters have not introduced epochs or in-sync replicas
    notes = _duplicates(SceneLog(scene, partition))
    if point == "page-cache":
        notes += _unflushed(logs)
    for log in logs:
        if log.broker == point:
            notes += _epochs(logs) if "epochs" in scene.details else []
            notes += directory_lines(state, point, scene.partitions(""))
            is_following = log.get("role") == "follower" and state.get(f"partition/{partition}/leader")
            has_own_watermark = log.get("hw") not in (None, high_watermark(state, partition))
            is_read = any(state.get(f"route/{partition}/{client}") == point for client in scene.workloads)
            if (is_read or not is_following) and has_own_watermark and "high-watermark" in scene.details:
                notes.append(f"{point}'s own high watermark is {log.get('hw')}")
    return [*lines, *(f"  {note}" for note in notes)]


def _epochs(logs: Sequence[SceneLog]) -> list[str]:
    """Name the leader epochs of each log, if the logs differ and have several."""
    brokers, epochs = defaultdict(list), set()
    for log in logs:
        starts = sorted({first for first, _ in log.get("epochs") or () if first < log.end})
        epochs |= set(map(log.epoch_at, starts))
        if runs := [
            f"{span(first, end)} of epoch {log.epoch_at(first)}" for first, end in pairwise([*starts, log.end])
        ]:
            brokers[", ".join(runs)].append(log.broker)
    return (
        [f"on {listed(names)}: {text}" for text, names in brokers.items()]
        if len(epochs) > 1 and len(brokers) > 1
        else []
    )


def _unflushed(logs: Sequence[SceneLog]) -> list[str]:
    brokers = defaultdict(list)
    for log in logs:
        if (durable := max(log.get("durable") or 0, log.start)) < log.end:
            brokers[span(durable, log.end)].append(log.broker)
    parts = [f"{offsets} on {listed(names)}" for offsets, names in brokers.items()]
    return [f"not flushed from the page cache: {'; '.join(parts) or 'nothing'}"]


def _duplicates(log: SceneLog) -> list[str]:
    copies = defaultdict(list)
    for offset in range(log.start, log.end):
        if (record := log.record_at(offset)) is not None and not log.removal_at(offset):
            copies[record].append(str(offset))
    repeated = [offsets for offsets in copies.values() if len(offsets) > 1]
    if not repeated:
        return []
    return [f"{count(len(repeated))} stored more than once, at offsets {', '.join(map(' = '.join, repeated))}"]
