"""AlterUserScramCredentials (API 51), version 0: set and delete SCRAM credentials (KIP-554).

The client sends a salted password. The broker derives the stored key and server key from it, and forwards only those to
the controller. Each user gets its own error. The response waits until this broker has applied the change.
"""

from __future__ import annotations

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.features import METADATA_FEATURE
from fencepost.base.security.scram import ScramMechanism, credential_of
from fencepost.protocol.wire import Fields, Message
from fencepost.rpc import controller_pb2, metadata_pb2
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.forwarding.controller_calls import DEFAULT_TIMEOUT_MS, call_controller, wait_until_applied
from fencepost.server.metadata import MetadataImage, feature_level, scram_record

_APPLIED_TIMEOUT_MS = 1_000
_METADATA_LEVEL_MIN = 11  # 3.5-IV2 (KIP-900)


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    request = controller_pb2.AlterUserScramCredentialsRequest(
        deletions=[
            controller_pb2.ScramDeletion(name=deletion.name, mechanism=deletion.mechanism)
            for deletion in message.deletions
        ],
        upsertions=[_credential_record(upsertion) for upsertion in message.upsertions],
    )
    try:
        if feature_level(context.image(), context.configs, METADATA_FEATURE) < _METADATA_LEVEL_MIN:
            raise KafkaError(ErrorCode.UNSUPPORTED_VERSION, "SCRAM needs metadata.version 3.5-IV2 or later.")
        response = await call_controller(context, "AlterUserScramCredentials", request, DEFAULT_TIMEOUT_MS)
    except KafkaError as error:
        users = dict.fromkeys(change.name for change in (*message.deletions, *message.upsertions))
        return {"results": [_result(user, error.code, error.message) for user in users]}
    changed = {result.user for result in response.results if result.error_code == ErrorCode.NONE}
    await wait_until_applied(context, lambda image: _is_applied(image, request, changed), _APPLIED_TIMEOUT_MS)
    return {"results": [_result(result.user, result.error_code, result.error_message) for result in response.results]}


def _credential_record(given: Message) -> metadata_pb2.UserScramCredentialRecord:
    if given.mechanism not in list(ScramMechanism):  # the controller rejects it
        return metadata_pb2.UserScramCredentialRecord(name=given.name, mechanism=given.mechanism)
    mechanism = ScramMechanism(given.mechanism)
    credential = credential_of(mechanism, given.salted_password, given.salt, given.iterations)
    return scram_record(given.name, mechanism, credential).user_scram_credential


def _is_applied(
    image: MetadataImage, request: controller_pb2.AlterUserScramCredentialsRequest, changed: set[str]
) -> bool:
    credentials = image.scram_credentials
    are_deleted = all(
        (deletion.name, deletion.mechanism) not in credentials
        for deletion in request.deletions
        if deletion.name in changed
    )
    given = [
        (upsertion.name, upsertion.mechanism, upsertion.stored_key)
        for upsertion in request.upsertions
        if upsertion.name in changed
    ]
    return are_deleted and all(
        (name, number) in credentials and credentials[name, ScramMechanism(number)].stored_key == key
        for name, number, key in given
    )


def _result(user: str, error: int, text: str) -> Fields:
    return {"user": user, "error_code": ErrorCode(error), "error_message": text or None}
