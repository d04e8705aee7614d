"""Terminal display of a run: a progress line, then colored and wrapped results.

A pipe gets plain lines, and no progress line. An output that cannot show the marks of a result gets ASCII instead.
"""

from __future__ import annotations

import os
import re
import shutil
import sys
import time
from collections.abc import Callable

from fencepost.analysis.report.lanes import ASCII_MARKS
from fencepost.analysis.report.terminal import REPLAY_PREFIX, TRACE_PREFIX, WHY_PREFIX
from fencepost.analysis.verdicts import FAIL, INCONCLUSIVE, PASS
from fencepost.base.own_clients import is_probe
from fencepost.base.plain_text import without_controls
from fencepost.base.trace.events import OvertimeBegan, PhaseBegan, RecordAcknowledged, StepEnded, StepFired, Traced
from fencepost.base.units import US_PER_SECOND
from fencepost.cli.runs.progress_bar import clear_progress, show_status
from fencepost.cli.show import fitted, needs_ascii

_REDRAW_INTERVAL_S = 0.2
_COMMAND_PREFIXES = (REPLAY_PREFIX, TRACE_PREFIX, WHY_PREFIX)
_SHELL_WORD = re.compile(r"""(?:'[^']*'|"[^"]*"|\S)+""")
_COLOURS = {"✔": "32", "✖": "31", "?": "33", PASS.word: "32", FAIL.word: "31", INCONCLUSIVE.word: "33"}
_ASCII = ASCII_MARKS | dict(zip("✔✖○→…–≠", "+xo>~-#", strict=True))
"""Each replacement is one character, so that columns stay aligned."""


def shown(text: str) -> str:
    """Color and wrap a result for the terminal. Redirected output changes only if its encoding lacks the marks."""
    text = without_controls(text)
    if sys.stdout.isatty():
        text = "\n".join(map(_shown_line, text.splitlines()))
    return _encodable(text)


def _encodable(text: str) -> str:
    return "".join(_ASCII.get(mark, mark) for mark in text) if needs_ascii() else text


def _shown_line(line: str) -> str:
    colour = _COLOURS.get(line.strip()[:1]) or _COLOURS.get(line.partition(": ")[0])
    text = _continued(line) if line.startswith(_COMMAND_PREFIXES) else fitted(line)
    return text if colour is None or os.environ.get("NO_COLOR") else f"\033[{colour}m{text}\033[0m"


def _continued(line: str) -> str:
    """Break a command between arguments, with backslashes, so that it can still be pasted into a shell."""
    width = shutil.get_terminal_size().columns
    if len(line) <= width:
        return line
    prefix = next(filter(line.startswith, _COMMAND_PREFIXES))
    lines = [prefix[:-1]]
    for word in _SHELL_WORD.findall(line.removeprefix(prefix)):
        if len(f"{lines[-1]} {word} \\") > width:
            lines.append("   ")
        lines[-1] += f" {word}"
    return " \\\n".join(lines)


class ProgressLine:
    """A run's progress line on standard error, shown only in a terminal.

    `narrate` returns the lines to print about an event. They stay above the progress line, and a pipe gets them too.
    """

    def __init__(self, duration_us: int, narrate: Callable[[Traced], list[str]] | None = None) -> None:
        self._narrate = narrate
        self._duration_s = duration_us / US_PER_SECOND
        self._is_shown = sys.stderr.isatty()
        self._phase, self._phase_us = "start", 0
        self._active_faults: dict[str, str] = {}
        self._acked = 0
        self._drawn_s = 0.0

    @property
    def listener(self) -> Callable[[Traced], None] | None:
        """The callback for a run's events, or None if progress is not shown."""
        return self.on_event if self._is_shown or self._narrate is not None else None

    def on_event(self, traced: Traced) -> None:
        """Update the progress from a trace event, and redraw at most a few times per second."""
        if self._narrate is not None and (lines := self._narrate(traced)):
            self._print(lines)
        match traced.event:
            case PhaseBegan(phase=phase):
                self._phase, self._phase_us = phase, traced.time_us
            case OvertimeBegan():
                self._phase = "overtime"
            case StepFired(step=step, action=action, targets=targets) if action not in ("when", "note"):
                self._active_faults[step] = f"{action} {', '.join(targets)}".strip()
            case StepEnded(step=step):
                self._active_faults.pop(step, None)
            case RecordAcknowledged(value=value) if not is_probe(value):
                self._acked += 1
        if self._is_shown and time.monotonic() - self._drawn_s >= _REDRAW_INTERVAL_S:
            self._drawn_s = time.monotonic()
            show_status(self.line(traced.time_us))

    def _print(self, lines: list[str]) -> None:
        self.clear()
        try:
            print(_encodable("\n".join(lines)), file=sys.stderr, flush=True)
        except OSError:  # such as a closed pipe, which must not keep the event from the run's checks
            self._narrate = None

    def line(self, now_us: int) -> str:
        """Return the progress line: elapsed time, active faults and acknowledged records."""
        passed_s = (now_us - self._phase_us) / US_PER_SECOND
        where = f"{passed_s:.0f} of {self._duration_s:.0f} s" if self._phase == "faults" else self._phase
        faults = "; ".join(self._active_faults.values()) or "nothing broken"
        return f"{where} · {faults} · {self._acked} acknowledged"

    def clear(self) -> None:
        """Erase the progress line."""
        if self._is_shown:
            clear_progress()
