"""Options that several commands share, and their parsing."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Annotated

import typer

from fencepost.base.features import BROKER_VERSIONS, VERSION_CONFIG
from fencepost.base.limits import PORT_MAX
from fencepost.base.manual import manual_page
from fencepost.base.security.listeners import PLAINTEXT, Listener, parse_listeners
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.home import DEFAULT_NAME

NameOption = Annotated[str, typer.Option("--name", help="The cluster's name.", show_default=True)]
JsonOption = Annotated[bool, typer.Option("--json", help="Print JSON.")]
HttpOption = Annotated[
    int | None,
    typer.Option(metavar="PORT", min=0, max=PORT_MAX, help="Port for the HTTP API, metrics and web UI; 0 picks one."),
]

DEFAULT = DEFAULT_NAME
WHICH_COMMAND = f"Which command answers which question: {manual_page('scenarios.md#choose-a-command')}."

_IN_FILE = re.compile(r"\$\{file:(?P<path>[^:]+):(?P<name>[^}]+)\}")


def check_profile(text: str) -> None:
    """Raise LabError (usage) for an unknown timeout profile."""
    if text not in ("kafka", "steady", "fast"):
        raise LabError(
            f"{text!r} is not a profile.", "Choose --profile kafka, --profile steady or --profile fast.", USAGE
        )


def version_config(version: str, source: str = "--kafka-version") -> dict[str, str]:
    """Return the config for a Kafka release, or none for an empty one. Raises LabError (usage)."""
    if version and version not in BROKER_VERSIONS:
        remedy = f"Choose one of {', '.join(BROKER_VERSIONS)}. To test an older client, use `up --as-version`."
        raise LabError(f"{source}: {version!r} is not a supported Kafka release.", remedy, USAGE)
    return {VERSION_CONFIG: version} if version else {}


def read_listeners(listeners: str, advertised: str, protocol: str = PLAINTEXT) -> tuple[Listener, ...]:
    """Read Kafka's listeners and advertised.listeners. Raises LabError (usage)."""
    if advertised and not listeners:
        raise LabError("--advertised-listeners needs --listeners.", "Give both options.", USAGE)
    try:
        return parse_listeners(listeners, advertised, otherwise=protocol)
    except ValueError as error:
        remedy = "Write them as in Kafka: --listeners HOST://:9092,NETWORK://:29092."
        raise LabError(f"{error}.", remedy, USAGE) from None


def node_configs(texts: list[str]) -> dict[str, str]:
    """Parse --config. Raises LabError (usage).

    A value can be `${file:PATH:NAME}`, as with Kafka's FileConfigProvider. That keeps passwords out of the command
    line, process listings and stored settings.
    """
    return {name: _from_file(value) for name, value in properties(texts, "--config").items()}


def with_absolute_path(value: str) -> str:
    """Make a config's `${file:PATH:NAME}` reference independent of the current directory."""
    match = _IN_FILE.fullmatch(value)
    return value if match is None else f"${{file:{Path(match['path']).absolute()}:{match['name']}}}"


def _from_file(value: str) -> str:
    match = _IN_FILE.fullmatch(value)
    if match is None:
        return value
    from fencepost.tools.property_files import load_properties

    file_properties = load_properties(Path(match["path"]))
    if match["name"] not in file_properties:
        raise LabError(f"{match['path']} has no {match['name']}.", f"Write {match['name']}=... into it.", USAGE)
    return file_properties[match["name"]]


def properties(texts: list[str], option: str) -> dict[str, str]:
    """Read `name=value` pairs. Raises LabError (usage)."""
    pairs = [text.partition("=") for text in texts]
    for name, equals, _ in pairs:
        if not name or not equals:
            raise LabError(f"{option} {name!r} has no value.", "Write name=value.", USAGE)
    return {name: value for name, _, value in pairs}
