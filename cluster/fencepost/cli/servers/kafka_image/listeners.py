"""A node's listeners, and the address of its gRPC port, which takes the place of Kafka's controller listener."""

from __future__ import annotations

import re
import socket
from dataclasses import dataclass, replace

from fencepost.base.addresses import WILDCARD_HOSTS, parse_address
from fencepost.base.config.quorum import CONTROLLER_LISTENER
from fencepost.base.security.listeners import PLAINTEXT, PROTOCOLS, SASL_PLAINTEXT, SASL_SSL, Listener, parse_listeners
from fencepost.cli.servers.hosts import addresses_of, is_loopback, own_address
from fencepost.cli.servers.kafka_image.settings import ZOOKEEPER, Settings, comma_separated
from fencepost.cli.show import say
from fencepost.lab.errors import USAGE, LabError
from fencepost.runtime.live.port_conflicts import create_server

_EVERYWHERE = WILDCARD_HOSTS[0]
_PROTOCOL_MAP = "listener.security.protocol.map"
_FIRST_RPC_PORT = 19100
_RPC_PORTS = 1000


@dataclass(frozen=True, slots=True)
class Listeners:
    """`clients` begins with the inter-broker listener, because all brokers must have the same first one."""

    clients: tuple[Listener, ...]
    controller: Listener | None
    controller_protocol: str


@dataclass(frozen=True, slots=True)
class RpcAddress:
    """A node listens on `bind_host`, and its peers connect to `host`."""

    host: str
    port: int
    bind_host: str


def take_listeners(settings: Settings, *, is_broker: bool) -> Listeners:
    """Return the listeners that the settings describe. Raises LabError."""
    controller_names = _controller_names(settings)
    advertised = _parse(settings, "advertised.listeners")
    bound = _parse(settings, "listeners") or _default_listeners(settings, advertised)
    if unknown := sorted(advertised.keys() - bound.keys() - {*controller_names}):
        remedy = f"Add it to {settings.source('listeners')}."
        raise settings.error("advertised.listeners", f"names {unknown[0]}, which is not a listener", remedy)
    protocols = _protocols(settings, [*bound, controller_names[0]], controller_names)
    advertised = bound | advertised
    if all(protocols[name] == PLAINTEXT for name in bound):  # otherwise an address may be what guards an open listener
        bound = {name: _on_bind_host(settings, listener) for name, listener in bound.items()}
    clients = []
    for name, listener in bound.items():
        if is_broker and name not in controller_names:
            public = advertised[name]
            host = listener.advertised_host or public.host
            if not host or host in WILDCARD_HOSTS:
                host = socket.gethostname()
            port = listener.advertised_port or public.port
            clients.append(Listener(name, listener.port, protocols[name], host, port, listener.host or _EVERYWHERE))
    if is_broker:
        if not clients:
            raise settings.error("listeners", "has no listener for clients", "Add one, such as PLAINTEXT://:9092.")
        first = settings.take("inter.broker.listener.name", "security.inter.broker.protocol", default=PLAINTEXT)
        clients.sort(key=lambda listener: (listener.name != first.upper(), listener.name))
    return Listeners(tuple(clients), bound.get(controller_names[0]), protocols[controller_names[0]])


def stated_protocols(settings: Settings) -> set[str]:
    """Return the protocols that the listeners ask for, even if the settings describe no valid node."""
    stated = ",".join(settings.values.get(config, "") for config in ("listeners", "advertised.listeners"))
    names = [part.partition(":")[0].strip("\"'") for part in comma_separated(stated.upper())] or [PLAINTEXT]
    protocols = _protocol_map(settings)
    return {protocols[name] for name in names if name in protocols}


def brokers_need_sasl(settings: Settings) -> bool:
    """Whether the protocol map, which a separate controller may share with them, leaves brokers only SASL."""
    controller_names = _controller_names(settings)
    protocols = {protocol for name, protocol in _stated_protocol_map(settings).items() if name not in controller_names}
    return bool(protocols) and protocols <= {SASL_PLAINTEXT, SASL_SSL}


def listener_names(listener: Listener, config: str) -> tuple[str, ...]:
    """Return the names of a listener's own value of a config. In a variable, its name's `_` may have become a dot."""
    name = listener.name.lower()
    return tuple(f"listener.name.{spelling}.{config}" for spelling in (name, re.sub("[_-]", ".", name)))


