"""Access the files of a node's container through a short-lived helper container. The node itself may be down.

Everything here blocks, so it runs in a thread.
"""

from __future__ import annotations

import json
import tarfile
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import PurePosixPath
from tempfile import TemporaryFile
from typing import Any

from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.targets.docker.engine import ALIVE, engine_errors
from fencepost.lab.targets.docker.script_container import ScriptContainer

_COPIES = PurePosixPath("/tmp")

_SERVE_CALLS = """
import json, pathlib, sys
from fencepost.lab.targets.node_directory import NodeDirectory
files = NodeDirectory(pathlib.Path(sys.argv[1]))
for line in sys.stdin:
    call, *arguments = [bytes.fromhex(each["hex"]) if isinstance(each, dict) else each for each in json.loads(line)]
    print(json.dumps(getattr(files, call)(*arguments)), flush=True)
"""
"""The helper's program. Each line of its input names a method of `NodeDirectory` and its arguments."""


class VolumeFiles:
    """A node's files, with the interface that `damage` uses."""

    def __init__(self, request: Callable[[bytes], bytes]) -> None:
        self._request = request

    def sizes(self) -> Mapping[str, tuple[int, int]]:
        """Return each file's length and synced length."""
        return {path: (size_bytes, synced) for path, (size_bytes, synced) in self._call("sizes").items()}

    def byte(self, path: str, offset: int) -> int | None:
        """Return one byte, or None if the file is missing or too short."""
        response = self._call("byte", path, offset)
        return None if response is None else int(response)

    def flip(self, path: str, offset: int, mask: int) -> None:
        """XOR one byte with a mask."""
        self._call("flip", path, offset, mask)

    def write(self, path: str, offset: int, content: bytes) -> None:
        """Overwrite bytes in place."""
        self._call("write", path, offset, {"hex": content.hex()})

    def delete(self, path: str) -> None:
        """Remove a file."""
        self._call("delete", path)

    def cut(self, path: str, size_bytes: int) -> None:
        """Truncate a file."""
        self._call("cut", path, size_bytes)

    def clear(self) -> None:
        """Remove all of the node's files."""
        self._call("clear")

    def _call(self, *call: object) -> Any:
        return json.loads(self._request(json.dumps(call).encode()))


def mounts_of(container: Any) -> dict[PurePosixPath, str]:
    """Return the type of each mount, such as `volume` or `tmpfs`, by its path in the container."""
    in_memory = dict.fromkeys(map(PurePosixPath, container.attrs["HostConfig"].get("Tmpfs") or ()), "tmpfs")
    return {PurePosixPath(mount["Destination"]): mount["Type"] for mount in container.attrs["Mounts"]} | in_memory


def storage_of(container: Any, path: str) -> str:
    """Return the type of the mount that holds a path, or `layer` for the container's own file system."""
    mounts, place = mounts_of(container), PurePosixPath(path)
    return next((mounts[folder] for folder in (place, *place.parents) if folder in mounts), "layer")


def check_offline_access(container: Any, directory: str) -> None:
    """Raise LabError unless a directory can be changed while its container is down."""
    storage, remedy = storage_of(container, directory), f"Mount a volume at {directory}, or use kill."
    if storage == "tmpfs":
        raise LabError(f"{container.name} keeps its data on a tmpfs, so every exit loses all of it.", remedy, USAGE)
    if storage == "layer" and any(mount.is_relative_to(directory) for mount in mounts_of(container)):
        raise LabError(f"Only a part of the data of {container.name} is on a volume.", remedy, USAGE)


@contextmanager
def container_files(engine: Any, container: Any, directory: str) -> Iterator[VolumeFiles]:
    """Open a node's data directory, with one helper for any number of calls. Raises LabError."""
    with engine_errors(f"The files of {container.name} cannot be reached"):
        container.reload()
        storage, original = storage_of(container, directory), PurePosixPath(directory)
        if storage not in ("layer", "tmpfs"):
            with ScriptContainer(engine, container, _SERVE_CALLS, directory, volumes_from=[container.id]) as helper:
                yield VolumeFiles(helper.request)
        elif container.status in ALIVE:
            root, namespace = f"/proc/1/root{directory}", f"container:{container.id}"
            with ScriptContainer(engine, container, _SERVE_CALLS, root, pid_mode=namespace) as helper:
                yield VolumeFiles(helper.request)
        else:  # no other container can mount the file system of a stopped one
            copy = _COPIES / original.name
            with ScriptContainer(engine, container, _SERVE_CALLS, str(copy)) as helper:
                if storage == "tmpfs":  # its files are gone
                    yield VolumeFiles(helper.request)
                    return
                check_offline_access(container, directory)
                _replace(container, original, helper.container, copy)
                yield VolumeFiles(helper.request)
                _replace(helper.container, copy, container, original)


def _replace(source: Any, source_path: PurePosixPath, destination: Any, path: PurePosixPath) -> None:
    """Replace a container's directory with one of the same name from another container."""
    with TemporaryFile() as archive:
        # The engine cannot delete files, but it removes a directory to make room for a file of that name.
        archive.write(tarfile.TarInfo(path.name).tobuf())
        archive.writelines(source.get_archive(str(source_path))[0])
        archive.seek(0)
        destination.put_archive(str(path.parent), archive)
