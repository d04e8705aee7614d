"""Prints the frames of `fencepost top` with Rich, and reads the keyboard."""

from __future__ import annotations

import asyncio
import os
import re
import signal
import sys
import termios
import time
import tty
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager, contextmanager, suppress

from rich.console import Console, Group
from rich.live import Live
from rich.text import Text

from fencepost.base.plain_text import shown
from fencepost.cli.top.clients import client_names
from fencepost.cli.top.keys import DOWN, LEFT, RIGHT, UP, Keys
from fencepost.cli.top.lines import Line, Tone
from fencepost.cli.top.screen import Choices, frame
from fencepost.cli.top.watch import RATE_SPAN_MIN_S, ClusterWatch

_FRAME_S = 0.5
_SAMPLES_EVERY_S = 2.0
_SPAN_LENGTH_MAX = 1000

_STYLES: dict[Tone, str] = {
    "": "",
    "bold": "bold",
    "dim": "dim",
    "good": "green",
    "warning": "yellow",
    "bad": "red",
    "selected": "reverse",
    "pending": "yellow",
    "doomed": "red strike",
}
_ASCII = str.maketrans("│…·–↑↓←→", "|~.-^v<>")
_ARROWS = {"A": UP, "B": DOWN, "C": RIGHT, "D": LEFT}
_KEY = re.compile(r"\x1b(?:[\[O][0-9;]*(?P<final>[@-~])|.)?|(?P<letter>.)", re.DOTALL)
"""An escape sequence is one key, so that its letters are not taken for commands."""


def render(lines: list[Line], console: Console) -> Group:
    """Return lines for Rich, with control characters escaped, and cut off at the console's width."""
    is_unicode, texts = console.encoding.startswith("utf"), []
    for line in lines:
        text = Text(no_wrap=True, overflow="ellipsis" if is_unicode else "crop")
        for span in line:
            safe = shown(span.text, _SPAN_LENGTH_MAX)
            text.append(safe if is_unicode else safe.translate(_ASCII), _STYLES[span.tone])
        text.rstrip()
        texts.append(text)
    return Group(*texts)


def keys_in(typed: str) -> Iterator[str]:
    """Yield the letters and arrow keys in a terminal's input."""
    for match in _KEY.finditer(typed):
        if key := match["letter"] or _ARROWS.get(match["final"]):
            yield key


async def print_once(name: str, topic: str) -> None:
    """Print one frame. If there are clients, first observe them for long enough to know their rates."""
    watch, console = ClusterWatch(name), Console()
    async with _following(watch) as pause:
        await watch.refresh_samples()
        while not watch.is_open:
            await pause(_FRAME_S / 10)
        await pause(_FRAME_S / 2)  # a client that is waiting for records appears with its next request
        if client_names(watch):
            watch.count_records(time.monotonic())
            await pause(RATE_SPAN_MIN_S + _FRAME_S)
            watch.count_records(time.monotonic())
        console.print(render(frame(watch, Choices(topic), console.width, console.height), console))


async def show_until_quit(name: str, topic: str) -> None:
    """Draw frames on the alternate screen, and handle keys. Raises LabError when the cluster stops."""
    watch, choices, console = ClusterWatch(name), Choices(topic), Console()
    is_due, is_quitting = asyncio.Event(), asyncio.Event()
    keys = Keys(watch, choices, is_due.set)

    def on_key(key: str) -> None:
        if key == "q":
            is_quitting.set()
            is_due.set()
        elif watch.is_open and not is_quitting.is_set():
            keys.press(key)

    loop = asyncio.get_running_loop()
    loop.add_signal_handler(signal.SIGWINCH, is_due.set)
    for number in (signal.SIGTERM, signal.SIGHUP):
        loop.add_signal_handler(number, on_key, "q")
    async with _following(watch) as pause:
        with _reading_keys(on_key), Live(console=console, screen=True, auto_refresh=False) as live:
            drawn, samples_due_s = None, 0.0
            while not is_quitting.is_set():
                is_due.clear()
                if time.monotonic() >= samples_due_s:
                    await watch.refresh_samples()
                    samples_due_s = time.monotonic() + _SAMPLES_EVERY_S
                width, height = console.size
                if watch.is_open:
                    watch.count_records(time.monotonic())
                    keys.select_leader()
                choices.footer = keys.footer(width)
                lines = frame(watch, choices, width, height)
                if (lines, width, height) != drawn:
                    live.update(render(lines, console), refresh=True)
                    drawn = lines, width, height
                await pause(_FRAME_S if watch.is_open else _FRAME_S / 10, is_due)
        await keys.finish()


@asynccontextmanager
async def _following(watch: ClusterWatch) -> AsyncIterator[_Pause]:
    following = asyncio.create_task(watch.follow_cluster())
    try:
        yield _Pause(following)
    finally:
        following.cancel()
        with suppress(asyncio.CancelledError):
            await following


class _Pause:
    """Sleeps, but raises the error that ends the following of the cluster."""

    def __init__(self, following: asyncio.Task[None]) -> None:
        self._following = following

    async def __call__(self, seconds: float, unless: asyncio.Event | None = None) -> None:
        with suppress(TimeoutError):
            await asyncio.wait_for((unless or asyncio.Event()).wait(), seconds)
        if self._following.done():
            self._following.result()


@contextmanager
def _reading_keys(on_key: Callable[[str], None]) -> Iterator[None]:
    """Deliver each key at once and without an echo. The end of input counts as q."""
    loop, descriptor = asyncio.get_running_loop(), sys.stdin.fileno()

    def read() -> None:
        try:
            typed = os.read(descriptor, 1024).decode(errors="replace")
        except OSError:  # the terminal was closed
            typed = ""
        for key in keys_in(typed or "q"):
            on_key(key)

    before = termios.tcgetattr(descriptor)
    tty.setcbreak(descriptor)
    loop.add_reader(descriptor, read)
    try:
        yield
    finally:
        loop.remove_reader(descriptor)
        with suppress(termios.error):  # as above
            termios.tcsetattr(descriptor, termios.TCSAFLUSH, before)
