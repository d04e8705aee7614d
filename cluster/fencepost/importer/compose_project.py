"""Resolves Compose files into the services that `docker compose up` would start.

It follows the Compose specification for interpolation, `extends`, merging, `!reset`, `!override` and profiles.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path, PurePosixPath
from typing import Any

from fencepost.importer.compose_variables import interpolate, read_env_file
from fencepost.importer.grace_periods import service_grace_ms
from fencepost.importer.limits import EXPANDED_BYTES_MAX, Budget, too_large
from fencepost.importer.notes import Notes
from fencepost.importer.yaml_values import Replacement, config_text, count, load_documents, mapping, sequence
from fencepost.lab.compose_files import with_override
from fencepost.lab.text_files import read_text
from fencepost.tools.errors import usage

ComposeFile = tuple[Path, dict[str, Any]]

_NODE_ID = re.compile(r"KAFKA_(?:CFG_)?(?:NODE|BROKER)_ID")
_EXTENDS_MAX = 10
_REMEDY = "Resolve the file first: docker compose config | fencepost import -"


@dataclass(frozen=True)
class Mount:
    """A mount in a container. A named or anonymous volume has neither a source nor content."""

    source: Path | None = None
    content: str | None = None
    is_tmpfs: bool = False


@dataclass(frozen=True)
class _EnvFile:
    path: Path
    is_raw: bool


@dataclass(frozen=True)
class Service:
    """A service after interpolation and merging."""

    name: str
    source: str
    image: str
    """Empty if the image is built from a Dockerfile."""

    environment: dict[str, str]
    command: str
    """Its own entry point and command. Empty if it runs those of the image."""

    keys: list[str]
    is_active: bool
    """Whether it has no profile, or one that is selected."""

    mounts: dict[PurePosixPath, Mount]
    replicas: int
    is_global: bool
    """Whether Swarm runs it once on each host, so that `replicas` is a guess."""

    grace_ms: int

    def mount_of(self, path: str) -> tuple[PurePosixPath, Mount] | None:
        """Return the innermost mount that contains a path of the container."""
        inside = PurePosixPath(path)
        return next(
            ((folder, self.mounts[folder]) for folder in (inside, *inside.parents) if folder in self.mounts), None
        )


def resolve_services(files: Sequence[ComposeFile], notes: Notes) -> list[Service]:
    """Return the services of all files. Files in one folder are merged in order, as with `-f`. Raises LabError."""
    projects: list[_Project] = []
    for path, document in files:
        project = next((project for project in projects if project.is_extended_by(path, document)), None)
        if project is None:
            projects.append(project := _Project(path, notes))
        project.add(path, document)
    for project in projects:
        project.add_implicit_files()
    return [service for project in projects for service in project.services()]


class _Project:
    def __init__(self, path: Path, notes: Notes) -> None:
        self._path = path
        self._notes = notes
        self._files: list[Path] = []
        self._services: dict[str, dict[str, Any]] = {}
        self._configs: dict[str, Any] = {}
        self._volumes: dict[str, Any] = {}
        self._size = Budget(
            EXPANDED_BYTES_MAX, too_large(f"{path} expands to", EXPANDED_BYTES_MAX >> 20, "MiB", _REMEDY)
        )
        env_file = path.parent / ".env"
        assigned = read_env_file(env_file, {}, {}) if env_file.is_file() else {}
        self._variables = {name: value for name, value in assigned.items() if value is not None}

    def is_extended_by(self, path: Path, document: Mapping[str, Any]) -> bool:
        """Whether a file overrides this project. One that gives a service another node ID describes another host."""
        if path.parent != self._path.parent:
            return False
        for name in mapping(document, "services").keys() & self._services.keys():
            ours = self._services[name].get("environment", {})
            theirs = mapping(self._load_service(document, name, path), "environment")
            if any(_NODE_ID.fullmatch(key) and ours.get(key, value) != value for key, value in theirs.items()):
                return False
        return True

    def add(self, path: Path, document: Mapping[str, Any]) -> None:
        if "include" in document:
            raise usage(f"{path} includes other Compose files.", _REMEDY)
        if self._files:
            self._notes.remark(f"Merged into {self._path}, as Compose does", str(path))
        self._files.append(path)
        added = {name: self._load_service(document, name, path) for name in mapping(document, "services")}
        self._services = _merge(self._services, added)
        self._configs |= mapping(self._interpolated(document.get("configs")))
        self._volumes |= mapping(document, "volumes")

    def add_implicit_files(self) -> None:
        """Add the files that Compose reads without `-f`: those of COMPOSE_FILE, or else the override file."""
        folder = self._path.parent
        listed = self._variables.get("COMPOSE_FILE", "").split(self._variables.get("COMPOSE_PATH_SEPARATOR") or ":")
        implicit = [folder / name for name in listed if name]
        if self._path not in implicit:
            implicit = with_override(self._path)
        is_default_project = self._files == implicit[:1]
        for path in implicit:
            if path in self._files:
                continue
            if is_default_project:
                self.add(path, _load(path))
            else:
                self._notes.cannot_apply("Compose files that were not given", str(path), unknown="brokers")

    def services(self) -> list[Service]:
        return [self._service(name, service) for name, service in self._services.items()]

    def _service(self, name: str, service: Mapping[str, Any]) -> Service:
        environment = self._env_file_variables(service)
        replicas = mapping(service, "deploy").get("replicas", service.get("scale", 1))
        profiles = set(map(config_text, sequence(service.get("profiles"))))
        selected = self._variables.get("COMPOSE_PROFILES", "").split(",")
        return Service(
            name=name,
            source=f"{self._path} (service {name})",
            image="" if "build" in service else config_text(service.get("image")),
            environment=environment | service.get("environment", {}),
            command=f"{config_text(service.get('entrypoint'))} {config_text(service.get('command'))}".strip(),
            keys=[key for key in service if not key.startswith("x-")],
            is_active=not profiles or not {*profiles, "*"}.isdisjoint(selected),
            mounts=self._mounts(service),
            replicas=count(replicas, f"{self._path}: the replica count of {name}"),
            is_global=mapping(service, "deploy").get("mode") == "global",
            grace_ms=service_grace_ms(self._notes, service),
        )

    def _env_file_variables(self, service: Mapping[str, Any]) -> dict[str, str]:
        """Read a service's env files in turn. They can refer to `.env`, to `environment` and to earlier files."""
        variables = service.get("environment", {}) | self._variables
        values: dict[str, str] = {}
        passed_through: dict[str, str] = {}
        for file in service.get("env_file", {}).values():
            if file.path.is_file():
                assigned = read_env_file(file.path, variables, values, is_raw=file.is_raw)
                values |= {name: value for name, value in assigned.items() if value is not None}
                passed_through |= {name: f"${name}" for name, value in assigned.items() if value is None}
            else:
                self._notes.cannot_apply("env_file not found", str(file.path), unknown="broker-configs")
        return passed_through | values

    def _mounts(self, service: Mapping[str, Any]) -> dict[PurePosixPath, Mount]:
        mounts = {"/dev/shm": Mount(is_tmpfs=True)}  # in every container
        for target, source in service.get("volumes", {}).items():
            is_tmpfs = source is None or mapping(self._volumes, str(source), "driver_opts").get("type") == "tmpfs"
            mounts[target] = Mount(source if isinstance(source, Path) else None, is_tmpfs=is_tmpfs)
        for entry in sequence(service.get("tmpfs")):
            mounts[config_text(entry).partition(":")[0]] = Mount(is_tmpfs=True)
        for entry in map(mapping, sequence(service.get("configs"))):
            config = mapping(self._configs, config_text(entry.get("source")))
            file = self._path.parent / config_text(config["file"]) if "file" in config else None
            content = config_text(config["content"]) if "content" in config else None
            mounts[config_text(entry.get("target"))] = Mount(file, content)
        return {PurePosixPath(target): mount for target, mount in mounts.items()}

    def _load_service(self, document: object, name: str, path: Path, depth: int = 0) -> Any:
        """Return a service merged with the one that it extends. Its paths are resolved, and its lists are mappings."""
        if depth > _EXTENDS_MAX or name not in mapping(document, "services"):
            raise usage(f"{path}: cannot resolve `extends` for the service {name}.", _REMEDY)
        given = mapping(document, "services")[name]
        if isinstance(given, Replacement):
            if given.value is None:
                return given
            return Replacement(self._load_service({"services": {name: given.value}}, name, path, depth + 1))
        service = {
            key: self._normalized(key, self._interpolated(value), path.parent) for key, value in mapping(given).items()
        }
        if extends := service.pop("extends", None):
            if file := config_text(mapping(extends).get("file")):
                path = path.parent / file
                document = _load(path)
            base = self._load_service(document, config_text(mapping(extends).get("service", extends)), path, depth + 1)
            return _merge(_merge({}, base), service)
        return service

    def _normalized(self, key: str, value: object, folder: Path) -> object:
        if isinstance(value, Replacement):
            return value if value.value is None else Replacement(self._normalized(key, value.value, folder))
        if key == "environment":
            return self._environment(value)
        if key == "env_file":
            return dict(_env_file(entry, folder) for entry in sequence(value))
        if key == "volumes":
            return dict(_volume(entry, folder) for entry in sequence(value))
        return Replacement(value) if key in ("command", "entrypoint") else value

    def _environment(self, given: object) -> dict[str, object]:
        if isinstance(given, list):
            entries = (config_text(entry).partition("=") for entry in given)
            given = {name: value if equals else None for name, equals, value in entries}
        environment: dict[str, object] = {}
        for name, entry in mapping(given).items():
            if isinstance(entry, Replacement):
                environment[name] = entry if entry.value is None else config_text(entry.value)
            else:  # a variable without a value is passed through from outside
                environment[name] = self._variables.get(name, f"${name}") if entry is None else config_text(entry)
        return environment

    def _interpolated(self, value: object, depth: int = 0) -> object:
        if depth > _EXTENDS_MAX:  # a YAML alias can refer to itself
            raise usage(f"{self._path} is nested too deeply.", _REMEDY)
        if isinstance(value, Replacement):
            return Replacement(self._interpolated(value.value, depth + 1))
        if isinstance(value, dict):
            return {key: self._interpolated(child, depth + 1) for key, child in value.items()}
        if isinstance(value, list):
            return [self._interpolated(child, depth + 1) for child in value]
        if not isinstance(value, str):
            return value
        text = interpolate(value, self._variables)
        self._size.spend(len(text))
        return text


