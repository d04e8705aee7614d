"""DeleteAcls (API 31), versions 0 to 3: delete and return the ACLs that match filters.

Forwarding and SECURITY_DISABLED work as in `create_acls`.
"""

from __future__ import annotations

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.protocol.wire import Fields, Message
from fencepost.rpc import controller_pb2
from fencepost.server.broker.apis.create_acls import APPLIED_TIMEOUT_MS
from fencepost.server.broker.apis.describe_acls import filter_of
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.forwarding.controller_calls import DEFAULT_TIMEOUT_MS, call_controller, wait_until_applied
from fencepost.server.metadata import acl_filter_message, read_acl


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    if context.access is None:
        failure = {"error_code": ErrorCode.SECURITY_DISABLED, "error_message": "No Authorizer is configured."}
        return {"filter_results": [{**failure, "matching_acls": ()} for _ in message.filters]}
    filters = [acl_filter_message(filter_of(requested)) for requested in message.filters]
    request = controller_pb2.DeleteAclsRequest(filters=filters)
    try:
        response = await call_controller(context, "DeleteAcls", request, DEFAULT_TIMEOUT_MS)
    except KafkaError as error:
        failure = {"error_code": error.code, "error_message": error.message}
        return {"filter_results": [{**failure, "matching_acls": ()} for _ in message.filters]}
    deleted_acls = [[read_acl(entry) for entry in result.entries] for result in response.results]
    deleted = {acl for acls in deleted_acls for acl in acls}
    await wait_until_applied(context, lambda image: not deleted.intersection(image.acls), APPLIED_TIMEOUT_MS)
    return {
        "filter_results": [
            {
                "error_message": None,
                "matching_acls": [
                    {
                        "error_message": None,
                        "resource_type": acl.resource,
                        "resource_name": acl.name,
                        "pattern_type": acl.pattern,
                        "principal": acl.principal,
                        "host": acl.host,
                        "operation": acl.operation,
                        "permission_type": acl.permission,
                    }
                    for acl in acls
                ],
            }
            for acls in deleted_acls
        ]
    }
