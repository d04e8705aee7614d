"""Client listeners and their security protocols, in the format of Kafka's `listeners` config."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from fencepost.base.limits import PORT_MAX

PLAINTEXT, SSL, SASL_PLAINTEXT, SASL_SSL = "PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"
PROTOCOLS = (PLAINTEXT, SSL, SASL_PLAINTEXT, SASL_SSL)
"""Kafka's security protocols."""

_EVERYWHERE = ("", "0.0.0.0", "::")

_WRITTEN = re.compile(r"(?P<name>[A-Za-z0-9_.-]+)://(?P<host>[^/:]*|\[[^]/]*\]):(?P<port>\d+)")


@dataclass(frozen=True, slots=True)
class Listener:
    """One listener of a broker. Clients are told the advertised address; without one, where it listens (`told`).

    The first listener of a broker is the one that a client's bootstrap servers name, if nothing else is said.
    """

    name: str
    port: int
    protocol: str = PLAINTEXT
    advertised_host: str = ""
    advertised_port: int = 0
    host: str = ""
    """The address on which it listens; empty: the node's own."""

    @property
    def uses_tls(self) -> bool:
        """Whether the bytes are encrypted."""
        return self.protocol in (SSL, SASL_SSL)

    @property
    def uses_sasl(self) -> bool:
        """Whether clients have to say who they are before anything else."""
        return self.protocol in (SASL_PLAINTEXT, SASL_SSL)

    def told(self, host: str) -> tuple[str, int]:
        """Return the address that clients are told; `host` is the node's own, for a listener on all addresses."""
        return self.advertised_host or self.reached_at(host), self.advertised_port or self.port

    def reached_at(self, host: str) -> str:
        """Return where clients on the node's machine find the listener; `host` is the node's own address."""
        return host if self.host in _EVERYWHERE else self.host

    def up_by(self, count: int) -> Listener:
        """Return the same listener on later ports: that of another broker on the same machine."""
        advertised_port = self.advertised_port + count if self.advertised_port else 0
        return replace(self, port=self.port + count, advertised_port=advertised_port)


def parse_listeners(
    listeners: str, advertised: str = "", protocols: str = "", otherwise: str = PLAINTEXT
) -> tuple[Listener, ...]:
    """Read Kafka's `listeners`, `advertised.listeners` and `listener.security.protocol.map`.

    `NAME://host:port,...`; without a host a listener is where its node listens. One whose name is no security protocol,
    nor in the map, has the protocol `otherwise`. Raises ValueError.
    """
    named = dict(_addresses(listeners, "listeners"))
    told = dict(_addresses(advertised, "advertised.listeners"))
    by_name = dict(_protocols(protocols))
    for name in (*told, *by_name):
        if name not in named and name not in PROTOCOLS:
            raise ValueError(f"unknown listener {name}; the listeners are {', '.join(named) or 'none'}")
    if len({port for _, port in named.values()}) < len(named):
        raise ValueError("two listeners have the same port")
    found = []
    for name, (host, port) in named.items():
        protocol = by_name.get(name, name if name in PROTOCOLS else otherwise)
        found.append(Listener(name, port, protocol, *told.get(name, ("", 0)), host=host))
    return tuple(found)


def listener_configs(listeners: Sequence[Listener], host: str) -> Mapping[str, str]:
    """Write the listeners of a node as the configs that Kafka has for them."""
    return {
        "listeners": ",".join(f"{each.name}://{host_and_port(each.host or host, each.port)}" for each in listeners),
        "advertised.listeners": ",".join(f"{each.name}://{host_and_port(*each.told(host))}" for each in listeners),
        "listener.security.protocol.map": ",".join(f"{each.name}:{each.protocol}" for each in listeners),
    }


def host_and_port(host: str, port: int) -> str:
    """Write an address as Kafka's configs have it."""
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def _addresses(text: str, config: str) -> Iterator[tuple[str, tuple[str, int]]]:
    names: dict[str, None] = {}
    for part in filter(None, (part.strip() for part in text.split(","))):
        match = _WRITTEN.fullmatch(part)
        if match is None or not 1 <= int(match["port"]) <= PORT_MAX:
            raise ValueError(f"{config}: {part!r} is not written as NAME://host:port")
        if match["name"] in names:
            raise ValueError(f"{config}: {match['name']} appears twice")
        names[match["name"]] = None
        yield match["name"], (match["host"].strip("[]"), int(match["port"]))


def _protocols(text: str) -> Iterator[tuple[str, str]]:
    for part in filter(None, (part.strip() for part in text.split(","))):
        name, _, protocol = part.partition(":")
        if protocol not in PROTOCOLS:
            raise ValueError(f"listener.security.protocol.map: {part!r}: protocols are {', '.join(PROTOCOLS)}")
        yield name, protocol