def rpc_address(settings: Settings, listeners: Listeners, node_id: int, as_voter: tuple[str, int] | None) -> RpcAddress:
    """Return where a node serves gRPC. `as_voter` is its address among the voters, if they are known to have it."""
    if listeners.controller is not None:
        bind_host, port = listeners.controller.host or _EVERYWHERE, listeners.controller.port
    else:
        bind_host = listeners.clients[0].host if listeners.clients else _EVERYWHERE
        port = as_voter[1] if as_voter else _spare_port(settings, listeners, node_id, bind_host)
    if any(listener.port == port for listener in listeners.clients):
        remedy = f"Give this node another port in {settings.source('controller.quorum.voters')} or FENCEPOST_RPC_PORT."
        raise LabError(f"Port {port} cannot serve both clients and other nodes.", remedy, USAGE)
    if bind_host not in WILDCARD_HOSTS:
        return RpcAddress(bind_host, port, bind_host)
    # A name outlasts the container's address. But the Docker host's name leads only to published ports.
    names = [*(as_voter[:1] if as_voter else ()), *(listener.advertised_host for listener in listeners.clients[:1])]
    host = next((name for name in names if not is_loopback(name) and _can_bind(name, 0)), None)
    return RpcAddress(host or own_address(), port, bind_host)


def _parse(settings: Settings, config: str) -> dict[str, Listener]:
    try:  # one by one, because advertised listeners may share a port
        parsed = [parse_listeners(part)[0] for part in comma_separated(settings.take(config))]
    except ValueError as error:
        remedy = "Write a list such as INTERNAL://kafka:29092,HOST://localhost:9092."
        raise settings.error(config, f"has invalid {error}", remedy) from None
    by_name = {listener.name.upper(): listener for listener in parsed}
    if len(by_name) < len(parsed):
        raise settings.error(config, "names a listener twice", "Give each listener its own name.")
    return by_name


def _default_listeners(settings: Settings, advertised: dict[str, Listener]) -> dict[str, Listener]:
    """Apache's and Confluent's images listen on the advertised ports. Bitnami's has Kafka's default listener."""
    if settings.is_bitnami and advertised.keys() == {PLAINTEXT}:
        return {PLAINTEXT: Listener(PLAINTEXT, 9092)}
    if advertised:
        return {name: replace(listener, host="") for name, listener in advertised.items()}
    advertises_host_name = settings.is_bitnami or ZOOKEEPER in settings.values
    host = settings.take("advertised.host.name", default="" if advertises_host_name else "localhost")
    port = _port(settings.take("advertised.port", default="9092"), settings.source("advertised.port"))
    return {PLAINTEXT: Listener(PLAINTEXT, 9092, advertised_host=host, advertised_port=port)}


def _on_bind_host(settings: Settings, listener: Listener) -> Listener:
    """Replace the container's name, because Docker may give it another address when it reconnects to a network."""
    bind_host = settings.take_variable("FENCEPOST_BIND_HOST")
    is_name = listener.host and listener.host not in addresses_of(listener.host)
    if not bind_host or not is_name or is_loopback(listener.host):
        return listener
    say(f"The listener {listener.name} binds to {bind_host} (FENCEPOST_BIND_HOST) in place of {listener.host}.")
    return replace(listener, host=bind_host)


def _controller_names(settings: Settings) -> list[str]:
    return comma_separated(settings.take("controller.listener.names").upper()) or [CONTROLLER_LISTENER]


def _protocol_map(settings: Settings) -> dict[str, str]:
    return {name: name for name in PROTOCOLS} | _stated_protocol_map(settings)


def _stated_protocol_map(settings: Settings) -> dict[str, str]:
    pairs = [part.partition(":") for part in comma_separated(settings.take(_PROTOCOL_MAP).upper())]
    return {name.strip(): protocol.strip() for name, _, protocol in pairs}


def _protocols(settings: Settings, names: list[str], controller_names: list[str]) -> dict[str, str]:
    protocols = dict.fromkeys([*controller_names, "PLAINTEXT_HOST"], PLAINTEXT)  # the latter is confluent-local's
    protocols |= _protocol_map(settings)
    for name in names:
        if protocols.get(name) not in PROTOCOLS:
            remedy = f"Write {name}:PROTOCOL, with one of {', '.join(PROTOCOLS)}."
            raise settings.error(_PROTOCOL_MAP, f"has no valid protocol for the listener {name}", remedy)
    return protocols


def _spare_port(settings: Settings, listeners: Listeners, node_id: int, host: str) -> int:
    """Return a port that is the same after a restart, and differs between brokers that share a network stack."""
    if given := settings.take_variable("FENCEPOST_RPC_PORT"):
        return _port(given, "FENCEPOST_RPC_PORT")
    port = _FIRST_RPC_PORT + node_id % _RPC_PORTS
    if all(listener.port != port for listener in listeners.clients) and _can_bind(host, port):
        return port
    with create_server("127.0.0.1", 0) as probe:
        return int(probe.getsockname()[1])


def _port(text: str, source: str) -> int:
    try:
        return parse_address(f":{text}", is_host_optional=True)[1]
    except ValueError:
        raise LabError(f"{source} is not a port.", "Write a number from 1 to 65535.", USAGE) from None


def _can_bind(host: str, port: int) -> bool:
    try:
        create_server(host, port).close()
    except (OSError, UnicodeError):
        return False
    return True
