"""Draws the ends of a partition's logs, one replica per line, from the state keys of the web UI.

    orders-0  epoch 1  high watermark 141  2 in sync, minimum 2
      b3  leader    … 138 139 140│141 142   only copy of 141–142
      b1  killed    … 138 139 140│
      b2  paused    … 112 113    │          out of sync, 29 behind

Equal offsets are in one column, and the bar is the high watermark. A replica that is too far behind for these columns
shows its own last offsets.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Any

from fencepost.analysis.wording import count, span
from fencepost.base.ids import is_internal_partition
from fencepost.cli.top.lines import Line, Span, Tone, name_spans

State = Mapping[str, Any]

_UP = ("running", "started", "resumed")
_ROLE_WIDTH = len("follower") + 2
_NOTES_WIDTH = 30
_CELLS_MIN, _CELLS_MAX = 10, 24
_OWN_CELLS = 2
_FOLD = -1
"""Stands for the offsets that are left out between two columns."""


def topic_of(partition: str) -> str:
    """Return the topic of a partition such as orders-0."""
    return partition.rpartition("-")[0]


def partitions_in_order(state: State, topic: str) -> list[str]:
    """Return the partitions of one topic, or of all but the internal ones, by topic and number."""
    names = [
        name
        for name in state.get("partitions") or ()
        if (topic_of(name) == topic if topic else not is_internal_partition(name))
        and state.get(f"partition/{name}/health")
    ]
    return sorted(names, key=lambda name: (topic_of(name), len(name), name))


def nodes_with_role(state: State, role: str) -> list[str]:
    """Return the brokers or the controllers, with b10 after b9."""
    names = [node for node in state.get("nodes") or () if role in (state.get(f"node/{node}/roles") or ())]
    return sorted(names, key=lambda name: (len(name), name))


def node_trouble(state: State, node: str) -> str:
    """Return why a node does not work, such as `killed`, or an empty string."""
    process = state.get(f"node/{node}/state") or "running"
    return "" if process in _UP else str(process).replace("powered-off", "no power")


def high_watermark(state: State, partition: str) -> int | None:
    """Return the high watermark of the replica that stands for a partition."""
    main = state.get(f"partition/{partition}/main")
    return state.get(f"replica/{partition}/{main}/hw")


def is_compacted_away(compacted: Mapping[str, Any] | None, offset: int) -> bool:
    """Whether a replica's `compacted` key says that an offset was removed."""
    if not compacted or not compacted["from"] <= offset < compacted["end"]:
        return False
    return not any(first <= offset < end for first, end in compacted["kept"])


def partition_lines(
    state: State, partition: str, width: int, selected: str = "", *, lesson_details: Collection[str] | None = None
) -> list[Line]:
    """Return a title, a line for each replica, and one for acknowledged records that are lost.

    A lesson's picture has only the details that it names. It keeps the high watermark in view, and notes a replica's
    last truncation even after those offsets have left the picture.
    """
    return _Picture(state, partition, width, lesson_details).lines(selected)


