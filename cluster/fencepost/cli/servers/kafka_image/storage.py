"""Chooses a node's data directory, and keeps it out of one that Apache Kafka has written."""

from __future__ import annotations

import os
from dataclasses import dataclass
from pathlib import Path

import msgspec

from fencepost.cli.servers.kafka_image.settings import Settings, comma_separated
from fencepost.cli.show import say
from fencepost.importer.images import LOG_DIRS
from fencepost.lab.errors import LabError
from fencepost.lab.home import home
from fencepost.server.node.config import Voter

_MEMBERSHIP_FILE = "fencepost-node.json"
"""Written before any other file, so data without it is not ours. The other files have the same names as Kafka's."""

_KAFKA_FILES = ("meta.properties", "bootstrap.checkpoint", "*-[0-9]*/[0-9]*.log")
_SYSTEM_FOLDERS = tuple(map(Path, ("/", "/tmp", "/var", "/var/lib")))

START_EMPTY = "`docker compose down -v` deletes the project's volumes with all their data"


@dataclass(frozen=True, slots=True)
class Membership:
    """The cluster that a data directory belongs to."""

    cluster_id: str
    node_id: int
    voters: tuple[Voter, ...]
    origin: str = ""
    """Set if the brokers find each other in ZooKeeper. `voters` then has all of them, whether or not they vote."""
    advertised: str = ""


def take_directory(settings: Settings, node_id: int) -> tuple[Path, dict[str, str]]:
    """Create the data directory. Return it, and the configs that name the log directories. Raises LabError."""
    configs = {"log.dirs": settings.take("log.dirs", "log.dir"), "metadata.log.dir": settings.take("metadata.log.dir")}
    paths = comma_separated(configs["log.dirs"]) or [path for path in LOG_DIRS if _is_on_volume(Path(path))][:1]
    folders = [Path(path).absolute() for path in dict.fromkeys([*paths, configs["metadata.log.dir"]]) if path]
    for folder in folders:
        _reject_kafka_data(settings, folder)
    fallback = home() / f"node-{node_id}"
    candidates = [*filter(_is_ours, folders), *filter(_is_on_volume, folders), *folders, fallback]
    directory = candidates[0]
    if not _is_writable(directory):
        if _is_on_volume(directory) or not _is_writable(fallback):
            remedy = "Change the owner of its volume, or add `user: root` to the service."
            raise LabError(f"User {os.getuid()} cannot write to the data directory {directory}.", remedy)
        say(f"Warning: {directory} is neither writable nor on a volume, so the data is in {fallback}.")
        directory = fallback
    if len(folders) > 1:
        sources = " and ".join(settings.source(name) for name, value in configs.items() if value)
        say(f"Warning: all directories of {sources} are stored below {directory}.")
    directory.mkdir(parents=True, exist_ok=True)
    configs["log.dirs"] = ",".join(paths) or str(directory)
    return directory, {name: value for name, value in configs.items() if value}


def load_membership(directory: Path) -> Membership | None:
    """Return what the previous start has stored, if there was one. Raises LabError."""
    file = directory / _MEMBERSHIP_FILE
    try:
        return msgspec.json.decode(file.read_bytes(), type=Membership)
    except FileNotFoundError:
        return None
    except (msgspec.MsgspecError, UnicodeError) as error:
        raise LabError(f"{file} is damaged: {error}.", f"Restore it, or start empty: {START_EMPTY}.") from None


def save_membership(directory: Path, membership: Membership) -> None:
    """Store the membership durably. Raises OSError."""
    draft = directory / f"{_MEMBERSHIP_FILE}.draft"
    with draft.open("wb", buffering=0) as file:
        file.write(msgspec.json.encode(membership))
        os.fsync(file)
    draft.replace(directory / _MEMBERSHIP_FILE)


def _reject_kafka_data(settings: Settings, folder: Path) -> None:
    is_readable = os.access(folder, os.R_OK | os.X_OK)
    if is_readable and not _is_ours(folder) and any(any(folder.glob(pattern)) for pattern in _KAFKA_FILES):
        raise LabError(
            f"{folder} holds Apache Kafka's data, which Fencepost cannot use. Nothing in it was changed.",
            f"To keep it, mount another volume there, or set {settings.source('log.dirs')} to an empty directory "
            f"outside it. Otherwise, {START_EMPTY}.",
        )


def _is_ours(folder: Path) -> bool:
    return os.path.exists(folder / _MEMBERSHIP_FILE)


def _is_on_volume(folder: Path) -> bool:
    return any(os.path.ismount(path) for path in (folder, *folder.parents) if path not in _SYSTEM_FOLDERS)


def _is_writable(folder: Path) -> bool:
    existing = next(path for path in (folder, *folder.parents) if os.path.exists(path))
    return os.access(existing, os.R_OK | os.W_OK | os.X_OK)
