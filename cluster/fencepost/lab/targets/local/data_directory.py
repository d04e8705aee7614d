"""A local cluster's data directory: its lock, and `cluster.json`, which identifies its cluster.

Each node also checks its own `meta.properties`, as in Kafka. A lost `cluster.json` is rebuilt from those.
"""

from __future__ import annotations

import base64
import json
import os
import re
import shutil
from pathlib import Path
from typing import Any

from filelock import FileLock, Timeout

from fencepost.base.ids import IDENTITY_PATH
from fencepost.base.security.listeners import PLAINTEXT
from fencepost.lab.errors import LabError
from fencepost.lab.home import SCHEMAS_FILE, SETTINGS_FILE, last_data_directory, name_flag, remove_if_empty
from fencepost.lab.output_files import require_own
from fencepost.lab.spec import BrokerSpec, ClusterSpec
from fencepost.runtime.atomic_files import write_atomically
from fencepost.runtime.desktop_files import is_desktop_file

_FILE = "cluster.json"
_REMOVED = "removed_brokers"
_LOCK = ".lock"
_SECURITY = "security"
_PROPERTIES = ("librdkafka", "users", "client", "admin")
_PEM_FILES = ("ca", "ca-key", "admin", "client", "nodes", "broker", "expired")
SECURITY_FILES = (*(f"{name}.properties" for name in _PROPERTIES), *(f"{name}.pem" for name in _PEM_FILES))
"""The files of a security folder that are deleted with a cluster's data."""


class DataDirectory:
    """An opened and locked directory. The lock is released when its process ends, for any reason.

    `owner` is the name of the cluster, or empty for an unnamed one.
    """

    def __init__(self, path: Path, spec: ClusterSpec, owner: str = "") -> None:
        self.path = path
        self._owner = owner
        self.removed_brokers: tuple[str, ...] = ()
        try:
            path.mkdir(parents=True, exist_ok=True)
            self._reject_foreign_files()
            if spec.protocol != PLAINTEXT and not _security_files(path):
                require_own(path / _SECURITY, ["librdkafka.properties", "client.properties", "admin.properties"])
            self._lock = FileLock(path / _LOCK, thread_local=False)
            self._lock.acquire(blocking=False)
        except Timeout:
            raise _in_use(path) from None
        except OSError as error:
            raise self._unusable(error) from error
        try:
            self.cluster_id = self._identity(spec)
        except OSError as error:
            self.close()
            raise self._unusable(error) from error
        except LabError:
            self.close()
            raise

    def node(self, name: str) -> Path:
        """Return the directory of a node."""
        return self.path / name

    def record_shape(self, spec: ClusterSpec) -> None:
        """Record the cluster's nodes, and which of them are `removed_brokers`."""
        removed = {_REMOVED: list(self.removed_brokers)} if self.removed_brokers else {}
        _write(self.path / _FILE, {"cluster_id": self.cluster_id, "name": self._owner, **_shape(spec), **removed})

    def close(self) -> None:
        """Release the lock."""
        self._lock.release()

    def _reject_foreign_files(self) -> None:
        foreign_files = _contents(self.path)
        if foreign_files and _read_cluster_file(self.path) is None and not _nodes(self.path):
            cause = f"{self.path} is not empty and holds no Fencepost cluster: {', '.join(foreign_files[:5])}."
            raise LabError(cause, "Choose an empty directory with --data-dir.")

    def _unusable(self, error: OSError) -> LabError:
        cause = f"{self.path} cannot be used as a data directory: {error.strerror}."
        return LabError(cause, "Choose another with --data-dir.")

    def _identity(self, spec: ClusterSpec) -> str:
        shape = _shape(spec)
        stored = _read_cluster_file(self.path)
        if stored is None:
            cluster_id = self._id_of_nodes(spec)
            _write(self.path / _FILE, {"cluster_id": cluster_id, "name": self._owner, **shape})
            return cluster_id
        cluster_id = str(stored.pop("cluster_id"))
        owner = stored.pop("name", "")
        self.removed_brokers = tuple(stored.pop(_REMOVED, ()))
        if owner not in ("", self._owner):
            cause = f"{self.path} holds the data of another cluster, {owner}."
            remedy = (
                f"Start it with --name {owner}, choose another --data-dir, or remove it: {_removal(self.path, owner)}."
            )
            raise LabError(cause, remedy)
        if stored != shape:
            remedy = f"Start it the same way, choose another --data-dir, or remove it: {_removal(self.path, owner)}."
            if len(stored["brokers"]) < len(spec.brokers):
                command = f"fencepost break add-broker b{len(stored['brokers']) + 1}{name_flag(self._owner or 'NAME')}"
                remedy += f" Once it runs, it can grow: `{command}`."
            raise LabError(f"{self.path} holds a cluster with a different topology: {_describe_shape(stored)}.", remedy)
        return cluster_id

    def _id_of_nodes(self, spec: ClusterSpec) -> str:
        """Recover a missing `cluster.json`'s ID from the nodes, or generate one if there are no nodes."""
        nodes = _nodes(self.path)
        if not nodes:
            return new_cluster_id()
        file = self.path / _FILE
        if not set(spec.first_names) <= set(nodes) <= set(spec.node_names):
            cause = f"{file} is lost or damaged, and the directory holds other nodes than these: {', '.join(nodes)}."
            raise LabError(cause, "Start as many brokers and controllers as there were, and the file is rebuilt.")
        ids = sorted({cluster_id for cluster_id in nodes.values() if cluster_id})
        if len(ids) > 1:
            cause = f"{file} is lost or damaged, and the nodes beside it belong to several clusters: {', '.join(ids)}."
            raise LabError(cause, "Move the directories of nodes that do not belong here elsewhere.")
        return ids[0] if ids else new_cluster_id()


