"""A process that preloads the node's code and forks nodes on request, over a socket of JSON lines.

It has one thread and never starts gRPC, which is not fork-safe. It exits with all nodes when the launcher exits.

    orders  {"do": "spawn", "name": ..., "order": {...}}   {"do": "signal", "name": ..., "signal": 9}
            {"do": "clear"}, which kills all nodes, so that another launcher can take over
    events  {"event": "ready"}   {"event": "cleared"}   {"event": "spawned", "name": ..., "pid": ...}
            {"event": "exited", "name": ..., "pid": ..., "status": ..., "cause": ...}
"""

from __future__ import annotations

import importlib
import json
import os
import select
import signal
import socket
import sys
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from fencepost.runtime.collector import ProcessKind, keep_existing_objects, tune_collector
from fencepost.runtime.live.files.node_log import redirect_output
from fencepost.runtime.live.processes.process import OrphanGuard, die_with_parent, name_process, prepare_for_nodes

_CAUSE_BYTES_MAX = 4096


@dataclass(slots=True)
class _Child:
    name: str
    cause: int  # the read end of a pipe on which the node reports why it failed


class Zygote:
    """Forks, signals and reaps nodes."""

    def __init__(self, orders: socket.socket, factory: str, guard: OrphanGuard | None = None) -> None:
        self._orders = orders
        self._guard = guard
        self._received = b""
        self._children: dict[int, _Child] = {}
        module, _, attribute = factory.partition(":")
        importlib.import_module("fencepost.runtime.without_hypothesis")
        importlib.import_module("fencepost.runtime.bytecode_loader")
        tune_collector(ProcessKind.BULK)  # imports create many objects and little garbage
        self._factory = getattr(importlib.import_module(module), attribute)
        self._node_process = importlib.import_module("fencepost.runtime.live.processes.node_process")
        self._order = importlib.import_module("fencepost.runtime.live.processes.launch_spec")
        self._woken, wake = os.pipe()
        os.set_blocking(wake, False)
        signal.set_wakeup_fd(wake, warn_on_full_buffer=False)
        signal.signal(signal.SIGCHLD, lambda *_: None)
        keep_existing_objects()
        tune_collector(ProcessKind.NODE)

    def run(self) -> None:
        """Serve until the launcher closes its end."""
        self._send_event({"event": "ready"})
        orders = self._orders.fileno()
        while True:
            readable, _, _ = select.select([orders, self._woken], [], [])
            if self._woken in readable:
                os.read(self._woken, 512)
                self._reap()
            if orders in readable and not self._handle_commands():
                break
        self._kill_all()

    def _kill_all(self) -> None:
        """Kill and reap all nodes, so that none is running once the zygote has exited."""
        for pid in self._children:
            os.kill(pid, signal.SIGKILL)
        while self._children:
            pid, child = self._children.popitem()
            os.waitpid(pid, 0)
            os.close(child.cause)
        self._update_guard()

    def _update_guard(self) -> None:
        if self._guard is not None:
            self._guard.watch(self._children)

    def _handle_commands(self) -> bool:
        """Execute the launcher's commands. Returns False once it has closed the socket."""
        content = self._orders.recv(1 << 16)
        *lines, self._received = (self._received + content).split(b"\n")
        for line in lines:
            row = json.loads(line)
            if row["do"] == "spawn":
                self._spawn(row["name"], row["order"])
            elif row["do"] == "clear":
                self._kill_all()
                self._send_event({"event": "cleared"})
            else:
                self._signal(row["name"], row["signal"])
        return bool(content)

    def _spawn(self, name: str, order: dict[str, Any]) -> None:
        cause_out, cause_in = os.pipe()
        parent = os.getpid()
        pid = os.fork()
        if pid == 0:
            code = 1
            try:
                code = self._become_node(parent, order, cause_in)
            finally:
                os._exit(code)  # the child must not return into the zygote's code
        os.close(cause_in)
        self._children[pid] = _Child(name, cause_out)
        self._update_guard()
        self._send_event({"event": "spawned", "name": name, "pid": pid})

    def _become_node(self, parent: int, row: dict[str, Any], cause_in: int) -> int:
        die_with_parent(parent)
        os.setsid()  # with autogroup scheduling, one busy client would otherwise get as much CPU as all nodes
        signal.set_wakeup_fd(-1)
        signal.signal(signal.SIGCHLD, signal.SIG_DFL)
        if self._guard is not None:
            self._guard.close()
        self._orders.close()
        os.close(self._woken)
        for child in self._children.values():
            os.close(child.cause)
        self._children.clear()
        order = self._order.LaunchSpec.from_json(row)
        name_process(f"fencepost-{order.config.name}")
        directory = Path(order.directory)
        directory.mkdir(parents=True, exist_ok=True)
        redirect_output(directory / self._order.LOG_FILE)

        def report_cause(text: str) -> None:
            os.write(cause_in, text.encode()[:_CAUSE_BYTES_MAX])

        code: int = self._node_process.run_node(order, self._factory, report_cause)
        sys.stdout.flush()
        sys.stderr.flush()
        return code

    def _signal(self, name: str, number: int) -> None:
        for pid, child in self._children.items():
            if child.name == name:
                os.kill(pid, number)

    def _reap(self) -> None:
        while self._children:
            pid, status = os.waitpid(-1, os.WNOHANG)
            if pid == 0:
                return
            child = self._children.pop(pid, None)
            if child is None:
                continue  # the guard
            self._update_guard()
            cause = os.read(child.cause, _CAUSE_BYTES_MAX).decode("utf-8", "replace")
            os.close(child.cause)
            status = os.waitstatus_to_exitcode(status)
            self._send_event({"event": "exited", "name": child.name, "pid": pid, "status": status, "cause": cause})

    def _send_event(self, row: dict[str, Any]) -> None:
        self._orders.sendall(json.dumps(row).encode() + b"\n")


def main() -> None:
    """Run as `python -m fencepost.runtime.live.processes.zygote SOCKET PARENT FACTORY`."""
    descriptor, parent, factory = sys.argv[1:]
    has_death_signal = die_with_parent(int(parent))
    os.setsid()  # the launcher handles Ctrl-C at the terminal
    os.set_inheritable(int(descriptor), False)
    guard = None if has_death_signal else OrphanGuard()
    name_process("fencepost-nodes")
    prepare_for_nodes()
    # The launcher may exit at any time. The kernel or the guard kills the nodes when this process exits.
    with socket.socket(fileno=int(descriptor)) as orders, suppress(BrokenPipeError, ConnectionResetError):
        Zygote(orders, factory, guard).run()
    os._exit(0)  # `down` waits for this process, and unloading its modules is slow


if __name__ == "__main__":
    main()