class _Picture:
    def __init__(self, state: State, partition: str, width: int, lesson_details: Collection[str] | None) -> None:
        self._lesson_details = lesson_details
        self._is_lesson = lesson_details is not None
        self._state = state
        self._partition = partition
        self._replicas: list[str] = self._get("replicas") or []
        self._watermark = high_watermark(state, partition) if self._shows("high-watermark") else None
        self._name_width = max(map(len, self._replicas), default=0)
        end = max((self._of(node, "end") or 0 for node in self._replicas), default=0)
        self._digits = len(str(max(end - 1, 0)))
        room = width - (self._name_width + 4 + _ROLE_WIDTH + 2) - min(_NOTES_WIDTH, width // 3 + 4)
        cells = max(_OWN_CELLS, min(_CELLS_MAX, room // (self._digits + 1)))
        first = max(0, end - cells)
        self._offsets = list(range(first, min(first + cells, max(end, _CELLS_MIN))))
        if self._is_lesson and first and self._watermark is not None and self._watermark <= first:
            around = range(max(0, self._watermark - _OWN_CELLS), self._watermark + 1)
            last = range(max(around.stop, end - max(_OWN_CELLS, cells - len(around) - 1)), end)
            self._offsets = [*around, *([_FOLD] if around.stop < last.start else []), *last]

    def _shows(self, detail: str) -> bool:
        return self._lesson_details is None or detail in self._lesson_details

    def _get(self, key: str) -> Any:
        return self._state.get(f"partition/{self._partition}/{key}")

    def _of(self, node: str, key: str) -> Any:
        return self._state.get(f"replica/{self._partition}/{node}/{key}")

    def lines(self, selected: str) -> list[Line]:
        replicas = [
            [*name_spans(node, selected, self._name_width), Span("  "), self._role(node), *self._log(node)]
            for node in self._replicas
        ]
        return [self._title(), *replicas, *self._losses()]

    def _title(self) -> Line:
        watermark = "unknown" if self._watermark is None else self._watermark
        figures = {"epochs": f"epoch {self._get('epoch')}  ", "high-watermark": f"high watermark {watermark}  "}
        minimum = f", minimum {self._get('min-isr')}" if self._shows("min-isr") else ""
        isr = f"{len(self._get('isr'))} in sync{minimum}"
        is_rejecting = self._get("health") == "under-min-isr"
        return [
            Span(self._partition, "bold"),
            Span("  " + "".join(text for detail, text in figures.items() if self._shows(detail))),
            Span(f"{isr}: acks=all fails", "bad") if is_rejecting else Span(isr),
        ]

    def _role(self, node: str) -> Span:
        if trouble := node_trouble(self._state, node):
            return Span(trouble.replace("unreachable", "no reply").ljust(_ROLE_WIDTH), "bad")
        if node == self._get("elected"):
            return Span("leader".ljust(_ROLE_WIDTH), "bold")
        if self._of(node, "role") == "leader":
            has_successor = bool(self._get("elected"))
            return Span(("deposed" if has_successor else "ex-leader").ljust(_ROLE_WIDTH), "bad")
        return Span(("follower" if self._of(node, "role") == "follower" else "offline").ljust(_ROLE_WIDTH))

    def _log(self, node: str) -> Line:
        end = self._of(node, "end")
        if end is None:
            in_isr = "" if node in self._get("isr") else ", out of sync"
            return [Span(f"has not reported its log{in_isr}", "dim")]
        start, columns = self._of(node, "start") or 0, self._offsets
        is_far_behind = start < end <= columns[0]
        first = max(start, end - _OWN_CELLS) if is_far_behind else columns[0]
        offsets = range(first, first + len(columns)) if is_far_behind else columns
        bar = self._bar(first, end)
        line = [Span("│" if bar is not None and bar < first else " ")]
        line.append(Span("…" if start < min(first, end) else " ", "dim"))
        for column, offset in enumerate(offsets):
            line.append(Span("│" if offset == bar else " "))
            if offset == _FOLD and end > offsets[column - 1] + 1:
                line.append(Span("…".center(self._digits), "dim"))
            else:
                line.append(self._cell(node, offset) if start <= offset < end else Span(" " * self._digits))
        line.append(Span("│" if offsets[-1] + 1 == bar else " "))
        return [*line, Span(" "), *self._notes(node, end)]

    def _bar(self, first: int, end: int) -> int | None:
        """Return the offset before which a row that begins at `first` has its bar.

        A row that is far behind has it in the same column as the others, unless that would split its committed records.
        """
        if self._watermark is None or self._watermark <= end:
            return self._watermark
        in_shared_column = first + self._watermark - self._offsets[0]
        return max(in_shared_column, end)

    def _cell(self, node: str, offset: int) -> Span:
        if is_compacted_away(self._of(node, "compacted"), offset):
            return Span("·".rjust(self._digits), "dim")
        doomed = self._of(node, "doomed")
        tone: Tone = "pending" if self._watermark is not None and offset >= self._watermark else ""
        return Span(str(offset).rjust(self._digits), "doomed" if doomed and doomed[0] <= offset < doomed[1] else tone)

    def _notes(self, node: str, end: int) -> Line:
        notes, leader = [], self._get("leader")
        doomed, only, removed = (self._of(node, key) for key in ("doomed", "only", "cut"))
        if doomed:
            noun = "record " if doomed[1] - doomed[0] == 1 else ""  # a lone offset would read as a count
            notes.append(Span(f"{noun}{span(*doomed)} not on the leader", "bad"))
        elif only and len(self._replicas) > 1:
            notes.append(Span(f"only copy of {span(only[0], only[1])}", "warning"))
        elif node not in self._get("isr"):
            is_eligible = self._is_lesson and self._shows("elr") and node in (self._get("elr") or ())
            notes.append(Span("out of sync, in the ELR" if is_eligible else "out of sync", "warning"))
        behind = (self._of(leader, "end") or 0) - end if leader else 0
        is_held_up = node not in self._get("isr") or self._get("stalled") or node_trouble(self._state, node)
        if _FOLD in self._offsets and end > self._offsets[0] and end - 1 not in self._offsets:
            notes.insert(0, Span(f"up to {end - 1}"))
        if behind > 0 and is_held_up and not doomed:
            notes.append(Span(f"{behind:,} behind", "warning"))
        if removed and (self._is_lesson or removed[1] > self._offsets[0] or self._get("lost")):
            verb = "restarted without" if removed[3] == "disk" else "truncated"
            notes.append(Span(f"{verb} {span(removed[0], removed[1])}", "bad"))
        return [part for note in notes for part in (Span(", "), note)][1:]

    def _losses(self) -> list[Line]:
        lost = self._get("lost")
        if not lost:
            return []
        total = count(sum(records for *_, records in lost), "acknowledged record")
        places = ", ".join(
            span(first, end) + (f" of leader epoch {epoch}" if self._shows("epochs") else "")
            for first, end, epoch, _ in lost
        )
        return [[Span(f"  lost: {total}, at {places}", "bad")]]
