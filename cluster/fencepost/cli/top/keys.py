"""The keys of `fencepost top`. One that changes the cluster shows the command that does the same."""

from __future__ import annotations

import asyncio
import shlex
from collections.abc import Callable
from functools import partial

from fencepost.cli.top.lines import Line, Span
from fencepost.cli.top.replica_logs import partitions_in_order, topic_of
from fencepost.cli.top.screen import Choices, selectable, worst_first
from fencepost.cli.top.watch import ClusterWatch
from fencepost.lab.errors import LabError
from fencepost.lab.faults.parsing import fault_request
from fencepost.lab.home import name_flag
from fencepost.lab.selectors import is_name
from fencepost.lab.supervisor import samples
from fencepost.lab.supervisor.client import send_command

UP, DOWN, RIGHT, LEFT = "up", "down", "right", "left"

_VERBS = {"k": "kill", "s": "stop", "p": "pause", "i": "isolate", "e": "expire-timer"}
_SLOW_LATENCY = "500ms"
_FAULT_HELP = ("↑↓ select", "k kill", "s stop", "p pause", "i isolate", "l slow", "h heal", "q quit")
_OTHER_HELP = ("←→ partition", "t topic", "w worst", "c sample clients", "a acks", "r Raft")
_CONTROLLER_HELP = ("e expire timer", "c sample clients", "r replicas")


class Keys:
    """Applies keys to the user's choices and to the cluster."""

    def __init__(self, watch: ClusterWatch, choices: Choices, on_change: Callable[[], None]) -> None:
        self._watch = watch
        self._choices = choices
        self._on_change = on_change
        self._status: list[Line] = []
        self._turn = asyncio.Lock()
        self._commands: set[asyncio.Task[None]] = set()

    def footer(self, width: int) -> list[Line]:
        """Return the last command with its error, and the list of keys."""
        others = _CONTROLLER_HELP if self._choices.shows_controllers else _OTHER_HELP
        rows: list[tuple[str, ...]] = [(*_FAULT_HELP, *others)]
        if len("  ".join(rows[0])) > width:
            rows = [_FAULT_HELP, others]
        if len("  ".join(rows[0])) > width:
            everything = ("q quit", *_FAULT_HELP[:-1], *others)
            rows = [everything[:5], everything[5:9], everything[9:]]
        return [*self._status, *([Span("  ".join(row), "dim")] for row in rows)]

    def select_leader(self) -> None:
        """Select the leader that is shown, unless something is selected. The selection never moves by itself."""
        state, choices = self._watch.state, self._choices
        if not choices.selected:
            leaders = [state.get(f"partition/{name}/leader") for name in worst_first(state, choices)[:1]]
            if choices.shows_controllers:
                leaders = [state.get("controller")]
            choices.selected = next(filter(None, [*leaders, *selectable(self._watch, choices)]), "")

    def press(self, key: str) -> None:
        """Handle one key. A command runs in the background, after those before it."""
        name = self._watch.name
        if key in (UP, DOWN):
            self._choices.selected = _neighbor(selectable(self._watch, self._choices), self._choices.selected, key)
        elif key in (LEFT, RIGHT, "t"):
            self._move_to_partition(key)
        elif key == "r":
            self._choices.shows_controllers = not self._choices.shows_controllers
            self._choices.selected = ""
            self.select_leader()
        elif key == "w":
            self._choices.partition = ""
        elif key in _VERBS or key == "l":
            self._break(key)
        elif key == "h":
            self._run(["heal"], partial(send_command, name, "heal", what="all"))
        elif key == "c" and self._watch.samples:
            self._run(["sample", "stop"], partial(samples.stop_samples, name))
        elif key == "c":
            self._run(["sample", "start"], partial(samples.start_samples, name))
        elif key == "a":
            current = next((sample["acks"] for sample in self._watch.samples), "all")
            acks = _neighbor(list(samples.ACKS), current, DOWN)
            self._run(["sample", "set", "--acks", acks], partial(samples.change_samples, name, acks=acks))
        self._on_change()

    async def finish(self) -> None:
        """Wait for the commands that keys have started."""
        await asyncio.gather(*self._commands)

    def _move_to_partition(self, key: str) -> None:
        state, choices = self._watch.state, self._choices
        ordered = partitions_in_order(state, choices.topic)
        if not ordered:
            return
        current = worst_first(state, choices)[0]
        if key == "t":
            topic = _neighbor(list(dict.fromkeys(map(topic_of, ordered))), topic_of(current), DOWN)
            choices.partition = next(name for name in ordered if topic_of(name) == topic)
        else:
            choices.partition = _neighbor(ordered, current, key)

    def _break(self, key: str) -> None:
        target = self._choices.selected
        is_node = target in (self._watch.state.get("nodes") or ())
        if target not in selectable(self._watch, self._choices):
            self._status = [[Span("Select a node or a client with ↑ and ↓.", "bad")]]
            return
        if not is_node and not is_name(target):
            self._status = [[Span("This client's ID is not a valid name in a selector.", "bad")]]
            return
        verb, options = _VERBS.get(key, "slow"), {}
        if verb == "slow":
            target, options = f"{target} -> {'rest' if is_node else 'brokers'}", {"latency": _SLOW_LATENCY}
        words = ["break", verb, target, *(word for name, value in options.items() for word in (f"--{name}", value))]
        self._run(words, lambda: send_command(self._watch.name, "break", fault=fault_request(verb, target, options)))

    def _run(self, words: list[str], call: Callable[[], object]) -> None:
        task = asyncio.create_task(self._perform(f"fencepost {shlex.join(words)}{name_flag(self._watch.name)}", call))
        self._commands.add(task)
        task.add_done_callback(self._commands.discard)

    async def _perform(self, command: str, call: Callable[[], object]) -> None:
        async with self._turn:
            shown = [Span(f"$ {command}", "bold")]
            self._status = [[*shown, Span("  …", "dim")]]
            self._on_change()
            try:
                await asyncio.to_thread(call)
            except LabError as error:
                self._status = [shown, [Span(f"{error.cause} {error.remedy}", "bad")]]
            else:
                self._status = [shown]
            await self._watch.refresh_samples()
            self._on_change()


def _neighbor(names: list[str], current: str, direction: str) -> str:
    """Return the next or the previous name, wrapping around, or the first if `current` is not among them."""
    if current not in names:
        return names[0] if names else ""
    return names[(names.index(current) + (-1 if direction in (UP, LEFT) else 1)) % len(names)]
