"""A blocking client for the supervisor of a running cluster: one JSON line each way over a Unix socket."""

from __future__ import annotations

import json
import socket
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

from fencepost.base.release import __version__
from fencepost.lab.errors import LabError, UnknownOutcome
from fencepost.lab.home import SOCKET_FILE, cluster_home, cluster_names, last_end, last_start, name_flag
from fencepost.lab.platform_support import is_posix, require_posix
from fencepost.lab.supervisor.installation import restart_needed

RENEW_EVERY_S = 2.0
"""How often a watcher renews its subscription to the trace."""


def send_command(name: str, command: str, **arguments: Any) -> Any:
    """Send a command and return its result. Raises LabError if it fails or the cluster is not running.

    A supervisor of another release runs only `down`. Every release understands that request without the envelope.
    """
    request = {"command": command, **arguments}
    needs_same_release = command != "down"
    if needs_same_release:
        request = {"release": __version__, "request": request}
    with _explained_errors(name), _connect(name, request) as connection, connection.makefile("rb") as reader:
        line = reader.readline()
    if not line:
        raise LabError(f"The supervisor of {name} exited before it responded.", f"See `fencepost ps{name_flag(name)}`.")
    response = json.loads(line)
    if needs_same_release and response.get("release") != __version__:
        raise restart_needed(name, last_start(name)[0] or f"fencepost up{name_flag(name)}")
    if error := response.get("error"):
        kind = UnknownOutcome if response.get("is_outcome_unknown") else LabError
        raise kind(error["cause"], error["remedy"], error["exit_code"])
    return response["result"]


def open_stream(name: str, stream: str) -> socket.socket:
    """Return a connection to one of the supervisor's `streams`. Raises LabError if the cluster is not running."""
    with _explained_errors(name):
        return _connect(name, {"stream": stream})


def _connect(name: str, request: dict[str, Any]) -> socket.socket:
    require_posix()
    line = json.dumps(request).encode() + b"\n"
    with ExitStack() as on_error, reachable_socket(cluster_home(name)) as address:
        connection = on_error.enter_context(socket.socket(socket.AF_UNIX))
        connection.setblocking(True)  # an application may have set a default timeout
        connection.connect(address)
        connection.sendall(line)
        on_error.pop_all()
        return connection


@contextmanager
def _explained_errors(name: str) -> Iterator[None]:
    try:
        yield
    except (FileNotFoundError, ConnectionRefusedError) as error:
        others = [other for other in cluster_names() if other != name and is_running(other)]
        start = f"Start one: fencepost up{name_flag(name) or '.'}"  # a copied full stop would change the name
        remedy = f"Running: {', '.join(others)}; choose with --name." if others else start
        raise LabError(f"No cluster called {name} is running. {last_end(name)}".rstrip(), remedy) from error
    except OSError as error:
        cause = f"The supervisor of {name} is unreachable: {error.strerror or error}."
        raise LabError(cause, f"Its socket is in {cluster_home(name)}; it may belong to another user.") from error


def is_running(name: str) -> bool:
    """Whether a supervisor listens for that cluster."""
    if not is_posix():
        return False
    directory = cluster_home(name)
    try:
        with socket.socket(socket.AF_UNIX) as connection, reachable_socket(directory) as address:
            connection.connect(address)
    except OSError:
        return False
    return True


@contextmanager
def reachable_socket(directory: Path) -> Iterator[str]:
    """Yield the address of the control socket. A path beyond the 104-byte limit is reached through a link."""
    address = str(directory / SOCKET_FILE)
    if len(address.encode()) < 100:
        yield address
        return
    from tempfile import TemporaryDirectory  # slow to import, and rarely needed

    with TemporaryDirectory(prefix="fencepost-", dir="/tmp") as short:  # TMPDIR may be long too
        link = Path(short, "home")
        link.symlink_to(directory.absolute())
        yield str(link / SOCKET_FILE)
