"""`fencepost configs`: show and change configs and client quotas, with kafka-configs' flags and output."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from fencepost.cli.min_isr_note import MIN_ISR, note_capped_min_isr
from fencepost.cli.show import show_lines
from fencepost.cli.tools import config_entities, kafka_options
from fencepost.cli.tools.config_entities import QUOTA_TYPES, Chosen, chosen_entities
from fencepost.lab.client.kafka_client import NoResponse
from fencepost.lab.errors import LabError
from fencepost.lab.topic_names import topic_remedy
from fencepost.tools.errors import usage

if TYPE_CHECKING:
    from fencepost.tools.admin.configs import ConfigCalls
    from fencepost.tools.client.protocol_client import ProtocolClient

DescribeOption = Annotated[bool, typer.Option("--describe", help="Show configs.")]
AlterOption = Annotated[bool, typer.Option("--alter", help="Change configs.")]
AllOption = Annotated[bool, typer.Option("--all", help="Include defaults, and show the source of each value.")]
AddOption = Annotated[str | None, typer.Option(help="Set: name=value,name=[value,value].", metavar="LIST")]
AddFileOption = Annotated[Path | None, typer.Option(help="Set the configs in a .properties file.", metavar="FILE")]
DeleteOption = Annotated[list[str] | None, typer.Option(help="Configs to remove: name,name.", metavar="LIST")]


def register(app: typer.Typer) -> None:
    parsed = kafka_options.kafka_command(optional_values=config_entities.OPTIONAL_VALUES)
    app.command("configs", cls=parsed)(configs)


def configs(
    *,
    bootstrap_server: kafka_options.BootstrapOption = None,
    bootstrap_controller: kafka_options.BootstrapControllerOption = None,
    describe: DescribeOption = False,
    alter: AlterOption = False,
    entity_type: config_entities.TypeOption = None,
    entity_name: config_entities.NameOption = None,
    topic: config_entities.TopicOption = None,
    broker: config_entities.BrokerOption = None,
    group: config_entities.GroupOption = None,
    client: config_entities.ClientOption = None,
    user: config_entities.UserOption = None,
    broker_defaults: config_entities.BrokerDefaultsOption = False,
    client_defaults: config_entities.ClientDefaultsOption = False,
    user_defaults: config_entities.UserDefaultsOption = False,
    show_all: AllOption = False,
    add_config: AddOption = None,
    add_config_file: AddFileOption = None,
    delete_config: DeleteOption = None,
    command_config: kafka_options.CommandConfigOption = None,
    command_property: kafka_options.CommandPropertyOption = None,
    timeout: kafka_options.TimeoutOption = kafka_options.DEFAULT_TIMEOUT_MS,
) -> None:
    """Describe or alter configs, client quotas and SCRAM credentials, as kafka-configs does.

    Loggers, client metrics and IP quotas are not supported.
    """
    from fencepost.base.config.ignored import ignored_quotas
    from fencepost.cli.ignored_configs import warn_if_cluster_ignores, warn_unless_apache_kafka
    from fencepost.tools.admin.configs import ConfigCalls, parse_added
    from fencepost.tools.property_files import load_properties

    action = kafka_options.only_action({"--describe": describe, "--alter": alter})
    flags = (
        ("--topic", "topics", topic),
        ("--broker", "brokers", broker),
        ("--group", "groups", group),
        ("--client", "clients", client),
        ("--user", "users", user),
        ("--broker-defaults", "brokers", broker_defaults),
        ("--client-defaults", "clients", client_defaults),
        ("--user-defaults", "users", user_defaults),
    )
    entities = chosen_entities(entity_type or [], entity_name or [], flags)
    added = {**load_properties(add_config_file), **(parse_added(add_config) if add_config else {})}
    deleted = [part.strip() for text in delete_config or [] for part in text.split(",")]
    _check_changes(action, entities, (*added, *deleted))
    is_quota = entities[0][0] in QUOTA_TYPES
    with kafka_options.admin_client(
        bootstrap_server,
        command_config,
        command_property,
        timeout,
        is_strict=not is_quota,
        controllers=bootstrap_controller,
    ) as admin:
        if is_quota:
            _clients(admin, entities, added, deleted)
            warn_unless_apache_kafka(admin, ignored_quotas(added))
        else:
            with _checking_topic(admin, entities[0], added):
                _configs(ConfigCalls(admin), entities[0], added, deleted, show_all=show_all)
            warn_if_cluster_ignores(admin, entities[0][0], added)
    if alter:
        kind, name = entities[0]
        default = f"default config for {kind} in the cluster"
        show_lines([f"Completed updating {f'config for {kind[:-1]} {name}' if name else default}."])


def _check_changes(action: str, entities: Sequence[Chosen], changes: Sequence[str]) -> None:
    """Raise LabError (usage) if the config changes do not match the action or the entity."""
    if action == "--describe" and changes:
        raise usage("--describe cannot change configs.", "Remove --add-config and --delete-config, or use --alter.")
    if action == "--alter" and not changes:
        raise usage(
            "At least one of --add-config, --add-config-file, or --delete-config must be specified with --alter.",
            "For example: --add-config min.insync.replicas=2.",
        )
    if action == "--alter" and any(name is None for _, name in entities):
        raise usage("An entity name must be specified with --alter.", "Add --entity-name, or --entity-default.")
    if any(map(_is_password, changes)) and (len(entities) > 1 or entities[0][0] != "users" or not entities[0][1]):
        raise usage(
            "SCRAM credentials can only be set for a user.", "For example: --entity-type users --entity-name alice."
        )


@contextmanager
def _checking_topic(client: ProtocolClient, chosen: Chosen, added: Mapping[str, str]) -> Iterator[None]:
    """Suggest a topic if the block fails for an unknown one, and explain a minimum ISR that it cannot have."""
    from fencepost.tools.admin.topics import replica_count

    topic = chosen[1] if chosen[0] == "topics" and not client.uses_controllers else None  # only brokers list topics
    try:
        yield
    except LabError as error:
        if topic and not isinstance(error, NoResponse) and topic not in (topics := client.topics()):
            raise LabError(error.cause, topic_remedy(topic, topics), error.exit_code) from None
        raise
    if topic and MIN_ISR in added:
        note_capped_min_isr(topic, added, replica_count(client, topic))


def _configs(
    calls: ConfigCalls, chosen: Chosen, added: Mapping[str, str], deleted: Sequence[str], *, show_all: bool
) -> None:
    """Alter an entity's configs, or describe them if there are no changes."""
    from fencepost.tools.admin.configs import Entity, describe_entity

    kind, name = chosen
    entities = [Entity(kind, entity_name) for entity_name in (calls.names(kind) if name is None else [name])]
    if added or deleted:
        calls.alter(entities[0], added, deleted)
        return
    for entity in entities:
        show_lines(describe_entity(entity, calls.settings(entity), show_all=show_all))


def _clients(
    client: ProtocolClient, entities: Sequence[Chosen], added: Mapping[str, str], deleted: Sequence[str]
) -> None:
    """Alter SCRAM credentials and user or client quotas, or describe them if there are no changes."""
    from fencepost.tools.admin.quotas import alter_quotas, quota_lines
    from fencepost.tools.admin.scram_users import alter_passwords, password_lines

    kind, name = entities[0]
    if not added and not deleted:
        show_lines(quota_lines(client, entities))
        show_lines(password_lines(client, name) if len(entities) == 1 and kind == "users" and name != "" else [])
        return
    passwords = {key: value for key, value in added.items() if _is_password(key)}
    deleted_passwords = [key for key in deleted if _is_password(key)]
    if passwords or deleted_passwords:
        alter_passwords(client, name or "", passwords, deleted_passwords)
    quotas = {key: value for key, value in added.items() if key not in passwords}
    if quotas or len(deleted_passwords) < len(deleted):
        alter_quotas(client, entities, quotas, [key for key in deleted if key not in deleted_passwords])


def _is_password(name: str) -> bool:
    """Whether a config is a password for one of the SCRAM mechanisms."""
    return name.startswith("SCRAM-")
