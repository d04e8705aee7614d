"""TLS and SASL settings of a client."""

from __future__ import annotations

import ssl
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from fencepost.base.security.listeners import PLAINTEXT, SASL_PLAINTEXT, SASL_SSL, SSL
from fencepost.base.security.scram import SCRAM_BY_NAME
from fencepost.client.security import Security
from fencepost.lab.errors import USAGE, LabError

_PROTOCOLS = (PLAINTEXT, SSL, SASL_PLAINTEXT, SASL_SSL)
_MECHANISMS = ("PLAIN", *SCRAM_BY_NAME)
_UNSUPPORTED = ("ssl.keystore.location", "ssl.certificate.pem", "ssl.key.pem")


@dataclass(frozen=True, slots=True)
class ClientSecurity(Security):
    """Security settings that convert from and to those of other libraries."""

    @classmethod
    def from_properties(cls, properties: Mapping[str, str]) -> ClientSecurity:
        """Read librdkafka's properties. Raises LabError (usage) if they are invalid or unsupported."""
        protocol = properties.get("security.protocol", PLAINTEXT).upper()
        if protocol not in _PROTOCOLS:
            raise LabError(f"Unknown security.protocol {protocol}.", f"Use one of {', '.join(_PROTOCOLS)}.", USAGE)
        tls = _tls_context(properties) if protocol in (SSL, SASL_SSL) else None
        if protocol in (PLAINTEXT, SSL):
            return cls(tls)
        mechanism = properties.get("sasl.mechanism", properties.get("sasl.mechanisms", "GSSAPI"))
        if mechanism not in _MECHANISMS:
            cause = f"This command does not support the SASL mechanism {mechanism}."
            raise LabError(cause, f"Set sasl.mechanism to one of {', '.join(_MECHANISMS)}.", USAGE)
        if not properties.get("sasl.username") or not properties.get("sasl.password"):
            remedy = "Set sasl.jaas.config, or sasl.username and sasl.password."
            raise LabError(f"{mechanism} needs a user name and a password.", remedy, USAGE)
        return cls(tls, mechanism, properties["sasl.username"], properties["sasl.password"])

    @property
    def protocol(self) -> str:
        """The value of `security.protocol`."""
        if self.mechanism:
            return SASL_SSL if self.tls else SASL_PLAINTEXT
        return SSL if self.tls else PLAINTEXT

    def aiokafka_options(self) -> dict[str, Any]:
        """Return the keyword arguments that give an aiokafka client these settings."""
        options: dict[str, Any] = {"security_protocol": self.protocol, "ssl_context": self.tls}
        if self.mechanism:
            options |= {
                "sasl_mechanism": self.mechanism,
                "sasl_plain_username": self.user,
                "sasl_plain_password": self.password,
            }
        return options


NO_SECURITY = ClientSecurity()


def _tls_context(properties: Mapping[str, str]) -> ssl.SSLContext:
    for name in _UNSUPPORTED:
        if name in properties:
            remedy = "Set ssl.certificate.location and ssl.key.location to PEM files."
            raise LabError(f"This command does not support {name}.", remedy, USAGE)
    authority, certificate, key = (properties.get(f"ssl.{name}.location") for name in ("ca", "certificate", "key"))
    try:
        context = ssl.create_default_context(cafile=authority, cadata=properties.get("ssl.ca.pem"))
        if certificate is not None:
            # Without a callback, OpenSSL prompts for a missing password on the terminal.
            context.load_cert_chain(certificate, key, lambda: properties.get("ssl.key.password", ""))
    except (OSError, ValueError) as error:
        files = ", ".join(dict.fromkeys(file for file in (authority, certificate, key) if file)) or "ssl.ca.pem"
        raise LabError(f"Cannot load {files}: {error}.", "Use readable files in PEM format.", USAGE) from error
    if properties.get("ssl.endpoint.identification.algorithm", "https").lower() in ("", "none"):
        context.check_hostname = False
    if properties.get("enable.ssl.certificate.verification", "true").lower() == "false":
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return context
