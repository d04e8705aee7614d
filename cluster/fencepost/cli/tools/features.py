"""`fencepost features`: levels of cluster-wide features, with kafka-features' flags and output."""

from __future__ import annotations

from typing import Annotated

import typer

from fencepost.cli.tools import kafka_options
from fencepost.tools.errors import usage

ACTIONS = ("describe", "upgrade", "downgrade", "disable")

ActionArgument = Annotated[str, typer.Argument(help="describe, upgrade, downgrade or disable.")]
FeatureOption = Annotated[list[str] | None, typer.Option(help="Feature to change: name=level; repeatable.")]
UnsafeOption = Annotated[bool, typer.Option("--unsafe", help="Downgrade even if metadata may be lost.")]
DryRunOption = Annotated[bool, typer.Option("--dry-run", help="Validate the change without applying it.")]

UPGRADE, SAFE_DOWNGRADE, UNSAFE_DOWNGRADE = 1, 2, 3
_RELEASES = (
    ("3.3", 4),
    ("3.4", 8),
    ("3.5", 9),
    ("3.6", 12),
    ("3.7", 15),
    ("3.8", 20),
    ("3.9", 21),
    ("4.0", 22),
    ("4.1", 26),
    ("4.2", 28),
    ("4.3", 30),
    ("4.4", 31),
)
"""Kafka's releases, with the level of metadata.version that each calls IV0."""
_WORDS = {"upgrade": "upgraded to", "downgrade": "downgraded to", "disable": "disabled"}


def register(app: typer.Typer) -> None:
    app.command("features")(features)


def features(
    action: ActionArgument,
    *,
    bootstrap_server: kafka_options.BootstrapOption = None,
    bootstrap_controller: kafka_options.BootstrapControllerOption = None,
    feature: FeatureOption = None,
    unsafe: UnsafeOption = False,
    dry_run: DryRunOption = False,
    command_config: kafka_options.CommandConfigOption = None,
    command_property: kafka_options.CommandPropertyOption = None,
    timeout: kafka_options.TimeoutOption = kafka_options.DEFAULT_TIMEOUT_MS,
) -> None:
    """Describe or change features, as kafka-features does."""
    from fencepost.tools.admin.cluster import describe_features, update_features

    if action not in ACTIONS:
        raise usage(f"Unknown action {action}.", "Write describe, upgrade, downgrade or disable.")
    levels = {} if action == "describe" else _levels(feature or [], disable=action == "disable")
    with kafka_options.admin_client(
        bootstrap_server, command_config, command_property, timeout, is_strict=False, controllers=bootstrap_controller
    ) as client:
        if action == "describe":
            for each in describe_features(client):
                oldest, newest, finalized = (
                    _level_text(each.name, number) for number in (each.oldest, each.newest, each.level)
                )
                typer.echo(
                    f"Feature: {each.name}\tSupportedMinVersion: {oldest}\tSupportedMaxVersion: {newest}\t"
                    f"FinalizedVersionLevel: {finalized}\tEpoch: {each.epoch}"
                )
            return
        downgrade = UNSAFE_DOWNGRADE if unsafe else SAFE_DOWNGRADE
        update_features(client, levels, UPGRADE if action == "upgrade" else downgrade, validate_only=dry_run)
    for name, level in levels.items():
        verb = "can be" if dry_run else "was"
        typer.echo(f"{name} {verb} {_WORDS[action]}{'' if action == 'disable' else f' {level}'}.")


def _level_text(name: str, level: int) -> str:
    """Format a level as Kafka does: metadata.version is named after the release that introduced it."""
    if name != "metadata.version":
        return str(level)
    release, first = max((each for each in _RELEASES if each[1] <= level), key=lambda each: each[1])
    return f"{release}-IV{level - first}"


def _levels(texts: list[str], *, disable: bool) -> dict[str, int]:
    if not texts:
        raise usage("You must specify at least one feature.", "Add --feature eligible.leader.replicas.version=1.")
    levels: dict[str, int] = {}
    for text in texts:
        name, equals, level = text.partition("=")
        if disable != (not equals) or (equals and not level.strip().isdigit()):
            form = "name" if disable else "name=level, the level a number"
            raise usage(f"Can't parse feature {text!r}.", f"Write {form}; `fencepost features describe` shows them.")
        wanted = 0 if disable else int(level)
        if levels.setdefault(name.strip(), wanted) != wanted:
            raise usage(f"Feature {name.strip()} is named more than once.", "Give each feature one level.")
    return levels
