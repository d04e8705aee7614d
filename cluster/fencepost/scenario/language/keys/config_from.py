"""A client's `config-from`, and the section `client-files` that replaces it: where each setting came from.

The values themselves are merged into the client's own keys, so a saved run needs no file.
"""

from __future__ import annotations

from typing import Annotated, Literal

from pydantic import BeforeValidator, Field

from fencepost.lab.strict_models import ConfigText, Strict

CONFIG_FROM = "config-from"
CLIENT_FILES = "client-files"

Side = Literal["producer", "consumer"]
Style = Literal["properties", "ini", "json", "yaml", "toml", "dotnet", "spring-yaml", "spring-properties"]


class Place(Strict):
    """A key in a file, or a section if `key` is empty. `file` is spelled as in the scenario."""

    file: str
    section: str = ""
    key: str = ""
    style: Style = "properties"
    profile: str = ""

    def __str__(self) -> str:
        return f"{self.key} in {self.file}" if self.key else self.file


class Origin(Strict):
    """A value that a file gave to `setting`, which is a name in `config`, `acks` or `transactional-id`."""

    setting: str
    place: Place
    side: Side | None = None
    value: ConfigText = ""
    variables: list[str] = Field(default_factory=list, description="The placeholders whose defaults were used.")
    problem: str = Field(default="", description="Why the value is unknown, so that the scenario must state it.")


class Home(Strict):
    """The section in which a new setting of one side belongs."""

    side: Side
    place: Place


class ClientFiles(Strict):
    """The files of one client."""

    files: list[str]
    origins: list[Origin] = Field(default_factory=list)
    homes: list[Home] = Field(default_factory=list)
    not_used: list[str] = Field(default_factory=list)

    def origin(self, setting: str, value: object) -> Origin | None:
        """Return where a setting's value came from, or None if that value is the scenario's or a default."""
        matches = (each for each in self.origins if each.setting == setting and not each.problem)
        return next((each for each in matches if each.value == str(value)), None)


def _reject_unread(_: object) -> None:
    raise ValueError(
        "only a scenario's own file can name a client's files, and not a lesson, --set, the web UI or the HTTP API. "
        "Write the settings under config"
    )


ConfigFrom = Annotated[str | list[str] | None, BeforeValidator(_reject_unread)]
"""The key is replaced when the scenario's file is read, so a document that still has it is invalid."""
