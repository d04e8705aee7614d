"""`fencepost acls`: list, add and remove ACLs, with kafka-acls' flags and output."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Annotated

import typer

from fencepost.cli.show import show_lines
from fencepost.cli.tools import kafka_options
from fencepost.tools.errors import usage

if TYPE_CHECKING:
    from fencepost.base.security.acls import Acl, AclFilter, Operation, Pattern, Permission, Resource

Names = list[str] | None
PrincipalsOption = Annotated[
    Names, typer.Option("--principal", help="With --list: show only this principal, such as User:alice.")
]
AllowOption = Annotated[
    Names, typer.Option("--allow-principal", help="Principal to allow, such as User:alice or User:*.")
]
DenyOption = Annotated[
    Names, typer.Option("--deny-principal", help="Principal to deny. DENY takes precedence over ALLOW.")
]
AllowHostOption = Annotated[Names, typer.Option("--allow-host", help="Client IP address. Default: any.")]
DenyHostOption = Annotated[Names, typer.Option("--deny-host", help="Client IP address. Default: any.")]
OperationOption = Annotated[Names, typer.Option("--operation", help="Read, Write, Describe, ...; All by default.")]
TopicsOption = Annotated[Names, typer.Option("--topic", help="Topic name, or * for all.")]
GroupsOption = Annotated[Names, typer.Option("--group", help="Group ID, or * for all.")]
TransactionsOption = Annotated[Names, typer.Option("--transactional-id", help="Transactional ID, or * for all.")]
PatternOption = Annotated[
    str,
    typer.Option("--resource-pattern-type", help="literal or prefixed. --list and --remove also take match or any."),
]


def register(app: typer.Typer) -> None:
    app.command("acls")(acls)


def acls(
    *,
    bootstrap_server: kafka_options.BootstrapOption = None,
    bootstrap_controller: kafka_options.BootstrapControllerOption = None,
    command_config: kafka_options.CommandConfigOption = None,
    command_property: kafka_options.CommandPropertyOption = None,
    add: Annotated[bool, typer.Option("--add", help="Add ACLs.")] = False,
    remove: Annotated[bool, typer.Option("--remove", help="Remove ACLs.")] = False,
    list_: Annotated[bool, typer.Option("--list", help="List ACLs.")] = False,
    principal: PrincipalsOption = None,
    allow_principal: AllowOption = None,
    deny_principal: DenyOption = None,
    allow_host: AllowHostOption = None,
    deny_host: DenyHostOption = None,
    operation: OperationOption = None,
    topic: TopicsOption = None,
    group: GroupsOption = None,
    transactional_id: TransactionsOption = None,
    cluster: Annotated[bool, typer.Option("--cluster", help="The cluster resource.")] = False,
    resource_pattern_type: PatternOption = "literal",
    producer: Annotated[bool, typer.Option("--producer", help="The ACLs that a producer needs.")] = False,
    consumer: Annotated[bool, typer.Option("--consumer", help="The ACLs that a consumer needs.")] = False,
    idempotent: Annotated[bool, typer.Option("--idempotent", help="With --producer: add IdempotentWrite.")] = False,
    force: Annotated[bool, typer.Option("--force", help="Do not ask for confirmation.")] = False,
) -> None:
    """Show and change access control lists, as kafka-acls does."""
    from fencepost.base.security.acls import CLUSTER_NAME, AclFilter, Permission, Resource
    from fencepost.tools.admin import acls as acl_calls

    action = kafka_options.only_action({"--list": list_, "--add": add, "--remove": remove})
    pattern = _pattern(resource_pattern_type, is_new=add)
    if list_:
        principals = {"--allow-principal": allow_principal, "--deny-principal": deny_principal}
        hosts = {"--allow-host": allow_host, "--deny-host": deny_host}
        kafka_options.reject_with(action, {**principals, **hosts, "--producer": producer, "--consumer": consumer})
    elif not {*(principal or ())} <= {*(allow_principal or ()), *(deny_principal or ())}:
        raise usage("--principal belongs to --list.", "Use --allow-principal or --deny-principal.")
    if idempotent and not (producer or operation or list_):
        raise usage("--idempotent needs --producer.", "Add --producer, or use --cluster --operation IdempotentWrite.")
    resources = [
        *((Resource.TOPIC, name) for name in topic or ()),
        *((Resource.GROUP, name) for name in group or ()),
        *((Resource.TRANSACTIONAL_ID, name) for name in transactional_id or ()),
        *([(Resource.CLUSTER, CLUSTER_NAME)] if cluster or idempotent else ()),
    ]
    if operation and (producer or consumer):
        roles = _operations(None, producer=producer, consumer=consumer, idempotent=idempotent)
        is_ignored = not _includes(roles, operation, resources)
        kafka_options.reject_with("--producer" if producer else "--consumer", {"--operation": is_ignored})
    grants = [
        *((name, host, Permission.ALLOW) for name in allow_principal or () for host in allow_host or ("*",)),
        *((name, host, Permission.DENY) for name in deny_principal or () for host in deny_host or ("*",)),
    ]
    if action != "--list" and not resources:
        raise usage("You must provide at least one resource.", "Add --topic, --group, --transactional-id or --cluster.")
    if add and not grants:
        raise usage("No principal was given.", "Add --allow-principal User:alice, or --deny-principal.")
    timeout = kafka_options.DEFAULT_TIMEOUT_MS
    with kafka_options.admin_client(
        bootstrap_server, command_config, command_property, timeout, is_strict=True, controllers=bootstrap_controller
    ) as client:
        if list_:
            filters = [AclFilter(resource, pattern, name) for resource, name in resources] or [AclFilter()]
            matching = [acl for acl in acl_calls.find(client, filters) if not principal or acl.principal in principal]
            show_lines(acl_calls.lines("Current", matching))
            return
        operations = _operations(operation, producer=producer, consumer=consumer, idempotent=idempotent)
        if add:
            entries = _entries(resources, pattern, grants, operations)
            show_lines(acl_calls.lines("Adding", entries))
            acl_calls.create(client, entries)
            return
        filters = _filters(resources, pattern, grants, operations)
        matching = acl_calls.find(client, filters)
        show_lines(acl_calls.lines("Removing", matching))
        if matching and (force or typer.confirm("Are you sure you want to remove these ACLs?")):
            acl_calls.delete(client, filters)


def _pattern(text: str, *, is_new: bool) -> Pattern:
    from fencepost.base.security.acls import Pattern

    pattern = Pattern.__members__.get(text.upper())
    if pattern is None or (is_new and pattern not in (Pattern.LITERAL, Pattern.PREFIXED)):
        raise usage(f"Invalid --resource-pattern-type {text}.", "Write literal or prefixed.")
    return pattern


def _operations(
    texts: Names, *, producer: bool, consumer: bool, idempotent: bool
) -> Sequence[Mapping[Resource, Sequence[Operation]]]:
    """Return the requested operations by resource type. Raises LabError (usage)."""
    from fencepost.base.security.acls import Operation, Resource
    from fencepost.tools.admin.acls import CONSUMER, IDEMPOTENT, PRODUCER

    if producer or consumer:
        roles = (PRODUCER, producer), (IDEMPOTENT, idempotent), (CONSUMER, consumer)
        return [role for role, is_requested in roles if is_requested]
    by_name = {operation.name.replace("_", ""): operation for operation in Operation if operation is not Operation.ANY}
    for text in texts or ():
        if text.replace("_", "").upper() not in by_name:
            raise usage(f"Unknown operation {text}.", "Read, Write, Create, Delete, Alter, Describe, All, ...")
    operations = [by_name[text.replace("_", "").upper()] for text in texts or ["All"]]
    return [dict.fromkeys(Resource, operations)]


def _includes(
    roles: Sequence[Mapping[Resource, Sequence[Operation]]], texts: Names, resources: Sequence[tuple[Resource, str]]
) -> bool:
    """Whether the roles have the named operations on every resource. Raises LabError (usage)."""
    (named,) = _operations(texts, producer=False, consumer=False, idempotent=False)
    return all(
        any(operation in role.get(kind, ()) for role in roles) for kind, _ in resources for operation in named[kind]
    )


def _entries(
    resources: Sequence[tuple[Resource, str]],
    pattern: Pattern,
    grants: Sequence[tuple[str, str, Permission]],
    operations: Sequence[Mapping[Resource, Sequence[Operation]]],
) -> list[Acl]:
    from fencepost.base.security.acls import Acl, Operation, Pattern, Resource
    from fencepost.tools.admin.acls import SUPPORTED

    entries: dict[Acl, None] = {}
    for resource, name in resources:
        for operation in [operation for table in operations for operation in table.get(resource, ())]:
            if operation not in (Operation.ALL, *SUPPORTED[resource]):
                names = ", ".join(operation.name for operation in SUPPORTED[resource])
                raise usage(f"Resources of type {resource.name} have no operation {operation.name}.", f"{names}, ALL.")
            own = Pattern.LITERAL if resource is Resource.CLUSTER and pattern is Pattern.PREFIXED else pattern
            entries |= {
                Acl(resource, own, name, user, host, operation, allowed): None for user, host, allowed in grants
            }
    if not entries:
        raise usage("--producer and --consumer have no operation for these resources.", "Add --topic.")
    return list(entries)


def _filters(
    resources: Sequence[tuple[Resource, str]],
    pattern: Pattern,
    grants: Sequence[tuple[str, str, Permission]],
    operations: Sequence[Mapping[Resource, Sequence[Operation]]],
) -> list[AclFilter]:
    """Return the deletion filters. Without principals, they match all ACLs of the resources."""
    from fencepost.base.security.acls import AclFilter

    if not grants:
        return [AclFilter(resource, pattern, name) for resource, name in resources]
    return [
        AclFilter(acl.resource, acl.pattern, acl.name, acl.principal, acl.host, acl.operation, acl.permission)
        for acl in _entries(resources, pattern, grants, operations)
    ]
