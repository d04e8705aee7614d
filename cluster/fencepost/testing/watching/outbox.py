"""Send the events of this process's watched clients to a supervisor, in the order in which they happened.

An event is written to a socket at once, without waiting for a response. The kernel then holds it, so it arrives even if
this process is killed. `stream` describes the protocol.
"""

from __future__ import annotations

import json
import os
import re
import socket
import sys
import threading
from collections import deque
from collections.abc import Iterator
from functools import partial
from itertools import count

import msgspec

from fencepost.base.trace.event import TraceEvent
from fencepost.base.trace.histories import ClientOpened, RecordsPolled
from fencepost.base.trace.recorder import Recorder
from fencepost.base.units import US_PER_SECOND
from fencepost.lab.errors import LabError
from fencepost.lab.home import name_flag
from fencepost.lab.supervisor.client import open_stream
from fencepost.testing.watching.clock import real_monotonic_s

_RECORDS_PER_EVENT = 2_000
_NAME_MAX = 100
_DISCONNECTED = "Its supervisor has closed the connection."

_outboxes: dict[tuple[int, str], Outbox] = {}
"""By process ID and cluster. A `Cluster` holds no thread or lock, so that a child process can be given one."""
_creation = threading.Lock()


def open_recorder(cluster: str, opened: ClientOpened) -> Recorder:
    """Return the recorder for a new instance."""
    key = os.getpid(), cluster
    with _creation:
        if key not in _outboxes:
            _outboxes[key] = Outbox(cluster)
        return _outboxes[key].recorder(opened)


def flush_histories(cluster: str) -> None:
    """Wait until the supervisor has every event so far. Raises LabError if any could not be sent."""
    if outbox := _outboxes.get((os.getpid(), cluster)):
        outbox.flush()


def close_histories(cluster: str) -> None:
    """Stop recording. The clients keep working."""
    if outbox := _outboxes.pop((os.getpid(), cluster), None):
        outbox.close()


class Outbox:
    """One connection to a supervisor. A client's call never fails because it is recorded.

    If the supervisor falls behind, calls wait for it. Otherwise their events would get late times, and would be lost if
    the process ended without its exit handlers, as a child of `multiprocessing` does.
    """

    def __init__(self, cluster: str) -> None:
        self._cluster = cluster
        self._pid = os.getpid()
        self._numbers = count(1)
        self._backlog: deque[bytes] = deque()
        self._lock = threading.RLock()
        self._is_busy = False
        """Whether the holder of the lock is using the connection. A destructor or signal handler may interrupt it."""
        self._connection: socket.socket | None = None
        self._is_confirmed = True
        """Whether the supervisor has confirmed every event that was written."""
        self._error: LabError | None = None
        self._is_open = True

    def recorder(self, opened: ClientOpened) -> Recorder:
        """Return the recorder for a new instance."""
        label = re.sub(r"[^\w.-]", "_", opened.client or opened.group or opened.role)[:_NAME_MAX]
        return Recorder(partial(self._add, f"{label}#{os.getpid()}.{next(self._numbers)}"), opened)

    def flush(self) -> None:
        """Wait until the supervisor has every event so far. Raises LabError if any was not recorded."""
        self._write_backlog(confirms=True)
        if self._error is not None:
            cause = f"The history of a watched client is incomplete. {self._error.cause}"
            error = LabError(cause, self._error.remedy)
            if self._connection is not None:  # without a connection, later events are missing too
                self._error = None
            raise error

    def close(self) -> None:
        """End the connection."""
        self._is_open = False
        with self._lock:
            self._disconnect(LabError(_DISCONNECTED, ""))

    def _add(self, instance: str, event: TraceEvent) -> None:
        # A forked child has copies of the connection, the lock and the clients, which it may close when it exits.
        # While the interpreter shuts down, a daemon thread may have been stopped with the lock.
        if self._is_open and os.getpid() == self._pid and not sys.is_finalizing():
            for part in _parts(event) if isinstance(event, RecordsPolled) else (event,):
                self._backlog.append(_line(instance, part))
            self._write_backlog()

    def _write_backlog(self, *, confirms: bool = False) -> None:
        """Write every waiting event, unless this call has interrupted one that is going to."""
        with self._lock:
            while not self._is_busy:
                try:
                    self._is_busy = True
                    is_connecting = self._connection is None
                    self._write()
                    if confirms or is_connecting:  # the trace does not wait for a connection that is not yet accepted
                        self._confirm()
                finally:
                    self._is_busy = False
                if not self._backlog:
                    return

    def _write(self) -> None:
        """Write the backlog. The caller holds the lock."""
        data = b"".join([self._backlog.popleft() for _ in range(len(self._backlog))])
        if not data or (self._connection is None and self._error is not None):
            return
        self._is_confirmed = False
        try:
            self._connection = self._connection or open_stream(self._cluster, "histories")
            self._connection.sendall(data)
        except OSError:
            self._disconnect(LabError(_DISCONNECTED, f"See `fencepost ps{name_flag(self._cluster)}`."))
        except LabError as error:
            self._disconnect(error)

    def _confirm(self) -> None:
        if self._is_confirmed or self._connection is None:
            return
        try:
            self._connection.sendall(b"\n")
            with self._connection.makefile("rb") as reader:
                problem = msgspec.json.decode(reader.readline(), type=str)
        except (OSError, msgspec.DecodeError):
            self._disconnect(LabError(_DISCONNECTED, f"See `fencepost ps{name_flag(self._cluster)}`."))
            return
        self._is_confirmed = True
        if problem:
            remedy = "Check the arguments of the client's latest calls. If you upgraded Fencepost, restart the cluster."
            self._error = LabError(problem, remedy)

    def _disconnect(self, error: LabError) -> None:
        connection, self._connection, self._error = self._connection, None, error
        if connection is not None:
            connection.close()


def _line(instance: str, event: TraceEvent) -> bytes:
    now_us = int(real_monotonic_s() * US_PER_SECOND)
    try:
        return msgspec.json.encode((instance, event, now_us)) + b"\n"
    except (UnicodeEncodeError, TypeError):  # an argument such as an invalid topic name, which the library rejects
        fields = {"kind": event.kind, **msgspec.structs.asdict(event)}
        return json.dumps((instance, fields, now_us), default=str).encode() + b"\n"


def _parts(event: RecordsPolled) -> Iterator[RecordsPolled]:
    """Split a large poll, because the supervisor limits the length of a line."""
    for first in range(0, len(event.offsets), _RECORDS_PER_EVENT):
        part = slice(first, first + _RECORDS_PER_EVENT)
        yield RecordsPolled(
            event.topic, event.partition, event.offsets[part], event.timestamps[part], event.checksums[part]
        )
