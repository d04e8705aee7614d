"""DescribeUserScramCredentials (API 50), version 0: the users that have SCRAM credentials (KIP-554).

A null or empty list selects all users. The response has each credential's mechanism and iteration count, but no keys. A
user without credentials gets RESOURCE_NOT_FOUND, and a duplicate user DUPLICATE_RESOURCE.
"""

from __future__ import annotations

from collections import Counter

from fencepost.base.errors import ErrorCode
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext


def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    """Describe users in request order, or all users sorted by name."""
    by_user: dict[str, list[Fields]] = {}
    for (user, mechanism), credential in sorted(context.image().scram_credentials.items(), key=lambda item: item[0]):
        by_user.setdefault(user, []).append({"mechanism": mechanism, "iterations": credential.iterations})
    counts = Counter([user.name for user in message.users or ()] or list(by_user))
    results = []
    for name, count in counts.items():
        error, text = ErrorCode.NONE, None
        if count > 1:
            error = ErrorCode.DUPLICATE_RESOURCE
            text = f"Cannot describe SCRAM credentials for the same user twice: {name}"
        elif name not in by_user:
            error = ErrorCode.RESOURCE_NOT_FOUND
            text = f"Attempt to describe a user credential that does not exist: {name}"
        infos = by_user.get(name, ()) if error is ErrorCode.NONE else ()
        results.append({"user": name, "error_code": error, "error_message": text, "credential_infos": infos})
    return {"error_message": "", "results": results}
