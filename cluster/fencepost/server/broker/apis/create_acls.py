"""CreateAcls (API 30), versions 0 to 3: add ACLs.

The controller validates each ACL, and the response waits until this broker has applied them. Without an authorizer
(`authorizer.class.name`), the error is SECURITY_DISABLED.
"""

from __future__ import annotations

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.protocol.wire import Fields, Message
from fencepost.rpc import controller_pb2, metadata_pb2
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.forwarding.controller_calls import DEFAULT_TIMEOUT_MS, call_controller, wait_until_applied
from fencepost.server.metadata import read_acl

APPLIED_TIMEOUT_MS = 1_000


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    if context.access is None:
        failure = {"error_code": ErrorCode.SECURITY_DISABLED, "error_message": "No Authorizer is configured."}
        return {"results": [failure for _ in message.creations]}
    entries = [
        metadata_pb2.AccessControlEntry(
            resource_type=creation.resource_type,
            pattern_type=creation.resource_pattern_type,
            resource_name=creation.resource_name,
            principal=creation.principal,
            host=creation.host,
            operation=creation.operation,
            permission=creation.permission_type,
        )
        for creation in message.creations
    ]
    try:
        response = await call_controller(
            context, "CreateAcls", controller_pb2.CreateAclsRequest(creations=entries), DEFAULT_TIMEOUT_MS
        )
    except KafkaError as error:
        return {"results": [{"error_code": error.code, "error_message": error.message} for _ in entries]}
    results = [(ErrorCode(result.error_code), result.error_message or None) for result in response.results]
    created = [read_acl(entry) for entry, (code, _) in zip(entries, results, strict=True) if code is ErrorCode.NONE]
    await wait_until_applied(context, lambda image: all(acl in image.acls for acl in created), APPLIED_TIMEOUT_MS)
    return {"results": [{"error_code": code, "error_message": text} for code, text in results]}