def stored_topology(path: Path) -> ClusterSpec | None:
    """Return the topology of the cluster in a directory, or None if there is none or it is unknown."""
    try:
        stored = _read_cluster_file(path)
    except OSError:
        return None
    if stored is None or not isinstance(stored.get("controllers"), list):
        return None
    brokers = tuple(BrokerSpec(str(name)) for name in stored["brokers"])
    topology = ClusterSpec(brokers, tuple(map(str, stored["controllers"])), bool(stored.get("combined")))
    return topology.with_removed(stored.get(_REMOVED, ()))


def _read_cluster_file(path: Path) -> dict[str, Any] | None:
    """Return the content of `cluster.json`, or None if it is missing or corrupt."""
    try:
        stored = json.loads((path / _FILE).read_text())
    except (FileNotFoundError, ValueError):
        return None
    is_valid = isinstance(stored, dict) and isinstance(stored.get("cluster_id"), str)
    is_valid = is_valid and isinstance(stored.get("brokers"), list) and isinstance(stored.get(_REMOVED, []), list)
    return stored if is_valid else None


def _write(file: Path, content: dict[str, Any]) -> None:
    """Replace the file atomically, because a partial one would have to be rebuilt."""
    write_atomically(file, json.dumps(content, indent=2) + "\n")


def _nodes(path: Path) -> dict[str, str]:
    """Return the cluster ID of each node that has a directory here, empty if it is unknown."""
    nodes = {}
    for file in sorted(path.glob(f"*/{IDENTITY_PATH}")):
        lines = file.read_text(errors="replace").splitlines()
        ids = [line.partition("=")[2].strip() for line in lines if line.partition("=")[0].strip() == "cluster.id"]
        nodes[file.parent.name] = ids[0] if ids else ""
    return nodes


def holds_node_data(path: Path) -> bool:
    """Whether a node has stored anything in a data directory."""
    return bool(_nodes(path))


def holds_data(path: Path) -> bool:
    """Whether a data directory has more than the `cluster.json` that a failed start leaves."""
    return os.path.isdir(path) and os.access(path, os.R_OK) and any(name != _FILE for name in _contents(path))


