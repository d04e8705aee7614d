"""DescribeAcls (API 29), versions 0 to 3: the ACLs that match a filter, grouped by resource.

Without an authorizer (`authorizer.class.name`), the error is SECURITY_DISABLED.
"""

from __future__ import annotations

from fencepost.base.errors import ErrorCode
from fencepost.base.security.acls import AclFilter, Pattern, Resource
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext


def filter_of(message: Message) -> AclFilter:
    """Parse the ACL filter of a DescribeAcls or DeleteAcls request."""
    return AclFilter(
        message.resource_type_filter,
        message.pattern_type_filter,
        message.resource_name_filter,
        message.principal_filter,
        message.host_filter,
        message.operation,
        message.permission_type,
    )


def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    if context.access is None:
        text = "No Authorizer is configured on the broker"
        return {"error_code": ErrorCode.SECURITY_DISABLED, "error_message": text, "resources": ()}
    acl_filter = filter_of(message)
    by_resource: dict[tuple[Resource, Pattern, str], list[Fields]] = {}
    for acl in context.image().acls:
        if acl_filter.matches(acl):
            by_resource.setdefault((acl.resource, acl.pattern, acl.name), []).append(
                {
                    "principal": acl.principal,
                    "host": acl.host,
                    "operation": acl.operation,
                    "permission_type": acl.permission,
                }
            )
    resources = [
        {"resource_type": resource, "resource_name": name, "pattern_type": pattern, "acls": acls}
        for (resource, pattern, name), acls in by_resource.items()
    ]
    return {"error_message": None, "resources": resources}
