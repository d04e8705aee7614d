"""A container's server properties, with the variable or file that each came from.

Code that applies a property takes it from here. Whatever nothing has taken is reported, so no setting is lost silently.
"""

from __future__ import annotations

import os
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path

from fencepost.base.config.configs import DEFINITIONS
from fencepost.importer.images import APACHE, BITNAMI, NODE_KEYS, UNKNOWN, Image
from fencepost.lab.errors import USAGE, LabError
from fencepost.tools.property_files import load_properties

ZOOKEEPER = "zookeeper.connect"
VERSION_VARIABLE = "FENCEPOST_KAFKA_VERSION"
NODE_VARIABLES = (
    "FENCEPOST_ADVERTISED_LISTENERS",
    "FENCEPOST_CLUSTER_ID",
    "FENCEPOST_HOST",
    "FENCEPOST_LISTENERS",
    "FENCEPOST_NAME",
    "FENCEPOST_NAMES",
    "FENCEPOST_ROLES",
    "FENCEPOST_RPC_PASSWORD",
    "FENCEPOST_RPC_PORT",
    "FENCEPOST_SECURITY_DIR",
    "FENCEPOST_TRACE",
    "FENCEPOST_VOTERS",
)
"""The variables that apply only to a single node."""

_BITNAMI_VARIABLES = ("ALLOW_PLAINTEXT_LISTENER", "KAFKA_ENABLE_KRAFT", "KAFKA_KRAFT_CLUSTER_ID", "KAFKA_CLIENT_USERS")
_PREFIXES = ("KAFKA_", "CONFLUENT_", "BITNAMI_", "JMX_")
_UNPREFIXED = ("CLUSTER_ID", "ALLOW_PLAINTEXT_LISTENER", "EXTRA_ARGS", "BROKER_ID_COMMAND", "HOSTNAME_COMMAND")
_MOUNTED_FILES = (
    (APACHE.properties_file, APACHE),
    (BITNAMI.properties_file, BITNAMI),
    (f"/opt{BITNAMI.properties_file}", replace(BITNAMI, file_disables_variables=False)),
)


@dataclass
class Settings:
    """`values` are the properties. `sources` names the origin of each, unless it is a default of the image."""

    environment: Mapping[str, str]
    is_bitnami: bool = False
    values: dict[str, str] = field(default_factory=dict)
    sources: dict[str, str] = field(default_factory=dict)
    _taken: set[str] = field(default_factory=set)
    _reasons: dict[str, str] = field(default_factory=dict)

    def put(self, name: str, value: str, source: str) -> None:
        """Set a property, in place of an earlier value."""
        self.ignore(name, f"{source} overrides it")
        self.values[name], self.sources[name] = value.strip(), source

    def take(self, *names: str, default: str = "") -> str:
        """Return the first of these properties that has a value, and count it as applied."""
        for name in names:
            if self.values.get(name):
                self._taken.add(self.source(name))
                return self.values[name]
        return default

    def take_variable(self, *names: str, default: str = "") -> str:
        """Like `take`, for variables of an image's own scripts."""
        for name in names:
            if self.environment.get(name):
                self._taken.add(name)
                return self.environment[name]
        return default

    def untaken(self) -> dict[str, str]:
        """Return the properties that nothing has applied yet."""
        return {name: value for name, value in self.values.items() if self.source(name) not in self._taken}

    def ignore(self, name: str, reason: str) -> None:
        """Record why a property has no effect."""
        if name in self.sources:
            self._reasons[self.sources[name]] = reason

    def source(self, name: str) -> str:
        """Return where a property was set, or else the variable that would set it."""
        spelled = name.upper().replace("_", "__").replace("-", "___").replace(".", "_")
        return self.sources.get(name, f"KAFKA_CFG_{spelled}" if self.is_bitnami else f"KAFKA_{spelled}")

    def error(self, name: str, problem: str, remedy: str) -> LabError:
        """Return the error for a property that cannot be applied."""
        return LabError(f"{self.source(name)} {problem}.", remedy, USAGE)

    def warnings(self) -> list[str]:
        """Name everything that was not applied. Values are left out, because any of them may be a secret."""
        by_reason: dict[str, list[str]] = {}
        own = [name for name in self.environment if name in NODE_VARIABLES]
        stated = {*own, *_kafka_variables(self.environment), *self.sources.values(), *self._reasons}
        for source in sorted(stated - self._taken):
            by_reason.setdefault(self._reasons.get(source, "this node does not use it"), []).append(source)
        return [f"Warning: no effect ({reason}): {', '.join(sources)}" for reason, sources in by_reason.items()]


def kafka_sources(environment: Mapping[str, str]) -> list[str]:
    """Return the names of the variables and mounted files that are meant for a Kafka image."""
    return _kafka_variables(environment) + [path for path, _ in _MOUNTED_FILES if os.path.exists(path)]


def _kafka_variables(environment: Mapping[str, str]) -> list[str]:
    return sorted(name for name in environment if name.startswith(_PREFIXES) or name in _UNPREFIXED)


def describes_node(environment: Mapping[str, str]) -> bool:
    """Whether a container has broker configs for a Kafka image. A client's KAFKA_BOOTSTRAP_SERVERS is none."""
    names = UNKNOWN.config_names(environment).values()
    has_configs = any(name in DEFINITIONS or name in (*NODE_KEYS, ZOOKEEPER) for name in names)
    return has_configs or any(name in environment for name in _BITNAMI_VARIABLES) or _mounted_file() is not None


def of_container(environment: Mapping[str, str]) -> Settings:
    """Read the variables and the mounted file. Raises LabError.

    The replaced image's name is unknown here, so variables apply both with and without `CFG_`.
    """
    file, image = _mounted_file() or (None, BITNAMI if _has_bitnami_variables(environment) else APACHE)
    settings = Settings(environment, values=dict(image.defaults)) if file is None else of_file(file, {}, environment)
    settings.is_bitnami = image is not APACHE
    if file is None or not image.file_disables_variables:
        names = replace(image, reads_plain=True, reads_cfg=True).config_names(environment)
        own_names = image.config_names(environment)
        for variable in [*(name for name in names if name not in own_names), *own_names]:
            settings.put(names[variable], environment[variable], variable)
    return settings


def of_file(file: Path, overrides: Mapping[str, str], environment: Mapping[str, str]) -> Settings:
    """Read the arguments of `kafka-server-start`. Raises LabError."""
    settings = Settings(environment)
    for name, value in load_properties(file).items():
        settings.put(name, value, f"{name} in {file}")
    for name, value in overrides.items():
        settings.put(name, value, f"--override {name}")
    return settings


def comma_separated(text: str) -> list[str]:
    """Split a config's list."""
    return [part.strip() for part in text.split(",") if part.strip()]


def _mounted_file() -> tuple[Path, Image] | None:
    return next(((Path(path), image) for path, image in _MOUNTED_FILES if os.path.exists(path)), None)


def _has_bitnami_variables(environment: Mapping[str, str]) -> bool:
    """Files for other images often have a stray variable of Bitnami's, but only those images read CLUSTER_ID."""
    prefixed = UNKNOWN.config_names(name for name in environment if name.startswith("KAFKA_CFG_"))
    if {*NODE_KEYS, ZOOKEEPER} & {*prefixed.values()}:
        return True
    return "CLUSTER_ID" not in environment and any(name in environment for name in _BITNAMI_VARIABLES)
