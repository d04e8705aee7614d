"""`--published`: one advertised address per broker, for ports that a container engine has mapped at random."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import asdict, dataclass, replace

from fencepost.base.addresses import (
    parse_address,
)
from fencepost.base.security.listeners import Listener
from fencepost.lab.errors import USAGE, LabError

_REMEDY = "Give one HOST:PORT for each broker, separated by commas."


@dataclass(frozen=True, slots=True)
class _PublishedListener(Listener):
    brokers: tuple[Listener, ...] = ()

    def with_port_offset(self, count: int) -> Listener:
        return self.brokers[count]


def published_addresses(text: str) -> list[tuple[str, int]]:
    """Parse HOST:PORT,... Raises LabError."""
    addresses = []
    for part in text.split(","):
        try:
            address = parse_address(part.strip(), is_host_optional=True)
        except ValueError:
            raise LabError(f"{part!r} is not an address.", _REMEDY, USAGE) from None
        if address in addresses:
            raise LabError(f"{part} is published twice.", _REMEDY, USAGE)
        addresses.append(address)
    return addresses


def with_published(listeners: Sequence[Listener], text: str, brokers: int) -> tuple[Listener, ...]:
    """Return the listeners, with the last one advertised at the given addresses. Raises LabError."""
    if not listeners:
        raise LabError("--published needs --listeners.", "It applies to the last of them.", USAGE)
    addresses = published_addresses(text)
    if len(addresses) != brokers:
        raise LabError(f"Published addresses: {len(addresses)}; brokers: {brokers}.", _REMEDY, USAGE)
    per_broker = tuple(
        replace(listeners[-1].with_port_offset(number), advertised_host=host, advertised_port=port)
        for number, (host, port) in enumerate(addresses)
    )
    return (*listeners[:-1], _PublishedListener(**asdict(per_broker[0]), brokers=per_broker))
