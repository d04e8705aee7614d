"""Maintains a cluster's private `security` folder: users, certificates and client properties.

Its content is reused across restarts.
"""

from __future__ import annotations

import secrets
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from types import MappingProxyType

from fencepost.base.security.acls import PROTECTS_CLUSTER
from fencepost.base.security.listeners import PLAINTEXT, SASL_PLAINTEXT, SASL_SSL, SSL
from fencepost.base.security.rpc_login import NO_LOGIN, RpcLogin, password_token
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.private_files import write_privately
from fencepost.lab.security.certificates import (
    AUTHORITY_FILE,
    BROKER_FILE,
    EXPIRED_FILE,
    make_authority,
    make_identity,
    make_keystore,
    renew_authority,
)
from fencepost.lab.text_files import read_text

SECURITY: Mapping[str, str] = {"sasl": SASL_PLAINTEXT, "tls": SSL, "both": SASL_SSL}
"""The listener protocol for each value of `--security`."""

ADMIN, CLIENT = "admin", "client"
"""The default users. The first is a super user."""

SASL_CONFIGS: Mapping[str, str] = {"sasl.enabled.mechanisms": "SCRAM-SHA-256,SCRAM-SHA-512,PLAIN"}
ACL_CONFIGS: Mapping[str, str] = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": f"User:{ADMIN};User:CN={ADMIN}",
    "allow.everyone.if.no.acl.found": "true",
}
"""Applications work without setup, because a resource is restricted only once it has an ACL."""

USERS_FILE = "users.properties"
_MECHANISM = "SCRAM-SHA-256"
_ARGUMENTS = {
    "sasl.username": "sasl_plain_username",
    "sasl.password": "sasl_plain_password",
    "ssl.ca.location": "ssl_cafile",
    "ssl.certificate.location": "ssl_certfile",
    "ssl.key.location": "ssl_keyfile",
}
"""The Python clients' argument names, where they differ from the property in more than punctuation."""


@dataclass(frozen=True, slots=True)
class ClientAccess:
    """What a client needs to connect. `broker_configs` are the matching Kafka configs for the brokers.

    `authority` is the CA file that clients trust, and `certificates` the folder of user certificates. Both may be
    empty. `identity` is the key file that nodes share, if they use TLS. `hosts` are the names in the brokers'
    certificates.
    """

    protocol: str = PLAINTEXT
    users: Mapping[str, str] = field(default_factory=dict, repr=False)
    broker_configs: Mapping[str, str] = field(default_factory=dict)
    authority: str = ""
    certificates: str = ""
    identity: str = ""
    hosts: tuple[str, ...] = ()
    rpc_login: RpcLogin = NO_LOGIN

    @property
    def uses_sasl(self) -> bool:
        """Whether clients authenticate with a user name and password."""
        return self.protocol in (SASL_PLAINTEXT, SASL_SSL)

    def expired_keystore(self) -> str:
        """Return a keystore with an expired broker certificate. Raises LabError if there is none."""
        own = self.broker_configs.get("ssl.keystore.location")
        if own is None:
            cause = "This cluster has no generated certificate to expire."
            raise LabError(cause, "Start it with --security tls or both, and without ssl.keystore.location.", USAGE)
        expired = Path(own).with_name(EXPIRED_FILE)
        make_keystore(expired, self.hosts, days=-1)
        return str(expired)

    def client_properties(self, user: str = CLIENT) -> dict[str, dict[str, str]]:
        """Return a user's properties for each kind of client, or nothing if the cluster has no security."""
        if self.protocol == PLAINTEXT:
            return {}
        java = others = {"security.protocol": self.protocol}
        if self.authority:
            java = {**java, "ssl.truststore.type": "PEM", "ssl.truststore.location": self.authority}
            others = {**others, "ssl.ca.location": self.authority}
        if self.certificates:
            own = f"{self.certificates}/{user}.pem"
            java = {**java, "ssl.keystore.type": "PEM", "ssl.keystore.location": own}
            others = {**others, "ssl.certificate.location": own, "ssl.key.location": own}
        if self.uses_sasl:
            name = user if user in self.users else next(iter(self.users))
            password = self.users[name]
            module = "org.apache.kafka.common.security.scram.ScramLoginModule"
            login = f'{module} required username="{_quoted(name)}" password="{_quoted(password)}";'
            java = {**java, "sasl.mechanism": _MECHANISM, "sasl.jaas.config": login}
            others = {**others, "sasl.mechanism": _MECHANISM, "sasl.username": name, "sasl.password": password}
        return {
            "java": java,
            "librdkafka": others,
            "python": {_ARGUMENTS.get(name, name.replace(".", "_")): value for name, value in others.items()},
        }


def security_protocol(security: str, users: Path | None = None) -> str:
    """Return the security protocol of the brokers' listeners. Raises LabError (usage)."""
    if not security and users is None:
        return PLAINTEXT
    if security not in SECURITY:
        cause = f"Invalid --security {security!r}." if security else "--users requires SASL."
        raise LabError(cause, f"Choose --security {', '.join(SECURITY)}.", USAGE)
    if users is not None and security == "tls":
        raise LabError("--security tls does not use passwords.", "Choose --security both, or leave --users out.", USAGE)
    return SECURITY[security]


