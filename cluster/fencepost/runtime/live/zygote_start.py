"""Starting the zygote, with as little loaded as possible: it is the first thing that `fencepost up` does."""

from __future__ import annotations

import os
import socket
from dataclasses import dataclass

from fencepost.runtime.python_process import python_command, python_environment

NODE = "fencepost.server.node.node:Node"
"""What runs as a node, as module:attribute; tests have another."""

_WORDS_BYTES_MAX = 1 << 16


@dataclass(frozen=True, slots=True)
class StartedZygote:
    """A zygote that may still be loading, and the launcher's end of the socket to it. `words` is what it prints."""

    pid: int
    orders: socket.socket
    words: int

    def said(self) -> str:
        """Return what it has printed, which is nothing unless it died of an error."""
        return os.pread(self.words, _WORDS_BYTES_MAX, 0).decode(errors="replace").strip()

    def abandon(self) -> None:
        """Let it end, and wait for that."""
        self.orders.close()
        os.close(self.words)
        try:
            os.waitpid(self.pid, 0)
        except ChildProcessError:
            return  # somebody has waited for it


def start_zygote(factory: str = NODE) -> StartedZygote:
    """Start one. It dies with the calling thread, so call from a thread that lives as long as the cluster."""
    ours, theirs = socket.socketpair()
    os.set_inheritable(theirs.fileno(), True)
    arguments = str(theirs.fileno()), str(os.getpid()), factory
    command = python_command("fencepost.runtime.live.zygote", *arguments, skips_site=True)
    words = _nameless_file()
    with theirs, open(os.devnull, "rb") as nothing:
        actions = [(os.POSIX_SPAWN_DUP2, nothing.fileno(), 0), *((os.POSIX_SPAWN_DUP2, words, fd) for fd in (1, 2))]
        pid = os.posix_spawn(command[0], command, python_environment(), file_actions=actions)
    return StartedZygote(pid, ours, words)


def _nameless_file() -> int:
    """Return a file for what the zygote prints: not the terminal, which it would keep open for ever."""
    if hasattr(os, "memfd_create"):  # not on macOS, nor in a Python that was built for every Linux, as conda's is
        return os.memfd_create("zygote")
    from tempfile import TemporaryFile  # it takes its time

    with TemporaryFile() as file:
        return os.dup(file.fileno())
