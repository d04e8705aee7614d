"""Requests and output of the `acls` command, and the ACLs that --producer and --consumer stand for."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from fencepost.base.security.acls import Acl, AclFilter, Operation, Pattern, Permission, Resource
from fencepost.tools.errors import kafka_errors

if TYPE_CHECKING:
    from confluent_kafka.admin import AdminClient

DOING = "Error while executing ACL command"
_TIMEOUT_S = 15.0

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
    Resource.CLUSTER: (Operation.IDEMPOTENT_WRITE,),
}
CONSUMER: Mapping[Resource, Sequence[Operation]] = {
    Resource.TOPIC: (Operation.READ, Operation.DESCRIBE),
    Resource.GROUP: (Operation.READ,),
}
"""The operations that `--producer` and `--consumer` grant."""


def create(admin: AdminClient, acls: Sequence[Acl]) -> None:
    """Create entries. Raises LabError."""
    with kafka_errors(DOING):
        for future in admin.create_acls([_binding(acl) for acl in acls], request_timeout=_TIMEOUT_S).values():
            future.result()


def find(admin: AdminClient, wanted: AclFilter) -> list[Acl]:
    """Return the ACLs that match a filter. Raises LabError."""
    with kafka_errors(DOING):
        return sorted(map(_from_binding, admin.describe_acls(_filter(wanted), request_timeout=_TIMEOUT_S).result()))


def delete(admin: AdminClient, filters: Sequence[AclFilter]) -> None:
    """Delete the ACLs that match the filters. Raises LabError."""
    with kafka_errors(DOING):
        for future in admin.delete_acls([_filter(each) for each in filters], request_timeout=_TIMEOUT_S).values():
            future.result()


def lines(title: str, acls: Iterable[Acl]) -> Iterator[str]:
    """Yield the output lines for ACLs, grouped by resource."""
    found: dict[tuple[Resource, str, Pattern], list[Acl]] = {}
    for acl in acls:
        found.setdefault((acl.resource, acl.name, acl.pattern), []).append(acl)
    for (resource, name, pattern), entries in found.items():
        resource_text = f"ResourcePattern(resourceType={resource.name}, name={name}, patternType={pattern.name})"
        yield f"{title} ACLs for resource `{resource_text}`: "
        for acl in entries:
            grant = f"operation={acl.operation.name}, permissionType={acl.permission.name}"
            yield f" \t(principal={acl.principal}, host={acl.host}, {grant}) "
        yield ""


def _binding(acl: Acl) -> Any:
    from confluent_kafka.admin import AclBinding

    return _to_binding(AclBinding, acl)


def _filter(wanted: AclFilter) -> Any:
    from confluent_kafka.admin import AclBindingFilter

    return _to_binding(AclBindingFilter, wanted)


def _to_binding(kind: Callable[..., Any], given: Acl | AclFilter) -> Any:
    from confluent_kafka.admin import AclOperation, AclPermissionType, ResourcePatternType, ResourceType

    return kind(
        ResourceType(int(given.resource)),
        given.name,
        ResourcePatternType(int(given.pattern)),
        given.principal,
        given.host,
        AclOperation(int(given.operation)),
        AclPermissionType(int(given.permission)),
    )


def _from_binding(found: Any) -> Acl:
    return Acl(
        Resource(found.restype.value),
        Pattern(found.resource_pattern_type.value),
        found.name,
        found.principal,
        found.host,
        Operation(found.operation.value),
        Permission(found.permission_type.value),
    )
