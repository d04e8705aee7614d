"""Decides which of a container's variables apply, and warns about the others."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from itertools import pairwise

from fencepost.base.security.listeners import PLAINTEXT
from fencepost.cli.servers.kafka_image.listeners import stated_protocols
from fencepost.cli.servers.kafka_image.settings import (
    NODE_VARIABLES,
    VERSION_VARIABLE,
    describes_node,
    kafka_sources,
    of_container,
)
from fencepost.cli.servers.service_links import is_service_link
from fencepost.cli.show import say
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.security.credentials import security_protocol

_OPTIONS = {
    "FENCEPOST_SECURITY": "--security",
    "FENCEPOST_PROFILE": "--profile",
    "FENCEPOST_CONFIG": "--config",
    "FENCEPOST_RACK": "--rack",
    "FENCEPOST_DATA_DIR": "--data-dir",
}
_ALL_OPTIONS = {**_OPTIONS, VERSION_VARIABLE: "--kafka-version"}
"""The release also applies to a node with a Kafka image's settings, so it does not replace them."""

_REPEATABLE = ("--config", "--rack")


def is_kafka_node(environment: Mapping[str, str]) -> bool:
    """Whether a container has the settings of a Kafka image, and no variable of ours that takes precedence."""
    return not _deciding_variables(environment) and describes_node(environment)


def warn_of_kafka_settings(environment: Mapping[str, str]) -> None:
    """Name the settings for a Kafka image in a container that does not use them."""
    if sources := kafka_sources(environment):
        remedy = f"remove {_own_settings(environment)}" if describes_node(environment) else "set KAFKA_NODE_ID"
        say(f"Warning: no effect: {', '.join(sources)}. To run one node as a Kafka image does, {remedy}.")


def require_stated_security(environment: Mapping[str, str], words: Sequence[str]) -> None:
    """Raise LabError if the command `words` lacks the TLS or login that the unused settings of Kafka ask for."""
    wanted = stated_protocols(of_container(environment)) - {PLAINTEXT}
    if not wanted:
        return
    parts = [part for word in words for part in word.split("=", 1)]
    security = dict(pairwise(parts)).get("--security") or environment.get("FENCEPOST_SECURITY")
    own = security_protocol(security) if security else PLAINTEXT
    if own != "SASL_SSL" and (missing := wanted - {own}):
        cause = f"Kafka's listeners ask for {' and '.join(sorted(missing))}, but this container would use {own}."
        remedy = f"To apply Kafka's settings, remove {_own_settings(environment)}. Or set FENCEPOST_SECURITY=both."
        raise LabError(cause, remedy, USAGE)


def explain_default_cluster(environment: Mapping[str, str]) -> None:
    """Without any setting, Kafka's images run one broker, so their users publish only its port."""
    if not _deciding_variables(environment):
        say(
            "Without settings, this container runs three brokers, and clients on the host need all of the ports "
            "9092-9094. For one broker on port 9092, as in Kafka's images, set KAFKA_NODE_ID=1."
        )


def _own_settings(environment: Mapping[str, str]) -> str:
    return " and ".join(_deciding_variables(environment)) or "the container's command"


def _deciding_variables(environment: Mapping[str, str]) -> list[str]:
    names = ("FENCEPOST_NODE_ID", "FENCEPOST_PORT", "FENCEPOST_ADVERTISED_HOST", *_OPTIONS)
    return [name for name in names if environment.get(name) and not is_service_link(name, environment[name])]


def cluster_options(environment: Mapping[str, str]) -> list[str]:
    """Return the options of `fencepost up` that the variables stand for. Warn about those of one node."""
    remedy = "Unset it and use the options of `fencepost up`, or set FENCEPOST_NODE_ID to run one node."
    _warn(environment, NODE_VARIABLES, "a whole cluster", remedy)
    names = [pair.partition("=")[0] for pair in environment.get("FENCEPOST_CONFIG", "").split()]
    options = ["--environment-configs", ",".join(names)]
    for name, option in _ALL_OPTIONS.items():
        if value := environment.get(name):
            options += [f"{option}={word}" for word in (value.split() if option in _REPEATABLE else [value])]
    return options


def warn_of_cluster_settings(environment: Mapping[str, str], command: str) -> None:
    """Warn if a variable configures a cluster, for a command that takes its cluster from a scenario."""
    _warn(environment, _ALL_OPTIONS, f"`{command}`", "Unset it: the command's scenario defines the cluster.")


def _warn(environment: Mapping[str, str], names: Iterable[str], what: str, remedy: str) -> None:
    for name in names:
        if environment.get(name) and not is_service_link(name, environment[name]):
            say(f"Warning: {name} does not apply to {what}, and is ignored. {remedy}")
