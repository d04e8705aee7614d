"""Formats what each task is awaiting, to diagnose hangs."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable
from typing import Any

from fencepost.runtime.sim.tasks import label_of, origin_of

CHAIN_LENGTH_MAX = 40
"""The maximum number of frames printed per task."""


def describe_tasks(tasks: Iterable[asyncio.Task[Any]]) -> str:
    """Return a line for each task, grouped by machine."""
    return "\n".join(tasks_by_machine(tasks).values())


def tasks_by_machine(tasks: Iterable[asyncio.Task[Any]]) -> dict[str, str]:
    """Return the part of `describe_tasks` for each machine, by its name."""
    by_process: dict[tuple[str, str], list[str]] = {}
    for task in tasks:
        process = origin_of(task).process
        machine = (process.name, f" ({process.state.value})") if process is not None else ("(no machine)", "")
        by_process.setdefault(machine, []).append(f"  {label_of(task)}: {describe_chain(task.get_coro())}")
    lines: dict[str, list[str]] = {}
    for (name, state), chains in sorted(by_process.items()):
        lines.setdefault(name, []).extend([f"{name}{state}:", *chains])
    return {name: "\n".join(own) for name, own in lines.items()}


def describe_chain(awaited: Any) -> str:
    """Return `file:line function > file:line function > what the innermost one awaits`."""
    parts: list[str] = []
    while awaited is not None and len(parts) < CHAIN_LENGTH_MAX:
        frame, inner = _frame_and_inner(awaited)
        if frame is None:
            name = type(awaited).__name__
            parts.append("a future" if name == "FutureIter" else name)
            break
        code = frame.f_code
        parts.append(f"{'/'.join(code.co_filename.split('/')[-2:])}:{frame.f_lineno} {code.co_qualname}")
        awaited = inner
    return " > ".join(parts) if parts else "not begun"


def _frame_and_inner(awaited: Any) -> tuple[Any, Any]:
    for prefix in ("cr", "ag", "gi"):  # coroutine, asynchronous generator, generator
        frame = getattr(awaited, f"{prefix}_frame", None)
        if frame is not None:
            inner = getattr(awaited, "gi_yieldfrom" if prefix == "gi" else f"{prefix}_await", None)
            return frame, inner
    return None, None
