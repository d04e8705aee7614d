"""Requests and output of the `acls` command, and the ACLs that --producer and --consumer stand for."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from fencepost.base.security.acls import Acl, AclFilter, Operation, Pattern, Permission, Resource
from fencepost.lab.client.acl_fields import creation_fields, filter_fields
from fencepost.protocol.wire import ApiKey
from fencepost.tools.client.protocol_client import ProtocolClient, check_result

ERROR_PREFIX = "Error while executing ACL command"

SUPPORTED: Mapping[Resource, Sequence[Operation]] = {
    Resource.TOPIC: (
        Operation.READ,
        Operation.WRITE,
        Operation.CREATE,
        Operation.DESCRIBE,
        Operation.DELETE,
        Operation.ALTER,
        Operation.DESCRIBE_CONFIGS,
        Operation.ALTER_CONFIGS,
    ),
    Resource.GROUP: (
        Operation.READ,
        Operation.DESCRIBE,
        Operation.DELETE,
        Operation.DESCRIBE_CONFIGS,
        Operation.ALTER_CONFIGS,
    ),
    Resource.CLUSTER: (
        Operation.CREATE,
        Operation.CLUSTER_ACTION,
        Operation.DESCRIBE_CONFIGS,
        Operation.ALTER_CONFIGS,
        Operation.IDEMPOTENT_WRITE,
        Operation.ALTER,
        Operation.DESCRIBE,
    ),
    Resource.TRANSACTIONAL_ID: (Operation.DESCRIBE, Operation.WRITE),
}
"""The operations that each resource type supports, in addition to ALL."""

PRODUCER: Mapping[Resource, Sequence[Operation]] = {
    Resource.TOPIC: (Operation.WRITE, Operation.DESCRIBE, Operation.CREATE),
    Resource.TRANSACTIONAL_ID: (Operation.WRITE, Operation.DESCRIBE),
}
IDEMPOTENT: Mapping[Resource, Sequence[Operation]] = {Resource.CLUSTER: (Operation.IDEMPOTENT_WRITE,)}
CONSUMER: Mapping[Resource, Sequence[Operation]] = {
    Resource.TOPIC: (Operation.READ, Operation.DESCRIBE),
    Resource.GROUP: (Operation.READ,),
}
"""The operations that `--producer`, `--idempotent` and `--consumer` grant."""


def create(client: ProtocolClient, acls: Sequence[Acl]) -> None:
    """Create ACLs. Raises LabError."""
    for result in client.send(ApiKey.CREATE_ACLS, {"creations": [creation_fields(acl) for acl in acls]}).results:
        check_result(result, ERROR_PREFIX)


def find(client: ProtocolClient, filters: Sequence[AclFilter]) -> list[Acl]:
    """Return the ACLs that match any filter. Raises LabError."""
    acls: list[Acl] = []
    for acl_filter in filters:
        response = client.send(ApiKey.DESCRIBE_ACLS, filter_fields(acl_filter))
        check_result(response, ERROR_PREFIX)
        acls += sorted(_acl(resource, entry) for resource in response.resources for entry in resource.acls)
    return list(dict.fromkeys(acls))


def delete(client: ProtocolClient, filters: Sequence[AclFilter]) -> None:
    """Delete the ACLs that match the filters. Raises LabError."""
    response = client.send(ApiKey.DELETE_ACLS, {"filters": [filter_fields(acl_filter) for acl_filter in filters]})
    for filter_result in response.filter_results:
        for result in (filter_result, *filter_result.matching_acls):
            check_result(result, ERROR_PREFIX)


def lines(title: str, acls: Iterable[Acl]) -> Iterator[str]:
    """Yield the output lines for ACLs, grouped by resource."""
    by_resource: dict[tuple[Resource, str, Pattern], list[Acl]] = {}
    for acl in acls:
        by_resource.setdefault((acl.resource, acl.name, acl.pattern), []).append(acl)
    for (resource, name, pattern), entries in by_resource.items():
        resource_text = f"ResourcePattern(resourceType={resource.name}, name={name}, patternType={pattern.name})"
        yield f"{title} ACLs for resource `{resource_text}`: "
        for acl in entries:
            grant = f"operation={acl.operation.name}, permissionType={acl.permission.name}"
            yield f" \t(principal={acl.principal}, host={acl.host}, {grant}) "
        yield ""


def _acl(resource: Any, entry: Any) -> Acl:
    return Acl(
        Resource(resource.resource_type),
        Pattern(resource.pattern_type),
        resource.resource_name,
        entry.principal,
        entry.host,
        Operation(entry.operation),
        Permission(entry.permission_type),
    )