def remove_data(path: Path, owner: str = "") -> None:
    """Delete a stopped cluster's data, if there is any.

    Raises LabError if another cluster uses or now owns the directory, if it is not a cluster's directory, or if it
    cannot be removed.
    """
    if not path.exists():
        return
    if _contents(path) and _read_cluster_file(path) is None and not _nodes(path):
        raise LabError(
            f"{path} is not empty and holds no Fencepost cluster.", "Check its contents, and remove it manually."
        )
    try:
        with FileLock(path / _LOCK, timeout=0):
            if (found_owner := _owner(path)) not in ("", owner):
                cause = f"{path} now holds the data of another cluster, {found_owner}."
                raise LabError(cause, f"If you no longer need it, remove it: {_removal(path, found_owner)}.")
            _remove_own_files(path)
    except Timeout:
        raise _in_use(path) from None
    except OSError as error:
        raise LabError(f"{path} cannot be removed: {error.strerror}.", "Remove it yourself.") from error


def _remove_own_files(path: Path) -> None:
    """Remove what the cluster created. The directory stays if the user has put something else into it."""
    stored = _read_cluster_file(path)
    nodes = _nodes(path) if stored is None else [*stored["brokers"], *stored.get("controllers", ())]
    for entry in list(path.iterdir()):
        if entry.name in nodes:
            shutil.rmtree(entry)
    if _starts_with(path / SCHEMAS_FILE, rb'\{"schemas": \[.*"subjects": \{.*"levels": \{'):
        (path / SCHEMAS_FILE).unlink()
    for file in _security_files(path):
        file.unlink()
    if (path / _SECURITY).is_dir():
        remove_if_empty(path / _SECURITY)
    for name in (SETTINGS_FILE, _FILE, _LOCK):
        (path / name).unlink(missing_ok=True)
    remove_if_empty(path)


def _security_files(path: Path) -> list[Path]:
    """Return the credentials that a secured cluster wrote. The user may have a folder of the same name."""
    folder = path / _SECURITY
    if not _starts_with(folder / "librdkafka.properties", rb"security\.protocol="):
        return []
    return [folder / name for name in SECURITY_FILES if _is_regular(folder / name)]


def _starts_with(file: Path, pattern: bytes) -> bool:
    return _is_regular(file) and re.match(pattern, file.read_bytes(), re.DOTALL) is not None


def _is_regular(file: Path) -> bool:
    return file.is_file() and not file.is_symlink()


def _contents(path: Path) -> list[str]:
    return sorted(entry.name for entry in path.iterdir() if entry.name != _LOCK and not is_desktop_file(entry.name))


def _owner(path: Path) -> str:
    """Return the name of the cluster that owns a directory, or an empty string if it is unknown or unreadable."""
    try:
        return str((_read_cluster_file(path) or {}).get("name", ""))
    except OSError:
        return ""


def _in_use(path: Path) -> LabError:
    owner = _owner(path)
    cause = f"{path} is in use by another cluster{f', {owner}' if owner else ''}."
    return LabError(cause, f"Stop that with `fencepost down --name {owner or 'NAME'}`, or choose another directory.")


def _removal(path: Path, owner: str) -> str:
    """Say how to remove `path`. `down --purge` removes the directory that a name last used, which may be another."""
    if owner and last_data_directory(owner).resolve() == path.resolve():
        return f"`fencepost down --purge --name {owner}`"
    return "delete that directory yourself"


def new_cluster_id() -> str:
    """Return a new ID in Kafka's format: 16 random bytes in URL-safe base64."""
    return base64.urlsafe_b64encode(os.urandom(16)).rstrip(b"=").decode()


def _shape(spec: ClusterSpec) -> dict[str, Any]:
    brokers = [broker.name for broker in spec.brokers]
    return {"brokers": brokers, "controllers": list(spec.controllers), "combined": spec.combined}


def _describe_shape(shape: dict[str, Any]) -> str:
    brokers, controllers = len(shape.get("brokers", ())), len(shape.get("controllers", ()))
    how = f"-n {brokers} -c {controllers}"
    return f"{how} --combined" if shape.get("combined") else how
