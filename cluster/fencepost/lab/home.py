"""The lab's home directory: one subdirectory per cluster name, which contains its supervisor's socket."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path

from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.private_files import write_privately
from fencepost.runtime.desktop_files import is_desktop_file

DEFAULT_NAME = "default"
SOCKET_FILE = "control.sock"
SUPERVISOR_LOG = "supervisor.log"
SETTINGS_FILE = "settings.json"
SCHEMAS_FILE = "schemas.json"
"""Both are in the data directory."""
TRACE_DIRECTORY = "trace"
_OLD_TRACE_FILE = "events.jsonl"
_DATA_PATH_FILE = "data-directory"
_START_FILE = "start.json"
_END_FILE = "ended.txt"
_END_BYTES = 1024

_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9_.-]{0,63}")


def home() -> Path:
    """Return the directory of all clusters: FENCEPOST_HOME, or else `~/.fencepost`."""
    return Path(os.environ.get("FENCEPOST_HOME") or Path.home() / ".fencepost")


def cluster_home(name: str) -> Path:
    """Return the directory of one cluster. Raises LabError (usage) for an invalid name."""
    if not _NAME.fullmatch(name):
        raise LabError(f"{name!r} is not a valid cluster name.", "Use letters, digits, dots, dashes.", USAGE)
    directory = home() / name
    if os.path.exists(directory) and os.path.exists(home() / name.swapcase()):
        spellings = [existing for existing in os.listdir(home()) if existing.lower() == name.lower()]
        if spellings and name not in spellings:
            cause = f"This disk ignores case, so the cluster name {name} would refer to the cluster {spellings[0]}."
            raise LabError(cause, f"Use --name {spellings[0]}, or choose another name.", USAGE)
    return directory


def name_flag(name: str) -> str:
    """Return what a suggested command needs in order to select a cluster, with a leading space."""
    return "" if name == DEFAULT_NAME else f" --name {name}"


@contextmanager
def naming_cluster(name: str) -> Iterator[None]:
    """Put a cluster's name into the commands that the remedy of an escaping LabError suggests.

    Code that does not know the name ends such a command with a placeholder: `fencepost ps [--name NAME]`. The
    placeholder stays if no caller knows the name either, as in a Kafka tool that has only an address.
    """
    try:
        yield
    except LabError as error:
        error.remedy = error.remedy.replace(" [--name NAME]`", f"{name_flag(name)}`")
        raise


def make_cluster_home(name: str) -> None:
    """Create the directory of one cluster. Raises LabError on failure."""
    directory = cluster_home(name)
    try:
        directory.mkdir(mode=0o700, parents=True, exist_ok=True)
    except OSError as error:
        cause = f"{directory} cannot be created: {error.strerror}."
        raise LabError(cause, "Set FENCEPOST_HOME to a writable directory.") from error


def own_data_directory(name: str) -> Path:
    """Return a cluster's default data directory."""
    return cluster_home(name) / "data"


def note_data_directory(name: str, path: Path) -> None:
    """Record a cluster's data directory, so that it can be found while the cluster is down. Raises LabError."""
    file = cluster_home(name) / _DATA_PATH_FILE
    try:
        file.write_text(str(path.resolve()))
    except OSError as error:
        raise LabError(
            f"{file} cannot be written: {error.strerror}.", "Free disk space, or set FENCEPOST_HOME."
        ) from error


def last_data_directory(name: str) -> Path:
    """Return where a cluster kept its data when it last ran."""
    with suppress(FileNotFoundError):
        return Path((cluster_home(name) / _DATA_PATH_FILE).read_text())
    return own_data_directory(name)


def note_start(name: str, command: str, ports: Mapping[str, int]) -> None:
    """Record a cluster's start command and its brokers' client ports, for its next start."""
    with suppress(OSError):  # the cluster can run without this file
        write_privately(cluster_home(name) / _START_FILE, json.dumps({"command": command, "ports": ports}))


def last_start(name: str) -> tuple[str, dict[str, int]]:
    """Return what `note_start` last recorded, or empty values."""
    try:
        recorded = json.loads((cluster_home(name) / _START_FILE).read_text())
        return str(recorded["command"]), {str(node): int(port) for node, port in recorded["ports"].items()}
    except (OSError, ValueError, KeyError, TypeError, AttributeError):
        return "", {}


def note_end(name: str, reason: str, warnings: Sequence[str] = ()) -> None:
    """Record why a cluster ended. The file is overwritten in place, which also works on a full disk."""
    with (
        suppress(OSError),
        os.fdopen(os.open(cluster_home(name) / _END_FILE, os.O_WRONLY | os.O_CREAT, 0o600), "wb") as file,
    ):
        file.write("\n".join([reason, *warnings]).encode(errors="replace")[:_END_BYTES].ljust(_END_BYTES))


def last_end(name: str) -> str:
    """Return why a stopped cluster ended, or an empty string if that is unknown."""
    try:
        return (cluster_home(name) / _END_FILE).read_text(encoding="utf-8", errors="replace").strip()
    except OSError:
        return ""


def last_end_warnings(name: str) -> list[str]:
    """Return the warnings that were recorded with a cluster's end."""
    return last_end(name).splitlines()[1:]


def kept_clusters() -> list[str]:
    """Return the sorted names of the clusters that have data, running or not."""
    started = [entry.parent.name for entry in home().glob(f"*/{_START_FILE}")]
    return sorted(name for name in started if last_data_directory(name).exists())


def remove_if_empty(directory: Path) -> None:
    """Remove a directory that has nothing but a desktop's files. Raises OSError."""
    entries = list(directory.iterdir())
    if all(is_desktop_file(entry.name) and entry.is_file() for entry in entries):
        for entry in entries:
            entry.unlink()
        directory.rmdir()


def forget_empty_home(name: str) -> None:
    """Remove the directory of a cluster that never started, unless it contains anything."""
    with suppress(OSError):
        remove_if_empty(cluster_home(name))


def remove_merged_trace(name: str) -> None:
    """Remove the trace of a cluster's last start."""
    directory = cluster_home(name) / TRACE_DIRECTORY
    with suppress(OSError):
        for file in (cluster_home(name) / _OLD_TRACE_FILE, *directory.glob("[0-9]*.jsonl")):
            file.unlink(missing_ok=True)
        remove_if_empty(directory)


def remove_cluster_home(name: str) -> None:
    """Remove Fencepost's own files from a cluster's directory, and the directory if that empties it."""
    for file in (SOCKET_FILE, SUPERVISOR_LOG, _DATA_PATH_FILE, _START_FILE, _END_FILE):
        (cluster_home(name) / file).unlink(missing_ok=True)
    remove_merged_trace(name)
    forget_empty_home(name)


def cluster_names() -> list[str]:
    """Return the sorted names of all known clusters. A running one has a supervisor on its socket."""
    return sorted(entry.parent.name for entry in home().glob(f"*/{SOCKET_FILE}"))
