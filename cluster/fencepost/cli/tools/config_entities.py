"""The options with which `fencepost configs` selects an entity, and their validation."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Annotated

import typer

from fencepost.tools.errors import usage

TypeOption = Annotated[
    list[str] | None, typer.Option("--entity-type", help="topics, brokers, groups, users, clients.", metavar="TYPE")
]
NameOption = Annotated[
    list[str] | None,
    typer.Option(
        "--entity-name",
        "--entity-default",
        help="Topic, broker ID, group, user or client ID. Use --entity-default for the default.",
        metavar="[NAME]",
    ),
]
TopicOption = Annotated[str | None, typer.Option(help="Short for --entity-type topics --entity-name.")]
BrokerOption = Annotated[str | None, typer.Option(help="Short for --entity-type brokers --entity-name.")]
GroupOption = Annotated[str | None, typer.Option(help="Short for --entity-type groups --entity-name.")]
ClientOption = Annotated[str | None, typer.Option(help="Short for --entity-type clients --entity-name.")]
UserOption = Annotated[str | None, typer.Option(help="Short for --entity-type users --entity-name.")]
BrokerDefaultsOption = Annotated[bool, typer.Option("--broker-defaults", help="The defaults for all brokers.")]
ClientDefaultsOption = Annotated[bool, typer.Option("--client-defaults", help="The defaults for all clients.")]
UserDefaultsOption = Annotated[bool, typer.Option("--user-defaults", help="The defaults for all users.")]

OPTIONAL_VALUES = {"--entity-default": ""}
"""`--entity-default` is parsed as an empty name, so that names stay aligned with their types."""

QUOTA_TYPES = ("users", "clients")
_TYPES = ("topics", "brokers", "groups", *QUOTA_TYPES)

Chosen = tuple[str, str | None]
"""An entity type and name. The name is empty for the default entity, and None for all entities."""


def chosen_entities(
    types: Sequence[str], names: Sequence[str], flags: Sequence[tuple[str, str, str | bool | None]]
) -> list[Chosen]:
    """Return the selected entity, or a user and client pair. Raises LabError (usage).

    `flags` has the shorthand options such as `--topic`, each as (option, entity type, value).
    """
    given = [(option, kind, value) for option, kind, value in flags if value not in (None, False)]
    if given and (types or names):
        raise usage(
            f"--entity-type, --entity-name and --entity-default cannot be given together with {given[0][0]}.",
            "Use only one of the two forms.",
        )
    entities: list[Chosen] = [(kind, "" if value is True else str(value)) for _, kind, value in given]
    if not given:
        if len(names) > len(types):
            raise usage("More entity names specified than entity types.", "Add an --entity-type for each name.")
        entities = list(zip(types, [*names, *[None] * (len(types) - len(names))], strict=True))
    kinds = [kind for kind, _ in entities]
    if not kinds:
        raise usage("At least one entity type must be specified.", "Add --entity-type topics or --entity-type brokers.")
    if len(kinds) > 1 and sorted(kinds) != sorted(QUOTA_TYPES):
        raise usage("Only 'users' and 'clients' entity types may be specified together.", "Configure one at a time.")
    for kind, name in entities:
        _check(kind, name)
    return entities


def _check(kind: str, name: str | None) -> None:
    if kind not in _TYPES:
        raise usage(
            f"Invalid entity type {kind}, the entity type must be one of {', '.join(_TYPES)}.",
            "This command does not support loggers, client metrics or IP quotas.",
        )
    if name == "" and kind in ("topics", "groups"):
        raise usage(f"The entity type {kind} has no default entity.", "Add --entity-name.")
    if name and kind == "brokers" and not name.isdecimal():
        raise usage(
            f"The entity name for brokers must be a valid integer broker id, found: {name}",
            "`fencepost ps [--name NAME]` shows ids.",
        )
