"""ACL entries, filters and authorization decisions (Kafka: `StandardAuthorizer`)."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import dataclass
from enum import IntEnum

from msgspec import Struct

WILDCARD = "*"
EVERY_USER = "User:*"
CLUSTER_NAME = "kafka-cluster"
"""The only name of a resource of the type CLUSTER."""
PROTECTS_CLUSTER = "fencepost.authorizer.protect.cluster"


class Resource(IntEnum):
    """A resource type, with Kafka's numbers (`ResourceType`)."""

    ANY = 1
    TOPIC = 2
    GROUP = 3
    CLUSTER = 4
    TRANSACTIONAL_ID = 5
    DELEGATION_TOKEN = 6
    USER = 7


class Pattern(IntEnum):
    """How a resource name is matched (`PatternType`). Filters may also use ANY, or MATCH for all that cover a name."""

    ANY = 1
    MATCH = 2
    LITERAL = 3
    PREFIXED = 4


class Operation(IntEnum):
    """An operation on a resource (`AclOperation`)."""

    ANY = 1
    ALL = 2
    READ = 3
    WRITE = 4
    CREATE = 5
    DELETE = 6
    ALTER = 7
    DESCRIBE = 8
    CLUSTER_ACTION = 9
    DESCRIBE_CONFIGS = 10
    ALTER_CONFIGS = 11
    IDEMPOTENT_WRITE = 12
    CREATE_TOKENS = 13
    DESCRIBE_TOKENS = 14
    TWO_PHASE_COMMIT = 15


class Permission(IntEnum):
    """Whether an ACL allows or denies (`AclPermissionType`)."""

    ANY = 1
    DENY = 2
    ALLOW = 3


_IMPLYING = {
    Operation.DESCRIBE: (Operation.DESCRIBE, Operation.READ, Operation.WRITE, Operation.DELETE, Operation.ALTER),
    Operation.DESCRIBE_CONFIGS: (Operation.DESCRIBE_CONFIGS, Operation.ALTER_CONFIGS),
}
"""Allowing any of the listed operations implies the key's operation. Denying one does not deny it."""

_OF_APPLICATIONS = (Operation.DESCRIBE, Operation.DESCRIBE_CONFIGS, Operation.CREATE, Operation.IDEMPOTENT_WRITE)
"""The operations on the cluster that can neither change an ACL or a login, nor bypass the ACLs of an existing topic."""


@dataclass(frozen=True, slots=True, order=True)
class Acl:
    """An access control entry bound to a resource pattern."""

    resource: Resource
    pattern: Pattern
    name: str
    principal: str
    host: str
    operation: Operation
    permission: Permission

    def is_about(self, resource: Resource, name: str) -> bool:
        """Whether this ACL's pattern matches a resource."""
        if self.resource is not resource:
            return False
        if self.pattern is Pattern.PREFIXED:
            return name.startswith(self.name)
        return self.name in (name, WILDCARD)

    def applies(self, principal: str, host: str, operation: Operation) -> bool:
        """Whether this ACL applies to a principal's operation from a host."""
        if self.principal not in (principal, EVERY_USER) or self.host not in (host, WILDCARD):
            return False
        meant = _IMPLYING.get(operation, (operation,)) if self.permission is Permission.ALLOW else (operation,)
        return self.operation is Operation.ALL or self.operation in meant


class AclFilter(Struct, frozen=True):
    """Selects ACLs. None and ANY match everything."""

    resource: int = Resource.ANY
    pattern: int = Pattern.ANY
    name: str | None = None
    principal: str | None = None
    host: str | None = None
    operation: int = Operation.ANY
    permission: int = Permission.ANY

    def matches(self, acl: Acl) -> bool:
        """Whether the filter selects an ACL."""
        return (
            self.resource in (Resource.ANY, acl.resource)
            and self.principal in (None, acl.principal)
            and self.host in (None, acl.host)
            and self.operation in (Operation.ANY, acl.operation)
            and self.permission in (Permission.ANY, acl.permission)
            and self._matches_name(acl)
        )

    def _matches_name(self, acl: Acl) -> bool:
        if self.pattern == Pattern.MATCH:
            return self.name is None or acl.is_about(acl.resource, self.name)
        return self.pattern in (Pattern.ANY, acl.pattern) and self.name in (None, acl.name)


class Authorizer:
    """Authorizes by a set of ACLs. Super users are always allowed, and resources without ACLs get the default.

    With `protects_cluster`, that default does not let a user administer the cluster. Kafka has no such setting.
    """

    def __init__(
        self, acls: Iterable[Acl], super_users: Collection[str], allows_by_default: bool, protects_cluster: bool = False
    ) -> None:
        self._protects_cluster = protects_cluster
        self._acls = tuple(acls)
        self._super_users = super_users
        self._allows_by_default = allows_by_default
        self._decided: dict[tuple[str, str, Operation, Resource, str], bool] = {}

    def may(self, principal: str, host: str, operation: Operation, resource: Resource, name: str) -> bool:
        """Whether a principal may perform an operation from a host. DENY takes precedence over ALLOW."""
        question = (principal, host, operation, resource, name)
        decision = self._decided.get(question)
        if decision is None:
            if len(self._decided) >= _DECISIONS_MAX:
                self._decided.clear()
            decision = self._decided[question] = principal in self._super_users or self._decide(*question)
        return decision

    def may_any(self, principal: str, host: str, operation: Operation, resource: Resource) -> bool:
        """Whether a principal may perform an operation on at least one resource of a type."""
        if principal in self._super_users:
            return True
        applying = [acl for acl in self._acls if acl.resource is resource and acl.applies(principal, host, operation)]
        denied = [acl for acl in applying if acl.permission is Permission.DENY]
        if any(acl.name == WILDCARD and acl.pattern is Pattern.LITERAL for acl in denied):
            return False
        allowed = [acl for acl in applying if acl.permission is Permission.ALLOW]
        return self._allows_by_default or any(not _is_covered(acl, denied) for acl in allowed)

    def _decide(self, principal: str, host: str, operation: Operation, resource: Resource, name: str) -> bool:
        about = [acl for acl in self._acls if acl.is_about(resource, name)]
        if not about:
            administers = resource is Resource.CLUSTER and operation not in _OF_APPLICATIONS
            return self._allows_by_default and not (administers and self._protects_cluster)
        permissions = {acl.permission for acl in about if acl.applies(principal, host, operation)}
        return permissions == {Permission.ALLOW}


_DECISIONS_MAX = 10_000


def _is_covered(allowed: Acl, denied: Iterable[Acl]) -> bool:
    """Whether the DENY entries override everything that an ALLOW entry grants."""
    return any(
        allowed.name.startswith(acl.name) if acl.pattern is Pattern.PREFIXED else _same_name(acl, allowed)
        for acl in denied
    )


def _same_name(acl: Acl, other: Acl) -> bool:
    return (acl.pattern, acl.name) == (other.pattern, other.name)
