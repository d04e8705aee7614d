"""Derives a user name from a client certificate: its distinguished name, mapped by `ssl.principal.mapping.rules`."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.server.broker.security.sasl import AuthenticationError

_SHORT: Mapping[str, str] = {
    "commonName": "CN",
    "localityName": "L",
    "stateOrProvinceName": "ST",
    "organizationName": "O",
    "organizationalUnitName": "OU",
    "countryName": "C",
    "streetAddress": "STREET",
    "domainComponent": "DC",
    "userId": "UID",
}
"""The attribute keywords of RFC 2253. Java writes other attributes as object identifiers."""

_ENCODED = {"emailAddress": ("1.2.840.113549.1.9.1", "16"), "serialNumber": ("2.5.4.5", "13")}
"""The object identifier and ASN.1 tag of common attributes that Java writes in hexadecimal."""

_REFERENCE = re.compile(r"\\(.)|\$(\d)|\$\{(\w+)\}")
_SPECIAL = re.compile(r'([,=#+"\\<>;])')
_RULE = re.compile(r"\s*(?:DEFAULT|RULE:((?:\\.|[^\\/])*)/((?:\\.|[^\\/])*)/([LU]?))\s*(?:,|$)")


def distinguished_name(certificate: Mapping[str, Any]) -> str:
    """Return the subject as Java writes it (RFC 2253): the last part of the certificate comes first."""
    parts = []
    for part in reversed(certificate.get("subject", ())):
        names = [_attribute(name, value) for name, value in part]
        parts.append("+".join(names))
    return ",".join(parts)


def _attribute(name: str, value: str) -> str:
    if name in _ENCODED:
        identifier, tag = _ENCODED[name]
        data = value.encode()
        size = f"{len(data):02x}" if len(data) < 0x80 else f"81{len(data):02x}"
        return f"{identifier}=#{tag}{size}{data.hex()}"
    return f"{_SHORT.get(name, name)}=" + _SPECIAL.sub(r"\\\1", value)


class PrincipalMapping:
    """The rules of `ssl.principal.mapping.rules`. The first matching rule maps a distinguished name to a user."""

    def __init__(self, rules: str) -> None:
        """Raises KafkaError(INVALID_CONFIG) if the rules are malformed."""
        self._rules: list[tuple[re.Pattern[str], str, str] | None] = []
        position = 0
        while position < len(rules):
            match = _RULE.match(rules, position)
            if match is None:
                text = f"ssl.principal.mapping.rules must be DEFAULT or RULE:pattern/replacement/[LU], not {rules!r}"
                raise KafkaError(ErrorCode.INVALID_CONFIG, text)
            self._rules.append(None if match[1] is None else (_compile(match[1]), match[2], match[3]))
            position = match.end()

    def name_of(self, distinguished: str) -> str:
        """Apply the first rule that matches. Raises AuthenticationError if none does."""
        for rule in self._rules or [None]:
            if rule is None:
                return distinguished
            pattern, replacement, case = rule
            match = pattern.fullmatch(distinguished)
            if match is not None:
                name = _expand(match, replacement)
                return name.lower() if case == "L" else name.upper() if case == "U" else name
        raise AuthenticationError(f"no rule in ssl.principal.mapping.rules matches {distinguished}")


def _compile(pattern: str) -> re.Pattern[str]:
    try:
        return re.compile(re.sub(r"\(\?<(?=\w)", "(?P<", pattern))  # Java's named groups
    except re.error as error:
        message = f"ssl.principal.mapping.rules has an invalid pattern {pattern!r}: {error}"
        raise KafkaError(ErrorCode.INVALID_CONFIG, message) from error


def _expand(match: re.Match[str], replacement: str) -> str:
    """Expand a replacement in Java's syntax. A reference to a group that does not exist stays text, as in Kafka."""
    groups = {str(number): text for number, text in enumerate((match[0], *match.groups("")))} | match.groupdict("")
    return _REFERENCE.sub(
        lambda reference: reference[1] or groups.get(reference[2] or reference[3], reference[0]), replacement
    )
