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
from fencepost.analysis.report.layout import CommandLine
from fencepost.analysis.verdicts import FAIL, INCONCLUSIVE, PASS, VerdictWords
from fencepost.base.own_clients import is_probe
from fencepost.base.plain_text import without_controls
from fencepost.base.trace.events import OvertimeBegan, PhaseBegan, RecordAcknowledged, StepEnded, StepFired, Traced
from fencepost.base.units import US_PER_SECOND
from fencepost.cli.runs.progress_bar import clear_progress, show_status
from fencepost.cli.show import fitted, needs_ascii

_REDRAW_INTERVAL_S = 0.2
_SHELL_WORD = re.compile(r"""(?:'[^']*'|"[^"]*"|\S)+""")
_COLORS = {PASS: "32", FAIL: "31", INCONCLUSIVE: "33"}
_VERDICTS_BY_MARK = {"✔": PASS, "✖": FAIL, "?": INCONCLUSIVE}
_ASCII = ASCII_MARKS | dict(zip("✔✖○→…–≠", "+xo>~-#", strict=True))
"""Each replacement is one character, so that columns stay aligned."""


def shown(*texts: str, verdict: VerdictWords | None = None) -> str:
    """Color and wrap a result for the terminal. Redirected output changes only if its encoding lacks the marks.

    Each text begins a new line. They have the color of `verdict`, or else each line has that of its leading mark.
    """
    if sys.stdout.isatty():
        return _encodable("\n".join(_on_terminal(text, verdict) for text in texts))
    return _encodable(without_controls("\n".join(texts)))


def _encodable(text: str) -> str:
    return "".join(_ASCII.get(mark, mark) for mark in text) if needs_ascii() else text


def _on_terminal(text: str, verdict: VerdictWords | None) -> str:
    if isinstance(text, CommandLine):
        return without_controls(_continued(text))
    return "\n".join(_colored(fitted(line), verdict) for line in without_controls(text).splitlines())


def _colored(line: str, verdict: VerdictWords | None) -> str:
    verdict = verdict or _VERDICTS_BY_MARK.get(line.lstrip()[:1])
    return line if verdict is None or os.environ.get("NO_COLOR") else f"\033[{_COLORS[verdict]}m{line}\033[0m"


def _continued(line: CommandLine) -> str:
    """Break a command between arguments, with backslashes, so that it can still be pasted into a shell."""
    width = shutil.get_terminal_size().columns
    if len(line) <= width:
        return line
    lines = [line.label]
    for word in _SHELL_WORD.findall(line.command):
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
