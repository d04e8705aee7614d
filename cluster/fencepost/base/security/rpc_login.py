"""The bearer tokens that protect a gRPC port without TLS. They are derived from the credentials of Kafka listeners."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from itertools import islice

from fencepost.base.limits import RPC_TOKEN_USERS_MAX
from fencepost.base.security.scram import ITERATIONS_MIN, ScramMechanism, salted_password

HASH_SEPARATOR = "~"


@dataclass(frozen=True, slots=True)
class RpcLogin:
    """A node sends `token`. It accepts one with any of `password_hashes`, or with a certificate of `truststore`."""

    token: str = field(default="", repr=False)
    password_hashes: tuple[str, ...] = field(default=(), repr=False)
    truststore: str = ""
    admits_nodes: bool = False
    """Whether the calls between nodes need no token. Traces, logs and faults still do."""
    follows_brokers: bool = False
    """Whether it accepts the watchers that a broker accepts. A separate controller may know no login of its own."""

    @classmethod
    def of_users(cls, users: Mapping[str, str]) -> RpcLogin:
        """Return the login of a node that accepts these users' passwords, and sends them too."""
        return cls(password_token(users), tuple(_password_hash(*user) for user in users.items()))

    @property
    def is_required(self) -> bool:
        """Whether the node checks tokens."""
        return bool(self.password_hashes or self.truststore)


NO_LOGIN = RpcLogin()


def password_token(users: Mapping[str, str]) -> str:
    """Return a token for the first few users, because a caller cannot know which of them a node accepts."""
    return HASH_SEPARATOR.join(_password_hash(*user) for user in islice(users.items(), RPC_TOKEN_USERS_MAX))


def _password_hash(user: str, password: str) -> str:
    """The link is not encrypted, and SCRAM or TLS would not reveal the password."""
    salt = f"fencepost-rpc:{user}".encode()
    return salted_password(ScramMechanism.SCRAM_SHA_256, password, salt, ITERATIONS_MIN).hex()
