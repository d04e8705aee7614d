"""Draws what a partition holds, with its consumers' positions: single records, batches, or transactions."""

from __future__ import annotations

from collections import defaultdict
from typing import Any

from fencepost.analysis.wording import count, listed, span
from fencepost.cli.learning.pictures.layout import Strip, clipped, table
from fencepost.cli.learning.pictures.record_index import SentRecord
from fencepost.cli.learning.pictures.scene import Scene, SceneLog
from fencepost.cli.top.replica_logs import high_watermark

_SERIALIZED_ROWS_MAX = 7
_SEGMENTS_MAX = 4


def record_lines(scene: Scene, partition: str, point: str, width: int) -> list[str]:
    """Draw the keys and values of a partition."""
    log = SceneLog(scene, partition)
    markers = _markers(scene, partition)
    pointed, _, number = point.partition("@")
    anchors = [int(number)] if pointed == partition and number.isdecimal() else []
    records = {offset: log.record_at(offset) for offset in range(log.start, log.end) if not log.removal_at(offset)}
    available = {offset: record for offset, record in records.items() if record is not None}
    if any(map(_is_serialized, available.values())):
        position = scene.state.get(f"position/{partition}/{point}")
        anchors.append(log.end if position is None else position)
        return [clipped(line, width) for line in _serialized_lines(scene, log, available, anchors[0])]
    has_several_writers = len({record.client for record in available.values()}) > 1

    def cells_at(offset: int) -> tuple[str, str, str]:
        if (record := available.get(offset)) is None:
            removal = log.removal_at(offset)
            return "", "", f"({removal})" if removal else markers.get(offset, "?")
        return record.client if has_several_writers else "", record.details.get("key", ""), record.value

    pointers = _positions(scene, partition)
    if log.start:
        pointers.append((log.start, "log start offset"))
    strip = Strip(partition, log.end, ("from", "key", "value"), cells_at, pointers, available, anchors)
    return [*strip.lines(width), *_segment_lines(log)]


def _positions(scene: Scene, partition: str) -> list[tuple[int, str]]:
    """Return a pointer for each offset that a consumer reads next. A member has none in another member's partition."""
    readers = defaultdict(list)
    for client, workload in scene.workloads.items():
        position = scene.state.get(f"position/{partition}/{client}")
        owner = scene.state.get(f"owner/{partition}/{workload.get('group')}")
        is_assigned = owner is None or owner["client"] == client
        reports_reads = "transact" not in workload
        if position is not None and is_assigned and reports_reads:
            readers[position].append(client)
    return [(position, f"next for {listed(clients)}") for position, clients in readers.items()]


def _segment_lines(log: SceneLog) -> list[str]:
    bases = [base for base in log.get("segments") or () if base >= log.start]
    if not bases:
        return []
    segments = [*map(span, bases, bases[1:]), f"from {bases[-1]} (active)"]
    if len(segments) > _SEGMENTS_MAX:
        segments[:-_SEGMENTS_MAX] = ["…"]
    return [f"segments: {', '.join(segments)}"]


def _payload(record: SentRecord) -> bytes:
    """Return the first bytes of the value, or none if the value is just the record's name."""
    return bytes.fromhex(record.details.get("payload", ""))


def _is_serialized(record: SentRecord) -> bool:
    """Whether the stored bytes differ from the readable value."""
    decoded: str = record.details.get("decoded", "")
    return bool(decoded) and not decoded.encode().startswith(_payload(record))


def _serialized_lines(scene: Scene, log: SceneLog, records: dict[int, SentRecord], anchor: int) -> list[str]:
    """List the records around an offset with their bytes, which are too long for columns."""
    rows = [("offset", "from", "bytes", "stored value (· is a byte that is not text)")]
    for offset in sorted(sorted(records, key=lambda offset: abs(offset - anchor))[:_SERIALIZED_ROWS_MAX]):
        record = records[offset]
        size = record.details.get("size", 0) - len(record.details.get("key", "").encode())
        text = "".join(char if char.isascii() and char.isprintable() else "·" for char in map(chr, _payload(record)))
        is_truncated = 0 < len(text) < size
        rows.append((str(offset), record.client, str(size), f"{text}…" if is_truncated else text or record.value))
    positions = (f"offset {offset} is {label}" for offset, label in _positions(scene, log.partition))
    return ["  ".join([log.partition, *positions]), *(f"  {line}" for line in table(rows))]


def batch_lines(scene: Scene, partition: str, point: str, width: int) -> list[str]:
    """Draw the batches of a partition, and how long the first record of each waited to be appended."""
    log = SceneLog(scene, partition)
    markers = _markers(scene, partition)

    def cells_at(offset: int) -> tuple[str, str, str]:
        if removal := log.removal_at(offset):
            return f"({removal})", "", ""
        if (batch := log.batch_at(offset)) is None:
            return markers.get(offset, "?"), "", ""
        first = log.record_at(batch.offsets.start)
        wait = "" if first is None else f"{(batch.appended_us - first.sent_us) / 1000:,.0f} ms"
        return f"[{count(len(batch.offsets))}]", f"{batch.size_bytes:,} bytes", wait

    starts = {batch.offsets.start for batch in map(log.batch_at, range(log.start, log.end)) if batch is not None}
    strip = Strip(partition, log.end, ("batch", "size", "waited"), cells_at, _positions(scene, partition), starts)
    return [*strip.lines(width), f"batches stored: {len(starts)}"]


def transaction_lines(scene: Scene, partition: str, point: str, width: int) -> list[str]:
    """Draw who wrote each part of a partition, the outcome of its transaction, and the markers."""
    log = SceneLog(scene, partition)
    transactions, markers = _transactions(scene, partition), _markers(scene, partition)

    def cells_at(offset: int) -> tuple[str, str]:
        if removal := log.removal_at(offset):
            return "", f"({removal})"
        if offset in markers:
            return "marker", markers[offset]
        if (batch := log.batch_at(offset)) is None:
            return "?", ""
        return batch.client, "" if batch.transaction is None else transactions[batch.transaction]["outcome"]

    pointers, title = _positions(scene, partition), partition
    if (watermark := high_watermark(scene.state, partition)) is not None:
        unstable = scene.state.get(f"partition/{partition}/unstable")
        stable = watermark if unstable is None else min(unstable, watermark)
        pointers.append((stable, f"last stable offset {stable}"))
        title += f"  high watermark {watermark}"
    for transaction in transactions:
        if transaction["outcome"] == "open":
            title += f"  {transaction['client']}: open for {scene.age(transaction['since'])}"
    aborted = [transaction for transaction in transactions if transaction["outcome"] == "aborted"]
    anchors = [aborted[-1]["first"], aborted[-1]["marker"]] if aborted else []
    return [title, *Strip(" ", log.end, ("from", "state"), cells_at, pointers, markers, anchors).lines(width)]


def _transactions(scene: Scene, partition: str) -> list[dict[str, Any]]:
    return [scene.state[f"span/{partition}/{number}"] for number in range(scene.state.get(f"spans/{partition}") or 0)]


def _markers(scene: Scene, partition: str) -> dict[int, str]:
    return {
        transaction["marker"]: "COMMIT" if transaction["outcome"] == "committed" else "ABORT"
        for transaction in _transactions(scene, partition)
        if transaction["marker"] is not None
    }