def prepare_access(
    folder: Path,
    protocols: Sequence[str],
    *,
    users_file: Path | None,
    given: Mapping[str, str],
    hosts: Sequence[str] = (),
    users: Mapping[str, str] = MappingProxyType({}),
    keystore: str = BROKER_FILE,
) -> ClientAccess:
    """Load a cluster's credentials from a folder, creating those that are missing. Raises LabError.

    `protocols` are those of the listeners. Clients are configured for the first, and the properties files for the first
    secured one. Brokers whose configs have `given` them certificates keep those. Otherwise they get one for `localhost`
    and `hosts`, in the file `keystore`. Without `users`, the users are read from a file, or generated and saved.
    """
    protocol = next((protocol for protocol in protocols if protocol != PLAINTEXT), PLAINTEXT)
    if protocol == PLAINTEXT:
        return ClientAccess()
    hosts = tuple(dict.fromkeys(("localhost", "127.0.0.1", "::1", *hosts)))
    try:
        folder.mkdir(mode=0o700, exist_ok=True, parents=True)
        configs = dict(ACL_CONFIGS)
        if {SASL_PLAINTEXT, SASL_SSL} & {*protocols}:
            users = users or _users(folder / USERS_FILE, users_file)
            configs |= SASL_CONFIGS
        authority, certificates = given.get("ssl.truststore.location", ""), ""
        if {SSL, SASL_SSL} & {*protocols} and "ssl.keystore.location" not in given:
            authority, certificates = _certificates(folder, keystore, hosts, configs)
        uses_certificate = (protocol == SSL and given.get("ssl.client.auth") != "none") or any(
            name.endswith(".ssl.client.auth") and value != "none" for name, value in given.items()
        )
        has_admin = ADMIN in users or bool(certificates and uses_certificate)
        if has_admin or "super.users" in given:  # otherwise no one could administer the cluster
            configs[PROTECTS_CLUSTER] = "true"
        access = ClientAccess(
            protocol,
            users,
            configs,
            authority if protocol in (SSL, SASL_SSL) else "",
            certificates if uses_certificate else "",
            node_identity(folder) if {SSL, SASL_SSL} & {*protocols} else "",
            hosts,
        )
        write_privately(folder / "librdkafka.properties", properties_text(access.client_properties()["librdkafka"]))
        for user in (CLIENT, ADMIN) if access.certificates or ADMIN in users else (CLIENT,):
            write_privately(folder / f"{user}.properties", java_properties_text(access.client_properties(user)["java"]))
    except OSError as error:
        raise LabError(f"{error.filename} cannot be used: {error.strerror}.", "Choose another --data-dir.") from error
    if not access.identity:  # the gRPC port has no ACLs, so it is limited to the super user
        access = replace(access, rpc_login=RpcLogin.of_users({ADMIN: users[ADMIN]} if ADMIN in users else users))
    return replace(access, protocol=protocols[0])


def token_in(folder: Path | None) -> str:
    """Return the gRPC token for the users of a security folder, if it has any. Raises LabError."""
    if folder is None or not (folder / USERS_FILE).exists():
        return ""
    admin_first = sorted(_read_users(folder / USERS_FILE).items(), key=lambda user: user[0] != ADMIN)
    return password_token(dict(admin_first))


def properties_text(properties: Mapping[str, str]) -> str:
    """Format properties without escaping, for librdkafka's tools and for the users file."""
    return "".join(f"{name}={value}\n" for name, value in properties.items())


def java_properties_text(properties: Mapping[str, str]) -> str:
    """Format properties for Java: in ASCII, with backslash escapes."""
    import javaproperties  # noqa: F401 - registers the error handler

    text = properties_text(properties).replace("\\", "\\\\")
    return text.encode("ascii", "javapropertiesreplace").decode()


def _certificates(folder: Path, keystore: str, hosts: Sequence[str], configs: dict[str, str]) -> tuple[str, str]:
    """Configure the brokers with the last start's certificates, or new ones, and return the paths that clients need."""
    if not (folder / AUTHORITY_FILE).exists():
        make_authority(folder, (ADMIN, CLIENT))
    else:
        renew_authority(folder)
    make_keystore(folder / keystore, hosts)
    authority = str(folder / AUTHORITY_FILE)
    configs |= {
        "ssl.keystore.type": "PEM",
        "ssl.keystore.location": str(folder / keystore),
        "ssl.truststore.type": "PEM",
        "ssl.truststore.location": authority,
        "ssl.client.auth": "required",  # otherwise anyone could connect as User:ANONYMOUS and change ACLs
    }
    return authority, str(folder)


def node_identity(folder: Path) -> str:
    """Return the nodes' shared key, reused or new."""
    file = folder / "nodes.pem"
    if not file.exists():
        make_identity(file)
    return str(file)


def _users(users_file: Path, given: Path | None) -> Mapping[str, str]:
    """Return the users with their passwords: those of a file, of the last start, or new ones."""
    if given is None and users_file.exists():
        given = users_file
    users = {name: secrets.token_urlsafe(12) for name in (ADMIN, CLIENT)} if given is None else _read_users(given)
    quoted = [name for name, password in users.items() if password[0] + password[-1] in ('""', "''")]
    if quoted and given != users_file:
        raise LabError(f"{given}: the password of {quoted[0]} is in quotes.", "Remove the quotes.", USAGE)
    write_privately(users_file, properties_text(users))
    return users


def _read_users(path: Path) -> dict[str, str]:
    users = {}
    for number, line in enumerate(read_text(path).split("\n"), start=1):
        name, equals, password = (part.strip() for part in line.partition("="))
        if not line.strip() or name.startswith("#"):
            continue
        if not name or not equals or not password:  # the line itself may be a password
            raise LabError(f"{path}, line {number}, is not a user entry.", "Write name=password.", USAGE)
        users[name] = password
    if not users:
        raise LabError(f"{path} names no user.", "Write name=password.", USAGE)
    return users


def _quoted(text: str) -> str:
    return text.replace("\\", "\\\\").replace('"', '\\"')
