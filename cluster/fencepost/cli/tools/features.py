"""`fencepost features`: levels of cluster-wide features, with kafka-features' flags and output."""

from __future__ import annotations

from typing import Annotated

import typer

from fencepost.base.features import METADATA_FEATURE, STREAMS_FEATURE
from fencepost.cli.show import say
from fencepost.cli.tools import kafka_options
from fencepost.tools.admin.release_levels import levels_of_release, metadata_level_name
from fencepost.tools.errors import usage

ACTIONS = ("describe", "upgrade", "downgrade", "disable")

ActionArgument = Annotated[str, typer.Argument(help="describe, upgrade, downgrade or disable.")]
FeatureOption = Annotated[list[str] | None, typer.Option(help="Feature to change: name=level; repeatable.")]
ReleaseOption = Annotated[str | None, typer.Option(help="Set all features to the levels of a release, such as 4.2.")]
UnsafeOption = Annotated[bool, typer.Option("--unsafe", help="Downgrade even if metadata may be lost.")]
DryRunOption = Annotated[bool, typer.Option("--dry-run", help="Validate the change without applying it.")]

UPGRADE, SAFE_DOWNGRADE, UNSAFE_DOWNGRADE = 1, 2, 3
_WORDS = {"upgrade": "upgraded to", "downgrade": "downgraded to", "disable": "disabled"}


def register(app: typer.Typer) -> None:
    app.command("features")(features)


def features(
    action: ActionArgument,
    *,
    bootstrap_server: kafka_options.BootstrapOption = None,
    bootstrap_controller: kafka_options.BootstrapControllerOption = None,
    feature: FeatureOption = None,
    release_version: ReleaseOption = None,
    unsafe: UnsafeOption = False,
    dry_run: DryRunOption = False,
    command_config: kafka_options.CommandConfigOption = None,
    command_property: kafka_options.CommandPropertyOption = None,
    timeout: kafka_options.TimeoutOption = kafka_options.DEFAULT_TIMEOUT_MS,
) -> None:
    """Describe or change features, as kafka-features does."""
    from fencepost.base.config.ignored import ignored_levels
    from fencepost.cli.ignored_configs import warn_unless_apache_kafka
    from fencepost.tools.admin.cluster import describe_features, has_streams_groups, update_features

    if action not in ACTIONS:
        raise usage(f"Unknown action {action}.", "Write describe, upgrade, downgrade or disable.")
    if release_version is not None:
        levels = _release_levels(action, release_version, has_features=bool(feature))
    else:
        levels = {} if action == "describe" else _levels(feature or [], disable=action == "disable")
    with kafka_options.admin_client(
        bootstrap_server, command_config, command_property, timeout, is_strict=False, controllers=bootstrap_controller
    ) as client:
        if action == "describe":
            for described in describe_features(client):
                text_of = metadata_level_name if described.name == METADATA_FEATURE else str
                oldest, newest, finalized = map(text_of, (described.oldest, described.newest, described.level))
                typer.echo(
                    f"Feature: {described.name}\tSupportedMinVersion: {oldest}\tSupportedMaxVersion: {newest}\t"
                    f"FinalizedVersionLevel: {finalized}\tEpoch: {described.epoch}"
                )
            return
        downgrade = UNSAFE_DOWNGRADE if unsafe else SAFE_DOWNGRADE
        update_features(client, levels, UPGRADE if action == "upgrade" else downgrade, validate_only=dry_run)
        if levels.get(STREAMS_FEATURE) and not bootstrap_controller and not has_streams_groups(client):
            say(f"{STREAMS_FEATURE} has no effect, because these brokers do not support Streams groups (KIP-1071).")
        warn_unless_apache_kafka(client, ignored_levels(levels))
    for name, level in levels.items():
        verb = "can be" if dry_run else "was"
        typer.echo(f"{name} {verb} {_WORDS[action]}{'' if action == 'disable' else f' {level}'}.")


def _release_levels(action: str, release: str, *, has_features: bool) -> dict[str, int]:
    if action not in ("upgrade", "downgrade"):
        raise usage(f"{action} does not take --release-version.", "Use it with upgrade or downgrade.")
    if has_features:
        raise usage("Can not specify `release-version` with other feature flags.", "Remove one of them.")
    # An upgrade leaves a feature alone that was enabled ahead of its release.
    return {name: level for name, level in sorted(levels_of_release(release).items()) if level or action == "downgrade"}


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
