"""CreateAcls and DeleteAcls (Kafka: `AclControlManager`). Creating an existing entry succeeds and changes nothing."""

from __future__ import annotations

from fencepost.base.errors import ErrorCode
from fencepost.base.security.acls import CLUSTER_NAME, Acl, Operation, Pattern, Permission, Resource
from fencepost.rpc import controller_pb2 as rpc
from fencepost.rpc import metadata_pb2 as pb
from fencepost.server.controller.decision import ControllerResult
from fencepost.server.metadata import MetadataImage, acl_message, acl_record, read_acl, read_acl_filter


def create_acls(image: MetadataImage, request: rpc.CreateAclsRequest) -> ControllerResult[rpc.CreateAclsReply]:
    """Create ACLs. Each entry succeeds or fails independently."""
    new: dict[Acl, None] = {}
    results = []
    for entry in request.creations:
        problem = _validation_error(entry)
        if not problem and (acl := read_acl(entry)) not in image.acls:
            new[acl] = None
        code = ErrorCode.INVALID_REQUEST if problem else ErrorCode.NONE
        results.append(rpc.AclResult(error_code=code, error_message=problem))
    return ControllerResult(
        tuple(acl_record(acl, is_removed=False) for acl in new), rpc.CreateAclsReply(results=results)
    )


def delete_acls(image: MetadataImage, request: rpc.DeleteAclsRequest) -> ControllerResult[rpc.DeleteAclsReply]:
    """Delete the ACLs that match each filter, and return the matches per filter."""
    deleted: dict[Acl, None] = {}
    results = []
    for acl_filter in request.filters:
        matches = [acl for acl in image.acls if read_acl_filter(acl_filter).matches(acl)]
        deleted |= dict.fromkeys(matches)
        results.append(rpc.DeletedAcls(entries=[acl_message(acl) for acl in matches]))
    return ControllerResult(
        tuple(acl_record(acl, is_removed=True) for acl in deleted), rpc.DeleteAclsReply(results=results)
    )


def _validation_error(entry: pb.AccessControlEntry) -> str:
    """Return why an entry is invalid, or an empty string if it is valid."""
    if entry.resource_type not in list(Resource)[1:]:
        return f"Invalid resourceType {entry.resource_type}"
    if entry.pattern_type not in (Pattern.LITERAL, Pattern.PREFIXED):
        return f"Invalid patternType {entry.pattern_type}"
    if entry.operation not in list(Operation)[1:]:
        return f"Invalid operation {entry.operation}"
    if entry.permission not in (Permission.DENY, Permission.ALLOW):
        return f"Invalid permissionType {entry.permission}"
    if not entry.resource_name:
        return "Resource name should not be empty"
    if entry.resource_type == Resource.CLUSTER and entry.resource_name != CLUSTER_NAME:
        return f"The only valid name for the CLUSTER resource is {CLUSTER_NAME}"
    if ":" not in entry.principal:
        return f"Could not parse principal from `{entry.principal}`: expected User:name"
    return ""
