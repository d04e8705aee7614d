"""Describes and alters SCRAM credentials (KIP-554). Only salted hashes are sent, and no error shows a password."""

from __future__ import annotations

import re
import secrets
from collections.abc import Mapping, Sequence

from fencepost.base.errors import ErrorCode
from fencepost.base.security.scram import ITERATIONS_MAX, ITERATIONS_MIN, SCRAM_BY_NAME, ScramMechanism, salted_password
from fencepost.protocol.wire import ApiKey, Fields
from fencepost.tools.admin.configs import ERROR_PREFIX
from fencepost.tools.client.protocol_client import ProtocolClient, check
from fencepost.tools.errors import failure, usage

_CREDENTIAL = re.compile(r"(?:iterations=(?P<iterations>\d+),)?password=(?P<password>.+)", re.DOTALL)
_REMEDY = "Write SCRAM-SHA-256=[password=...], or [iterations=8192,password=...]."


def alter_passwords(client: ProtocolClient, user: str, added: Mapping[str, str], deleted: Sequence[str]) -> None:
    """Set and delete a user's credentials, by mechanism name. Raises LabError."""
    changes: list[Fields] = [
        {"deletions": [], "upsertions": [_credential(user, _mechanism(name), value)]} for name, value in added.items()
    ]
    changes += [
        {"deletions": [{"name": user, "mechanism": int(_mechanism(name))}], "upsertions": []} for name in deleted
    ]
    for change in changes:  # one request each: brokers reject a request that changes a user twice
        deletes_existing = any(
            deletion["mechanism"] in _mechanisms_of(client, user) for deletion in change["deletions"]
        )
        (result,) = client.send(ApiKey.ALTER_USER_SCRAM_CREDENTIALS, change, is_needed=deletes_existing).results
        if result.error_code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED:
            raise failure(f"{ERROR_PREFIX}: {result.error_message}", "Log in as an admin, with --command-config.")
        if result.error_code != ErrorCode.NONE:
            raise failure(f"{ERROR_PREFIX}: {result.error_message}", "--describe lists a user's credentials.")


def _mechanisms_of(client: ProtocolClient, user: str) -> list[int]:
    response = client.send(ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS, {"users": [{"name": user}]})
    return [credential.mechanism for result in response.results for credential in result.credential_infos]


def password_lines(client: ProtocolClient, user: str | None) -> list[str]:
    """Return the `--describe` lines for one user or all users: mechanisms, but never keys. Raises LabError."""
    response = client.send(
        ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS, {"users": None if user is None else [{"name": user}]}
    )
    check(response.error_code, response.error_message, ERROR_PREFIX)
    lines = []
    for result in response.results:
        if result.error_code != ErrorCode.RESOURCE_NOT_FOUND:
            check(result.error_code, result.error_message, ERROR_PREFIX)
            credentials = [
                f"{ScramMechanism(credential.mechanism).sasl_name}=iterations={credential.iterations}"
                for credential in result.credential_infos
            ]
            lines.append(f"SCRAM credential configs for user-principal '{result.user}' are {', '.join(credentials)}")
    return lines


def _mechanism(name: str) -> ScramMechanism:
    if name not in SCRAM_BY_NAME:
        raise usage(f"Unknown SCRAM mechanism {name}.", f"Choose {' or '.join(SCRAM_BY_NAME)}.")
    return SCRAM_BY_NAME[name]


def _credential(user: str, mechanism: ScramMechanism, value: str) -> Fields:
    # Values from a file still have brackets.
    match = _CREDENTIAL.fullmatch(value[1:-1] if value[:1] + value[-1:] == "[]" else value)
    if match is None:
        raise usage(f"The password for {mechanism.sasl_name} cannot be read.", _REMEDY)
    iterations = int(match["iterations"] or ITERATIONS_MIN)
    if not ITERATIONS_MIN <= iterations <= ITERATIONS_MAX:
        raise usage(f"iterations must be {ITERATIONS_MIN} to {ITERATIONS_MAX}, not {iterations}.", _REMEDY)
    salt = secrets.token_bytes(16)
    return {
        "name": user,
        "mechanism": int(mechanism),
        "iterations": iterations,
        "salt": salt,
        "salted_password": salted_password(mechanism, match["password"], salt, iterations),
    }