def _load(path: Path) -> dict[str, Any]:
    return mapping(next(iter(load_documents(read_text(path), str(path))), None))


def _env_file(entry: object, folder: Path) -> tuple[str, _EnvFile]:
    """Return a key and the file. Compose reads a repeated file only in its first position, if it is spelled alike."""
    written = config_text(mapping(entry).get("path", entry))
    return f"{folder}/{written}", _EnvFile(folder / written, is_raw=mapping(entry).get("format") == "raw")


def _volume(entry: object, folder: Path) -> tuple[str, Path | str | None]:
    """Return the target, and a host path, a volume's name, or None for tmpfs."""
    if isinstance(entry, dict):
        source, target = config_text(entry.get("source")), config_text(entry.get("target"))
        if entry.get("type") == "tmpfs":
            return target, None
        return target, folder / source if entry.get("type") == "bind" else source
    source, _, target = config_text(entry).partition(":")
    if not target:
        return source, ""
    return target.partition(":")[0], folder / source if source.startswith((".", "/", "~", "$")) else source


def _merge(base: object, override: object) -> Any:
    if isinstance(override, Replacement):
        return _merge(None, override.value)
    if isinstance(override, dict):
        merged = dict(base) if isinstance(base, dict) else {}
        for key, value in override.items():
            if isinstance(value, Replacement) and value.value is None:
                merged.pop(key, None)
            else:
                merged[key] = _merge(merged.get(key), value)
        return merged
    return [*base, *override] if isinstance(base, list) and isinstance(override, list) else override
