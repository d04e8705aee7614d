"""Protects a node's gRPC port, if possible with the credentials of the inter-broker listener, which brokers share.

A node with a login on any listener requires a token for traces and faults. Other nodes need one if the inter-broker
listener has a login. A node without shared credentials generates a token, which `attach` reads from its container.
"""

from __future__ import annotations

import secrets
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from fencepost.base.limits import RPC_TOKEN_BYTES_MAX
from fencepost.base.security.listeners import Listener
from fencepost.base.security.rpc_login import NO_LOGIN, RpcLogin
from fencepost.cli.servers.kafka_image.configs import AUTHORIZER
from fencepost.cli.servers.kafka_image.listeners import listener_names
from fencepost.cli.servers.kafka_image.logins import MECHANISMS, Logins
from fencepost.lab.errors import USAGE, LabError
from fencepost.runtime.live.processes.node_record import recorded_token

PASSWORD_VARIABLE = "FENCEPOST_RPC_PASSWORD"

_GENERATED = "generated-"


def rpc_login(
    listeners: Sequence[Listener],
    configs: Mapping[str, str],
    logins: Logins | None,
    *,
    added_users: Mapping[str, str],
    scram_users: Mapping[str, str],
    is_alone: bool,
) -> RpcLogin:
    """`logins` are those of the inter-broker listener, if it uses SASL. A node `is_alone` if it calls no other.

    `added_users` are those of `--add-scram`, and `scram_users` those of any listener.
    Raises LabError if the port would serve records that the listeners protect.
    """
    shared = _shared_login(listeners, configs, logins, added_users)
    if shared.is_required:
        return shared
    if not listeners:
        return replace(_generated_login({}), admits_nodes=True, follows_brokers=True)
    if not any(listener.uses_sasl or _needs_certificate(listener, configs) for listener in listeners):
        return NO_LOGIN
    protects_records = _protects_records(listeners, configs)
    if protects_records and not is_alone:
        cause = (
            f"The listener {listeners[0].name} needs a login, but has no password or valid certificate with which "
            "the nodes can protect their gRPC port."
        )
        raise LabError(cause, f"Set {PASSWORD_VARIABLE} to the same secret in all nodes, also the controllers.", USAGE)
    users = {**scram_users, **added_users}
    for listener in listeners:
        users |= listener.plain_users or {}
    trusted = _super_users(users, configs) if AUTHORIZER in configs else users
    return replace(_generated_login(trusted), admits_nodes=not protects_records)


def _shared_login(
    listeners: Sequence[Listener], configs: Mapping[str, str], logins: Logins | None, added_users: Mapping[str, str]
) -> RpcLogin:
    if logins is not None and (users := _trusted_users(logins, added_users, configs)):
        return RpcLogin.of_users(users)
    if listeners and _needs_certificate(listeners[0], configs):
        locations = (
            _own_config(listeners[0], configs, f"ssl.{store}.location") for store in ("keystore", "truststore")
        )
        return _certificate_login(*map(Path, locations))
    return NO_LOGIN


def _generated_login(users: Mapping[str, str]) -> RpcLogin:
    """The token outlasts a restart, because a watcher has read it."""
    token = recorded_token()
    if not token.startswith(_GENERATED):
        token = _GENERATED + secrets.token_hex(32)
    return RpcLogin(token, (token, *RpcLogin.of_users(users).password_hashes))


def _protects_records(listeners: Sequence[Listener], configs: Mapping[str, str]) -> bool:
    """Whether Kafka would keep a stranger from reading records, as a client and as a broker."""
    rejects_strangers = [_rejects_strangers(listener, configs) for listener in listeners]
    return rejects_strangers[0] if AUTHORIZER in configs else all(rejects_strangers)


def _rejects_strangers(listener: Listener, configs: Mapping[str, str]) -> bool:
    if _needs_certificate(listener, configs):
        return True
    accepts_tokens = "OAUTHBEARER" in _own_config(listener, configs, MECHANISMS)
    accepts_unsigned_tokens = accepts_tokens and "sasl.oauthbearer.jwks.endpoint.url" not in configs
    return listener.uses_sasl and not accepts_unsigned_tokens


def _needs_certificate(listener: Listener, configs: Mapping[str, str]) -> bool:
    return _own_config(listener, configs, "ssl.client.auth") == "required"


def _own_config(listener: Listener, configs: Mapping[str, str], name: str) -> str:
    return configs.get(listener_names(listener, name)[0], "")


def _super_users(users: Mapping[str, str], configs: Mapping[str, str]) -> dict[str, str]:
    principals = {principal.strip() for principal in configs.get("super.users", "").split(";")}
    return {user: password for user, password in users.items() if f"User:{user}" in principals}


def _trusted_users(logins: Logins, added_users: Mapping[str, str], configs: Mapping[str, str]) -> dict[str, str]:
    """The port has no ACLs, so it is limited to super users, unless the brokers themselves are not among them."""
    users = {**logins.own_user, **logins.scram_users, **added_users, **logins.plain_users}
    unrestricted = _super_users(users, configs) if AUTHORIZER in configs else {}
    return unrestricted if unrestricted and logins.own_user.keys() <= unrestricted.keys() else users


def _certificate_login(keystore: Path, truststore: Path) -> RpcLogin:
    """A truststore that rejects this broker's certificate would reject those of the other brokers too."""
    from fencepost.runtime.live.peers.certificate_token import certificate_token, is_trusted_token  # slow imports

    token = certificate_token(keystore.read_bytes())
    if len(token) > RPC_TOKEN_BYTES_MAX:
        return NO_LOGIN
    return RpcLogin(token, truststore=str(truststore) if is_trusted_token(token, truststore.read_bytes()) else "")
