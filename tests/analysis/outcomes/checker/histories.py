"""Concise builders for test histories. Rows are timestamped in order, one microsecond apart."""

from __future__ import annotations

import json
from collections.abc import Iterable
from typing import Any

from fencepost.analysis.outcomes.checker import HistoryOperation, HistoryReader

Row = dict[str, Any]


def send(process: str, value: str, offset: int | None, key: str = "k-0", how: str = "ok", **more: object) -> list[Row]:
    """Return a send's invocation and completion. `offset` is None if it is unknown. `more` extends the invocation."""
    completed: list[object] = [key, value] if offset is None else [key, value, offset]
    return [
        {"process": process, "type": "invoke", "operation": "send", "send": [[key, value]], **more},
        {"process": process, "type": how, "send": [completed]},
    ]


def poll(process: str, *records: tuple[int, str], key: str = "k-0", final: bool = False, **more: Any) -> list[Row]:
    """Return a poll that returned these records."""
    return [
        {"process": process, "type": "invoke", "operation": "poll"},
        {"process": process, "type": "ok", "poll": {key: records}, "final": final, **more},
    ]


def place(process: str, how: str = "assign") -> list[Row]:
    """Return the assignment of partitions to a consumer."""
    return [
        {"process": process, "type": "invoke", "operation": how},
        {"process": process, "type": "ok", "operation": how},
    ]


def txn(
    process: str, sends: list[tuple[str, str, int]], polls: dict[str, list[tuple[int, str]]], how: str = "ok"
) -> list[Row]:
    """Return a transaction with these sends and polls."""
    return [
        {"process": process, "type": "invoke", "operation": "txn", "send": [one[:2] for one in sends]},
        {"process": process, "type": how, "send": sends, "poll": polls},
    ]


def lines_of(rows: Iterable[Row]) -> list[str]:
    """Return the JSON lines of a history, with timestamps."""
    return [json.dumps({"time_us": number, **row}) for number, row in enumerate(rows)]


def operations_of(*parts: list[Row]) -> list[HistoryOperation]:
    """Parse rows into the operations of a history."""
    return list(HistoryReader().read(lines_of(row for part in parts for row in part)))
